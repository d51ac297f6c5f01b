// Derives the status and Events of a Cluster from its Pods, for table tests.

import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import type { Pod } from "../../../../../src/api/kinds.ts";
import { eventsForStatusChange } from "../../../../../src/controllers/cluster/status/events.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import {
  deriveClusterStatus,
  type OperatorOwnedStatus,
} from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NO_PENDING_CHANGES,
  NOW,
  OPTIONS,
} from "../builders.ts";

export const healthy = aCluster(DATA_VOLUME, bootstrapped());

export function statusOf(
  pods: readonly Pod[],
  cluster: Cluster = healthy,
  made = cluster,
): OperatorOwnedStatus {
  const snapshot = aSnapshot({ cluster, live: liveObjects(made), pods });
  return deriveClusterStatus({ snapshot, plan: planCluster(snapshot, OPTIONS), now: NOW });
}

export function verdict({ conditions }: OperatorOwnedStatus, type: string): string {
  const found = conditions.find((one) => one.type === type);
  return `${found?.status} ${found?.reason}`;
}

export function eventsBetween(before: OperatorOwnedStatus, after: OperatorOwnedStatus): string[] {
  return eventsForStatusChange({
    before,
    after,
    verdict: { state: "free" },
    performed: { done: [] },
    pending: NO_PENDING_CHANGES,
  })
    .map(({ type, reason, message }) => `${type} ${reason}: ${message}`);
}
