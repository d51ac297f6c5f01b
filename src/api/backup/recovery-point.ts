// Schemas for two status fields. The recovery point is the point in time that a restore reached.
// The recovery window is the time range that a Cluster can be restored to.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import { timestampSchema } from "../conditions.ts";

export const recoveryPointSchema = z.object({
  time: timestampSchema(
    "The data has every write acknowledged up to this time. Without log replay, a " +
      "backup whose manifest has no completeUntil may lack the last seconds.",
  ),
  gtidExecuted: z.string().describe(
    "gtid_executed of the restored server; absent if it is longer than 1900 characters.",
  ).optional(),
  warning: z.string().describe("What the restore could not verify.").optional(),
}).describe("The point reached, as read from the restored server.");

export type RecoveryPoint = z.infer<typeof recoveryPointSchema>;

export const recoveryWindowSchema = z.object({
  epoch: z.string().describe(
    "ID of the transaction history that the recovery window belongs to. A Restore or an " +
      "approved recovery plan starts a new history.",
  ),
  earliest: timestampSchema(
    "The earliest restorable time: the time of the oldest backup after which the binary log " +
      "archive has no gap. Absent if there is no such backup.",
  ).optional(),
  gap: z.object({
    at: timestampSchema("When the gap was recorded."),
    cause: z.string().describe("What a replay cannot get past."),
  }).describe(
    "The newest loss of stored objects or of a key, or the gap that leaves no usable backup.",
  ).optional(),
  damagedBackups: z.array(z.string()).describe(
    "The folders of the newest backups that lack objects, logs or a key.",
  ).optional(),
  latest: timestampSchema(
    "The time up to which binary logs are archived. Updated about once a minute.",
  ),
}).describe("The time range available for point-in-time recovery.");

export type RecoveryWindow = z.infer<typeof recoveryWindowSchema>;

/**
 * A GTID set longer than this is left out of the restore Job's termination message. The kubelet
 * divides 12 KiB among the termination messages of a Pod's containers, and a restore Pod has up to
 * six containers.
 */
const MAX_SET_LENGTH = 1_900;

/** Renders the restore Job's termination message: the time and GTID set of the restored data. */
export function renderRecoveryPoint({ time, gtidExecuted, warning }: RecoveryPoint): string {
  const fits = (gtidExecuted ?? "").length + (warning ?? "").length <= MAX_SET_LENGTH;
  return JSON.stringify(fits ? { time, gtidExecuted, warning } : { time, warning });
}

/**
 * Parses a restore Job's termination message. Returns undefined if the message is an error or is
 * empty.
 */
export function parseRecoveryPoint(text: string | undefined): RecoveryPoint | undefined {
  // A Job that has deleted the previous data reports that first (job-result.ts).
  const json = parseJson(text ?? "") ?? parseJson(text?.split("\n").at(-1) ?? "");
  return recoveryPointSchema.safeParse(json).data;
}

/**
 * The longest GTID set that a message includes. If the set is longer, the message refers the user
 * to `status.restoredTo` instead.
 */
const MAX_QUOTED_LENGTH = 300;

/** Formats a recovery point for a message, such as `2026-01-02T03:04:05Z (GTID set UUID:1-5)`. */
export function describeRecoveryPoint({ gtidExecuted, time, warning }: RecoveryPoint): string {
  const doubt = warning === undefined ? "" : `, but ${warning}`;
  if (gtidExecuted === undefined) return time + doubt;
  const set = gtidExecuted.length <= MAX_QUOTED_LENGTH ? gtidExecuted : "in status.restoredTo";
  return `${time} (GTID set ${set})${doubt}`;
}
