// Changes that need the agent's help instead of a restart: variables, memory and volume size.

import t from "tap";
import { ACCEPTED_SETTINGS_KEY } from "../../../../../src/api/agent/accepted-settings.ts";
import type { InstanceReport } from "../../../../../src/api/agent/instance-report.ts";
import type { Cluster, ClusterStatus } from "../../../../../src/api/cluster/cluster.ts";
import type {
  ConfigMap,
  PersistentVolumeClaim,
  Pod,
  StatefulSet,
} from "../../../../../src/api/kinds.ts";
import {
  APPLY_SETTINGS_ANNOTATION,
  MEMORY_TARGET_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { kindAndNameKey } from "../../../../../src/controllers/cluster/model/owned-objects.ts";
import type { ClusterSnapshot } from "../../../../../src/controllers/cluster/model/snapshot.ts";
import { deriveAcceptedSettings } from "../../../../../src/controllers/cluster/operations/accepted-settings.ts";
import { deriveGrownVolumeSize } from "../../../../../src/controllers/cluster/operations/in-place/expand-volumes.ts";
import { describePendingChanges } from "../../../../../src/controllers/cluster/status/pending-changes.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { temporaryDataVolume } from "../../../../../src/controllers/jobs/job-pod.ts";
import {
  aCluster,
  anOnlinePod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  OPTIONS,
} from "../builders.ts";

type Spec = Cluster["spec"] & object;
type Report = Partial<InstanceReport>;

const GIB = 2 ** 30;
const templateOf = (spec: Spec) =>
  (liveObjects(aCluster(spec, bootstrapped())).find(({ kind }) =>
    kind === "StatefulSet"
  ) as StatefulSet)
    .spec.template;

/** A Pod that was created for `spec`, and has since been given the resources of `given`. */
function podOf(ordinal: number, spec: Spec, report: Report, more = {}, given = spec): Pod {
  const pod = anOnlinePod(ordinal, 3, { liveSettings: "possible", pendingBy: "now", ...report });
  const annotations = { ...templateOf(spec).metadata?.annotations, ...pod.metadata.annotations };
  return {
    ...pod,
    metadata: { ...pod.metadata, annotations: { ...annotations, ...more } },
    spec: templateOf(given).spec,
  };
}

function snapshotOf(
  spec: Spec,
  more: Partial<Omit<ClusterSnapshot, "live">>,
  status?: ClusterStatus,
) {
  const cluster = aCluster(spec, bootstrapped(status));
  return aSnapshot({ cluster, live: liveObjects(cluster), configHash: "now", ...more });
}

/** The reasons of the writes to members and claims, once the preflight check has this state. */
function next(spec: Spec, pods: Pod[], state: "Passed" | "Failed" = "Passed"): string[] {
  const of = planCluster(snapshotOf(spec, { pods }), OPTIONS).trial?.of ?? "";
  return planCluster(snapshotOf(spec, { pods }, { trial: { of, state } }), OPTIONS).actions
    .map(({ reason }) => reason);
}

const all = (spec: Spec, report: Report) =>
  [0, 1, 2].map((ordinal) => podOf(ordinal, spec, report));

t.test("changed variables are applied one member at a time, with a restart only if needed", (t) => {
  const after = { ...DATA_VOLUME, mysqld: { max_connections: 500 } };
  const pending = { pending: ["max_connections"] };
  const [primary, first, last] = all(DATA_VOLUME, pending) as [Pod, Pod, Pod];
  const stale = all(DATA_VOLUME, { pendingBy: "before", liveSettings: "unchecked" });
  t.strictSame(next(after, stale), [0, 1, 2].map((n) => `main-${n} gets the changed settings`));
  t.match(next(after, [primary, first, last]), [/^main-2 applies/], "the last secondary is first");
  t.strictSame(next(after, [primary, first, last], "Failed"), [], "not after a failed check");
  const approved = podOf(2, DATA_VOLUME, pending, { [APPLY_SETTINGS_ANNOTATION]: "now" });
  t.strictSame(next(after, [primary, first, approved]), [], "one member at a time");
  t.strictSame(next(after, [primary, first, podOf(2, DATA_VOLUME, {})]), [
    "main-2 has the desired settings",
  ]);
  t.match(next(after, [primary, podOf(1, after, {}), podOf(2, after, {})]), [/^main-0 applies/]);
  t.match(next(DATA_VOLUME, [primary, first, last]), [/^main-2 applies/], "a change of my.cnf");

  const harmed = podOf(2, after, { state: "Down" });
  t.strictSame(next(after, [primary, first, harmed]), [], "a harmful value stops at one member");
  const resizing = podOf(2, after, {
    sizing: { memory: 640 << 20, state: "Resizing", values: {} },
  });
  t.strictSame(next(after, [primary, first, resizing]), [], "one buffer pool at a time");
  const fixed = all(DATA_VOLUME, { pending: ["lower_case_table_names"] });
  t.strictSame(next(after, fixed), [], "a refused change leaves the Pods outdated");

  const restart = [/^main-2 is restarted/];
  const refusing = podOf(0, DATA_VOLUME, { ...pending, liveSettings: "impossible" });
  t.match(next(after, [refusing, first, last]), restart, "one member needs a restart");
  const clamped = { ...pending, liveSettings: "impossible" as const, needRestart: pending.pending };
  t.strictSame(next(after, all(DATA_VOLUME, clamped)), [
    "main-2 is restarted: this change of max_connections needs a restart",
  ]);
  t.match(next(after, all(DATA_VOLUME, { liveSettings: undefined })), restart, "older agents");
  t.match(next({ ...after, priorityClassName: "high" }, [primary, first, last]), restart);
  const resources = { server: { requests: { cpu: "100m", memory: "4Gi" } } };
  t.match(next({ ...after, resources }, [primary, first, last]), restart, "together with a resize");
  t.end();
});

t.test("status does not call a change of spec.mysqld a change of the Pod template", (t) => {
  const messageFor = (spec: Spec) => {
    const pods = all(DATA_VOLUME, {}).map((pod) => {
      const labels = { ...pod.metadata.labels, "controller-revision-hash": "old" };
      return { ...pod, metadata: { ...pod.metadata, labels } };
    });
    const cluster = aCluster({ ...DATA_VOLUME, ...spec }, bootstrapped());
    const live = liveObjects(cluster).map((one) =>
      one.kind === "StatefulSet" ? { ...one, status: { updateRevision: "new" } } : one
    );
    return describePendingChanges(aSnapshot({ cluster, live, pods }), undefined);
  };
  t.match(messageFor({ mysqld: { wait_timeout: 9 } }), /^Changed: spec\.mysqld\. /);
  t.match(messageFor({ priorityClassName: "high" }), /^Changed: the Pod template\. /);
  t.end();
});

t.test("status names the variable that needs the restart", (t) => {
  const pending = ["back_log", "wait_timeout"];
  const messageWith = (report: Report) =>
    describePendingChanges(snapshotOf(DATA_VOLUME, { pods: all(DATA_VOLUME, report) }), undefined);
  const needRestart = ["back_log"];
  const named = /\. A restart is needed for back_log\. /;
  t.match(messageWith({ pending, needRestart, liveSettings: "impossible" }), named);
  t.notMatch(messageWith({ pending, needRestart, liveSettings: "unchecked" }), named, "outdated");
  t.end();
});

t.test("a rolling restart waits for a buffer pool to be reloaded", (t) => {
  const after = { ...DATA_VOLUME, priorityClassName: "high" };
  const pods = (report: Report) => [...all(DATA_VOLUME, {}).slice(0, 2), podOf(2, after, report)];
  t.match(next(after, pods({})), [/^main-1 is restarted/]);
  const { rollout } = planCluster(snapshotOf(after, { pods: pods({ warmingUp: true }) }), OPTIONS);
  t.match(rollout?.blocker?.message, "at most 5 minutes for main-2 to reload its buffer pool");
  t.end();
});

t.test("mysqld shrinks before its container does, and grows after it", (t) => {
  const [small, large] = ["2Gi", "4Gi"].map((memory) => (
    { ...DATA_VOLUME, resources: { server: { limits: { memory } } } }
  )) as [Spec, Spec];
  const sized = (gib: number, state: "Done" | "Resizing" | "NeedsRestart" = "Done"): Report => (
    { sizing: { memory: gib * GIB, state, values: {} } }
  );
  const target = { [MEMORY_TARGET_ANNOTATION]: String(2 * GIB) };
  const shrinking = (report: Report, more: object = target) =>
    next(small, [...all(large, sized(4)).slice(0, 2), podOf(2, large, report, more)]).join();
  t.match(shrinking(sized(4), {}), /^mysqld in main-2 shrinks before/);
  t.equal(shrinking(sized(4)), "", "the agent has not seen the target");
  t.equal(shrinking(sized(2, "Resizing")), "");
  t.equal(shrinking({}), "", "the agent has just started");
  t.match(shrinking(sized(2)), /^main-2 is resized in place/);
  t.match(shrinking({ state: "Down" }), /^main-2 is resized in place/);
  t.match(shrinking(sized(2, "NeedsRestart")), /cannot shrink enough: the Pod will be restarted/);
  t.match(next(large, [...all(large, {}).slice(0, 2), podOf(2, large, {}, target)]), [
    /no longer being lowered/,
  ], "the change was reverted");

  const growing = (report: Report, given: Spec) =>
    next(large, [...all(small, sized(2)).slice(0, 2), podOf(2, small, report, {}, given)]).join();
  t.match(growing(sized(2), small), /^main-2 is resized in place/);
  t.equal(growing(sized(2), large), "", "the buffer pool has not grown yet");
  t.equal(growing(sized(4), large), "main-2 has the desired resources");
  t.end();
});

t.test("Applied is False while the shrink of a reverted resize is still running", (t) => {
  const appliedWith = (sizing: object) => {
    const report = { sizing: { memory: 640 << 20, state: "Resizing", values: {}, ...sizing } };
    const snapshot = snapshotOf(DATA_VOLUME, { pods: all(DATA_VOLUME, report as Report) });
    const plan = planCluster(snapshot, OPTIONS);
    const { conditions } = deriveClusterStatus({ snapshot, plan, now: NOW });
    return conditions.filter(({ type }) => ["Applied", "Reconciling"].includes(type));
  };
  t.match(appliedWith({ isPoolResizing: true }), [
    { status: "False", message: /main-0 is still resizing/ },
    { status: "True", message: /main-0 to resize/ },
  ]);
  t.match(appliedWith({ state: "Done" }), [{ status: "True" }, { status: "False" }]);
  t.end();
});

t.test("Applied is False while a member may still have settings that were reverted", (t) => {
  const appliedWith = (pendingBy: string) => {
    const approved = podOf(2, DATA_VOLUME, { pendingBy }, { [APPLY_SETTINGS_ANNOTATION]: "old" });
    const pods = [...all(DATA_VOLUME, {}).slice(0, 2), approved];
    const snapshot = snapshotOf(DATA_VOLUME, { pods });
    const plan = planCluster(snapshot, OPTIONS);
    const { conditions } = deriveClusterStatus({ snapshot, plan, now: NOW });
    return conditions.filter(({ type }) => ["Applied", "Reconciling"].includes(type));
  };
  t.match(appliedWith("old"), [
    { status: "False", message: /to reach main-2/ },
    { status: "True" },
  ]);
  t.match(appliedWith("now"), [{ status: "True" }, { status: "False" }]);
  t.end();
});

t.test("Applied is False from the first reconcile of a resize, and asks for no restart", (t) => {
  const after = {
    ...DATA_VOLUME,
    resources: { server: { requests: { cpu: "1", memory: "1Gi" } } },
  };
  for (const spec of [DATA_VOLUME, after]) {
    const live = liveObjects(aCluster(spec, bootstrapped()));
    const cluster = aCluster(after, bootstrapped());
    const snapshot = aSnapshot({ cluster, live, pods: all(DATA_VOLUME, {}) });
    const { conditions } = deriveClusterStatus({
      snapshot,
      plan: planCluster(snapshot, OPTIONS),
      now: NOW,
    });
    t.match(conditions.find(({ type }) => type === "Applied"), {
      status: "False",
      reason: "Updating",
    });
  }
  t.end();
});

t.test("volumeAutoExpansion grows all claims alike, up to maxSize", (t) => {
  const growing = { ...DATA_VOLUME, volumeAutoExpansion: { maxSize: "5Gi" } };
  /** Each size is "REQUEST" or "REQUEST/CAPACITY". */
  const snapshot = (spec: Spec, sizes: string[], neededGib = 0, status?: ClusterStatus) => {
    const claims = sizes.map((size, ordinal) => {
      const [storage, capacity = storage] = size.split("/");
      return {
        metadata: { name: `data-main-${ordinal}` },
        spec: { resources: { requests: { storage } } },
        status: { phase: "Bound", capacity: { storage: capacity } },
      } as unknown as PersistentVolumeClaim;
    });
    const report = neededGib > 0 ? { neededVolumeBytes: neededGib * GIB } : {};
    const pods = [podOf(0, spec, report), podOf(1, spec, {}), podOf(2, spec, {})];
    return snapshotOf(spec, { pods, claims }, status);
  };
  const patches = (...args: Parameters<typeof snapshot>) =>
    planCluster(snapshot(...args), OPTIONS).actions.filter(({ object }) =>
      object.kind !== "ConfigMap"
    ).map(({ reason }) => reason.split("storage ")[1]);
  t.strictSame(patches(growing, ["1Gi", "1Gi", "1Gi"]), []);
  t.strictSame(patches(growing, ["1Gi", "1Gi"], 3), ["1Gi → 3Gi", "1Gi → 3Gi"], "all alike");
  t.strictSame(patches(growing, ["3Gi/1Gi", "3Gi/1Gi"], 3), [], "an expansion is running");
  t.strictSame(patches(growing, ["3Gi"], 9), ["3Gi → 5Gi"], "at most the maximum");
  t.strictSame(patches(growing, ["3Gi", "1Gi"]), ["1Gi → 3Gi"], "a new member");
  t.strictSame(
    patches(growing, ["1Gi/4Gi", "1Gi"]),
    [],
    "the provisioner gave more than was requested",
  );
  t.strictSame(patches(DATA_VOLUME, ["1Gi"], 3), [], "only if the spec allows it");
  t.strictSame(patches(DATA_VOLUME, ["1Gi"], 0, { volumeSize: "3Gi" }), ["1Gi → 3Gi"]);
  t.equal(deriveGrownVolumeSize(snapshot(growing, ["3Gi", "5Gi/3Gi"])), "3Gi");
  t.equal(deriveGrownVolumeSize(snapshot(growing, ["1Gi"])), undefined);
  t.match(
    temporaryDataVolume(templateOf(growing), aCluster(growing, { volumeSize: "3Gi" })),
    [{
      ephemeral: { volumeClaimTemplate: { spec: { resources: { requests: { storage: "3Gi" } } } } },
    }],
    "a backup's temporary volume grows too",
  );
  t.end();
});

t.test("the settings are accepted once all members run with them, and then replace refused ones", async (t) => {
  const good = { mysqld: { max_connections: 500 } };
  const accepted = deriveAcceptedSettings(snapshotOf(good, { pods: all(good, {}) }));
  t.strictSame(accepted?.mysqld, good.mysqld);
  const after = (known: object, pods: Pod[], state?: "Running" | "Passed" | "Failed") => {
    const bad = { mysqld: { typo: 1 } };
    const of = planCluster(snapshotOf(bad, { pods }), OPTIONS).trial?.of ?? "";
    const snapshot = snapshotOf(bad, { pods }, state && { trial: { of, state } });
    const { data = {} } = snapshot.live.get(
      kindAndNameKey("ConfigMap", "main-config"),
    ) as ConfigMap;
    Object.assign(data, { [ACCEPTED_SETTINGS_KEY]: JSON.stringify({ ...accepted, ...known }) });
    const { mysqld, refused } = deriveAcceptedSettings(snapshot) ?? {};
    t.strictSame(mysqld, good.mysqld);
    return refused;
  };
  const pending = all(good, { pending: ["typo"] });
  t.equal(after({}, pending, "Running"), undefined);
  t.equal(after({}, pending, "Failed"), "now");
  t.equal(after({}, all(good, { pending: ["lower_case_table_names"] })), "now");
  t.equal(after({ refused: "now" }, []), "now", "while the Cluster is stopped");
  t.equal(after({ refused: "now" }, pending, "Passed"), undefined);
  t.equal(after({ refused: "earlier" }, pending, "Running"), undefined);
});
