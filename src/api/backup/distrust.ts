// The verdict on a backup whose data is wrong or may be. The operator records it in the Backup's
// status, and a Job copies it to the storage, where readers without Kubernetes find it.

import { z } from "zod";

/** The more serious level comes first. */
export const DISTRUST_LEVELS = ["rejected", "doubtful"] as const;

export const backupVerdictSchema = z.object({
  level: z.enum(DISTRUST_LEVELS).describe(
    "A rejected backup is never restored. A doubtful one is restored with a warning.",
  ),
  cause: z.string().describe("Why the data is wrong, or may be."),
});

export const backupDistrustSchema = backupVerdictSchema.extend({
  location: z.string().describe("Path of the backup in its storage."),
  marked: z.boolean().describe("True once the storage has this verdict too.").optional(),
}).describe("Set if the backup's data is wrong, or may be.");

export type BackupVerdict = z.infer<typeof backupVerdictSchema>;
export type BackupDistrust = z.infer<typeof backupDistrustSchema>;

export const describeDistrust = ({ cause, level }: BackupVerdict): string =>
  `the backup is ${level}, because ${cause}`;

/** The verdict on a differential whose base has this one. */
export const inheritVerdict = ({ cause, level }: BackupVerdict): BackupVerdict => (
  { level, cause: `its base is ${level}: ${cause}` }
);

/** Adds the verdict to the warning of a restore's result, unless that has it already. */
export function withDistrustWarning<T extends { readonly warning?: string | undefined }>(
  result: T,
  distrust: BackupVerdict | undefined,
): T {
  if (distrust === undefined || result.warning?.includes(distrust.cause)) return result;
  const warning = [describeDistrust(distrust), result.warning].filter(Boolean).join("; ");
  return { ...result, warning };
}
