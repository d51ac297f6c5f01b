// Decides whether event_scheduler is OFF by default, because the Cluster began as a copy. The
// original's scheduled events could delete the rows that the copy was made for.
//
// The first claim records the hold together with the end of the restore. The status and the other
// claims repeat it. A copy whose data was restored without that record keeps its events.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { HOLDS_EVENTS_ANNOTATION, INIT_FROM_ANNOTATION } from "../../../api/labels.ts";
import { awaitsInitialData, type ClusterSnapshot } from "../model/snapshot.ts";
import { findClaimRecord } from "./lasting-defaults.ts";

/** A standby is no such copy, because it takes over its source's events at the cut-over. */
export function isIndependentCopy({ initFrom, replica }: ClusterSpec): boolean {
  return initFrom !== undefined && initFrom.source === undefined && !replica?.enabled;
}

export function decideHeldEvents(snapshot: ClusterSnapshot, spec: ClusterSpec): boolean {
  const isMarked = (annotation: string): boolean =>
    findClaimRecord(snapshot, annotation) !== undefined;
  if (snapshot.cluster.status?.holdsEvents || isMarked(HOLDS_EVENTS_ANNOTATION)) return true;
  return awaitsInitialData(snapshot) && isIndependentCopy(spec) && !isMarked(INIT_FROM_ANNOTATION);
}
