// The status, reason and message of one BackupSchedule condition.

import type { ScheduleReason } from "../../api/conditions.ts";

export type ScheduleCondition = {
  readonly status: "True" | "False";
  readonly reason: ScheduleReason;
  readonly message: string;
};
