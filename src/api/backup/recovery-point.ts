// The point in time that a restore reached, and the range of times that a Cluster can be restored
// to.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import { timestamp } from "../conditions.ts";

export const recoveryPointSchema = z.object({
  time: timestamp(
    "The restored data includes every write acknowledged up to this time. Exception: if " +
      "an earlier operator release took the backup and no binary logs were replayed, the " +
      "last few seconds may be missing.",
  ),
  gtidExecuted: z.string().describe(
    "gtid_executed of the restored server; absent if it is longer than 1900 characters.",
  ).optional(),
}).describe("The point in time that the restore reached, as read from the restored server.");

export type RecoveryPoint = z.infer<typeof recoveryPointSchema>;

export const recoveryWindowSchema = z.object({
  epoch: z.string().describe(
    "ID of the transaction history that the recovery window belongs to. A Restore or an " +
      "approved recovery plan starts a new history.",
  ),
  earliest: timestamp(
    "The earliest restorable time: that of the oldest backup after which the archived " +
      "binary logs have no gap. Absent if there is no such backup.",
  ).optional(),
  latest: timestamp("The time up to which binary logs are archived. Updated about once a minute."),
}).describe("The times that point-in-time recovery can restore.");

export type RecoveryWindow = z.infer<typeof recoveryWindowSchema>;

/**
 * A GTID set longer than this is left out of the restore Job's termination message. The kubelet
 * divides 12 KiB among the termination messages of a Pod's containers, and a restore Pod has up to
 * six containers.
 */
const MAX_SET_LENGTH = 1_900;

/** Renders the point that a restore reached as the restore Job's termination message. */
export function renderRecoveryPoint({ time, gtidExecuted }: RecoveryPoint): string {
  const fits = gtidExecuted !== undefined && gtidExecuted.length <= MAX_SET_LENGTH;
  return JSON.stringify(fits ? { time, gtidExecuted } : { time });
}

/**
 * Parses a restore Job's termination message. Returns undefined for any other text, such as an
 * error or the empty message of an older release's Job.
 */
export function parseRecoveryPoint(text: string | undefined): RecoveryPoint | undefined {
  return recoveryPointSchema.safeParse(parseJson(text ?? "")).data;
}
