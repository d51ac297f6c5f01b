// Takes a healthy Cluster through a change with the operator's own functions, and renders its status.

import type { InstanceReport, WaitReason } from "../../../src/api/agent/instance-report.ts";
import type { Cluster, ClusterStatus } from "../../../src/api/cluster/cluster.ts";
import type { Event, Pod } from "../../../src/api/kinds.ts";
import { formatTime } from "../../../src/base/clock.ts";
import type { ClusterSnapshot } from "../../../src/controllers/cluster/model/snapshot.ts";
import { planCluster } from "../../../src/controllers/cluster/plan.ts";
import { eventsForStatusChange } from "../../../src/controllers/cluster/status/events.ts";
import { findPendingChanges } from "../../../src/controllers/cluster/status/pending-changes.ts";
import { deriveClusterStatus } from "../../../src/controllers/cluster/status/status.ts";
import type { Lease } from "../../../src/kube/object.ts";
import { renderClusterStatus } from "../../../src/plugin/status-text.ts";
import { assessCluster, type Evidence, listEventsOf } from "../../../src/plugin/status-verdict.ts";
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
} from "../controllers/cluster/builders.ts";

export type Stage = {
  readonly spec?: Cluster["spec"];
  /** The fields that agents and other controllers write. */
  readonly status?: ClusterStatus;
  /** The Pods of the day before. */
  readonly before?: readonly Pod[];
  readonly pods?: readonly Pod[];
  readonly snapshot?: Partial<Omit<ClusterSnapshot, "live">>;
  /** How long ago the change happened. */
  readonly minutes?: number;
  /** What the plugin finds, if that differs from what the operator saw. */
  readonly evidence?: Partial<Evidence>;
  readonly edit?: (cluster: Cluster) => void;
  readonly isVerbose?: boolean;
};

export const ago = (minutes: number): string => formatTime(NOW - minutes * 60_000);

export const leaseRenewed = (minutes: number): Lease =>
  ({ metadata: { name: "mysql-operator" }, spec: { renewTime: ago(minutes) } }) as Lease;

/** Three ONLINE members, with additions to the report of one. */
export function group(report: Partial<InstanceReport> = {}, ordinal = 0): Pod[] {
  return [0, 1, 2].map((one) => anOnlinePod(one, 3, one === ordinal ? report : {}));
}

export const TWO_ONLINE = [anOnlinePod(0, 2), anOnlinePod(1, 2)];

export function waitingPod(
  ordinal: number,
  reason: WaitReason,
  message: string,
  report: Partial<InstanceReport> = {},
): Pod {
  const waiting = { reason, message, since: ago(1) };
  return aPod(ordinal, { report: { state: "Offline", quorum: false, waiting, ...report } });
}

export function renderStaged(stage: Stage): string {
  const { before = group(), minutes = 0.5, pods = group() } = stage;
  const cluster = aCluster({ ...DATA_VOLUME, ...stage.spec }, bootstrapped(stage.status));
  const live = liveObjects(cluster).map((object) => {
    if (object.kind !== "StatefulSet") return object;
    const status = { observedGeneration: 1 };
    return { ...object, metadata: { ...object.metadata, generation: 1 }, status };
  });
  const events: Event[] = [];
  const reconcile = (pods: readonly Pod[], age: number, extras: Stage["snapshot"]): void => {
    const now = NOW - age * 60_000;
    const snapshot = aSnapshot({ cluster, live, pods, now, ...extras });
    const plan = planCluster(snapshot, OPTIONS);
    const after = deriveClusterStatus({ snapshot, plan, now });
    const emitted = eventsForStatusChange({
      before: cluster.status,
      after,
      verdict: plan.verdict,
      performed: { done: [] },
      pending: findPendingChanges(snapshot),
    });
    const subject = { metadata: cluster.metadata, involvedObject: cluster.metadata };
    // The API server keeps an Event for an hour.
    if (age < 60) {
      events.push(
        ...emitted.map((one) => ({ ...one, ...subject, lastTimestamp: ago(age) } as never)),
      );
    }
    cluster.status = { ...bootstrapped(stage.status), ...after };
  };
  reconcile(before, 1440, {});
  reconcile(pods, minutes, stage.snapshot);
  reconcile(pods, 0, stage.snapshot);
  stage.edit?.(cluster);
  const leases = [leaseRenewed(0)];
  const evidence = { pods, events, schedules: [], leases, now: NOW, ...stage.evidence };
  return renderClusterStatus(cluster, {
    assessment: assessCluster(cluster, evidence),
    lag: new Map(),
    events: listEventsOf(cluster, evidence),
    missing: [],
    isVerbose: stage.isVerbose,
  });
}
