// The Cluster controller's part of an in-place restore. It keeps the members stopped while a
// Restore replaces the data on the first member's volume (controllers/restore/in-place.ts).

import { RESTORE_ANNOTATION } from "../../../api/labels.ts";
import { podName } from "../../../api/names.ts";
import type { KubeWrite } from "../../write/apply.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import { annotationPatch } from "./switchover.ts";

type RestoreInput = Pick<ClusterSnapshot, "cluster" | "hasRestoreEnded">;

/**
 * Returns the name of the in-place Restore that needs the members to stay stopped. The annotation
 * holds until the Restore is known to have ended, because its Job may still write to the volume.
 */
export function activeRestoreName({ cluster, hasRestoreEnded }: RestoreInput): string | undefined {
  return hasRestoreEnded ? undefined : cluster.metadata.annotations?.[RESTORE_ANNOTATION];
}

/**
 * True if member 0 must start alone after an in-place Restore with `previousData: Delete`. With
 * that setting, each member deletes its old data when it starts. The other members therefore stay
 * stopped, and keep their old data, until member 0 has started on the restored data.
 */
export function mustStartOnlyFirstMember(
  { cluster, reports }: Pick<ClusterSnapshot, "cluster" | "reports">,
  replicas: number,
): boolean {
  const { restore, serverUuid } = cluster.status?.bootstrap ?? {};
  if (restore?.previousData !== "Delete" || serverUuid !== undefined || replicas > 1) return false;
  return reports.get(podName(cluster.metadata.name, 0))?.hasData !== true;
}

/** Removes the annotation that keeps the members stopped, once its Restore is no longer active. */
export function planRestoreAnnotationRemoval(snapshot: RestoreInput): KubeWrite[] {
  const { cluster } = snapshot;
  const name = cluster.metadata.annotations?.[RESTORE_ANNOTATION];
  if (name === undefined || activeRestoreName(snapshot) !== undefined) return [];
  const reason = `Restore ${name} no longer needs the members to stay stopped`;
  return [annotationPatch(cluster, { [RESTORE_ANNOTATION]: null }, reason)];
}
