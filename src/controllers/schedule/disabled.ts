// The status of a BackupSchedule while the Backup kind is not installed. Pure.

import type { BackupSchedule, ScheduleStatus } from "../../api/backup/backup-schedule.ts";
import { BACKUPS_DISABLED_MESSAGE } from "../../api/backup/disabled.ts";
import {
  type NewCondition,
  type ScheduleConditionReason,
  type ScheduleConditionType,
  setCondition,
} from "../../api/conditions.ts";

/** Sets Healthy=False and Stalled=True. The status fields about earlier backups are kept. */
export function deriveBackupsDisabledStatus(
  { metadata: { generation }, status }: BackupSchedule,
  now: number,
): ScheduleStatus {
  const { conditions = [], nextBackup: _never, ...kept } = status ?? {};
  const observed = generation === undefined ? {} : { observedGeneration: generation };
  const why = {
    reason: "BackupsDisabled",
    message: BACKUPS_DISABLED_MESSAGE,
    ...observed,
  } as const;
  const next: NewCondition<ScheduleConditionType, ScheduleConditionReason>[] = [
    { type: "Healthy", status: "False", ...why },
    { type: "Stalled", status: "True", ...why },
  ];
  return {
    ...kept,
    ...observed,
    conditions: next.reduce((all, condition) => setCondition(all, condition, now), conditions),
  };
}
