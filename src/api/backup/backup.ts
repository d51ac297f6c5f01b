// The Backup object: one copy of a Cluster's data, made once. The original operator's fields keep their names.

import { z } from "zod";
import type { KubeObject } from "../../kube/object.ts";
import {
  BACKUP_CONDITION_TYPES,
  conditionsSchema,
  observedGenerationSchema,
  time,
} from "../conditions.ts";
import { type Parsed, parseSpec } from "../parse-spec.ts";
import { localReference } from "../cluster/pod-fields.ts";
import { immutable, type Rule, withRules } from "../rule.ts";
import { storageProviderSchema } from "./storage-provider.ts";

type Executor = { physical?: unknown; mysqldump?: unknown };

const oneOfThem: Rule<Executor> = {
  cel: "has(self.physical) != has(self.mysqldump)",
  check: (value) => (value.physical === undefined) !== (value.mysqldump === undefined),
  message: "a backup is made in exactly one way",
  remedy: "set either physical or mysqldump",
};

const SERVERS_OWN = ["mysql", "sys", "information_schema", "performance_schema"];

const notTheServers: Rule<string> = {
  cel: `!(self in [${SERVERS_OWN.map((name) => `'${name}'`).join(", ")}])`,
  check: (name) => !SERVERS_OWN.includes(name),
  message: "this database is the server's own",
  remedy: "leave it out; a physical backup has accounts and all else",
};

const executorSchema = withRules(
  z.object({
    physical: z.object({
      verify: z.enum(["Start", "Check"]).describe(
        "What the copy has to pass before it is stored. Start: a server starts with it. Check: and CHECK TABLE finds nothing in any table. Default: Check.",
      ).default("Check"),
    }).describe("A copy of the files of one member, with everything that is in the server.")
      .optional(),
    mysqldump: z.object({
      databases: z.array(
        z.object({
          name: withRules(z.string().min(1).max(64), [notTheServers])
            .describe("Name of the database."),
        }).describe("One database."),
      ).min(1).max(256).meta({
        description: "The databases that are dumped.",
        "x-kubernetes-list-type": "atomic",
      }),
    }).describe(
      "SQL of some databases, which a Restore brings back into a Cluster that runs; slow for large ones.",
    ).optional(),
  }),
  [oneOfThem],
).describe("How the copy is made. Default: physical.");

const notEncrypted: Rule<{ executor?: Executor | undefined; encryptionKeySecret?: unknown }> = {
  cel: "!has(self.encryptionKeySecret) || !has(self.executor) || !has(self.executor.mysqldump)",
  check: (value) =>
    value.encryptionKeySecret === undefined || value.executor?.mysqldump === undefined,
  message: "a dump is not encrypted",
  remedy: "leave out encryptionKeySecret, or make a physical backup",
};

const template = z.object({
  cluster: localReference("The Cluster whose data is copied."),
  executor: executorSchema.optional(),
  storageProvider: storageProviderSchema,
  encryptionKeySecret: localReference(
    "Secret with a text of at least 32 characters under the key key: by it everything is encrypted before it is sent. Without that text no one can restore. Default: not encrypted.",
  ).optional(),
  scheduledMember: z.string().max(253).describe(
    "Ignored; the original operator wrote here who makes the backup.",
  ).optional(),
});

/** As a BackupSchedule has it. */
export const backupTemplateSchema = withRules(template, [notEncrypted])
  .describe("What is copied, how and where to.");

export const backupSpecSchema = withRules(
  template,
  [notEncrypted],
  [immutable("a backup is made only once", "put the old value back, or make another Backup")],
).describe("What is copied, how and where to.");

export const backupStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema(BACKUP_CONDITION_TYPES),
  outcome: z.object({
    location: z.string().describe(
      "Path of the backup in its storage: initFrom.location takes that of a physical one.",
    ),
  }).describe("What came of it; absent until it is complete.").optional(),
  path: z.string().describe("What the path of each try begins with, or the path of a dump.")
    .optional(),
  timeStarted: time("When the first try began.").optional(),
  timeCompleted: time("When it was stored whole.").optional(),
  instance: z.string().describe("Pod whose data was copied.").optional(),
  version: z.string().describe("Version of the server: it or a newer one can restore it.")
    .optional(),
  gtidExecuted: z.string().describe(
    "The transactions that are in it; absent if there are too many ranges to be listed here.",
  ).optional(),
  size: z.string().describe("Of the data, such as 12.3 GiB.").optional(),
  storedSize: z.string().describe("Of what is stored.").optional(),
  sha256: z.string().describe("Of a stored dump. A Restore loads no object with another one.")
    .optional(),
}).describe("What was observed. Never written by users.");

/** What the program of a Job says at its end, where the operator reads it: the termination message of its container. */
const resultSchema = z.object({
  location: z.string(),
  instance: z.string(),
  version: z.string(),
  gtidExecuted: z.string().optional(),
  bytes: z.number(),
  storedBytes: z.number(),
  sha256: z.string().optional(),
  completedAt: z.string(),
  /** Views that nobody can read. */
  leftOut: z.array(z.string()).optional(),
});

export type BackupResult = z.infer<typeof resultSchema>;

/** Kubernetes keeps 4096 bytes. */
const LONGEST_SET = 3_000;
const MOST_VIEWS = 20;

export function renderBackupResult({ gtidExecuted, leftOut, ...result }: BackupResult): string {
  return JSON.stringify({
    ...result,
    ...(gtidExecuted && gtidExecuted.length <= LONGEST_SET && { gtidExecuted }),
    ...(leftOut && { leftOut: leftOut.slice(0, MOST_VIEWS) }),
  });
}

/** Undefined if the text is something else, such as an error. */
export function parseBackupResult(text: string): BackupResult | undefined {
  if (!text.startsWith("{")) return undefined;
  try {
    return resultSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

export type BackupSpec = z.output<typeof backupSpecSchema>;
export type BackupStatus = z.infer<typeof backupStatusSchema>;

export interface Backup extends KubeObject {
  spec?: z.input<typeof backupSpecSchema>;
  status?: BackupStatus;
}

export function parseBackupSpec(spec: unknown): Parsed<BackupSpec> {
  return parseSpec(backupSpecSchema, spec, "mysqlbackup");
}

/** Made by mysqldump. */
export const isDump = ({ executor }: { readonly executor?: Executor | undefined }): boolean =>
  executor?.mysqldump !== undefined;
