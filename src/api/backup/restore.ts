// The Restore kind: loads a dump into a running Cluster, or replaces a Cluster's data with a
// physical backup. Fields that also exist in oracle/mysql-operator have the same names here.

import { z } from "zod";
import type { KubeObject } from "../../kube/object.ts";
import {
  conditionsSchema,
  observedGenerationSchema,
  RESTORE_CONDITION_TYPES,
  timestampSchema,
} from "../conditions.ts";
import { parseSpec, type SpecParseResult } from "../parse-spec.ts";
import { localObjectReferenceSchema } from "../cluster/pod-fields.ts";
import { SYSTEM_SCHEMAS } from "../cluster/source-scope.ts";
import { recoveryPointSchema } from "./recovery-point.ts";
import { immutabilityRule, withValidationRules } from "../rule.ts";
import { recoveryTargetSchema } from "./recovery-target.ts";

/** What happens to the members' existing data when a physical backup is restored. */
export const PREVIOUS_DATA_POLICIES = ["Keep", "Delete"] as const;
export type PreviousDataPolicy = typeof PREVIOUS_DATA_POLICIES[number];

const databaseName = z.string().max(64);

export const databaseRenamesSchema = z.array(
  z.object({
    from: databaseName.describe("A database of the dump."),
    to: databaseName.describe("The database to load it into."),
  }).describe("One database."),
);

export type DatabaseRename = z.infer<typeof databaseRenamesSchema>[number];

/** Returns undefined if each database has one valid new name of its own. */
export function describeRenameProblem(renames: readonly DatabaseRename[]): string | undefined {
  const invalid = renames.find(({ to }) =>
    !/^.{0,63}\S$/.test(to) || SYSTEM_SCHEMAS.includes(to.toLowerCase()) ||
    /^mysql_innodb_cluster_metadata/i.test(to)
  );
  if (invalid !== undefined) return `must name an application's database, not "${invalid.to}"`;
  const chained = renames.find(({ from, to }) =>
    from !== to && renames.some((one) => one.from === to)
  );
  if (chained !== undefined) return `must not use ${chained.to} as both an old and a new name`;
  const targets = new Map(renames.map(({ from, to }) => [from, to.toLowerCase()])).values();
  return new Set(targets).size < renames.length ? "must name each database only once" : undefined;
}

export const restoreSpecSchema = withValidationRules(
  z.object({
    cluster: localObjectReferenceSchema("The Cluster to restore into."),
    backup: localObjectReferenceSchema(
      "The Backup to restore. A dump is loaded while the Cluster runs. A physical backup " +
        "stops all members and replaces their data. Default: the newest one that reaches until.",
    ).optional(),
    until: recoveryTargetSchema.optional(),
    rename: databaseRenamesSchema.meta({
      description: "New names for all databases of a dump. The Restore then replaces no table " +
        "that has rows. Default: their own.",
      "x-kubernetes-list-type": "atomic",
    }).optional(),
    previousData: z.enum(PREVIOUS_DATA_POLICIES).describe(
      'Whether a physical restore keeps the old data. "Delete" removes it once a server has ' +
        "run on the restored data. If the first volume cannot hold both, it is removed before " +
        "the download, after checks. Default: Keep.",
    ).default("Keep"),
    scheduledMember: z.string().max(253).describe(
      "Set by oracle/mysql-operator when it starts a Restore, which is then refused.",
    ).optional(),
  }),
  [{
    cel: "has(self.backup) || has(self.until) && !has(self.rename)",
    check: ({ backup, rename, until }) =>
      backup !== undefined || until !== undefined && rename === undefined,
    at: "backup",
    message: "only a point-in-time recovery can choose its backup",
    remedy: "name a Backup, or set until without rename",
  }],
  [immutabilityRule(
    "a Restore's spec is immutable",
    "revert the change, or create another Restore",
  )],
).describe("What to restore, and where. A dump replaces existing tables of the same name.");

export const restoreStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema(RESTORE_CONDITION_TYPES),
  progress: z.string().describe("The running Job's phase, with an estimate for that phase.")
    .optional(),
  timeStarted: timestampSchema("When the restore started.").optional(),
  timeCompleted: timestampSchema("When the restore completed.").optional(),
  location: z.string().describe("Without spec.backup: the path of the chosen backup.").optional(),
  restoredTo: recoveryPointSchema.optional(),
}).describe("Observed state. Read-only.");

export type RestoreSpec = z.output<typeof restoreSpecSchema>;
export type RestoreStatus = z.infer<typeof restoreStatusSchema>;

export interface Restore extends KubeObject {
  spec?: z.input<typeof restoreSpecSchema>;
  status?: RestoreStatus;
}

export function parseRestoreSpec(spec: unknown): SpecParseResult<RestoreSpec> {
  return parseSpec(restoreSpecSchema, spec, "mysqlrestore");
}
