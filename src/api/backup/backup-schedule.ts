// The BackupSchedule object: Backups made again and again, tried, and removed when they are old. The original operator's
// fields keep their names. Whether a schedule is one is not said here but by the operator: the API server cannot tell.

import { z } from "zod";
import type { KubeObject } from "../../kube/object.ts";
import { backupTemplateSchema } from "./backup.ts";
import {
  conditionsSchema,
  observedGenerationSchema,
  SCHEDULE_CONDITION_TYPES,
  time,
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
  message: "a drill starts a server on a physical backup",
  remedy: "leave out drill, or backupTemplate.executor.mysqldump",
};

const schedule = z.object({
  schedule: cron(
    "When: five fields as in cron, a word such as @daily, or @every with a duration such as 6h. The first backup is made at once.",
  ),
  timeZone: z.string().min(1).max(64).regex(/^[A-Za-z0-9_+/-]+$/)
    .describe("IANA name of the time zone of schedule and drill. Default: UTC.").default("UTC"),
  suspend: z.boolean().describe("Whether nothing new is begun. Default: false.").default(false),
  startingDeadlineSeconds: z.int().min(10).describe(
    "Seconds after which a backup that could not begin in time is left out. Default: it is made later, one for all that were missed.",
  ).optional(),
  backupTemplate: backupTemplateSchema,
  retention: z.object({
    keepLast: z.int().min(1).max(10_000)
      .describe(
        "So many complete regular ones are kept, whatever their age. One made out of turn for the archive does not count. Default: 1.",
      ).default(1),
    keepDays: z.int().min(1).max(36_500)
      .describe("And all that are younger than so many days. Default: none.").optional(),
  }).describe(
    "Which of its Backups are kept; the others are removed with what they have stored. After a Restore, a recovery plan or the re-creation of the Cluster, all backups from before stay for 30 days. Default: all.",
  ).optional(),
  drill: cron(
    "When a backup is restored from its storage as a test, in the same notation. With an archive, drills replay it, and alternate between the newest backup and the oldest of the recovery window. Default: never.",
  ).optional(),
});

export const scheduleSpecSchema = withRules(schedule, [drillIsPhysical])
  .describe("What is copied, when, and for how long it is kept.");

export const scheduleStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema(SCHEDULE_CONDITION_TYPES),
  lastBackup: time("The time of the schedule for which the last Backup was made.").optional(),
  nextBackup: time("When the next one is due; absent while suspended.").optional(),
  lastComplete: time("When the newest complete one was stored.").optional(),
  lastDrill: time("The time of the schedule for which the last drill was made.").optional(),
  lastVerified: time("When a server last ran with a backup from the storage.").optional(),
  lastVerifiedFrom: z.enum(["Newest", "Oldest"])
    .describe("Which backup of the recovery window that was; the next drill takes the other.")
    .optional(),
  outOfTurnFor: z.string().describe(
    "The epoch for whose archive a Backup was made out of turn. No further one is made until the Cluster's condition Archiving is True or the epoch changes.",
  ).optional(),
}).describe("What was observed. Never written by users.");

export type ScheduleSpec = z.output<typeof scheduleSpecSchema>;
export type ScheduleStatus = z.infer<typeof scheduleStatusSchema>;

export interface BackupSchedule extends KubeObject {
  spec?: z.input<typeof scheduleSpecSchema>;
  status?: ScheduleStatus;
}

export function parseScheduleSpec(spec: unknown): Parsed<ScheduleSpec> {
  return parseSpec(scheduleSpecSchema, spec, "mysqlbackupschedule");
}
