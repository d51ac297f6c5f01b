// The BackupSchedule kind: periodic Backups, restore tests and retention. Fields that also exist in
// oracle/mysql-operator have the same names here. The operator validates cron expressions, because
// the API server cannot.

import { z } from "zod";
import type { KubeObject } from "../../kube/object.ts";
import { backupTemplateSchema } from "./backup.ts";
import {
  conditionsSchema,
  observedGenerationSchema,
  SCHEDULE_CONDITION_TYPES,
  timestampSchema,
} from "../conditions.ts";
import { parseSpec, type SpecParseResult } from "../parse-spec.ts";
import { type ValidationRule, withValidationRules } from "../rule.ts";
import { snapshotClassOf } from "./volume-snapshot.ts";

const cron = (description: string) => z.string().min(1).max(256).describe(description);

/** The value of `spec.drill` that turns restore tests off. */
export const NEVER = "never";

type MethodAndOptions = {
  drill?: unknown;
  fullEvery?: unknown;
  backupTemplate: z.output<typeof backupTemplateSchema>;
};

const needsPhysical = (
  field: "drill" | "fullEvery",
  subject: string,
): ValidationRule<MethodAndOptions> => ({
  cel:
    `!has(self.${field}) || self.${field} == '${NEVER}' || !has(self.backupTemplate.executor) || !has(self.backupTemplate.executor.mysqldump)`,
  check: (value) =>
    (value[field] ?? NEVER) === NEVER || value.backupTemplate.executor?.mysqldump === undefined,
  message: `${subject} (${field}) needs a physical backup`,
  remedy: `remove ${field} or backupTemplate.executor.mysqldump`,
});

const noDifferentialSnapshot: ValidationRule<MethodAndOptions> = {
  cel:
    "!has(self.fullEvery) || !has(self.backupTemplate.executor) || !has(self.backupTemplate.executor.physical) || !has(self.backupTemplate.executor.physical.volumeSnapshotClassName)",
  check: ({ backupTemplate, fullEvery }) =>
    fullEvery === undefined || snapshotClassOf(backupTemplate) === undefined,
  message: "a volume snapshot cannot be a differential backup (fullEvery)",
  remedy: "remove fullEvery or backupTemplate.executor.physical.volumeSnapshotClassName",
};

const schedule = z.object({
  schedule: cron(
    "A five-field cron expression, a macro such as @daily, or an interval such as @every 6h. " +
      "The first backup starts immediately.",
  ),
  timeZone: z.string().min(1).max(64).regex(/^[A-Za-z0-9_+/-]+$/)
    .describe('IANA time zone for the fields "schedule" and "drill". Default: UTC.').default("UTC"),
  suspend: z.boolean().describe(
    "Stops new backups and restore tests from starting. Default: false.",
  ).default(false),
  startingDeadlineSeconds: z.int().min(10).describe(
    "A backup that cannot start within this many seconds is skipped. Default: no " +
      "deadline; after several missed backups, only one is taken.",
  ).optional(),
  backupTemplate: backupTemplateSchema,
  fullEvery: z.string().max(5).regex(/^[1-9]\d{0,3}[mhd]$/, {
    error: "must be a number of days, hours or minutes, such as 7d or 12h",
  }).describe(
    "Time between full backups, such as 7d or 12h. The others store only the pages that differ " +
      "from the last full one. Default: every backup is full.",
  ).optional(),
  retention: z.object({
    keepLast: z.int().min(1).max(10_000)
      .describe(
        "Complete backups to keep regardless of age, not counting the archive's extra " +
          "backups. Default: 1.",
      ).default(1),
    keepDays: z.int().min(1).max(36_500)
      .describe("Also keep all backups younger than this many days. Default: none.").optional(),
  }).describe(
    "Which Backups to keep; the others are deleted with their data. Those of an earlier " +
      "transaction history stay for 30 days. Default: keep all.",
  ).optional(),
  drill: cron(
    'When to run restore tests, in the same syntax as "schedule", or "never". Default: weekly, for physical backups.',
  ).optional(),
});

export const scheduleSpecSchema = withValidationRules(schedule, [
  needsPhysical("drill", "a restore test"),
  needsPhysical("fullEvery", "a differential backup"),
  noDifferentialSnapshot,
])
  .describe("What to back up, when, and how long to keep it.");

export const scheduleStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema(SCHEDULE_CONDITION_TYPES),
  lastBackup: timestampSchema("Scheduled time of the last Backup.").optional(),
  nextBackup: timestampSchema("When the next Backup is due; absent while suspended.").optional(),
  lastComplete: timestampSchema("When the newest complete Backup finished.").optional(),
  lastDrill: timestampSchema("Scheduled time of the last restore test.").optional(),
  nextDrill: timestampSchema("When the weekly restore test is due; absent with spec.drill.")
    .optional(),
  lastVerified: timestampSchema("When a restore test last passed.").optional(),
  lastVerifiedBackup: z.string().describe("The Backup that this test restored.").optional(),
  lastVerifiedFrom: z.enum(["Newest", "Oldest"])
    .describe(
      "The backup that the last successful restore test used.",
    )
    .optional(),
  nextBaseCheck: timestampSchema("When a Job next looks for the differentials' bases.").optional(),
  lostBases: z.object({
    at: timestampSchema("When the Job finished."),
    locations: z.array(z.string()).describe("The bases' paths in the storage."),
  }).describe("The bases that such a Job last found missing.").optional(),
  outOfTurnFor: z.string().describe(
    "The transaction history for which the archive got an extra Backup. No other is taken " +
      "until the history changes or Archiving is True.",
  ).optional(),
}).describe("Observed state. Read-only.");

export type ScheduleSpec = z.output<typeof scheduleSpecSchema>;
export type ScheduleStatus = z.infer<typeof scheduleStatusSchema>;

export interface BackupSchedule extends KubeObject {
  spec?: z.input<typeof scheduleSpecSchema>;
  status?: ScheduleStatus;
}

export function parseScheduleSpec(spec: unknown): SpecParseResult<ScheduleSpec> {
  return parseSpec(scheduleSpecSchema, spec, "mysqlbackupschedule");
}
