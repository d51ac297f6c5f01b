// The point that a restore reached, and the window of points that a Cluster can be restored to.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import { timestamp } from "../conditions.ts";

export const recoveryPointSchema = z.object({
  time: timestamp(
    "The data includes every write acknowledged up to this time. For a backup by an earlier " +
      "release restored without until: the end of the copy, whose last seconds may be missing.",
  ),
  gtidExecuted: z.string().describe(
    "gtid_executed of the restored server; absent if it is longer than 1900 characters.",
  ).optional(),
}).describe("The point that the restore reached, as read back from the restored server.");

export type RecoveryPoint = z.infer<typeof recoveryPointSchema>;

export const recoveryWindowSchema = z.object({
  epoch: z.string().describe(
    "The transaction history that the window covers. A Restore or an approved recovery plan " +
      "starts a new epoch.",
  ),
  earliest: timestamp(
    "Time of the oldest backup from which the archive is unbroken; absent if there is none.",
  ).optional(),
  latest: timestamp("Time of the archive's newest checkpoint; updated about once a minute."),
}).describe("The times that point-in-time recovery can restore.");

export type RecoveryWindow = z.infer<typeof recoveryWindowSchema>;

/** The kubelet divides 12 KiB of termination messages among a Pod's containers, here up to six. */
const MAX_SET_LENGTH = 1_900;

/** The termination message of a restore Job. */
export function renderRecoveryPoint({ time, gtidExecuted }: RecoveryPoint): string {
  const fits = gtidExecuted !== undefined && gtidExecuted.length <= MAX_SET_LENGTH;
  return JSON.stringify(fits ? { time, gtidExecuted } : { time });
}

/** Undefined for any other text, such as an error or the empty message of an older Job. */
export function parseRecoveryPoint(text: string | undefined): RecoveryPoint | undefined {
  return recoveryPointSchema.safeParse(parseJson(text ?? "")).data;
}
