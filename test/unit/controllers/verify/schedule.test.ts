// The comparisons that start without a request, followed over weeks.

import t from "tap";
import type { InstanceReport } from "../../../../src/api/agent/instance-report.ts";
import { noticesOf, verificationOf } from "../../../../src/api/cluster/verification.ts";
import type { StatefulSet } from "../../../../src/api/kinds.ts";
import { VERIFY_ANNOTATION } from "../../../../src/api/labels.ts";
import { formatTime } from "../../../../src/base/clock.ts";
import { planVerification } from "../../../../src/controllers/verify/plan.ts";
import { planSchedule } from "../../../../src/controllers/verify/schedule.ts";
import {
  aCluster,
  aReport,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
} from "../cluster/builders.ts";

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const MEMBERS = ["main-0", "main-1", "main-2"];
const BASE = aCluster(DATA_VOLUME, bootstrapped());
const statefulSet = liveObjects(BASE).find(({ kind }) => kind === "StatefulSet") as StatefulSet;
const HEALTHY = { ...bootstrapped(), members: 3, onlineMembers: 3, primary: "main-0" };
const UNSAFE = { warnings: [{ reason: "GeneratedColumnsUnsafe", message: "" }] };
const DOWN = { instances: [{ name: "main-1", ordinal: 1, state: "Down" }] };
const SUNDAYS = { days: ["Sunday"], start: "03:00", duration: "4h" };

/** Reconciles when the plan asks for it. Each Job reports `findings` after a minute. */
class Timeline {
  now = NOW;
  spec: object;
  status: object;
  annotations: Record<string, string> = {};
  appliers: InstanceReport["applier"][] = [];
  findings: object = { equal: MEMBERS };
  verification: Record<string, unknown> = {};

  constructor(spec: object = {}, status: object = {}) {
    this.spec = spec;
    this.status = status;
  }

  get result() {
    return { ...verificationOf(this), ...noticesOf(this) };
  }

  /** Returns the requests of the Jobs that start within that time. */
  pass(durationMs: number): { at: number; scope?: string; replica?: object }[] {
    const started = [];
    for (const end = this.now + durationMs; this.now < end;) {
      const status = { ...HEALTHY, ...this.status, verification: this.verification };
      const plain = aCluster({ ...DATA_VOLUME, ...this.spec }, status as never);
      const cluster = { ...plain, metadata: { ...plain.metadata, annotations: this.annotations } };
      const reports = this.appliers.map((applier, ordinal) =>
        aReport({ role: ordinal === 0 ? "primary" : "secondary", ...applier && { applier } })
      );
      const { create, next, notices, recheckAfterMs = HOUR } = planVerification(
        { cluster, statefulSet, reports, jobs: [], pods: [] },
        this.now,
      );
      this.verification = { ...next, ...noticesOf(this), ...notices };
      if (create !== undefined) {
        const request = JSON.parse(create.spec.template.spec?.containers[0]?.args?.[2] ?? "");
        started.push({ ...request, at: this.now });
        this.verification["report"] = {
          ...{ isComplete: true, phase: "members", tables: 1, comparedTables: 1, omitted: 0 },
          ...{ rows: 1, comparedRows: 1, differences: [], undecided: [], different: [], equal: [] },
          ...this.findings,
        };
      }
      this.now += create ? 60_000 : recheckAfterMs;
    }
    return started;
  }

  /** Counts those Jobs by their scope. */
  count(durationMs: number): Record<string, number> {
    const groups = Map.groupBy(this.pass(durationMs), ({ scope = "requested" }) => scope);
    return Object.fromEntries([...groups].map(([scope, all]) => [scope, all.length]));
  }
}

t.test("the comparisons of four weeks", async (t) => {
  const rows: [string, object, object, Record<string, number>][] = [
    ["by default", {}, {}, { all: 4 }],
    ["with an empty schedule", { verifySchedule: "" }, {}, { all: 4 }],
    ["with a weekly window", { maintenanceWindow: SUNDAYS }, {}, { all: 4 }],
    ["with an unsafe column", {}, UNSAFE, { all: 4, generated: 28 }],
    ["the same with a window", { maintenanceWindow: SUNDAYS }, UNSAFE, { all: 4, generated: 28 }],
    ["the same with a schedule", { verifySchedule: "0 3 * * 0" }, UNSAFE, {
      requested: 4,
      generated: 28,
    }],
    ["turned off", { verifySchedule: "never" }, UNSAFE, {}],
    ["with one member", { members: 1 }, { ...UNSAFE, members: 1 }, {}],
    ["without a group", {}, { bootstrap: {} }, {}],
    ["stopped", { stopped: true }, UNSAFE, {}],
  ];
  for (const [name, spec, status, expected] of rows) {
    const timeline = new Timeline(spec, status);
    timeline.pass(14 * DAY);
    t.strictSame(timeline.count(28 * DAY), expected, name);
    t.equal(timeline.result.scheduleWarning, undefined, name);
  }
});

t.test("1,000 Clusters start at spread times, and none on its first day", async (t) => {
  const startsOf = (spec: object): number[] =>
    Array.from({ length: 1000 }, (_, uid) => {
      const plain = aCluster(spec, HEALTHY);
      const cluster = { ...plain, metadata: { ...plain.metadata, uid: `${uid}` } };
      const { run } = planSchedule({ cluster, reports: [] }, undefined, NOW);
      return typeof run === "object" ? run.startAt : NaN;
    });
  const mostWithin = (ms: number, times: number[]): number =>
    Math.max(...[...Map.groupBy(times, (at) => Math.floor(at / ms)).values()].map((a) => a.length));
  const starts = startsOf({});
  t.ok(starts.every((at) => at > NOW + DAY && at <= NOW + 8 * DAY));
  t.ok(mostWithin(HOUR, starts) <= 20);
  const inWindow = startsOf({ maintenanceWindow: SUNDAYS });
  const hours = inWindow.map((at) => `${new Date(at).getUTCDay()} ${new Date(at).getUTCHours()}`);
  t.strictSame(hours.filter((hour) => !/^0 [3-6]$/.test(hour)), []);
  t.ok(mostWithin(60_000, inWindow) <= 20);
});

t.test("a comparison waits for an absent member, and then for the next window", async (t) => {
  const timeline = new Timeline({ maintenanceWindow: SUNDAYS }, DOWN);
  t.strictSame(timeline.pass(15 * DAY), []);
  timeline.status = {};
  const days = timeline.pass(7 * DAY).map(({ at }) => new Date(at).getUTCDay());
  t.strictSame(days, [0]);
});

t.test("a wait is reported once a whole period is missed", async (t) => {
  const timeline = new Timeline({}, DOWN);
  timeline.pass(8 * DAY);
  t.equal(timeline.result.scheduleWarning, undefined);
  timeline.pass(8 * DAY);
  t.match(timeline.result.scheduleWarning, /cannot start: main-1 is not ONLINE/);
  timeline.status = {};
  t.strictSame(timeline.count(HOUR), { all: 1 });
  t.equal(timeline.result.scheduleWarning, undefined);
});

t.test("the tables with cascading keys are compared before and after the primary rejoins", async (t) => {
  const timeline = new Timeline({ verifySchedule: "0 0 29 2 *" });
  const steps: [InstanceReport["applier"][], number][] = [
    [["parallel", "parallel", "parallel"], 0],
    [["outdated", "outdated", "single"], 0],
    [["outdated", "single", "single"], 1],
    [["outdated", "single", "single"], 0],
    [["single", "single", "single"], 1],
    [[undefined, "single", "single"], 0],
    [["single", "single", "single"], 0],
    [["single", "outdated", "single"], 0],
    [["single", "single", "single"], 1],
    [["user", "user", "user"], 0],
    [["outdated", "user", "user"], 1],
  ];
  for (const [appliers, cascades] of steps) {
    timeline.appliers = appliers;
    t.strictSame(timeline.count(HOUR / 30), cascades ? { cascades } : {}, appliers.join());
  }
  t.match(timeline.result, { message: /^The tables with cascading keys are equal/ });
  t.equal(timeline.result.equalAt, undefined, "which proves nothing about the other tables");
});

t.test("a standby's source is compared only on request", async (t) => {
  const source = { host: "old", credentialsSecret: { name: "login" }, insecureSkipTLSVerify: true };
  const replica = { enabled: true, source };
  const timeline = new Timeline({ replica }, { replica: { role: "Standby", state: "Following" } });
  t.match(timeline.pass(8 * DAY), [{ scope: "members", replica: undefined }]);
  t.match(timeline.result, { state: "Equal", equalAt: undefined });
  timeline.annotations = { [VERIFY_ANNOTATION]: "1" };
  t.match(timeline.pass(HOUR), [{ scope: undefined, replica: { source: { host: "old" } } }]);
});

t.test("a difference stays as it was found, until the user acts", async (t) => {
  const timeline = new Timeline({}, UNSAFE);
  timeline.findings = { different: ["main-2"], equal: ["main-0", "main-1"], isTied: false };
  t.equal(timeline.pass(28 * DAY).length, 1);
  t.match(timeline.result, { state: "Different", differing: [{ name: "main-2" }] });
});

t.test("an undecided comparison of the cascades brings the weekly one forward, once", async (t) => {
  const timeline = new Timeline();
  timeline.appliers = ["single", "single", "single"];
  timeline.findings = { undecided: ["main-1 is unavailable"] };
  t.strictSame(timeline.count(HOUR), { cascades: 1, all: 1 });
});

t.test("a result for some tables does not end the warning about an undecided one", async (t) => {
  const timeline = new Timeline({}, UNSAFE);
  timeline.verification = { membersDueAt: formatTime(NOW) };
  timeline.findings = { undecided: ["lags"] };
  t.strictSame(timeline.count(HOUR), { all: 1 });
  timeline.findings = { equal: MEMBERS };
  t.match(timeline.pass(2 * DAY), [{ scope: "generated" }]);
  t.match(timeline.result, { state: "Equal", scheduleWarning: /undecided: lags/ });
  timeline.pass(7 * DAY);
  t.equal(timeline.result.scheduleWarning, undefined);
});
