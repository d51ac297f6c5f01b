// When `kubectl mysql primary` requests, refuses, waits and succeeds.

import t from "tap";
import { CLUSTER_LABEL, ROLE_LABEL, SET_PRIMARY_ANNOTATION } from "../../../src/api/labels.ts";
import { deriveSwitchover, setPrimary } from "../../../src/plugin/primary.ts";
import { skippingClock } from "../verify/builders.ts";

const BLOCKED = {
  warnings: [{ reason: "SwitchoverBlocked", message: "connection 7 holds a lock" }],
};

function aCluster(primary: string, requested?: string, status = {}, spec = {}): never {
  const annotations = { [SET_PRIMARY_ANNOTATION]: requested };
  const instances = ["main-0", "main-1"].map((name) => ({ name, state: "Online" }));
  const conditions = [{ type: "Available", status: "True" }];
  const metadata = { name: "main", namespace: "db", annotations };
  return { metadata, spec, status: { primary, instances, conditions, ...status } } as never;
}

const aPod = (role: string, name = "main-1"): never =>
  ({ metadata: { name, labels: { [CLUSTER_LABEL]: "main", [ROLE_LABEL]: role } } }) as never;

/** The Cluster and the Pod are as in `after` once the request is written. */
async function run(flags: object, before: readonly [never, never], after = before) {
  const writes: string[] = [];
  const now = () => writes.length > 0 ? after : before;
  const kubectl = {
    get: (kind: string) => now()[kind === "pod" ? 1 : 0],
    run: (args: string[]) =>
      args[0] === "get" ? JSON.stringify(now()[1]) : writes.push(args.at(-1)!),
  };
  const name: string = Object(before[1]).metadata.name;
  const io = { clock: skippingClock(), progress() {} };
  return { ...await setPrimary(kubectl as never, [name], flags, io), writes };
}

t.test("success needs the status, the Pod's label and an available Cluster", async (t) => {
  const unavailable = { conditions: [{ type: "Available", status: "False", reason: "NoPrimary" }] };
  const rows = [
    [aCluster("main-1"), "primary", "done", "main-1 is the primary"],
    [aCluster("main-1"), "secondary", "waiting", "not the primary yet"],
    [aCluster("main-0"), "primary", "waiting", "not the primary yet"],
    [aCluster("main-1", "main-1"), "primary", "waiting", "Waiting for the agents"],
    [aCluster("main-1", undefined, unavailable), "primary", "waiting", "NoPrimary"],
    [aCluster("main-0", "main-1", BLOCKED), "secondary", "waiting", "connection 7"],
    [aCluster("main-0", "main-1", { instances: [] }), "", "waiting", "until main-1 is ONLINE"],
    [aCluster("main-0", "main-2"), "secondary", "failed", "has requested main-2"],
    [aCluster("main-0", "main-1", {}, { paused: true }), "secondary", "failed", "spec.paused"],
  ] as const;
  for (const [cluster, role, state, message] of rows) {
    t.match(deriveSwitchover(cluster, aPod(role)), { state, message });
  }
});

t.test("the current primary is named, unless the request replaces a pending one", async (t) => {
  t.strictSame(await run({}, [aCluster("main-1"), aPod("primary")]), {
    text: "main-1 is already the primary\n",
    writes: [],
  });
  const multi = aCluster("main-0,main-1", undefined, {}, { multiPrimary: true });
  t.match(await run({}, [multi, aPod("primary")]), { text: "already a primary" });
  const { writes } = await run({}, [aCluster("main-1", "main-0"), aPod("primary")]);
  t.strictSame(writes, [`${SET_PRIMARY_ANNOTATION}=main-1`]);
});

t.test("only --wait or --timeout waits, and a refusal writes nothing", async (t) => {
  const before = [aCluster("main-0"), aPod("secondary")] as const;
  const blocked = [aCluster("main-0", "main-1", BLOCKED), aPod("secondary")] as const;
  t.match(await run({}, before, blocked), { text: "switchover requested" });
  t.match(await run({ wait: true }, before, [aCluster("main-1"), aPod("primary")]), {
    text: "main-1 is the primary",
  });
  await t.rejects(
    run({ timeout: "10s" }, before, blocked),
    /within 10s: SwitchoverBlocked[^]*withdraw/,
  );
  await t.rejects(run({ timeout: "soon" }, before), { code: "USAGE" });
  const stopped = aCluster("", undefined, {}, { stopped: true });
  for (const state of [[stopped, aPod("")], [before[0], aPod("", "main-trial")]] as const) {
    const { code, writes } = await run({ wait: true }, state);
    t.strictSame([code, writes], [1, []]);
  }
});
