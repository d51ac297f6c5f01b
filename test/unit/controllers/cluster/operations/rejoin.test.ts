// Which member is asked to rejoin with one applier worker, and what holds that up.

import t from "tap";
import type { InstanceReport } from "../../../../../src/api/agent/instance-report.ts";
import type { StatefulSet } from "../../../../../src/api/kinds.ts";
import { REJOIN_ANNOTATION } from "../../../../../src/api/labels.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import {
  aCluster,
  anOnlinePod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  OPTIONS,
} from "../builders.ts";

type Report = Partial<InstanceReport>;

const OLD: Report = { applier: "outdated" };
const DONE: Report = { applier: "single" };
const LAGS: Report = { ...OLD, findings: [{ reason: "MemberLagging", message: "" }] };

/** The first report is the primary's. */
function plan(reports: readonly Report[], spec = {}, request?: string, verification?: object) {
  const plain = aCluster(
    { ...DATA_VOLUME, members: reports.length, ...spec },
    bootstrapped(verification && { verification: { ...verification } }),
  );
  const annotations: Record<string, string> = request === undefined
    ? {}
    : { [REJOIN_ANNOTATION]: request };
  const cluster = { ...plain, metadata: { ...plain.metadata, annotations } };
  const live = liveObjects({ ...cluster, spec: { ...cluster.spec, paused: false } });
  const { template } = (live.at(-1) as StatefulSet).spec;
  const pods = reports.map((report, ordinal) => {
    const pod = anOnlinePod(ordinal, reports.length, { viewId: "1:3", ...report });
    const annotations = { ...template.metadata?.annotations, ...pod.metadata.annotations };
    return { ...pod, metadata: { ...pod.metadata, annotations }, spec: template.spec };
  });
  const { actions, ...rest } = planCluster(aSnapshot({ cluster, live, pods }), OPTIONS);
  return { ...rest, writes: actions.map(({ body }) => body) };
}
const requesting = (value: string | null) => [{
  metadata: { annotations: { [REJOIN_ANNOTATION]: value } },
}];

t.test("the secondaries come first, and no Pod is evicted or tested", async (t) => {
  t.strictSame(plan([OLD, OLD, OLD]).writes, requesting("main-2 1:3"));
  t.strictSame(plan([OLD, OLD, OLD], {}, "main-2 1:3").writes, []);
  t.strictSame(plan([OLD, OLD, DONE], {}, "main-2 1:1").writes, requesting("main-1 1:3"));
  t.strictSame(plan([DONE, DONE, DONE], {}, "main-0 1:1").writes, requesting(null));
  t.strictSame(plan([OLD, OLD, LAGS]).writes, requesting("main-2 1:3"), "its own lag is no reason");
  t.strictSame(plan([{ ...OLD, busyWith: "ddl" }, OLD]).writes, requesting("main-1 1:3"));
});

t.test("the primary switches over only to members that were found equal", async (t) => {
  const compared = { comparedCascades: "secondaries", differing: [] };
  const rows: [string, object, object | undefined, boolean][] = [
    ["no comparison yet", {}, undefined, false],
    ["an earlier result", {}, { state: "Equal", differing: [] }, false],
    ["a running comparison", {}, { ...compared, state: "Running" }, false],
    ["no result", {}, { ...compared, state: "Undecided" }, false],
    ["a difference", {}, { ...compared, state: "Different" }, false],
    ["equal members", {}, { ...compared, state: "Equal" }, true],
    ["comparisons turned off", { verifySchedule: "never" }, undefined, true],
  ];
  for (const [name, spec, verification, mayRejoin] of rows) {
    const { writes } = plan([OLD, DONE, DONE], spec, undefined, verification);
    t.strictSame(writes, mayRejoin ? requesting("main-0 1:3") : [], name);
  }
});

t.test("a request that must wait is withdrawn", async (t) => {
  const rows: [Report[], RegExp][] = [
    [[{ ...DONE, busyWith: "dump" }, OLD, OLD], /import or export on main-0/],
    [[{ applier: "parallel" }, OLD, OLD], /main-0 to see the key/],
    [[OLD, { state: "Offline" }, OLD], /main-1 to be ONLINE/],
    [[OLD, LAGS, OLD], /main-1 to catch up/],
    [[{ ...OLD, findings: [{ reason: "SchemasDiffer", message: "" }] }, OLD], /schemas are equal/],
    [[{ ...OLD, busyWith: "ddl" }, DONE], /DDL on main-0/],
  ];
  for (const [reports, message] of rows) {
    const { rollout, writes } = plan(reports, {}, "main-2 1:3");
    t.match(rollout?.blocker?.message, message);
    t.strictSame(writes, requesting(null));
  }
});

t.test("no member rejoins", async (t) => {
  t.strictSame(plan([OLD]).writes, [], "alone");
  t.strictSame(plan([{ applier: "user" }, { applier: "user" }]).writes, [], "the user's choice");
  t.strictSame(plan([OLD, OLD], { paused: true }).writes, [], "paused");
  const waiting = plan([OLD, OLD], { maintenanceWindow: { start: "03:05", duration: "1h" } });
  t.strictSame(waiting.writes, [], "before the window");
  t.match(waiting.maintenance?.waiting, [/the rejoin of main-0, main-1 \(a cascading/]);
});
