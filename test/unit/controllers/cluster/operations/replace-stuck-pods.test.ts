// When a Pod that fails to start is recreated because its configuration has changed, and when it is
// not.

import t from "tap";
import { explainCondition } from "../../../../../src/api/cluster/explain.ts";
import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../../../src/api/kinds.ts";
import type { InstanceReport } from "../../../../../src/api/agent/instance-report.ts";
import { eventsForStatusChange } from "../../../../../src/controllers/cluster/status/events.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import type { ConfigMapTimestamps } from "../../../../../src/controllers/cluster/model/snapshot.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  aMember,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NO_PENDING_CHANGES,
  NOW,
  onEmptyDir,
  OPTIONS,
} from "../builders.ts";

const MADE = "2026-01-01T10:00:00Z";
const [EARLIER, LATER] = ["2026-01-01T09:59:59Z", "2026-01-01T10:05:00Z"];
const [OLD, NEW] = ["main-old", "main-new"];
const CRASHES = { waiting: { reason: "CrashLoopBackOff" } };

const made = (pod: Pod, revision = NEW): Pod => ({
  ...pod,
  metadata: {
    ...pod.metadata,
    creationTimestamp: MADE,
    labels: { ...pod.metadata.labels, "controller-revision-hash": revision },
  },
});

type Failing = {
  readonly revision?: string;
  readonly report?: Partial<InstanceReport>;
  readonly started?: boolean;
  readonly agentRestarts?: number;
  readonly leaving?: boolean;
};

/** A Pod whose mysqld crashes, with no evidence that it ever ran. */
function failing(ordinal: number, options: Failing = {}): Pod {
  const { revision, report, started = false, agentRestarts = 0, leaving = false } = options;
  const pod = aPod(ordinal, {
    ...(report && { report }),
    containers: { state: CRASHES, started },
    agent: { state: { running: {} }, restartCount: agentRestarts },
    leaving,
  });
  return made(pod, revision);
}

/** A Pod that ran before its node's reboot. The numbers are the minutes at which containers ended. */
function rebooted(ended: { config: number; initialize: number; agent: number }): Pod {
  const pod = failing(2, { report: { ...down, serverVersion: "9.7.4" }, agentRestarts: 3 });
  const initContainerStatuses = Object.entries(ended).map(([name, minute]) => {
    const at = `2026-01-01T11:0${minute}:00Z`;
    const terminated = { exitCode: name === "agent" ? 128 : 0, startedAt: at, finishedAt: at };
    const states = name === "agent"
      ? { state: CRASHES, lastState: { terminated } }
      : { state: { terminated } };
    return { name, image: "", imageID: "", ready: false, restartCount: 1, ...states };
  });
  return { ...pod, status: { ...pod.status, initContainerStatuses } };
}

const down = { state: "Down", quorum: false, hasData: true } as const;
const STARTING = { reason: "ServerStarting", message: "mysqld is starting", since: "" } as const;
const neverUp: Partial<InstanceReport> = { ...down, serverVersion: undefined };
const seeing = (ordinal: number, state: string): Pod =>
  made(anOnlinePod(0, 3, { members: [aMember(0), aMember(ordinal, state)] }));

const plain = aCluster({ config: { name: "mine" } }, bootstrapped());
const config = (
  changed: string,
  { name = "mine", created = EARLIER } = {},
): ConfigMapTimestamps => ({
  name,
  created,
  changed,
});
const corrected = [config(EARLIER, { name: "main-config" }), config(LATER)];

type Row = {
  readonly name: string;
  readonly pods: readonly Pod[];
  readonly cluster?: Cluster;
  readonly changes?: readonly ConfigMapTimestamps[];
  /** True if the StatefulSet controller has not observed the latest generation. */
  readonly isBehind?: boolean;
  /** The Pod that is evicted. */
  readonly evicts?: string;
  readonly ready: string;
  readonly message?: RegExp;
};

const rows: Row[] = [
  {
    name: "not if its agent finds the settings unchanged, as after the operator's own write",
    pods: [failing(2, { report: { ...down, pendingBy: "current" } })],
    changes: [config(LATER, { name: "main-config" })],
    ready: "PodPending",
    message: /^(?!.*(was changed|delete pod)).*CrashLoopBackOff/,
  },
  ...[{ pendingBy: "current", pending: ["back_log"] }, { pendingBy: "earlier" }].map((report) => ({
    name: `if its agent reports ${JSON.stringify(report)}`,
    pods: [failing(2, { report: { ...neverUp, ...report } })],
    evicts: "main-2",
    ready: "PodOutdated",
  })),
  {
    name: "after its ConfigMap was corrected",
    pods: [failing(2)],
    evicts: "main-2",
    ready: "PodOutdated",
    message: /main-2 does not start .* before ConfigMap mine was changed: it is being recreated/,
  },
  {
    name: "after its ConfigMap was corrected in the second in which the Pod was created",
    pods: [failing(2)],
    changes: [config(MADE)],
    evicts: "main-2",
    ready: "PodOutdated",
  },
  {
    name: "when an init container has failed and awaits a restart",
    pods: [made(aPod(2, { agent: { state: { terminated: { exitCode: 1, reason: "Error" } } } }))],
    evicts: "main-2",
    ready: "PodOutdated",
    message: /container agent exited with code 1/,
  },
  {
    name: "after its ConfigMap was recreated",
    pods: [failing(2)],
    changes: [config(LATER, { created: LATER })],
    evicts: "main-2",
    ready: "PodOutdated",
  },
  {
    name: "not if the ConfigMap was created together with the Pod",
    pods: [failing(2)],
    changes: [config(MADE, { created: MADE })],
    ready: "PodPending",
  },
  {
    name: "after a correction of spec.mysqld has changed the agents' ConfigMap",
    pods: [failing(2, { report: { ...neverUp, waiting: STARTING } })],
    changes: [config(LATER, { name: "main-config" })],
    evicts: "main-2",
    ready: "PodOutdated",
    message: /mysqld is starting; its Pod's container mysql is waiting: CrashLoopBackOff/,
  },
  {
    name: "after the Pod template was corrected",
    pods: [failing(2, { revision: OLD })],
    changes: [],
    evicts: "main-2",
    ready: "PodOutdated",
    message: /before the StatefulSet's template was changed/,
  },
  {
    name: "not while the StatefulSet's controller has not seen the correction",
    pods: [failing(2, { revision: OLD })],
    changes: [],
    isBehind: true,
    ready: "PodPending",
  },
  {
    name: "not if nothing has changed since it was created",
    pods: [failing(2)],
    changes: [config(EARLIER)],
    ready: "PodPending",
  },
  {
    name: "not if it is only starting",
    pods: [made(aPod(2), OLD)],
    ready: "Joining",
  },
  {
    name: "not if it runs, however old it is",
    pods: [0, 1, 2].map((ordinal) => made(anOnlinePod(ordinal), OLD)),
    ready: "AllMembersOnline",
  },
  {
    name: "not if its agent reports that mysqld has run in it",
    pods: [onEmptyDir(failing(2, { report: { ...down, serverVersion: "9.7.4" } }))],
    ready: "PodOutdated",
    message:
      /not replaced automatically, because mysqld has already run in the Pod\. .*pod main-2\. The Pod's data will be lost/,
  },
  {
    name: "not if mysqld has run in it, even on a volume: the user is told how to delete it",
    pods: [failing(2, { report: { ...down, serverVersion: "9.7.4" } })],
    cluster: aCluster({ ...DATA_VOLUME, config: { name: "mine" } }, bootstrapped()),
    ready: "PodOutdated",
    message: /kubectl -n db delete pod main-2\. The Pod's volume is kept/,
  },
  {
    name: "not if its mysqld runs and another container fails",
    pods: [failing(2, { started: true })],
    ready: "PodPending",
  },
  {
    name: "not if its agent has restarted and may have forgotten that mysqld ran",
    pods: [failing(2, { report: neverUp, agentRestarts: 1 })],
    ready: "PodOutdated",
    message: /unknown whether mysqld has run/,
  },
  {
    name: "not if another member sees it in the group",
    pods: [seeing(2, "ONLINE"), failing(2)],
    ready: "PodOutdated",
    message: /main-0 sees this Pod's member in the group/,
  },
  {
    name: "even if another member sees it as UNREACHABLE",
    pods: [seeing(2, "UNREACHABLE"), failing(2)],
    evicts: "main-2",
    ready: "PodOutdated",
  },
  {
    name: "if the kubelet has skipped initialize after a reboot",
    pods: [rebooted({ config: 5, initialize: 0, agent: 6 })],
    changes: [],
    evicts: "main-2",
    ready: "PodOutdated",
    message: /the kubelet has skipped its container initialize: it is being recreated/,
  },
  {
    name: "not for that cause if it has no volume",
    pods: [onEmptyDir(rebooted({ config: 5, initialize: 0, agent: 6 }))],
    changes: [],
    ready: "PodOutdated",
    message: /skipped .* not replaced automatically.* data will be lost/,
  },
  {
    name: "not if initialize has run since the reboot",
    pods: [rebooted({ config: 5, initialize: 5, agent: 6 })],
    changes: [],
    ready: "PodPending",
  },
  {
    name: "not if initialize is still to come",
    pods: [rebooted({ config: 5, initialize: 0, agent: 4 })],
    changes: [],
    ready: "PodPending",
  },
  {
    name: "one Pod at a time",
    pods: [failing(2), failing(1)],
    evicts: "main-1",
    ready: "PodOutdated",
    message: /main-2 does not start .*: it will be recreated after main-1/,
  },
  {
    name: "not while another one is being replaced",
    pods: [failing(1, { leaving: true }), failing(2)],
    ready: "PodOutdated",
    message: /recreated after main-1/,
  },
  {
    name: "not while the Cluster is paused",
    pods: [failing(2)],
    cluster: aCluster({ config: { name: "mine" }, paused: true }, bootstrapped()),
    ready: "Paused",
  },
  {
    name: "not when the Cluster is being deleted",
    pods: [failing(2)],
    cluster: { ...plain, metadata: { ...plain.metadata, deletionTimestamp: LATER } },
    ready: "Deleting",
  },
];

for (const { name, pods, cluster = plain, changes = corrected, ...row } of rows) {
  t.test(`a failing Pod is replaced: ${name}`, async (t) => {
    const status = { updateRevision: NEW, observedGeneration: row.isBehind ? 1 : 2, replicas: 3 };
    const live = liveObjects(cluster).map((object) =>
      object.kind === "StatefulSet"
        ? { ...object, metadata: { ...object.metadata, generation: 2 }, status } as StatefulSet
        : object
    );
    const snapshot = aSnapshot({
      cluster,
      live,
      pods,
      configChanges: changes,
      configHash: "current",
    });
    const plan = planCluster(snapshot, OPTIONS);
    const evictions = plan.actions.filter(({ type }) => type === "evict");
    t.strictSame(evictions.map(({ object }) => object.metadata.name), [row.evicts ?? []].flat());

    const after = deriveClusterStatus({ snapshot, plan, now: NOW });
    const ready = after.conditions.find(({ type }) => type === "Ready");
    t.equal(ready?.reason, row.ready);
    if (row.message) t.match(explainCondition(after, "Ready"), row.message);
    const told = eventsForStatusChange({
      before: after,
      after,
      verdict: plan.verdict,
      pending: NO_PENDING_CHANGES,
      performed: { done: plan.actions },
    });
    t.equal(told.filter(({ reason }) => reason === "PodReplaced").length, evictions.length);
  });
}
