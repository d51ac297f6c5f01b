// The BackupSchedule kind: periodic Backups, restore tests and retention. Fields of
// oracle/mysql-operator keep their names. The operator validates cron expressions, because the API
// server cannot.

import { z } from "zod";
import type { KubeObject } from "../../kube/object.ts";
import { backupTemplateSchema } from "./backup.ts";
import {
  conditionsSchema,
  observedGenerationSchema,
  SCHEDULE_CONDITION_TYPES,
  timestamp,
} from "../conditions.ts";
import { type Parsed, parseSpec } from "../parse-spec.ts";
import { type Rule, withRules } from "../rule.ts";

const cron = (description: string) => z.string().min(1).max(256).describe(description);

const drillIsPhysical: Rule<
  { drill?: unknown; backupTemplate: { executor?: { mysqldump?: unknown } | undefined } }
> = {
  cel:
    "!has(self.drill) || !has(self.backupTemplate.executor) || !has(self.backupTemplate.executor.mysqldump)",
  check: (value) =>
    value.drill === undefined || value.backupTemplate.executor?.mysqldump === undefined,
  message: "a restore test (drill) needs a physical backup",
  remedy: "remove drill or backupTemplate.executor.mysqldump",
};

const schedule = z.object({
  schedule: cron(
    "A five-field cron expression, a macro such as @daily, or an interval such as @every 6h. " +
      "The first backup starts immediately.",
  ),
  timeZone: z.string().min(1).max(64).regex(/^[A-Za-z0-9_+/-]+$/)
    .describe("IANA time zone of schedule and drill. Default: UTC.").default("UTC"),
  suspend: z.boolean().describe("Stops new work from starting. Default: false.").default(false),
  startingDeadlineSeconds: z.int().min(10).describe(
    "A backup that cannot start within this many seconds is skipped. Default: one late " +
      "backup replaces all missed ones.",
  ).optional(),
  backupTemplate: backupTemplateSchema,
  retention: z.object({
    keepLast: z.int().min(1).max(10_000)
      .describe(
        "Number of complete scheduled backups to keep regardless of age. Extra backups for " +
          "the archive are not counted. Default: 1.",
      ).default(1),
    keepDays: z.int().min(1).max(36_500)
      .describe("Also keep all backups younger than this many days. Default: none.").optional(),
  }).describe(
    "Which Backups to keep; the others are deleted with their data. Backups from before a " +
      "Restore, a recovery plan or the Cluster's re-creation stay for 30 days. Default: all.",
  ).optional(),
  drill: cron(
    "Schedule of restore tests, in the same syntax. With an archive, tests replay it and " +
      "alternate between the newest and oldest backup of the recovery window. Default: never.",
  ).optional(),
});

export const scheduleSpecSchema = withRules(schedule, [drillIsPhysical])
  .describe("What to back up, when, and how long to keep it.");

export const scheduleStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema(SCHEDULE_CONDITION_TYPES),
  lastBackup: timestamp("Scheduled time of the last Backup.").optional(),
  nextBackup: timestamp("When the next Backup is due; absent while suspended.").optional(),
  lastComplete: timestamp("When the newest complete Backup finished.").optional(),
  lastDrill: timestamp("Scheduled time of the last restore test.").optional(),
  lastVerified: timestamp("When a restore test last passed.").optional(),
  lastVerifiedFrom: z.enum(["Newest", "Oldest"])
    .describe("Which backup the last passed test used; the next test uses the other.")
    .optional(),
  outOfTurnFor: z.string().describe(
    "The epoch in which an extra Backup was taken for the archive. No other is taken until " +
      "Archiving is True or the epoch changes.",
  ).optional(),
}).describe("Observed state. Read-only.");

export type ScheduleSpec = z.output<typeof scheduleSpecSchema>;
export type ScheduleStatus = z.infer<typeof scheduleStatusSchema>;

export interface BackupSchedule extends KubeObject {
  spec?: z.input<typeof scheduleSpecSchema>;
  status?: ScheduleStatus;
}

export function parseScheduleSpec(spec: unknown): Parsed<ScheduleSpec> {
  return parseSpec(scheduleSpecSchema, spec, "mysqlbackupschedule");
}
