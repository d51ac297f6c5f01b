// The Backup kind: a single backup of a Cluster. Fields that also exist in oracle/mysql-operator
// have the same names here.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import type { KubeObject } from "../../kube/object.ts";
import {
  BACKUP_CONDITION_TYPES,
  conditionsSchema,
  observedGenerationSchema,
  timestampSchema,
} from "../conditions.ts";
import { parseSpec, type SpecParseResult } from "../parse-spec.ts";
import { localObjectReferenceSchema } from "../cluster/pod-fields.ts";
import { type TransitionRule, type ValidationRule, withValidationRules } from "../rule.ts";
import { backupDistrustSchema, backupVerdictSchema } from "./distrust.ts";
import { storageProviderSchema } from "./storage-provider.ts";
import { volumeSnapshotStatusSchema } from "./volume-snapshot.ts";

type Executor = { physical?: unknown; mysqldump?: unknown };

const exactlyOneMethod: ValidationRule<Executor> = {
  cel: "has(self.physical) != has(self.mysqldump)",
  check: (value) => (value.physical === undefined) !== (value.mysqldump === undefined),
  message: "exactly one backup method is required",
  remedy: "set either physical or mysqldump",
};

const SYSTEM_DATABASES = ["mysql", "sys", "information_schema", "performance_schema"];

const notSystemDatabase: ValidationRule<string> = {
  cel: `!(self in [${SYSTEM_DATABASES.map((name) => `'${name}'`).join(", ")}])`,
  check: (name) => !SYSTEM_DATABASES.includes(name),
  message: "system databases cannot be dumped",
  remedy: "remove the database from the list, or take a physical backup, which includes accounts",
};

const executorSchema = withValidationRules(
  z.object({
    physical: z.object({
      verify: z.enum(["Start", "Check"]).describe(
        '"Start" starts a server on the copy, and checks each page of an upload. "Check" checks ' +
          "each page and runs CHECK TABLE. Default: Check.",
      ).default("Check"),
      volumeSnapshotClassName: z.string().min(1).max(253).describe(
        "Takes a VolumeSnapshot of this class, and stores only a manifest. Default: an upload.",
      ).optional(),
    }).describe("A physical backup: a copy of all data files of one member.")
      .optional(),
    mysqldump: z.object({
      databases: z.array(
        z.object({
          name: withValidationRules(z.string().min(1).max(64), [notSystemDatabase])
            .describe("Name of the database."),
        }).describe("One database."),
      ).min(1).max(256).meta({
        description: "The databases to dump.",
        "x-kubernetes-list-type": "atomic",
      }),
    }).describe(
      "A logical dump, which a Restore loads into a running Cluster. Slow for large databases.",
    ).optional(),
  }),
  [exactlyOneMethod],
).describe("The backup method. Default: physical.");

const template = z.object({
  cluster: localObjectReferenceSchema("The Cluster to back up."),
  executor: executorSchema.optional(),
  storageProvider: storageProviderSchema,
  encryptionKeySecret: localObjectReferenceSchema(
    'Secret whose entry "key" (at least 32 characters) encrypts the backup before upload. ' +
      "The backup cannot be restored without this key. Default: the key of the Cluster's " +
      "archive if that is in the same storage, and otherwise none.",
  ).optional(),
  scheduledMember: z.string().max(253).describe(
    "Legacy field, which is ignored.",
  ).optional(),
});

/**
 * The schema of a BackupSchedule's `backupTemplate`. It has the same fields as a Backup's spec, but
 * is not immutable.
 */
export const backupTemplateSchema = template.describe("The spec of each scheduled Backup.");

/** Renders CEL that holds while the object's fields stay as they are, except Secrets' names. */
function renderUnchanged(path: string, { shape }: { readonly shape: object }): string {
  const nested: Record<string, { readonly shape: object }> = {
    storageProvider: storageProviderSchema,
    s3: storageProviderSchema.shape.s3.unwrap(),
    azure: storageProviderSchema.shape.azure.unwrap(),
  };
  return Object.keys(shape).map((field) => {
    const [now, before] = [`self${path}.${field}`, `oldSelf${path}.${field}`];
    // The operator adds the archive's key.
    if (field === "encryptionKeySecret") return `(has(${now}) || !has(${before}))`;
    if (field.endsWith("Secret")) return `has(${now}) == has(${before})`;
    const inner = nested[field];
    const isSame = inner ? renderUnchanged(`${path}.${field}`, inner) : `${now} == ${before}`;
    return `(has(${now}) ? has(${before}) && ${isSame} : !has(${before}))`;
  }).join(" && ");
}

const onlySecretsChange: TransitionRule = {
  cel: renderUnchanged("", template),
  message: "a Backup's spec is immutable, except the names of its Secrets",
  remedy: "revert the change, or create another Backup",
};

export const backupSpecSchema = withValidationRules(template, [], [onlySecretsChange])
  .describe("What to back up, how, and where to store it.");

export const fullBackupCauseSchema = z.object({
  because: z.string().describe("Why no differential was stored."),
  isBaseDamaged: z.boolean().describe("True if the previous full backup has lost objects.")
    .optional(),
}).describe("Why a schedule with fullEvery has taken a full backup.");

export const backupStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema(BACKUP_CONDITION_TYPES),
  outcome: z.object({
    location: z.string().describe(
      "Path of the finished backup in its storage. Use it as a new Cluster's " +
        "spec.initFrom.location.path.",
    ),
  }).describe("The result of the backup; absent until it is complete.").optional(),
  path: z.string().describe(
    "The storage path that the backup Job writes to. For a physical backup, each upload " +
      "attempt adds a suffix; outcome.location is the one that succeeded.",
  )
    .optional(),
  progress: z.string().describe("The running Job's phase, with an estimate for that phase.")
    .optional(),
  timeStarted: timestampSchema("When the backup's first Job was created.").optional(),
  timeCompleted: timestampSchema("When the backup completed.").optional(),
  instance: z.string().describe("The Pod that was backed up.").optional(),
  version: z.string().describe(
    "MySQL version of the backed-up server. A restore needs this version or a newer one.",
  )
    .optional(),
  gtidExecuted: z.string().describe(
    "The backup's GTID set; absent if too long.",
  ).optional(),
  distrust: backupDistrustSchema.optional(),
  mayLackTables: z.boolean().describe("Taken during SchemasDiffer, so retention does not count it.")
    .optional(),
  base: z.string().describe("For a differential, the location of the full backup that it needs.")
    .optional(),
  full: fullBackupCauseSchema.optional(),
  volumeSnapshot: volumeSnapshotStatusSchema.optional(),
  size: z.string().describe("Size of the data, such as 12.3 GiB.").optional(),
  storedSize: z.string().describe("Size of the backup as stored.").optional(),
  sha256: z.string().describe("SHA-256 checksum of a stored dump. A Restore verifies it.")
    .optional(),
}).describe("Observed state. Read-only.");

/** The variable that lists the Pods that a Job must not copy, separated by commas. */
export const UNFIT_MEMBERS_VARIABLE = "MYSQL_UNFIT_MEMBERS";

/** The variable that says how many chunks a Job transfers at once. */
export const TRANSFERS_VARIABLE = "MYSQL_TRANSFERS";

/** The variable with the location of the base that is proposed for a differential, or NEW_BASE. */
export const BASE_VARIABLE = "MYSQL_BACKUP_BASE";
/** Requests a full backup that later differentials can use as their base. */
export const NEW_BASE = "new";
export const isBaseLocation = (base: string): boolean => base !== "" && base !== NEW_BASE;

/** The result of a backup Job, passed to the operator as the container's termination message. */
const resultSchema = z.object({
  location: z.string(),
  instance: z.string(),
  /** Running Pods up to 0.6.0: that operator warns if the field is absent. */
  donorChecked: z.boolean().optional(),
  version: z.string(),
  gtidExecuted: z.string().optional(),
  bytes: z.number(),
  storedBytes: z.number(),
  sha256: z.string().optional(),
  completedAt: z.string(),
  base: z.string().optional(),
  full: fullBackupCauseSchema.optional(),
  /** SQL views that the dump omits because they cannot be read. */
  leftOut: z.array(z.string()).optional(),
  /** What a Restore of the dump would change or refuse, or which pages are unchecked. */
  warnings: z.array(z.string()).optional(),
});

export type BackupResult = z.infer<typeof resultSchema>;

/**
 * A GTID set longer than this is left out of the backup Job's result. The result is a termination
 * message, which Kubernetes truncates at 4096 bytes.
 */
const MAX_GTID_SET_LENGTH = 3_000;
const MAX_LISTED_VIEWS = 20;
const MAX_MESSAGES_BYTES = 1_500;

/** Keeps as many messages as fit into a termination message. */
export function fitMessages(messages: readonly string[]): string[] {
  let bytes = 0;
  const kept = messages.filter((one) => (bytes += Buffer.byteLength(one)) <= MAX_MESSAGES_BYTES);
  const more = messages.length - kept.length;
  return more === 0 ? kept : [...kept, `The Job's log lists ${more} more.`];
}

export function renderBackupResult(
  { gtidExecuted, leftOut, warnings, ...result }: BackupResult,
): string {
  const details = [result.base, result.full?.because, ...warnings ?? []].join("");
  const room = MAX_GTID_SET_LENGTH - Buffer.byteLength(details);
  return JSON.stringify({
    ...result,
    ...(gtidExecuted && gtidExecuted.length <= room && { gtidExecuted }),
    ...(leftOut && { leftOut: fitMessages(leftOut.slice(0, MAX_LISTED_VIEWS)) }),
    ...(warnings && { warnings: fitMessages(warnings) }),
  });
}

/**
 * Parses a backup Job's termination message. Returns undefined if it is not a result, for example
 * if it is an error message.
 */
export function parseBackupResult(text: string): BackupResult | undefined {
  if (!text.startsWith("{")) return undefined;
  try {
    return resultSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

const checkResultSchema = z.object({
  /** Why the storage does not have the backup. */
  problem: z.string().optional(),
  /** Absent for a dump. */
  manifest: resultSchema.optional(),
  distrust: backupVerdictSchema.optional(),
});

/** The result of the Job that compares a recreated Backup with the storage. */
export type BackupCheckResult = z.infer<typeof checkResultSchema>;

export const parseCheckResult = (text = ""): BackupCheckResult | undefined =>
  checkResultSchema.safeParse(parseJson(text)).data;

export type BackupSpec = z.output<typeof backupSpecSchema>;
export type BackupStatus = z.infer<typeof backupStatusSchema>;

export interface Backup extends KubeObject {
  spec?: z.input<typeof backupSpecSchema>;
  status?: BackupStatus;
}

export function parseBackupSpec(spec: unknown): SpecParseResult<BackupSpec> {
  return parseSpec(backupSpecSchema, spec, "mysqlbackup");
}

export const DUMP_SUFFIX = ".sql.gz";
export const ENCRYPTED_DUMP_SUFFIX = ".sql.enc";

export const isDumpPath = (path: string): boolean =>
  path.endsWith(DUMP_SUFFIX) || path.endsWith(ENCRYPTED_DUMP_SUFFIX);

/** True for a logical backup. */
export const isLogicalDump = (
  { executor }: { readonly executor?: Executor | undefined },
): boolean => executor?.mysqldump !== undefined;
