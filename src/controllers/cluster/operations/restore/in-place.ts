// The members are stopped while a Restore brings other data to the first one's volume (../restore/in-place.ts). Pure.

import { RESTORE_ANNOTATION } from "../../../../api/labels.ts";
import { podName } from "../../../../api/names.ts";
import type { Action } from "../../../write/apply.ts";
import { isOver } from "../../../jobs/job-controller.ts";
import type { ClusterSnapshot } from "../../model/snapshot.ts";
import { withoutAnnotations } from "../switchover.ts";

type Facts = Pick<ClusterSnapshot, "cluster" | "restoring">;

/** The Restore that asks for it; undefined: none does, or it has ended, also by being deleted. */
export function restoreUnderWay({ cluster, restoring }: Facts): string | undefined {
  if (restoring === undefined || isOver(restoring)) return undefined;
  const { name, uid } = restoring.metadata;
  return cluster.status?.bootstrap?.restore?.uid === uid ? undefined : name;
}

/**
 * After a Restore with `previousData: Delete` each member deletes its previous data when it starts.
 * So the first member starts alone, until its agent reports a server on the restored data.
 */
export function startsFirstMemberAlone(
  { cluster, reports }: Pick<ClusterSnapshot, "cluster" | "reports">,
  replicas: number,
): boolean {
  const { restore, serverUuid } = cluster.status?.bootstrap ?? {};
  if (restore?.previousData !== "Delete" || serverUuid !== undefined || replicas > 1) return false;
  return reports.get(podName(cluster.metadata.name, 0))?.hasData !== true;
}

/** The write that lets the members start again. */
export function endRestore(snapshot: Facts): Action[] {
  const { cluster } = snapshot;
  const name = cluster.metadata.annotations?.[RESTORE_ANNOTATION];
  if (name === undefined || restoreUnderWay(snapshot) !== undefined) return [];
  const reason = `Restore ${name} does not need the members stopped any more`;
  return [withoutAnnotations(cluster, [RESTORE_ANNOTATION], reason)];
}
