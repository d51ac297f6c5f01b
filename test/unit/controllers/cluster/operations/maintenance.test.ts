// What waits for the maintenance window, and what never does.

import t from "tap";
import { claimNamesOf } from "../../../../../src/controllers/pod-problem.ts";
import { explainCondition } from "../../../../../src/api/cluster/explain.ts";
import type { InstanceReport } from "../../../../../src/api/agent/instance-report.ts";
import type { Cluster, ClusterStatus } from "../../../../../src/api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../../../src/api/kinds.ts";
import {
  AGENT_IMAGE_ANNOTATION,
  POD_SPEC_HASH_ANNOTATION,
  SERVER_VERSION_ANNOTATION,
  START_MAINTENANCE_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { RESTARTED_AT_ANNOTATION } from "../../../../../src/controllers/cluster/model/live-settings.ts";
import type { ClusterSnapshot } from "../../../../../src/controllers/cluster/model/snapshot.ts";
import { preflightHash } from "../../../../../src/controllers/cluster/operations/preflight.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  OPTIONS,
} from "../builders.ts";
import { verdict } from "../status/builders.ts";

type Spec = Cluster["spec"] & object;

/** NOW is 03:04:05. */
const CLOSED = { start: "03:05", duration: "1h" };
const OPEN = { start: "03:00", duration: "1h" };
const OLD: Spec = {
  ...DATA_VOLUME,
  version: "9.7.4",
  resources: { server: { requests: { cpu: "1" } } },
};
const RESTART: Spec = { priorityClassName: "high" };
const UPGRADE: Spec = { version: "9.7.5" };

const liveOf = (spec: Spec) => liveObjects(aCluster({ ...OLD, ...spec }, bootstrapped()));

/** The Pod as the template of that spec creates it. */
function made(pod: Pod, spec: Spec = {}, annotations = {}): Pod {
  const { template } = (liveOf(spec).at(-1) as StatefulSet).spec;
  const all = { ...template.metadata?.annotations, ...pod.metadata.annotations, ...annotations };
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  for (const one of [...containerStatuses, ...initContainerStatuses]) {
    Object.assign(one, { containerID: "first", started: true });
  }
  return { ...pod, metadata: { ...pod.metadata, annotations: all }, spec: template.spec };
}
const group = (report: Partial<InstanceReport> = {}, annotations = {}): Pod[] =>
  [0, 1, 2].map((ordinal) => made(anOnlinePod(ordinal, 3, report), {}, annotations));

type Stage =
  & Partial<
    Pick<ClusterSnapshot, "configHash" | "dataClaims" | "pods" | "replacedCertificateExpiry">
  >
  & {
    readonly spec?: Spec;
    /** The spec that the StatefulSet has. By default it is `spec`. */
    readonly applied?: Spec;
    readonly status?: ClusterStatus;
    readonly isRequested?: boolean | "false";
    readonly isUntested?: boolean;
  };

function reconcile({ spec = {}, applied = spec, isRequested, isUntested, status, ...rest }: Stage) {
  const build = (more: ClusterStatus) => {
    const cluster = aCluster(
      { ...OLD, maintenanceWindow: CLOSED, ...spec },
      bootstrapped({ ...status, ...more }),
    );
    if (isRequested) {
      cluster.metadata.annotations = { [START_MAINTENANCE_ANNOTATION]: String(isRequested) };
    }
    const live = liveOf(applied).map((object) =>
      object.kind === "StatefulSet"
        ? { ...object, status: { observedGeneration: object.metadata.generation } }
        : object
    );
    return aSnapshot({ cluster, live, pods: group(), ...rest });
  };
  const first = build({});
  const of = preflightHash(first, [...first.live.values()].at(-1) as StatefulSet);
  const snapshot = isUntested ? first : build({ trial: { of, state: "Passed" } });
  const plan = planCluster(snapshot, OPTIONS);
  const writes = plan.actions.map(({ reason }) => reason).join("\n");
  return { plan, writes, status: deriveClusterStatus({ snapshot, plan, now: NOW }) };
}

const OLD_AGENTS = group({ agentVersion: "0.5.0" }).map((pod): Pod => {
  const initContainers = (pod.spec.initContainers ?? []).map((one) => ({ ...one, image: "old" }));
  const annotations = { ...pod.metadata.annotations, [AGENT_IMAGE_ANNOTATION]: "old" };
  return {
    ...pod,
    metadata: { ...pod.metadata, annotations },
    spec: { ...pod.spec, initContainers },
  };
});

t.test("outside the window, work waits and the Cluster is healthy", async (t) => {
  const cases: [Stage, RegExp][] = [
    [{ spec: RESTART }, /the restart of main-0, main-1, main-2/],
    [{ spec: UPGRADE, applied: {} }, /the change to MySQL 9.7.5/],
    [{ pods: OLD_AGENTS }, /the upgrade of the agents/],
    [{
      pods: group({ pending: ["back_log"], liveSettings: "impossible", needRestart: ["back_log"] }),
    }, /back_log/],
  ];
  for (const [stage, work] of cases) {
    const { plan, status, writes } = reconcile(stage);
    t.equal(writes, "", String(work));
    t.strictSame(
      ["Ready", "Reconciling", "Stalled", "Applied"].map((type) => verdict(status, type)),
      [
        "True AllMembersOnline",
        "False Stable",
        "False AsExpected",
        "False MaintenancePending",
      ],
    );
    t.match(status.maintenance, { waiting: [work], until: "2026-01-02T03:05:00Z" });
    t.notOk(status.warnings?.some(({ reason }) => reason === "AgentVersionDiffers"));
    t.equal(plan.recheckAfterMs, 55_000, "the next reconcile is when the window opens");
  }
});

t.test("it begins in the window or on request, and then finishes", async (t) => {
  const starts: Record<string, Stage> = {
    "in the window": { spec: { maintenanceWindow: OPEN } },
    "on request": { isRequested: true },
    "after it has begun": { status: { maintenance: { begunFor: "9.7.4" } } },
  };
  for (const [title, stage] of Object.entries(starts)) {
    const restart = reconcile({ ...stage, spec: { ...stage.spec, ...RESTART } });
    t.match(restart.writes, /main-2 is restarted/, title);
    t.strictSame(restart.status.maintenance, { begunFor: "9.7.4" });
    t.match(reconcile({ ...stage, pods: OLD_AGENTS }).writes, /main-2's agent is upgraded/, title);
    t.equal(reconcile(stage).status.maintenance, undefined, "nothing is left");
  }
  t.equal(reconcile({ isRequested: true }).writes, "no maintenance is left");
  t.notMatch(reconcile({ isRequested: "false", spec: RESTART }).writes, /restarted/);
  t.notMatch(reconcile({ isRequested: true, spec: UPGRADE, applied: {} }).writes, /no maintenance/);
});

t.test("a recreated Pod gets a new version only once the upgrade may begin", async (t) => {
  const upgraded = group().with(2, made(anOnlinePod(2), UPGRADE));
  const cases: Record<string, [Stage, string]> = {
    "a drain": [{ applied: {}, pods: group().slice(0, 2) }, "9.7.4"],
    "a window that ended before the first restart": [{}, "9.7.4"],
    "a restart that has begun for another change": [{
      applied: {},
      status: { maintenance: { begunFor: "9.7.4" } },
    }, "9.7.4"],
    "a stopped Cluster in the window": [{
      applied: {},
      pods: [],
      spec: { stopped: true, maintenanceWindow: OPEN },
      status: { stopped: "2026-01-01T00:00:00Z" },
    }, "9.7.4"],
    "the window": [{ applied: {}, spec: { maintenanceWindow: OPEN } }, "9.7.5"],
    "a request": [{ applied: {}, isRequested: true }, "9.7.5"],
    "an upgrade that has begun": [{ status: { maintenance: { begunFor: "9.7.5" } } }, "9.7.5"],
    "an upgraded member, even without that record": [{ pods: upgraded }, "9.7.5"],
  };
  for (const [title, [stage, version]] of Object.entries(cases)) {
    const { plan } = reconcile({ ...stage, spec: { ...stage.spec, ...UPGRADE } });
    t.equal(plan.effective?.context.serverImage.split(":").at(-1), version, title);
  }
});

t.test("an outage does not turn a waiting upgrade into a refused one", async (t) => {
  const applied = { version: "8.4.2" };
  const refusalsWith = (report: Partial<InstanceReport>) => {
    const pods = [0, 1, 2].map((ordinal) =>
      made(aPod(ordinal, { report: { serverVersion: "8.4.2", ...report } }), applied)
    );
    const { effective } = reconcile({ applied, pods }).plan;
    t.match(effective?.context.serverImage, /8\.4\.2$/);
    return effective?.refusals.join();
  };
  t.equal(refusalsWith({ state: "Offline" }), "");
  t.match(refusalsWith({ upgradeObstacles: ["a removed feature"] }), /a removed feature/);
});

t.test("these never wait, even beside a restart that does", async (t) => {
  const down = {
    state: "Down",
    waiting: { reason: "ServerDown", message: "", since: "" },
  } as const;
  const live = { pending: ["max_connections"], pendingBy: "h", liveSettings: "possible" } as const;
  const larger = { ...RESTART, resources: { server: { requests: { cpu: "2" } } } };
  const requested = { annotations: { [RESTARTED_AT_ANNOTATION]: "now" } };
  const marked = { [POD_SPEC_HASH_ANNOTATION]: "resized" };
  const cases: Record<string, [Stage, RegExp]> = {
    "a requested restart": [
      { spec: { ...RESTART, podMetadata: requested } },
      /main-2 is restarted/,
    ],
    "a repair": [{ pods: group().with(1, made(aPod(1, { report: down }))) }, /main-1 is restarted/],
    "a live setting": [
      { pods: group({ ...live, pending: [...live.pending] }), configHash: "h" },
      /main-2 applies the changed settings/,
    ],
    "a resize": [{ spec: larger }, /main-2 is resized before its restart/],
    "its second step": [{ spec: larger, pods: group({}, marked) }, /main-2 is resized in place/],
    "the preflight check": [{ isUntested: true }, /preflight check/],
    "a certificate that would expire": [
      { replacedCertificateExpiry: NOW + 7_200_000 },
      /main-2 is restarted/,
    ],
  };
  for (const [title, [stage, expected]] of Object.entries(cases)) {
    const { status, writes } = reconcile({ spec: RESTART, ...stage });
    t.match(writes, expected, title);
    t.equal(status.maintenance?.begunFor, undefined, "it opens no window");
  }
  t.equal(reconcile({ spec: RESTART, replacedCertificateExpiry: NOW + 9e8 }).writes, "");
  t.equal(
    reconcile({ pods: group({}, { [RESTARTED_AT_ANNOTATION]: "earlier" }) }).writes,
    "",
    "a recreated StatefulSet does not repeat an earlier restart",
  );
});

t.test("an unknown time zone is reported, and opens no window", async (t) => {
  const { status, writes } = reconcile({
    spec: { ...RESTART, maintenanceWindow: { ...OPEN, timeZone: "Berlin" } },
  });
  t.strictSame([verdict(status, "Ready"), writes], ["False ChangeRefused", ""]);
});

t.test("a change of root's Secret never waits", async (t) => {
  const spec = { rootPasswordSecret: { name: "other" } };
  const { status, writes } = reconcile({ spec });
  t.match(writes, /main-2 is restarted/);
  t.equal(status.maintenance, undefined);
  const pending = reconcile({ spec, pods: group({ pending: ["back_log"] }) }).status;
  t.match(explainCondition(pending, "Applied"), "new password takes effect when");
  const pods = group({ switchover: "clear" }).map((pod, at) =>
    at === 0 ? pod : made(anOnlinePod(at), spec)
  );
  t.match(reconcile({ spec, pods }).writes, /main-0 is restarted/, "nor for the last member");
  const withUpgrade = reconcile({ spec: { ...spec, ...UPGRADE }, applied: spec });
  t.match(withUpgrade.status.maintenance?.waiting, ["the change to MySQL 9.7.5"]);
});

t.test("a recreated Cluster keeps the version of its volumes until the window", async (t) => {
  const metadata = { name: "data-main-0", annotations: { [SERVER_VERSION_ANNOTATION]: "9.7.4" } };
  const versionOf = (maintenanceWindow: typeof OPEN, hasData: boolean): string | undefined => {
    const cluster = aCluster({ ...OLD, ...UPGRADE, maintenanceWindow });
    const dataClaims = hasData ? [{ metadata, spec: {} } as never] : [];
    const { effective } = planCluster(aSnapshot({ cluster, dataClaims }), OPTIONS);
    return effective?.context.serverImage.split(":").at(-1);
  };
  t.equal(versionOf(CLOSED, true), "9.7.4");
  t.equal(versionOf(OPEN, true), "9.7.5");
  t.equal(versionOf(CLOSED, false), "9.7.5");
  const cluster = aCluster({ ...OLD, ...UPGRADE, maintenanceWindow: CLOSED });
  const mistyped = aSnapshot({
    cluster,
    live: liveOf({}),
    pods: [0, 1, 2].map((one) => made(aPod(one))),
  });
  t.equal(
    planCluster(mistyped, OPTIONS).effective?.waitingVersion,
    undefined,
    "it has no data yet",
  );
});

t.test("the status names all that waits for the window", async (t) => {
  const pending = ["back_log", "max_execution_time"];
  const { status } = reconcile({
    pods: group({ pending, liveSettings: "impossible", needRestart: ["back_log"] }),
  });
  t.match(explainCondition(status, "Applied"), "with it the change of max_execution_time.");
  t.match(explainCondition(status, "Reconciling"), "MaintenancePending");

  const ignoring =
    reconcile({ spec: { ...RESTART, mysqld: { slave_skip_errors: "1062" } } }).status;
  t.equal(verdict(ignoring, "Applied"), "False MaintenancePending");
  t.match(ignoring.warnings, [{
    reason: "SettingIgnored",
    message: /slave_skip_errors is ignored/,
  }]);

  const archive = { storageProvider: { persistentVolumeClaim: { claimName: "logs" } } };
  t.match(
    explainCondition(reconcile({ spec: { archive } }).status, "Archiving"),
    "maintenance window",
  );
});

t.test("the preflight check tests a single member's new archive claim beside its data", async (t) => {
  const archive = { storageProvider: { persistentVolumeClaim: { claimName: "logs" } } };
  const claimsOf = (before: Spec): string[] => {
    const pod = made(anOnlinePod(0, 1), { ...before, members: 1 });
    const data = { name: "data", persistentVolumeClaim: { claimName: "data-main-0" } };
    const pods = [{ ...pod, spec: { ...pod.spec, volumes: [...pod.spec.volumes ?? [], data] } }];
    const { plan } = reconcile({
      spec: { ...RESTART, archive, members: 1 },
      pods,
      isUntested: true,
    });
    return claimNamesOf(plan.actions.find(({ type }) => type === "create")?.object as Pod);
  };
  t.strictSame(claimsOf({}), ["logs", "data-main-0"]);
  t.strictSame(claimsOf({ archive }), ["logs"]);
});
