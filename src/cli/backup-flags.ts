// The flags of the `backup` subcommands that run in Jobs. Credentials and passwords come from
// mounted files, so only their paths are flags.

import { z } from "zod";
import { agentFlagDefinitions } from "./agent-flags.ts";
import { POD_PATHS as at } from "../api/agent/pod-paths.ts";
import { storageProviderSchema } from "../api/backup/storage-provider.ts";
import { anyStringSchema, oneOf, path, text } from "./flags.ts";
import { commonFlagDefinitions } from "./process-flags.ts";

/** The schema of a flag whose value is JSON that matches `schema`. */
const json = <S extends z.ZodType>(schema: S, message: string) =>
  text.transform((given, context): z.output<S> => {
    try {
      const parsed = schema.safeParse(JSON.parse(given));
      if (parsed.success) return parsed.data;
    } catch {
      // Invalid JSON is reported below, like a schema mismatch.
    }
    context.addIssue({ code: "custom", message });
    return z.NEVER;
  });

export const backupFlagDefinitions = {
  storage: {
    name: "storage",
    type: "JSON",
    description: "The backup storage: spec.storageProvider of a Backup.",
    schema: json(storageProviderSchema, "a storageProvider of a Backup as JSON"),
  },
  path: {
    name: "path",
    type: "path",
    description:
      "A path in the storage. For `create` and `remove`: the folder that holds every attempt " +
      "to take the backup. For `restore`: the backup's folder. For `dump` and `load`: the dump.",
    schema: text,
  },
  databases: {
    name: "databases",
    type: "JSON",
    default: "[]",
    description: "For `dump`: names of the databases to dump.",
    schema: json(z.array(z.string()), "a list of names as JSON"),
  },
  backupName: {
    name: "backup-name",
    type: "name",
    default: "",
    description: "For `create`: name of the Backup, which is recorded in the backup's manifest.",
    schema: anyStringSchema,
  },
  epoch: {
    name: "epoch",
    type: "text",
    default: "",
    description:
      "For `create`: ID of the transaction history (epoch) whose archived binary logs can be " +
      "replayed on this backup.",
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
      "transaction to leave out.",
    schema: anyStringSchema,
  },
  beside: {
    name: "beside",
    type: "uid",
    default: "",
    description:
      "For `restore` and `replay`: UID of an in-place Restore. If set, the volume may already " +
      "hold a member's data.",
    schema: anyStringSchema,
  },
  previousData: agentFlagDefinitions.previousData,
  nextStep: {
    name: "next-step",
    type: "Member|Replay",
    default: "Member",
    description:
      "For `restore`: whether a member starts on the restored data (Member), or `backup " +
      "replay` runs on it first (Replay). --until implies Replay.",
    schema: oneOf(["Member", "Replay"]),
  },
  verify: {
    name: "verify",
    type: "Start|Check",
    default: "Check",
    description:
      "For `create`: verify the backup by starting mysqld on it (Start), or by also checking " +
      "its tables (Check).",
    schema: oneOf(["Start", "Check"]),
  },
  keysDirectory: path("keys-directory", at.storageKeys, "Mount point of the storage credentials."),
  backupsDirectory: path(
    "backups-directory",
    at.storageVolume,
    "Mount point of the backup volume.",
  ),
  encryptionDirectory: path(
    "encryption-directory",
    at.encryptionKey,
    "Mount point of the encryption key, if any.",
  ),
  archiveKeyDirectory: path(
    "archive-key-directory",
    at.archiveKey,
    "Mount point of additional encryption keys for the binary log archive, if any.",
  ),
  resultFile: path(
    "result-file",
    "/dev/termination-log",
    "File for the result or error, which Kubernetes shows in the Pod's status.",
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
  ...commonFlagDefinitions,
} as const;
