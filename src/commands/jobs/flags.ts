// The flags of the commands that run in Jobs. No flag holds a credential or password. A flag gives
// only the path of the mounted file that holds it.

import { z } from "zod";
import { backupVerdictSchema } from "../../api/backup/distrust.ts";
import { agentFlagDefinitions } from "../agent/flags.ts";
import { POD_PATHS as at } from "../../api/agent/pod-paths.ts";
import {
  BASE_VARIABLE,
  TRANSFERS_VARIABLE,
  UNFIT_MEMBERS_VARIABLE,
} from "../../api/backup/backup.ts";
import { copyRequestSchema } from "../../api/backup/initial-copy.ts";
import { recreationSchema } from "../../api/backup/record.ts";
import { databaseRenamesSchema } from "../../api/backup/restore.ts";
import { storageProviderSchema } from "../../api/backup/storage-provider.ts";
import { verificationRequestSchema } from "../../api/cluster/verification.ts";
import { searchFlagDefinitions } from "../backup/offline-flags.ts";
import { anyStringSchema, definePathFlag, enumFlagSchema, nonEmptyStringSchema } from "../flags.ts";
import { commonFlagDefinitions } from "../process-flags.ts";

/** The schema of a flag whose value is JSON that matches `schema`. */
const json = <S extends z.ZodType>(schema: S, message: string) =>
  nonEmptyStringSchema.transform((given, context): z.output<S> => {
    try {
      const parsed = schema.safeParse(JSON.parse(given));
      if (parsed.success) return parsed.data;
    } catch {
      // Invalid JSON is reported below, like a schema mismatch.
    }
    context.addIssue({ code: "custom", message });
    return z.NEVER;
  });

const jobFlagDefinitions = {
  unfitMembers: {
    name: "unfit-members",
    type: "names",
    env: UNFIT_MEMBERS_VARIABLE,
    default: "",
    description:
      "For `create`, `dump` and `copy`: the Pods that must not be copied, separated by commas.",
    schema: anyStringSchema.transform((names) => names.split(",").filter(Boolean)),
  },
  resultFile: definePathFlag(
    "result-file",
    "/dev/termination-log",
    "File to write the result or error to. Kubernetes shows it as the termination message.",
  ),
  clusterName: agentFlagDefinitions.clusterName,
  podNamespace: agentFlagDefinitions.podNamespace,
  podUid: agentFlagDefinitions.podUid,
  port: agentFlagDefinitions.port,
  runDirectory: agentFlagDefinitions.runDirectory,
  configDirectory: agentFlagDefinitions.configDirectory,
  volumeDirectory: agentFlagDefinitions.volumeDirectory,
  rootPasswordFile: agentFlagDefinitions.rootPasswordFile,
  tlsDirectory: agentFlagDefinitions.tlsDirectory,
  caDirectory: agentFlagDefinitions.caDirectory,
  ...commonFlagDefinitions,
} as const;

export const copyFlagDefinitions = {
  request: {
    name: "request",
    type: "JSON",
    description: "The Cluster or the source to copy.",
    schema: json(copyRequestSchema, "a copy request in JSON format"),
  },
  requestId: {
    name: "request-id",
    type: "text",
    description: "A complete copy with this ID is not made again.",
    schema: nonEmptyStringSchema,
  },
  sourceDirectory: definePathFlag(
    "source-directory",
    at.source,
    "Mount point of the source's credentials.",
  ),
  ...jobFlagDefinitions,
} as const;

export const verifyFlagDefinitions = {
  request: {
    name: "request",
    type: "JSON",
    description: "The servers to compare, and the limit on the load.",
    schema: json(verificationRequestSchema, "a comparison request in JSON format"),
  },
  sourceDirectory: copyFlagDefinitions.sourceDirectory,
  ...jobFlagDefinitions,
} as const;

export const backupFlagDefinitions = {
  storage: {
    name: "storage",
    type: "JSON",
    description: "Where backups are stored: a Backup's spec.storageProvider as JSON.",
    schema: json(storageProviderSchema, "a Backup's spec.storageProvider in JSON format"),
  },
  path: {
    name: "path",
    type: "path",
    description:
      "A path in the backup storage. For `create` and `remove`: the path to which each upload " +
      "attempt adds a suffix. For `restore`: the backup's folder. For `dump` and `load`: the dump file.",
    schema: nonEmptyStringSchema,
  },
  databases: {
    name: "databases",
    type: "JSON",
    default: "[]",
    description: "For `dump`: names of the databases to dump.",
    schema: json(z.array(z.string()), "a JSON array of database names"),
  },
  encrypt: {
    name: "encrypt",
    type: "JSON",
    default: "false",
    description: "For `dump`: whether to encrypt it with the key in --encryption-directory.",
    schema: json(z.boolean(), "true or false"),
  },
  rename: {
    name: "rename",
    type: "JSON",
    default: "[]",
    description: "For `load`: a Restore's spec.rename as JSON.",
    schema: json(databaseRenamesSchema, "a Restore's spec.rename in JSON format"),
  },
  distrust: {
    name: "distrust",
    type: "JSON",
    default: "null",
    description: "For `mark`: the level and cause in a Backup's status.distrust.",
    schema: json(backupVerdictSchema.nullable(), "a JSON object with a level and a cause"),
  },
  recreation: {
    name: "recreation",
    type: "JSON",
    default: "null",
    description:
      "For `remove`: when the Backup was recreated. Nothing is removed if its original Cluster " +
      "has written to the storage since.",
    schema: json(recreationSchema.nullable(), "a JSON object with a time and a list of IDs"),
  },
  backupName: {
    name: "backup-name",
    type: "name",
    default: "",
    description: "For `create` and `inspect`: the Backup's name in the backup's manifest.",
    schema: anyStringSchema,
  },
  epoch: {
    name: "epoch",
    type: "text",
    default: "",
    description:
      "For `create`: ID of the Cluster's current transaction history. Only binary logs that " +
      "were archived under the same ID can be replayed on this backup.",
    schema: anyStringSchema,
  },
  base: {
    name: "base",
    type: "path|new",
    env: BASE_VARIABLE,
    default: "",
    description:
      "For `create`: store only what differs from the full backup in this folder, if that is " +
      "safe. With `new`, store a full backup that can serve as such a base.",
    schema: anyStringSchema,
  },
  sha256: {
    name: "sha256",
    type: "text",
    default: "",
    description: "For `load`: the SHA-256 that the stored dump must have.",
    schema: anyStringSchema,
  },
  until: {
    name: "until",
    type: "time|GTID",
    default: "",
    description:
      "For `restore` and `replay`: the point in time to recover to, or the GTID of the first " +
      "transaction to leave out. For `search`: the time at which the search ends.",
    schema: anyStringSchema,
  },
  gtids: {
    name: "gtids",
    type: "GTIDs",
    default: "",
    description: "For `undo`: the transactions to revert.",
    schema: anyStringSchema,
  },
  undoMode: {
    name: "undo-mode",
    type: "DryRun|Ask|Apply",
    default: "DryRun",
    description:
      "For `undo`: what follows the check. Ask waits until the file `answer` in --run-directory says yes.",
    schema: enumFlagSchema(["DryRun", "Ask", "Apply"]),
  },
  skipConflicts: {
    name: "skip-conflicts",
    type: "JSON",
    default: "false",
    description:
      "For `undo`: whether to leave rows with conflicts as they are, and revert the rest.",
    schema: json(z.boolean(), "true or false"),
  },
  acceptRepaired: {
    name: "accept-repaired",
    type: "JSON",
    default: "false",
    description: "For `undo`: whether rows that have their old values again count as undone.",
    schema: json(z.boolean(), "true or false"),
  },
  saveSkipped: {
    name: "save-skipped",
    type: "JSON",
    default: "false",
    description: "For `undo`: whether to write the values of skipped rows to a file on the volume.",
    schema: json(z.boolean(), "true or false"),
  },
  beside: {
    name: "beside",
    type: "uid",
    default: "",
    description:
      "For `restore` and `replay`: UID of the Restore that replaces an existing Cluster's data. " +
      "With this flag, the data volume need not be empty.",
    schema: anyStringSchema,
  },
  previousData: agentFlagDefinitions.previousData,
  nextStep: {
    name: "next-step",
    type: "Member|Replay|Proof",
    default: "Member",
    description:
      "For `restore`: what follows the download. With Member, mysqld starts on the restored " +
      "data. With Replay, `backup replay` first applies archived binary logs. --until implies Replay. " +
      "With Proof, `backup prove` follows.",
    schema: enumFlagSchema(["Member", "Replay", "Proof"]),
  },
  snapshot: {
    name: "snapshot",
    type: "path",
    default: "",
    description:
      "For `restore` and `replay`: the folder of the snapshot Backup that the volume was created from. " +
      "`choose` tries it before the uploads.",
    schema: anyStringSchema,
  },
  checksPages: {
    name: "check-pages",
    type: "JSON",
    default: "false",
    description: "For `replay` with --snapshot: whether to read every page of the result.",
    schema: json(z.boolean(), "true or false"),
  },
  snapshotName: {
    name: "snapshot-name",
    type: "name",
    default: "",
    description: "For `prove`: the VolumeSnapshot's name.",
    schema: anyStringSchema,
  },
  takenAt: {
    name: "taken-at",
    type: "time",
    default: "",
    description: "For `prove`: the snapshot has no write made after this time.",
    schema: anyStringSchema,
  },
  verify: {
    name: "verify",
    type: "Start|Check",
    default: "Check",
    description:
      "For `create`: verify the backup by starting mysqld on it (Start), or by also checking " +
      "its tables (Check).",
    schema: enumFlagSchema(["Start", "Check"]),
  },
  transfers: {
    name: "transfers",
    type: "number",
    env: TRANSFERS_VARIABLE,
    default: "4",
    description: "How many chunks of a backup are transferred at once.",
    schema: json(z.int().min(1).max(32), "a number from 1 to 32"),
  },
  ...searchFlagDefinitions,
  keysDirectory: definePathFlag(
    "keys-directory",
    at.storageKeys,
    "Mount point of the storage credentials.",
  ),
  backupsDirectory: definePathFlag(
    "backups-directory",
    at.storageVolume,
    "Mount point of the backup volume.",
  ),
  encryptionDirectory: definePathFlag(
    "encryption-directory",
    at.encryptionKey,
    "Mount point of the encryption key, if any.",
  ),
  archiveKeyDirectory: definePathFlag(
    "archive-key-directory",
    at.archiveKey,
    "Mount point of additional encryption keys for the binary log archive, if any.",
  ),
  ...jobFlagDefinitions,
} as const;
