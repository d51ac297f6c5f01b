// What the operator and the agents know about a Cluster that a backup tool has created again. Such
// a tool keeps the spec and the annotations, but neither the status nor the UID.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import { recoveryPointSchema } from "../backup/recovery-point.ts";
import type { Cluster } from "../cluster/cluster.ts";
import {
  APPROVE_PLAN_ANNOTATION,
  FORCE_SWITCHOVER_ANNOTATION,
  GROUP_ANNOTATION,
  POWERED_OFF_ANNOTATION,
  START_MAINTENANCE_ANNOTATION,
} from "../labels.ts";

const groupRecordSchema = z.object({
  clusterUid: z.string(),
  groupName: z.string(),
  caSecret: z.string().optional(),
  restoredTo: recoveryPointSchema.optional(), // only while it has a warning
});

export type GroupRecord = z.infer<typeof groupRecordSchema>;

/** The record in GROUP_ANNOTATION, if it was written for an earlier object with another UID. */
export function findInheritedRecord({ metadata }: Cluster): GroupRecord | undefined {
  const text = metadata.annotations?.[GROUP_ANNOTATION] ?? "";
  const record = groupRecordSchema.safeParse(parseJson(text)).data;
  return record?.clusterUid === metadata.uid ? undefined : record;
}

/** The group that a recreated Cluster had, until it has a group again or a Restore has ended it. */
export function findEarlierGroup(cluster: Cluster): string | undefined {
  if (cluster.status?.bootstrap !== undefined) return undefined;
  return findInheritedRecord(cluster)?.groupName;
}

const WAIVERS = [
  APPROVE_PLAN_ANNOTATION,
  FORCE_SWITCHOVER_ANNOTATION,
  POWERED_OFF_ANNOTATION,
  START_MAINTENANCE_ANNOTATION,
];

/**
 * The annotations that waive a safety check, although the Cluster has never had a group. They were
 * meant for an earlier Cluster. The operator removes them, and until then no agent adopts a group.
 */
export function listInheritedWaivers({ metadata, status }: Cluster): string[] {
  if (status?.bootstrap !== undefined) return [];
  return WAIVERS.filter((name) => metadata.annotations?.[name] !== undefined);
}
