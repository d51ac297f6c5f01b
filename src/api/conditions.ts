// The condition types and reasons of Clusters and the backup kinds, and helpers that set and read
// conditions. The helpers do no I/O.
//
// Reasons appear in `kubectl get` and in alerts, so they are part of the API. Never rename one, and
// use only those listed here. The reference pages are generated from the lists in this file.

import { z } from "zod";
import { formatTime } from "../base/clock.ts";
import { FINDING_REASONS } from "./agent/findings.ts";
import { REPLICA_STATES } from "./agent/replica.ts";
import { WAIT_REASONS } from "./agent/wait-reasons.ts";
import { act, information, type Reasons, waitUpTo } from "./reason.ts";

export { WAIT_REASONS, type WaitReason } from "./agent/wait-reasons.ts";

/** Maps each condition type of a Cluster to what it means when the condition is True. */
export const CLUSTER_CONDITION_TYPES = {
  Ready: "all members are ONLINE, the spec is accepted, and the agents have found no damage to " +
    "data or MySQL accounts. A secondary or source that verify has found different sets only Degraded",
  Available: "the group has quorum and a primary. Except on a standby, the primary admits new " +
    "clients and commits their writes in good time",
  Progressing: "the Cluster is being created, updated or recovered, or a member is joining",
  Degraded:
    "a member is missing or impaired, or spec.replica has a failure; the message also names the warnings' reasons",
  Upgradeable: "spec.version can be changed now",
  Applied: "the entire spec is in effect on the members",
  Archiving: "the binary log archive is current, and has a backup to start from",
  Replicating: "the standby follows its source; absent without spec.replica",
  Warning: "the last restore could not prove its result; absent otherwise",
  Reconciling: "the operator is still applying the spec (for GitOps tools)",
  Stalled: "the spec is rejected, or an administrator must make a decision (for GitOps tools)",
} as const;

export type ConditionType = keyof typeof CLUSTER_CONDITION_TYPES;

/** The condition types of a Backup. */
export const BACKUP_CONDITION_TYPES = {
  Running: "the backup is in progress",
  Complete: "the backup is stored and, if physical, verified",
  Warning: "the backup is damaged, rejected, doubtful or not exact; absent otherwise",
  Failed: "the backup failed and is not retried",
  Reconciling: "it has not finished (for GitOps tools)",
  Stalled: "the backup or restore has failed (for GitOps tools)",
} as const;

export type BackupConditionType = keyof typeof BACKUP_CONDITION_TYPES;

/** The condition types of a BackupSchedule. */
export const SCHEDULE_CONDITION_TYPES = {
  Healthy: "the last due backup is complete, expired backups can be deleted, and no archive in " +
    "another storage lacks a backup",
  Verified: "the last restore test (drill) passed, including any binary log replay",
  Pruned: "expired backups are being deleted without failures or delays",
  MatchesArchive: "the archive is in the backups' storage, and is encrypted if they are",
  Warning: "volume snapshots are the Cluster's only backups; absent otherwise",
  Stalled: "the spec is rejected (for GitOps tools)",
} as const;

export type ScheduleConditionType = keyof typeof SCHEDULE_CONDITION_TYPES;

/** The condition types of a Restore, which are the same as those of a Backup. */
export const RESTORE_CONDITION_TYPES = {
  Running: "the restore is in progress",
  Complete: "the backup is fully restored",
  Warning: "the restore is complete, but the result may differ from the original; absent otherwise",
  Failed: "the restore failed, possibly partway, and is not retried",
  Reconciling: BACKUP_CONDITION_TYPES.Reconciling,
  Stalled: BACKUP_CONDITION_TYPES.Stalled,
} as const satisfies Record<BackupConditionType, string>;

type AnyConditionType = ConditionType | BackupConditionType | ScheduleConditionType;

/** Kubernetes' own limit for the message of a condition. */
export const MAX_CONDITION_MESSAGE_LENGTH = 32768;

/** The schema of an RFC 3339 timestamp field. */
export const timestampSchema = (description: string) =>
  z.string().meta({ format: "date-time", description });

const conditionSchema = (types: object) =>
  z.object({
    type: z.string().max(64).describe(`One of ${Object.keys(types).join(", ")}.`),
    status: z.enum(["True", "False", "Unknown"]).describe("Whether the condition holds."),
    reason: z.string().max(64).describe("Machine-readable cause of the status."),
    message: z.string().max(MAX_CONDITION_MESSAGE_LENGTH).describe(
      "Human-readable details, with any remedy.",
    ),
    lastTransitionTime: timestampSchema("When the status last changed."),
    observedGeneration: z.int().describe("The metadata.generation that the condition refers to.")
      .optional(),
  }).describe("One status condition.");

export type Condition = z.infer<ReturnType<typeof conditionSchema>>;

/** The schema of `status.observedGeneration`, shared by all custom resources. */
export const observedGenerationSchema = z.int()
  .describe("The last reconciled metadata.generation; -1 before the first reconcile.")
  .optional();

/** The schema of `status.conditions` for a custom resource with the given condition types. */
export const conditionsSchema = (types: object) =>
  z.array(conditionSchema(types)).max(16).meta({
    description: "Status conditions; see deploy/docs/reference/status.md.",
    "x-kubernetes-list-type": "map",
    "x-kubernetes-list-map-keys": ["type"],
  }).optional();

/**
 * The reasons that the operator itself chooses for a Cluster's conditions. All other reasons come
 * from the status reports that the members' agents publish.
 */
const OPERATOR_REASONS = {
  AllMembersOnline: information("every desired member is ONLINE"),
  PrimaryOnline: information("a primary with quorum accepts writes"),
  StandbyOnline: information("a standby's primary has quorum and serves reads"),
  CutoverPending: act("the spec asks for writes, but the Cluster is still a standby"),
  Stable: information("no operation is in progress"),
  AsExpected: information("nothing to report"),
  Creating: waitUpTo(15, "objects and Pods are being created; there is no group yet"),
  Joining: waitUpTo(60, "new members are joining the group"),
  Rejoining: waitUpTo(60, "a member is rejoining the group"),
  Updating: waitUpTo(
    60,
    "a spec change is being tested in a temporary Pod, or is being rolled out",
  ),
  Leaving: waitUpTo(60, "scale-down: surplus members are removed one at a time"),
  MembersNotOnline: waitUpTo(15, "fewer members are ONLINE than spec.members"),
  MemberDown: waitUpTo(15, "a member that belongs to the group is not ONLINE"),
  MemberUnreachable: act("a member cannot connect to another one that is running"),
  NoGroup: waitUpTo(60, "the group has not been created yet"),
  NoPrimary: waitUpTo(5, "the group has no writable ONLINE primary"),
  NoReport: act(
    "no agent has reported yet, or an agent hangs, or cannot reach the API server or update its Pod",
  ),
  PodPending: act("a Pod cannot be scheduled, or a container keeps failing to start"),
  PodOutdated: act("a Pod with an outdated spec fails to start"),
  InvalidSpec: act("the spec is invalid, so changes wait; failover and recovery continue"),
  ChangeRefused: act("a running Cluster cannot take this change"),
  ResourceExists: act("an unrelated object has a name that the Cluster needs"),
  ReleaseTooOld: act("an unsupported release created the Pods, so the operator changes nothing"),
  ReferenceMissing: act("a referenced Secret, ConfigMap or key does not exist"),
  InvalidConfig: act("mysqld would not start with the my.cnf in spec.config"),
  SettingIgnored: act("a server setting in the spec or my.cnf is ignored"),
  RestartNeeded: act("a change takes effect only after a member restarts"),
  MaintenancePending: information("a restart or upgrade waits for spec.maintenanceWindow"),
  ResizePending: waitUpTo(15, "an in-place CPU or memory resize is waiting for the node"),
  VolumeExpansionPending: waitUpTo(15, "a volume lacks its requested size or attributes class"),
  VolumeMovePending: act("volumes must be replaced, which kubectl mysql move-volumes does"),
  SidecarNotReady: act("a container other than mysqld and the agent keeps a member's Pod unready"),
  BackupsDisabled: act(
    "the spec needs a Backup, but the operator was installed without the Backup CRD",
  ),
  FeatureDisabled: act("the Cluster needs a feature that the operator runs without"),
  ReconcileFailed: waitUpTo(5, "an API server request failed and is retried"),
  Paused: information("spec.paused is set: the operator only updates the status"),
  Stopped: information("spec.stopped is set: the members are stopping or stopped"),
  Deleting: waitUpTo(15, "the Cluster is being deleted"),
  Restoring: waitUpTo(60, "a backup or copy fills the first volume, or the members start on it"),
  RestoreDoubtful: act(
    "the restored data may be wrong or incomplete; see status.restoredTo.warning",
  ),
  RestoreFailed: act("the restore or copy failed; the message says how to retry"),
  RestoreSkipped: act(
    "the Cluster runs on earlier volumes, and not on the latest data of initFrom",
  ),
  ReclonePending: act("only a new copy repairs the standby; approve the plan in status.plans"),
  Archived: information(
    "point-in-time recovery is possible; status.recoveryWindow shows the time range",
  ),
  NoArchive: information("spec.archive is not set"),
  ArchiveUnconfirmed: waitUpTo(
    15,
    "the primary's agent awaits a checkpoint of the archive, or is outdated",
  ),
  NoBackup: act("the archive's storage has no backup to replay the logs on"),
  ArchiveLate: act("archiving is lagging or failing, so recent writes cannot be restored"),
  DataDiffers: act(
    "a comparison found that a member's data differs, or a standby's from its source",
  ),
  VerificationUndecided: act(
    "spec.verifySchedule is invalid, or an automatic comparison cannot start or is undecided",
  ),
  RestartObstacle: act(
    "a join or a reboot of the group through MySQL Shell would fail, or the check for that fails",
  ),
  UpgradeObstacle: information(
    "the next MySQL release series drops a feature that is in use, or the check for that is unfinished",
  ),
  AgentVersionDiffers: waitUpTo(15, "an agent runs another version than the operator"),
  EvenMembers: information("one member fewer would tolerate as many failures"),
  SingleMember: information("a single member tolerates no failure"),
  MembersNotSpread: information("the failure of one zone or node would cost the group its quorum"),
  EphemeralStorage: act("a member has no volume, so its data is lost with its Pod"),
  DurabilityRelaxed: information("the spec lets a power failure lose acknowledged writes"),
  SourceNotVerified: act("without replica.source.caBundle, an impostor could obtain the password"),
  ReplacingCa: act("the replacement of the CA is unfinished; the message names the next step"),
  MixedVersions: waitUpTo(60, "the members run different versions"),
} as const satisfies Reasons;

/** Every reason that a condition of a Cluster can have, with its meaning. */
export const CLUSTER_CONDITION_REASONS = {
  ...OPERATOR_REASONS,
  ...WAIT_REASONS,
  ...FINDING_REASONS,
  ...REPLICA_STATES,
} as const satisfies Reasons;

export type ConditionReason = keyof typeof CLUSTER_CONDITION_REASONS;

/** Every reason that a condition of a Backup can have, with its meaning. */
export const BACKUP_CONDITION_REASONS = {
  ClusterNotReady: waitUpTo(15, "the Cluster does not exist, or no member can be backed up yet"),
  BackupsDisabled: act("the backup is a dump, and the feature dumps is off"),
  ReferenceMissing: act("a referenced Secret, volume claim or key does not exist"),
  Running: waitUpTo(360, "a Job is taking the backup"),
  Retrying: waitUpTo(60, "an attempt failed, and the Job is retrying"),
  Stored: information("the backup is complete"),
  Damaged: act("the backup was complete, but has since lost objects, logs, a key or its snapshot"),
  MarkPending: act("the backup is rejected or doubtful, and the storage lacks that mark so far"),
  Distrusted: act("the backup is marked as rejected or doubtful in the storage"),
  InvalidSpec: act("the spec is invalid"),
  Refused: act("the backup would be unsafe, or is a copy of an object that names no usable backup"),
  JobFailed: act("all attempts failed; the message gives the last error"),
  ReconcileFailed: waitUpTo(5, "an API server request failed and is retried"),
} as const satisfies Reasons;

export type BackupConditionReason = keyof typeof BACKUP_CONDITION_REASONS;

/** Every reason that a condition of a Restore can have, with its meaning. */
export const RESTORE_CONDITION_REASONS = {
  ClusterNotReady: act(
    "the Cluster is missing or paused; or no member is ONLINE to load a dump; or the members " +
      "fail to start on the restored data",
  ),
  BackupsDisabled: act("the operator is installed without its Backup CRD"),
  BackupNotReady: act("the Backup does not exist, or is not complete yet"),
  ReferenceMissing: act("a Secret, volume claim or key that the Backup references does not exist"),
  Running: waitUpTo(360, "the restore is in progress"),
  Loaded: information("the dump is fully loaded"),
  Restored: information(
    "the Cluster runs on the restored data; the message says where the previous data is",
  ),
  Refused: act("the Restore was rejected, and nothing was changed"),
  JobFailed: act(
    "the restore failed, and a dump may be partly loaded; the message says whether the " +
      "previous data is kept",
  ),
  ReconcileFailed: waitUpTo(5, "an API server request failed and is retried"),
} as const satisfies Reasons;

export type RestoreConditionReason = keyof typeof RESTORE_CONDITION_REASONS;

/** Every reason that a condition of a BackupSchedule can have, with its meaning. */
export const SCHEDULE_CONDITION_REASONS = {
  Stored: information("the last backup is complete"),
  Running: information("the first backup or a restore test is in progress"),
  BackupFailed: act(
    "the last backup failed, or is damaged or doubtful, or a base cannot be checked",
  ),
  BackupLate: act("a backup cannot start, or missed its starting deadline"),
  BackupsDisabled: act(
    "the operator is installed without its Backup CRD, or the backups are dumps and that feature is off",
  ),
  Suspended: information("spec.suspend is set"),
  InvalidSpec: act("the spec is invalid"),
  DrillPassed: information("the restore test passed; the message gives any point in time reached"),
  DrillFailed: act("the restore test could not start, or it or its binary log replay failed"),
  NoDrill: information("restore tests are off, or none has finished yet"),
  AsExpected: information("nothing to report"),
  HistoryKept: information(
    "expired backups of an earlier transaction history are kept for 30 days",
  ),
  RemovalDeferred: information("the deletion of expired backups is postponed"),
  RemovalFailed: act("deleting an expired backup failed and is retried"),
  NoArchive: information("the Cluster has no spec.archive, or the backups are dumps"),
  ArchiveElsewhere: information(
    "the binary log archive is in another storage, so point-in-time recovery cannot start " +
      "from these backups",
  ),
  ArchiveNotEncrypted: act("the backups are encrypted, and the archived binary logs are not"),
  OnlySnapshots: act("the Cluster has volume snapshots, but no usable uploaded backup"),
} as const satisfies Reasons;

export type ScheduleConditionReason = keyof typeof SCHEDULE_CONDITION_REASONS;

export type NewCondition<T = ConditionType, R = ConditionReason> = {
  type: T;
  status: Condition["status"];
  reason: R;
  message: string;
  observedGeneration?: number;
};

/**
 * Replaces the condition of the same type, or adds it, and sorts the list by type. `now` (Unix
 * milliseconds) becomes the transition time only if the status changes. An overlong message is
 * truncated.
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
  const message = truncate(next.message);
  const others = conditions.filter((condition) => condition.type !== next.type);
  return [...others, { ...next, message, lastTransitionTime }].sort(byType);
}

export function findCondition(
  conditions: readonly Condition[] | undefined,
  type: AnyConditionType,
): Condition | undefined {
  return conditions?.find((condition) => condition.type === type);
}

export function isConditionTrue(
  conditions: readonly Condition[] | undefined,
  type: AnyConditionType,
): boolean {
  return findCondition(conditions, type)?.status === "True";
}

function truncate(message: string): string {
  return message.length <= MAX_CONDITION_MESSAGE_LENGTH
    ? message
    : `${message.slice(0, MAX_CONDITION_MESSAGE_LENGTH - 1)}…`;
}

const DEPLOYMENT_TOOL_TYPES = ["Reconciling", "Stalled"];
const TYPE_ORDER = [
  ...Object.keys({
    ...CLUSTER_CONDITION_TYPES,
    ...BACKUP_CONDITION_TYPES,
    ...SCHEDULE_CONDITION_TYPES,
  })
    .filter((type) => !DEPLOYMENT_TOOL_TYPES.includes(type)),
  ...DEPLOYMENT_TOOL_TYPES,
];

function byType(a: Condition, b: Condition): number {
  return TYPE_ORDER.indexOf(a.type) - TYPE_ORDER.indexOf(b.type);
}
