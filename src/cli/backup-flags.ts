// The flags of the `backup` subcommands that run in Jobs. Credentials and passwords come from
// mounted files, so only their paths are flags.

import { z } from "zod";
import { agentTable } from "./agent-flags.ts";
import { POD_PATHS as at } from "../api/agent/pod-paths.ts";
import { storageProviderSchema } from "../api/backup/storage-provider.ts";
import { anyText, oneOf, path, text } from "./flags.ts";
import { processTable } from "./process-flags.ts";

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

export const backupTable = {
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
      "create, remove: path prefix of all attempts; restore: the backup's folder; dump, " +
      "load: the dump.",
    schema: text,
  },
  databases: {
    name: "databases",
    type: "JSON",
    default: "[]",
    description: "dump: names of the databases.",
    schema: json(z.array(z.string()), "a list of names as JSON"),
  },
  backupName: {
    name: "backup-name",
    type: "name",
    default: "",
    description: "create: name of the Backup, for its manifest.",
    schema: anyText,
  },
  epoch: {
    name: "epoch",
    type: "text",
    default: "",
    description: "create: epoch of the binary log archive that continues the backup.",
    schema: anyText,
  },
  sha256: {
    name: "sha256",
    type: "text",
    default: "",
    description: "load: the SHA-256 that the stored dump must have.",
    schema: anyText,
  },
  until: {
    name: "until",
    type: "time|GTID",
    default: "",
    description: "restore, replay: the last time to restore, or the transaction to stop before.",
    schema: anyText,
  },
  beside: {
    name: "beside",
    type: "uid",
    default: "",
    description: "restore, replay: UID of an in-place Restore; the volume may hold other data.",
    schema: anyText,
  },
  previousData: agentTable.previousData,
  nextStep: {
    name: "next-step",
    type: "Member|Replay",
    default: "Member",
    description: "restore: what uses the data next. With --until it is always the replay.",
    schema: oneOf(["Member", "Replay"]),
  },
  verify: {
    name: "verify",
    type: "Start|Check",
    default: "Check",
    description: "create: how to verify the copy.",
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
    "Mount point of additional keys for the archive, if any.",
  ),
  resultFile: path(
    "result-file",
    "/dev/termination-log",
    "File for the result or error, which Kubernetes shows in the Pod's status.",
  ),
  clusterName: agentTable.clusterName,
  podNamespace: agentTable.podNamespace,
  podUid: agentTable.podUid,
  port: agentTable.port,
  runDirectory: agentTable.runDirectory,
  configDirectory: agentTable.configDirectory,
  volumeDirectory: agentTable.volumeDirectory,
  rootPasswordFile: agentTable.rootPasswordFile,
  tlsDirectory: agentTable.tlsDirectory,
  ...processTable,
} as const;
