// The Events of a BackupSchedule: one whenever a condition gets a new reason or message. Pure.

import type { ScheduleStatus } from "../../api/backup/backup-schedule.ts";
import {
  findCondition,
  type ScheduleConditionReason,
  type ScheduleConditionType,
} from "../../api/conditions.ts";
import type { EventContent } from "../write/recorder.ts";

type EventTypes = Partial<Record<ScheduleConditionReason, EventContent["type"]>>;

/**
 * The type of the Event for each condition and reason. Unlisted reasons get no Event, because they
 * need no attention or repeat another condition.
 */
const EVENT_TYPES: Record<ScheduleConditionType, EventTypes> = {
  Healthy: {
    Stored: "Normal",
    Suspended: "Normal",
    BackupFailed: "Warning",
    BackupLate: "Warning",
    BackupsDisabled: "Warning",
    InvalidSpec: "Warning",
  },
  Verified: { DrillPassed: "Normal", DrillFailed: "Warning" },
  Pruned: { HistoryKept: "Normal", RemovalDeferred: "Normal", RemovalFailed: "Warning" },
  MatchesArchive: { ArchiveElsewhere: "Warning", ArchiveNotEncrypted: "Warning" },
  Warning: { OnlySnapshots: "Warning" },
  Stalled: {},
};

export function eventsForConditionChanges(
  before: ScheduleStatus | undefined,
  after: ScheduleStatus,
): EventContent[] {
  return (Object.keys(EVENT_TYPES) as ScheduleConditionType[]).flatMap((condition) => {
    const was = findCondition(before?.conditions, condition);
    const is = findCondition(after.conditions, condition);
    if (is === undefined || was?.reason === is.reason && was.message === is.message) return [];
    const type = EVENT_TYPES[condition][is.reason as ScheduleConditionReason];
    return type === undefined ? [] : [{ type, reason: is.reason, message: is.message }];
  });
}
