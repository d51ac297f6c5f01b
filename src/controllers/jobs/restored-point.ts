// Records the recovery point that a restore Job reached. Pure.

import type { Cluster } from "../../api/cluster/cluster.ts";
import type { RecoveryPoint } from "../../api/backup/recovery-point.ts";
import type { KubeWrite } from "../write/apply.ts";
import { clusterStatusPatch } from "../write/status.ts";

/**
 * Renders the value of `status.restoredTo` for a merge patch. Absent fields are set to null, which
 * removes the values of an earlier restore.
 */
export function renderRecoveryPointPatch(point: RecoveryPoint | undefined): object | null {
  return point === undefined ? null : { gtidExecuted: null, warning: null, ...point };
}

/**
 * Writes the recovery point to the Cluster's `status.restoredTo`. This is a merge patch, so that
 * the operator's later server-side applies of the status do not remove the field.
 */
export function planRecoveryPointStatusPatch(cluster: Cluster, point: RecoveryPoint): KubeWrite {
  const restoredTo = renderRecoveryPointPatch(point);
  return clusterStatusPatch(cluster, { restoredTo }, `restored to ${point.time}`);
}
