// Ties and the choice of the data to keep. A model of a Cluster runs the Job's judgement, the
// operator's plan, the claims' records and the agents' repair plan.

import t from "tap";
import type { RunningServer } from "../../../../src/agent/decide/facts.ts";
import { planRepair } from "../../../../src/agent/decide/recovery/repair.ts";
import { findRefusal, trustEvidenceOf } from "../../../../src/api/agent/fitness.ts";
import { listKnownDifferences } from "../../../../src/api/cluster/known-differences.ts";
import { keptMemberOf, type Verification } from "../../../../src/api/cluster/verification.ts";
import type { PersistentVolumeClaim, StatefulSet } from "../../../../src/api/kinds.ts";
import {
  TIE_ANNOTATION,
  VERIFY_ANNOTATION,
  VERIFY_KEEP_ANNOTATION,
} from "../../../../src/api/labels.ts";
import { formatTime } from "../../../../src/base/clock.ts";
import {
  deriveInheritedResult,
  mayInheritResult,
  planClaimRecords,
} from "../../../../src/controllers/verify/claim-record.ts";
import { planVerification } from "../../../../src/controllers/verify/plan.ts";
import { Comparison } from "../../../../src/verify/comparison.ts";
import { splitByMajority } from "../../../../src/verify/majority.ts";
import { Server, type ServerAccess } from "../../../../src/verify/server.ts";
import * as agent from "../../agent/builders.ts";
import { surroundings } from "../../verify/builders.ts";
import { aCluster, bootstrapped, DATA_VOLUME, liveObjects, NOW } from "../cluster/builders.ts";

const BASE = aCluster(DATA_VOLUME, bootstrapped());
const statefulSet = liveObjects(BASE).find(({ kind }) => kind === "StatefulSet") as StatefulSet;
const pod = (ordinal: number): string => `main-${ordinal}`;

class Model {
  /** Each member's data, with one letter for each table. */
  data: string[];
  primary = 0;
  diverged = -1;
  now = NOW;
  status: object = {};
  metadata: object = {};
  result: Verification | undefined;

  constructor(data: string) {
    this.data = data.split(" ");
  }

  get pods(): string[] {
    return this.data.map((_, ordinal) => pod(ordinal));
  }

  /** Such as "tie 01 23", or "differing 2". */
  get verdict(): string {
    const { differing = [], tie } = this.result ?? {};
    const words = [
      ...tie ? ["tie", ...tie.sides.map((side) => side.join(""))] : [],
      ...differing.length > 0 ? ["differing", ...differing.map(({ name }) => name)] : [],
    ];
    return words.join(" ").replaceAll("main-", "");
  }

  get donors(): string[] {
    const evidence = trustEvidenceOf({ verification: this.result });
    return this.pods.filter((name) => findRefusal("clone", name, evidence) === undefined);
  }

  /** The hash of the plan that each member offers. */
  get offers(): (string | undefined)[] {
    const evidence = trustEvidenceOf({ verification: this.result });
    const cluster = agent.cluster({ members: this.data.length, ...evidence });
    return this.data.map((_, ordinal) => {
      const facts = agent.facts(ordinal, { cluster });
      return planRepair(facts, facts.local as RunningServer, "")?.plan.hash;
    });
  }

  reconcile(annotations: Record<string, string> = {}) {
    const instances = this.pods.map((name, ordinal) =>
      ordinal === this.diverged
        ? { name, ordinal, state: "Offline", waiting: "Diverged" } as const
        : { name, ordinal, state: "Online" } as const
    );
    const status = {
      members: instances.length,
      onlineMembers: instances.length - Number(this.diverged >= 0),
      primary: pod(this.primary),
      instances,
      verification: this.result,
      ...this.status,
    };
    const cluster = {
      ...BASE,
      metadata: { ...BASE.metadata, ...this.metadata, annotations },
      status,
    };
    const plan = planVerification(
      { cluster, statefulSet, reports: [], jobs: [], pods: [] },
      this.now += 1000,
    );
    this.result = plan.next;
    return plan;
  }

  /** A cancelled Job reads only the first table. An old one is of release 0.4.0. */
  verify(job: "whole" | "cancelled" | "old" = "whole"): this {
    const { create, next } = this.reconcile({ [VERIFY_ANNOTATION]: String(this.now) });
    if (create === undefined || next === undefined) return this;
    const { absent } = JSON.parse(create.spec.template.spec?.containers[0]?.args?.[2] ?? "");
    const options = { ...surroundings(), absent, loadPercent: 100, patienceMs: 0 };
    const servers = [...new Set([pod(this.primary), ...this.pods])]
      .map((name) => new Server(name, {} as ServerAccess, options.clock));
    const comparison = new Comparison(servers, options);
    for (const table of job === "cancelled" ? [0] : [0, 1, 2]) {
      const read = ({ name }: Server) => this.data[this.pods.indexOf(name)]?.[table] ?? "";
      const readings = new Map(comparison.servers.map((server) => [server, read(server)]));
      for (const server of splitByMajority(readings).wrong) {
        comparison.blame(server, readings, { object: `t${table}`, part: "rows", detail: "" });
      }
    }
    const report = {
      ...options.findings.report,
      ...job !== "cancelled" &&
        { isComplete: true, equal: comparison.equal.map((one) => one.name) },
      ...job === "old" && { sides: undefined, isTied: undefined },
    };
    this.result = { ...next, report };
    this.reconcile();
    return this;
  }

  /** Returns the refusal, if any. */
  keep(ordinal: number, at = this.result?.completedAt ?? ""): string | undefined {
    return this.reconcile({ [VERIFY_KEEP_ANNOTATION]: `${pod(ordinal)}@${at}` }).notices
      ?.keepRefusal;
  }

  approve(): this {
    const { donors, offers } = this;
    const copy = this.data[this.pods.indexOf(donors.at(-1) ?? "")] ?? "lost";
    this.data = this.data.map((own, ordinal) => offers[ordinal] ? copy : own);
    return this;
  }

  recreate(): this {
    const claims = this.pods.map((name) => ({ metadata: { name: `data-${name}` } }));
    const { differing = [], tie } = this.result ?? {};
    const writes = planClaimRecords(claims as PersistentVolumeClaim[], differing, tie);
    this.result = deriveInheritedResult(writes.map(({ body }) => body as PersistentVolumeClaim));
    this.reconcile();
    return this;
  }

  /** Stores these members as differing, as release 0.4.0 could. */
  blame(names: string[]): this {
    const differing = names.map((name) => ({ name, since: formatTime(this.now) }));
    this.result = { ...this.result, state: "Different", differing, tie: undefined };
    this.reconcile();
    return this;
  }
}

t.test("only a majority blames a member", async (t) => {
  const rows = {
    "a a": "",
    "a b": "tie 0 1",
    "b a a": "differing 0",
    "a b c": "tie 0 1 2",
    "aa ba ab": "differing 1 2",
    "baa aba aab": "tie 0 1 2",
    "a b b a": "tie 03 12",
    "a a b c": "tie 01 2 3",
    "a a a b b": "differing 3 4",
  };
  for (const [data, verdict] of Object.entries(rows)) {
    const model = new Model(data).verify();
    t.strictSame([model.verdict, model.result?.state], [verdict, verdict ? "Different" : "Equal"]);
    t.equal(model.recreate().verdict, verdict, `${data}, in a recreated Cluster`);
  }
});

t.test("a tie outlasts a switchover, a new member and a scale-down", async (t) => {
  const model = new Model("a b").verify();
  t.match(model.result?.message, /^Tie between main-0 and main-1: .* verify main --keep POD/);
  t.match(listKnownDifferences({ verification: model.result }), [/a tie/]);
  model.primary = 1;
  t.equal(model.verify().verdict, "tie 1 0", "the primary's side comes first");
  model.data.push("b");
  t.equal(model.verify().verdict, "tie 12 0");
  model.status = { members: 1 };
  t.equal(model.verify().verdict, "tie 12 0");
  model.data.fill("a");
  t.equal(model.verify("cancelled").verdict, "tie 12 0");
  t.equal(model.verify().verdict, "");
});

t.test("a tie is compared again after a restore", async (t) => {
  const model = new Model("a b").verify();
  model.status = { bootstrap: { at: formatTime(model.now) } };
  model.now += 60_000;
  t.equal(model.reconcile().next?.state, "Running");
});

t.test("the results of release 0.4.0 become ties, unless a clone may have begun", async (t) => {
  t.equal(new Model("a b").blame([pod(0), pod(1)]).verdict, "tie 0 1");
  t.equal(new Model("a a b").verify("old").blame([pod(2)]).verdict, "differing 2");
  const model = new Model("a b").verify("old");
  t.equal(model.verdict, "tie 0 1");
  t.equal(model.blame([pod(1)]).verdict, "tie 0 1");
  model.diverged = 1;
  t.equal(model.blame([pod(1)]).verdict, "differing 1");
});

t.test("the user overrules a majority, and each change of mind needs a new approval", async (t) => {
  const model = new Model("b a a").verify();
  const plans = [0, 0, 1, 0].map((kept) => {
    t.equal(model.keep(kept), undefined);
    t.equal(model.verdict, kept === 0 ? "differing 1 2" : "differing 0 2");
    return model.offers[2];
  });
  t.strictSame(plans.map((hash) => plans.indexOf(hash)), [0, 0, 2, 3]);
  t.equal(keptMemberOf(model.recreate().result ?? { differing: [] }), pod(0));
  t.equal(model.verify().verdict, "tie 0 12", "the next comparison asks again");
  model.keep(0);
  t.strictSame([model.approve().verify().verdict, model.data], ["", ["b", "b", "b"]]);
  model.data[0] = "c";
  t.equal(model.verify().verdict, "differing 0", "the choice has ended with its repair");
});

t.test("a choice that is stale or would lose writes is refused", async (t) => {
  const model = new Model("a b");
  t.match(model.keep(1), /no difference between the members is known/);
  const earlier = model.verify().result?.completedAt;
  t.match(model.verify().keep(1, earlier), /does not name the last comparison/);
  t.match(model.keep(2), /the members are main-0, main-1$/);
  model.status = { plans: [{ action: "Reclone", members: [{ name: pod(1), beyond: "x:1" }] }] };
  t.match(model.keep(1), /errant transactions/);
  model.diverged = 1;
  t.match(model.keep(1), /acknowledged writes.* export main main-1.sql --member main-1/);
  model.diverged = -1;
  model.reconcile({ [VERIFY_ANNOTATION]: "again" });
  t.match(model.keep(0), /a comparison is running/);
  t.equal(model.verdict, "tie 0 1");
});

t.test("a diverged member is named without a wait", async (t) => {
  for (const data of ["a a", "a a a"]) {
    const model = new Model(data);
    model.diverged = 1;
    t.match(model.verify().result, { state: "Undecided", message: /main-1 is Diverged/ });
    t.strictSame(model.result?.report?.equal, data === "a a" ? undefined : [pod(0), pod(2)]);
  }
});

t.test("after any sequence of commands, the user can give all members any member's data", async (t) => {
  const failures: string[] = [];
  const seen = new Set<string>();
  for (let seed = 1; seed <= 300; seed++) {
    let state = seed * 7919;
    const below = (bound: number): number => (state = state * 48271 % 2147483647) % bound;
    const someData = (): string => [0, 1, 2].map(() => "aaabc"[below(5)]).join("");
    const model = new Model(Array.from({ length: 2 + seed % 4 }, someData).join(" "));
    const member = (): number => below(model.data.length);
    const check = (holds: boolean, what: string) => holds || failures.push(`seed ${seed}: ${what}`);
    if (seed % 3 === 0) model.blame(model.pods);
    const commands = [
      () => model.verify(),
      () => model.verify("cancelled"),
      () => model.verify("old"),
      () => model.keep(member()),
      () => model.approve(),
      () => model.recreate(),
      () => model.primary = member(),
      () => model.data[member()] = someData(),
      () => model.diverged = below(2) === 0 ? member() : -1,
      () => model.data.length < 6 && model.data.push(model.data[member()] ?? ""),
    ];
    for (let step = 0; step < 15; step++) {
      commands[below(commands.length)]?.();
      const { donors, offers, verdict } = model;
      const [kind = ""] = verdict.split(" ");
      seen.add(kind);
      check(kind === "tie" || donors.length > 0, `no donor with ${verdict}`);
      check(offers.some(Boolean) === (kind === "differing"), `wrong plans with ${verdict}`);
    }
    model.diverged = -1;
    const kept = member();
    const wanted = model.data[kept];
    if (model.verify().verdict !== "") check(model.keep(kept) === undefined, "refused");
    check(model.approve().verify().result?.state === "Equal", `ends with ${model.verdict}`);
    check(model.data.every((data) => data === wanted), "the kept data is lost");
  }
  t.strictSame(failures, []);
  t.strictSame([...seen].sort(), ["", "differing", "tie"]);
});

t.test("a restored Cluster repeats no request, and applies no choice that it brings", async (t) => {
  const model = new Model("aaa bbb").verify();
  const { request = "", tie } = model.result!;
  const annotations = { [TIE_ANNOTATION]: JSON.stringify(tie) };
  const claim = {
    metadata: { name: "data-main-0", annotations },
  } as unknown as PersistentVolumeClaim;

  // The Cluster comes back before its claims, without a status.
  const metadata = { creationTimestamp: formatTime(model.now += 60_000) };
  Object.assign(model, { metadata, result: undefined, status: { onlineMembers: 0 } });
  model.reconcile({ [VERIFY_ANNOTATION]: request });
  t.equal(model.result?.state, "Undecided");
  t.ok(mayInheritResult({ ...BASE, status: { verification: model.result } }));

  Object.assign(model, { result: deriveInheritedResult([claim], request), status: {} });
  t.notOk(mayInheritResult({ ...BASE, status: { verification: model.result } }));
  t.equal(model.reconcile({ [VERIFY_ANNOTATION]: request }).create, undefined);
  t.match(model.keep(1), /older than this Cluster object.*Run kubectl mysql verify/);
  t.equal(model.verdict, "tie 0 1");
  t.equal(model.verify().keep(1), undefined);
  t.equal(model.verdict, "differing 0");
});

t.test("a Cluster whose agents adopted the group before the operator ran still inherits", async (t) => {
  const mayInherit = (bootstrap: object, verification: Record<string, unknown> = {}) =>
    mayInheritResult({ ...BASE, status: { bootstrap, verification } });
  const at = "2026-01-01T00:00:00Z";
  t.equal(mayInherit({ at }), true);
  t.equal(mayInherit({ at, intentAt: at }), false, "a created group has new data");
  t.equal(mayInherit({ at }, { state: "Equal", differing: [] }), false, "its own result counts");
});

t.test("secondaries cannot outvote the primary while a generated column is unsafe", async (t) => {
  const rows = [["a b b", "tie 0 12"], ["a a b", "differing 2"]] as const;
  for (const [data, verdict] of rows) {
    const model = new Model(data);
    model.status = { warnings: [{ reason: "GeneratedColumnsUnsafe", message: "" }] };
    t.equal(model.verify().verdict, verdict);
  }
});
