// The settings of `backup create` and its like, which run in Jobs that the operator makes. Keys and passwords come
// from mounted files, so only their paths are settings.

import { z } from "zod";
import { agentTable } from "./agent-flags.ts";
import { PLACES as at } from "../api/agent/pod-paths.ts";
import { storageProviderSchema } from "../api/backup/storage-provider.ts";
import { anyText, oneOf, path, text } from "./flags.ts";
import { processTable } from "./process-flags.ts";

/** What a spec has there, as JSON. */
const json = <S extends z.ZodType>(schema: S, message: string) =>
  text.transform((given, context): z.output<S> => {
    try {
      const parsed = schema.safeParse(JSON.parse(given));
      if (parsed.success) return parsed.data;
    } catch {
      // Said below, as for any other text.
    }
    context.addIssue({ code: "custom", message });
    return z.NEVER;
  });

export const backupTable = {
  storage: {
    name: "storage",
    type: "JSON",
    description: "Where backups are kept: spec.storageProvider of a Backup.",
    schema: json(storageProviderSchema, "a storageProvider of a Backup as JSON"),
  },
  path: {
    name: "path",
    type: "path",
    description:
      "create, remove: what the folder of each try begins with; restore: the backup's folder; dump, load: the dump.",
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
    description: "create: of the archive of binary logs that goes on from the backup.",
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
    description: "restore, replay: the last moment, or the first transaction that is left out.",
    schema: anyText,
  },
  beside: {
    name: "beside",
    type: "uid",
    default: "",
    description: "restore, replay: the Restore for which other data may be on the volume.",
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
    description: "create: what the copy has to pass.",
    schema: oneOf(["Start", "Check"]),
  },
  keysDirectory: path("keys-directory", at.storageKeys, "The Secret with the storage's keys."),
  backupsDirectory: path("backups-directory", at.storageVolume, "The volume for backups."),
  encryptionDirectory: path(
    "encryption-directory",
    at.encryptionKey,
    "The Secret with the key for encryption; may be missing.",
  ),
  archiveKeyDirectory: path(
    "archive-key-directory",
    at.archiveKey,
    "The Secret with further keys for the archived binary logs; may be missing.",
  ),
  resultFile: path(
    "result-file",
    "/dev/termination-log",
    "Where the result is written, or why there is none; Kubernetes shows it in the Pod's status.",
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
