// The condition types and the closed sets of reasons, of a Cluster and of a Backup, and how one is set.
//
// A reason appears in `kubectl get` (column STATUS is the reason of Ready) and in alerts, so it is an
// API: never renamed, and only from this table. The meaning beside each is the text of README.md,
// which a test holds to this file. Pure: the time is a parameter.

import { z } from "zod";
import { formatTime } from "../base/clock.ts";
import { FINDING_REASONS } from "./agent/findings.ts";
import { WAIT_REASONS } from "./agent/wait-reasons.ts";

export { WAIT_REASONS, type WaitReason } from "./agent/wait-reasons.ts";

/** Each condition type with what its status True means. */
export const CONDITION_TYPES = {
  Ready:
    "every member is ONLINE, no change of the spec is refused, and no damage to data or accounts is known",
  Available: "the group has a quorum and a primary that accepts writes",
  Progressing:
    "something is under way: creating, joining, recovering, updating; the message says how far",
  Degraded:
    "a member is missing or impaired; the message says which and why, and has every warning",
  Upgradeable: "the version may be changed now",
  Applied: "everything in the spec has reached the members",
  Archiving:
    "binary logs are archived up to now, and a backup exists from which they can be replayed",
  Reconciling: "for deployment tools: the operator is still working towards the spec",
  Stalled: "for deployment tools: the spec is refused, or the Cluster needs a person's decision",
} as const;

export type ConditionType = keyof typeof CONDITION_TYPES;

/** The same of a Backup. */
export const BACKUP_CONDITION_TYPES = {
  Running: "the copy is being made",
  Complete: "the copy is stored whole; with a physical one a server ran",
  Failed: "no copy was made, and nothing more is tried; the message says why",
  Reconciling: "for deployment tools: it is neither complete nor failed",
  Stalled: "for deployment tools: it has failed",
} as const;

export type BackupConditionType = keyof typeof BACKUP_CONDITION_TYPES;

/** The same of a BackupSchedule. */
export const SCHEDULE_CONDITION_TYPES = {
  Healthy:
    "the last backup that was due is complete, no removal fails, and the archive does not lack a backup because it is in another storage",
  Verified:
    "the last drill restored a backup from its storage, and replayed the archive if one continues it",
  Pruned: "no removal of an expired backup fails or waits",
  MatchesArchive:
    "the backups are in the storage of the Cluster's archive, and the archive is encrypted if they are",
  Stalled: "for deployment tools: the spec is refused",
} as const;

export type ScheduleConditionType = keyof typeof SCHEDULE_CONDITION_TYPES;

/** The same of a Restore; the types are those of a Backup. */
export const RESTORE_CONDITION_TYPES = {
  Running: "the dump is being loaded",
  Complete: "all of it is loaded",
  Failed: "it was not loaded, or only in part, and nothing more is tried; the message says why",
  Reconciling: BACKUP_CONDITION_TYPES.Reconciling,
  Stalled: BACKUP_CONDITION_TYPES.Stalled,
} as const satisfies Record<BackupConditionType, string>;

type AnyConditionType = ConditionType | BackupConditionType | ScheduleConditionType;

/** Kubernetes' own limit for the message of a condition. */
export const MAX_MESSAGE_LENGTH = 32768;

/** A field with a moment, as Kubernetes writes it. */
export const time = (description: string) => z.string().meta({ format: "date-time", description });

const conditionSchema = (types: object) =>
  z.object({
    type: z.string().max(64).describe(`One of ${Object.keys(types).join(", ")}.`),
    status: z.enum(["True", "False", "Unknown"]).describe("Whether the condition holds."),
    reason: z.string().max(64).describe("Why, in one word of a closed set."),
    message: z.string().max(MAX_MESSAGE_LENGTH).describe("Why, for people, with what to do."),
    lastTransitionTime: time("When the status last changed."),
    observedGeneration: z.int().describe("metadata.generation that this is about.").optional(),
  }).describe("One aspect of the object.");

export type Condition = z.infer<ReturnType<typeof conditionSchema>>;

/** The field `status.observedGeneration` of every kind. */
export const observedGenerationSchema = z.int()
  .describe("metadata.generation that the operator last acted on; -1 until it has seen the object.")
  .optional();

/** The field `status.conditions` of a kind. */
export const conditionsSchema = (types: object) =>
  z.array(conditionSchema(types)).max(16).meta({
    description: "The aspects of the object's state; types and reasons are in src/api/README.md.",
    "x-kubernetes-list-type": "map",
    "x-kubernetes-list-map-keys": ["type"],
  }).optional();

/** The reasons that the operator itself gives. */
const OPERATOR_REASONS = {
  AllMembersOnline: "every desired member is ONLINE",
  PrimaryOnline: "a primary with a quorum accepts writes",
  Stable: "nothing is under way",
  AsExpected: "nothing to report",
  Creating: "objects and Pods are being made; there is no group yet",
  Joining: "the group runs; members that were never in it are joining",
  Rejoining: "the group runs; a member is coming back into it",
  Updating: "a change of the spec is being tested, or rolled out to the members",
  Leaving: "the spec asks for fewer members than there are; they leave one after the other",
  MembersNotOnline: "fewer members are ONLINE than the spec asks for",
  MemberDown: "a member that belongs to the group is not ONLINE",
  NoGroup: "the group has not been created yet",
  NoPrimary: "the group has no ONLINE primary that takes writes",
  NoReport: "no agent has reported yet, or the reports are too old to judge by",
  PodPending: "a Pod cannot be scheduled or started; the message repeats Kubernetes' reason",
  PodOutdated:
    "a Pod that does not start was made before the last change; the message says whether it is made anew",
  InvalidSpec:
    "the spec is refused; the message lists path, problem and remedy; nothing was changed",
  ChangeRefused:
    "this change of a running Cluster is not possible; the message says what is instead",
  ResourceExists: "an object with a name we need exists and is not ours; it is left alone",
  ReferenceMissing: "a Secret or ConfigMap that the spec names, or a key in it, is not there",
  InvalidConfig:
    "no server would start with the my.cnf that spec.config names; the message has line and reason",
  SettingIgnored: "a server setting of the user does not count; the message says which and why",
  RestartNeeded:
    "a change waits for the restart of a member; the message says which, and how to restart it",
  ResizePending: "a Pod's new CPU or memory waits for its node; the message quotes the kubelet",
  VolumeExpansionPending: "a volume has not reached its requested size; the message says why",
  SidecarNotReady: "a container other than mysqld and the agent keeps a member's Pod unready",
  BackupsDisabled: "the operator is installed without its Backup CRD, and the spec needs a Backup",
  ReconcileFailed: "a request to the API server failed; it is tried again",
  Paused: "spec.paused is set: nothing is changed, the status is still kept",
  Stopped: "spec.stopped is set: the members stop, or none runs any more",
  Deleting: "the Cluster is being deleted",
  Restoring:
    "the data of a backup is brought to the first member's volume, for which the others stop; the message says how",
  RestoreFailed:
    "the backup could not be restored, and nothing more is tried until the spec is corrected; the message says why and what to do",
  Archived: "point-in-time recovery is possible; status.recoveryWindow has the times",
  NoArchive: "spec.archive is not set",
  ArchiveUnconfirmed:
    "the primary's agent has not reported a recovery window: it has just started, or is of an older version",
  NoBackup:
    "writes are archived, but the archive's storage has no backup from which they can be replayed; create a Backup there",
  ArchiveLate:
    "binary logs are not archived, so that a restore would not go until now; the message says why",
  RestartObstacle:
    "after a complete outage MySQL Shell could not start the group again; the message says why and what to do",
  UpgradeObstacle:
    "the next series of servers would not do something that is in use; the message says what to do",
  EvenMembers: "an even number of members tolerates no more failures than one member less",
  SingleMember: "one member tolerates no failure",
  EphemeralStorage: "without a volumeClaimTemplate the data is lost with the Pod",
  MixedVersions: "the members run different versions",
} as const;

/** Every reason that a condition of a Cluster can have, with its meaning. */
export const REASONS = { ...OPERATOR_REASONS, ...WAIT_REASONS, ...FINDING_REASONS } as const;

export type Reason = keyof typeof REASONS;

/** Every reason that a condition of a Backup can have, with its meaning. */
export const BACKUP_REASONS = {
  ClusterNotReady: "the Cluster does not exist, or none of its members can be copied yet",
  ReferenceMissing: "a Secret or volume claim that the spec names, or a key in it, is not there",
  Running: "a Job makes the copy; the message says which",
  Retrying: "a try has failed, and the Job tries again; the message has the cause",
  Stored: "the copy is stored whole",
  InvalidSpec: "the spec is refused; the message lists path, problem and remedy",
  JobFailed: "every try has failed; the message has the cause of the last one",
  ReconcileFailed: "a request to the API server failed; it is tried again",
} as const;

export type BackupReason = keyof typeof BACKUP_REASONS;

/** Every reason that a condition of a Restore can have, with its meaning. */
export const RESTORE_REASONS = {
  ClusterNotReady:
    "the Cluster does not exist, is paused, has no ONLINE member to load the dump into, or does not start on the restored data; the message has the cause",
  BackupsDisabled: "the operator is installed without its Backup CRD",
  BackupNotReady: "the Backup does not exist, or is not complete yet",
  ReferenceMissing: "a Secret or volume claim that the Backup names, or a key in it, is not there",
  Running: "it is under way; the message says how far",
  Loaded: "all of the dump is loaded",
  Restored:
    "the Cluster runs with the data of the backup; the message says where that of before is",
  Refused: "nothing was done; the message says why and what to do",
  JobFailed:
    "a dump was not loaded, or only in part, or a physical backup was not restored; the message has the cause and says whether the previous data is kept",
  ReconcileFailed: "a request to the API server failed; it is tried again",
} as const;

export type RestoreReason = keyof typeof RESTORE_REASONS;

/** Every reason that a condition of a BackupSchedule can have, with its meaning. */
export const SCHEDULE_REASONS = {
  Stored: "the last backup is complete",
  Running: "the first backup, or a drill, is under way",
  BackupFailed: "the last backup has failed; the message says which and why",
  BackupLate: "a backup cannot begin, or begins too late; the message says why",
  BackupsDisabled: "the operator is installed without its Backup CRD",
  Suspended: "spec.suspend is set",
  InvalidSpec: "the spec is refused; the message lists path, problem and remedy",
  DrillPassed: "a server ran with the backup; the message has the time that a replay reached",
  DrillFailed: "no server ran with the backup, or the replay was refused; the message says why",
  NoDrill: "spec.drill is not set, or no drill has been due yet",
  AsExpected: "nothing to report",
  HistoryKept:
    "backups of an earlier history are kept beyond spec.retention; the message says until when",
  RemovalDeferred: "expired backups stay for now; the message says what their removal waits for",
  RemovalFailed:
    "an expired backup could not be removed, which is retried; the message has the cause",
  NoArchive: "the Cluster has no spec.archive, or the backups are dumps",
  ArchiveElsewhere:
    "the archive is in another storage, so point-in-time recovery cannot start from these backups",
  ArchiveNotEncrypted: "the backups are encrypted, and the archived binary logs are not",
} as const;

export type ScheduleReason = keyof typeof SCHEDULE_REASONS;

export type NewCondition<T = ConditionType, R = Reason> = {
  type: T;
  status: Condition["status"];
  reason: R;
  message: string;
  observedGeneration?: number;
};

/**
 * The conditions with `next` in place of the one of its type, in the order of CONDITION_TYPES.
 * `now` (milliseconds since 1970) becomes the transition time only if the status changes. The API's limit on a
 * message's length is kept by cutting.
 */
export function setCondition(
  conditions: readonly Condition[],
  next: NewCondition<AnyConditionType, string>,
  now: number,
): Condition[] {
  const before = findCondition(conditions, next.type);
  const lastTransitionTime = before?.status === next.status
    ? before.lastTransitionTime
    : formatTime(now);
  const message = cut(next.message);
  const others = conditions.filter((condition) => condition.type !== next.type);
  return [...others, { ...next, message, lastTransitionTime }].sort(byType);
}

export function findCondition(
  conditions: readonly Condition[] | undefined,
  type: AnyConditionType,
): Condition | undefined {
  return conditions?.find((condition) => condition.type === type);
}

export function isTrue(
  conditions: readonly Condition[] | undefined,
  type: AnyConditionType,
): boolean {
  return findCondition(conditions, type)?.status === "True";
}

function cut(message: string): string {
  return message.length <= MAX_MESSAGE_LENGTH
    ? message
    : `${message.slice(0, MAX_MESSAGE_LENGTH - 1)}…`;
}

const FOR_TOOLS = ["Reconciling", "Stalled"];
const ORDER = [
  ...Object.keys({ ...CONDITION_TYPES, ...BACKUP_CONDITION_TYPES, ...SCHEDULE_CONDITION_TYPES })
    .filter((type) => !FOR_TOOLS.includes(type)),
  ...FOR_TOOLS,
];

function byType(a: Condition, b: Condition): number {
  return ORDER.indexOf(a.type) - ORDER.indexOf(b.type);
}
