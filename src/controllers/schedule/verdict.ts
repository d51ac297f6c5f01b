// The status, reason and message of one BackupSchedule condition.

import type { ScheduleConditionReason } from "../../api/conditions.ts";

export type ScheduleCondition = {
  readonly status: "True" | "False";
  readonly reason: ScheduleConditionReason;
  readonly message: string;
};
