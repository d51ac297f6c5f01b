// The status of a BackupSchedule while the Backup kind is not installed, or its backups need a
// feature that is off. Pure.

import type { BackupSchedule, ScheduleStatus } from "../../api/backup/backup-schedule.ts";
import {
  type NewCondition,
  type ScheduleConditionReason,
  type ScheduleConditionType,
  setCondition,
} from "../../api/conditions.ts";

/** Sets Healthy=False and Stalled=True. The status fields about earlier backups are kept. */
export function deriveBackupsDisabledStatus(
  { metadata: { generation: observedGeneration }, status }: BackupSchedule,
  message: string,
  now: number,
): ScheduleStatus {
  const { conditions = [], nextBackup: _never, nextDrill: _off, ...kept } = status ?? {};
  const why = { reason: "BackupsDisabled", message, observedGeneration } as const;
  const next: NewCondition<ScheduleConditionType, ScheduleConditionReason>[] = [
    { type: "Healthy", status: "False", ...why },
    { type: "Stalled", status: "True", ...why },
  ];
  return {
    ...kept,
    observedGeneration,
    conditions: next.reduce((all, condition) => setCondition(all, condition, now), conditions),
  };
}
