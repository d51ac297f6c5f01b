// Formats and records the recovery point that a restore Job reached. Pure.

import type { Cluster } from "../../api/cluster/cluster.ts";
import { clusters } from "../../api/group.ts";
import type { RecoveryPoint } from "../../api/backup/recovery-point.ts";
import type { Action } from "../write/apply.ts";

/** A longer GTID set is only in `status.restoredTo`. */
const MAX_QUOTED_LENGTH = 300;

/** For example `2026-01-02T03:04:05Z (GTID set UUID:1-5)`. */
export function describePoint({ gtidExecuted, time }: RecoveryPoint): string {
  if (gtidExecuted === undefined) return time;
  const set = gtidExecuted.length <= MAX_QUOTED_LENGTH ? gtidExecuted : "in status.restoredTo";
  return `${time} (GTID set ${set})`;
}

/** As a value in a merge patch, which replaces every field of an earlier point. */
export function renderPointPatch(point: RecoveryPoint | undefined): object | null {
  return point === undefined ? null : { gtidExecuted: null, ...point };
}

/**
 * Uses a merge patch, so that the server-side apply of each reconcile does not remove the field.
 */
export function recordPoint(cluster: Cluster, point: RecoveryPoint): Action {
  return {
    type: "patch",
    resource: clusters,
    object: cluster,
    subresource: "status",
    body: { status: { restoredTo: renderPointPatch(point) } },
    reason: `restored to ${point.time}`,
  };
}
