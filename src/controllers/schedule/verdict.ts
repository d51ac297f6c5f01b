// One condition of a BackupSchedule, without its type and times.

import type { ScheduleReason } from "../../api/conditions.ts";

export type ScheduleCondition = {
  readonly status: "True" | "False";
  readonly reason: ScheduleReason;
  readonly message: string;
};
