// The Cluster controller's part of an in-place restore. It keeps the members stopped while a
// Restore replaces the data on the first member's volume (controllers/restore/in-place.ts).

import { RESTORE_ANNOTATION } from "../../../../api/labels.ts";
import { podName } from "../../../../api/names.ts";
import type { Action } from "../../../write/apply.ts";
import { isFinished } from "../../../jobs/job-controller.ts";
import type { ClusterSnapshot } from "../../model/snapshot.ts";
import { withoutAnnotations } from "../switchover.ts";

type RestoreInput = Pick<ClusterSnapshot, "cluster" | "restoring">;

/**
 * The name of the Restore that needs the members stopped; undefined once it has ended or is
 * deleted.
 */
export function activeRestore({ cluster, restoring }: RestoreInput): string | undefined {
  if (restoring === undefined || isFinished(restoring)) return undefined;
  const { name, uid } = restoring.metadata;
  return cluster.status?.bootstrap?.restore?.uid === uid ? undefined : name;
}

/**
 * True while only the first member may run. After a Restore with `previousData: Delete`, each
 * member deletes its previous data when it starts. The other members therefore wait until the first
 * member's agent reports that mysqld runs on the restored data.
 */
export function startsFirstMemberAlone(
  { cluster, reports }: Pick<ClusterSnapshot, "cluster" | "reports">,
  replicas: number,
): boolean {
  const { restore, serverUuid } = cluster.status?.bootstrap ?? {};
  if (restore?.previousData !== "Delete" || serverUuid !== undefined || replicas > 1) return false;
  return reports.get(podName(cluster.metadata.name, 0))?.hasData !== true;
}

/** Removes the restore annotation once the Restore no longer needs the members stopped. */
export function endRestore(snapshot: RestoreInput): Action[] {
  const { cluster } = snapshot;
  const name = cluster.metadata.annotations?.[RESTORE_ANNOTATION];
  if (name === undefined || activeRestore(snapshot) !== undefined) return [];
  const reason = `Restore ${name} no longer needs the members stopped`;
  return [withoutAnnotations(cluster, [RESTORE_ANNOTATION], reason)];
}
