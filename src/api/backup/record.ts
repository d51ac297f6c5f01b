// The annotation in which a Backup or Restore records its identity, and a finished Backup its
// status. Backup tools keep annotations, but no UID or status, so the record reveals a copy.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import type { KubeObject } from "../../kube/object.ts";
import { RECORD_ANNOTATION } from "../labels.ts";
import { backupStatusSchema } from "./backup.ts";

const recordSchema = z.object({
  uid: z.string(),
  name: z.string(),
  status: backupStatusSchema.optional(),
});

export type ObjectRecord = z.infer<typeof recordSchema>;

/** Stored data up to 0.5.0: a namespace backup has no records, but Velero labels what it creates. */
const RESTORED_LABEL = "velero.io/restore-name";

/** A damaged record counts as that of another object, without a status. */
export function recordOf({ metadata }: KubeObject): ObjectRecord | undefined {
  const text = metadata.annotations?.[RECORD_ANNOTATION];
  if (text === undefined) return undefined;
  return recordSchema.safeParse(parseJson(text)).data ?? { uid: "", name: metadata.name };
}

/** The record that an object gets when the operator first sees it. */
export function firstRecordOf(
  { metadata, status }: KubeObject & { status?: { timeStarted?: string | undefined } },
): ObjectRecord {
  const isCopy = metadata.labels?.[RESTORED_LABEL] !== undefined && !status?.timeStarted;
  return { uid: isCopy ? "" : metadata.uid ?? "", name: metadata.name };
}

/** True if the object was created from a copy of an earlier one. */
export function isRecreated(object: KubeObject): boolean {
  const record = recordOf(object);
  return record !== undefined && record.uid !== object.metadata.uid;
}

/** What the Job that removes a recreated Backup needs to recognise a living original. */
export const recreationSchema = z.object({
  at: z.string(),
  /** The shortened UIDs of the namespace's dumps, which share their folder with the original's. */
  known: z.array(z.string()),
});

export type Recreation = z.infer<typeof recreationSchema>;

/** How to use a copy's manifest for new work. */
export const NEW_WORK_ADVICE =
  `without the annotation ${RECORD_ANNOTATION} and the labels of a backup tool`;
