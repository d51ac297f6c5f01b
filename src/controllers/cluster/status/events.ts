// Defines the Events of a Cluster and derives them by comparing the stored status with the new one.
// The stored status survives an operator restart, so a restart repeats no Event.

import type { ClusterStatus, InstanceStatus } from "../../../api/cluster/cluster.ts";
import { type Condition, type ConditionType, findCondition } from "../../../api/conditions.ts";
import { FINDING_REASONS } from "../../../api/agent/findings.ts";
import { explainCondition } from "../../../api/cluster/explain.ts";
import type { EventContent } from "../../write/recorder.ts";
import type { KubeWrite, KubeWriteResults } from "../../write/apply.ts";
import { describeChangedSettings, type PendingChanges } from "./pending-changes.ts";
import { type ClusterClassification, describeNameConflict } from "../model/verdict.ts";
import { showsNewLoss } from "./member-health.ts";
import { REPLICA_EVENT_DEFINITIONS, replicaEvents } from "./replica-events.ts";
import type { OperatorOwnedStatus } from "./status.ts";

/** The Events table in deploy/docs/reference/status.md is generated from this list. */
export const CLUSTER_EVENT_DEFINITIONS = {
  Synced: { type: "Normal", when: "objects were created or updated and every write succeeded" },
  ErrResourceExists: {
    type: "Warning",
    when: "the reason ResourceExists applies",
  },
  FailedValidation: {
    type: "Warning",
    when: "the spec, or the my.cnf that it refers to, is invalid",
  },
  ReferenceMissing: { type: "Warning", when: "a Secret or ConfigMap, or a key in it, is missing" },
  Restoring: {
    type: "Normal",
    when: "a backup or copy fills the first member's volume while the members are stopped",
  },
  RestoreDoubtful: { type: "Warning", when: "a restore could not prove its result" },
  RestoreFailed: { type: "Warning", when: "a restore, a first copy or a reclone has failed" },
  ChangeRefused: {
    type: "Warning",
    when:
      "a change to a running Cluster or the choice of a member to keep is refused, or a preflight check fails",
  },
  Recreated: {
    type: "Normal",
    when:
      "a missing object is created from the last valid spec, because Kubernetes refuses the current one",
  },
  PodReplaced: {
    type: "Normal",
    when:
      "a Pod that does not start is recreated, because its template or configuration changed, or the kubelet skipped an init container",
  },
  MemberRestarted: {
    type: "Normal",
    when: "a rolling restart evicts a member, after a change or on request",
  },
  AgentReplaced: {
    type: "Normal",
    when: "a member's agent is upgraded in place, without restarting mysqld",
  },
  Rejoining: { type: "Normal", when: "a member is asked to rejoin with one applier worker" },
  VolumeExpanding: { type: "Normal", when: "spec.volumeAutoExpansion expands a volume" },
  SettingIgnored: { type: "Warning", when: "a setting in my.cnf or spec.mysqld is ignored" },
  RestartNeeded: { type: "Normal", when: "a change takes effect only after members restart" },
  MaintenancePending: { type: "Normal", when: "work begins to wait for the maintenance window" },
  ReconcileFailed: { type: "Warning", when: "a request to the API server failed" },
  Ready: { type: "Normal", when: "every member has become ONLINE" },
  Available: { type: "Normal", when: "the condition Available has become True" },
  Unavailable: { type: "Warning", when: "there is no longer an ONLINE primary" },
  Stopped: { type: "Normal", when: "the members are stopping, because spec.stopped is set" },
  Archived: {
    type: "Normal",
    when: "archiving has caught up, so point-in-time recovery can reach the present",
  },
  ArchiveUnconfirmed: {
    type: "Normal",
    when: "the primary has not reported a recovery window yet",
  },
  NoBackup: { type: "Warning", when: "point-in-time recovery needs a new Backup" },
  ArchiveLate: { type: "Warning", when: "binary log archiving is failing or lagging" },
  RestartObstacle: {
    type: "Warning",
    when: "an agent found a problem that would prevent the group's reboot from a complete outage",
  },
  Degraded: { type: "Warning", when: "the group has lost a member" },
  Recovered: { type: "Normal", when: "the Cluster is no longer degraded" },
  PrimaryChanged: { type: "Normal", when: "another member has become primary" },
  InstanceRestarted: { type: "Warning", when: "mysqld exited and was restarted inside its Pod" },
  InstanceWaiting: {
    type: "Normal",
    when: "an agent starts waiting for something that normally resolves by itself",
  },
  InstanceStuck: {
    type: "Warning",
    when: "an agent starts waiting for a lost member or for user action",
  },
  ...REPLICA_EVENT_DEFINITIONS,
} as const satisfies Record<string, { type: EventContent["type"]; when: string }>;

export type EventReason = keyof typeof CLUSTER_EVENT_DEFINITIONS;

export type ClusterStatusChange = {
  readonly before: ClusterStatus | undefined;
  readonly after: OperatorOwnedStatus;
  readonly verdict: ClusterClassification;
  readonly performed: KubeWriteResults;
  readonly pending: PendingChanges;
};

/**
 * The reasons for which an agent may be waiting that resolve without user action. They cause the
 * Normal Event InstanceWaiting. Any other reason causes the Warning Event InstanceStuck.
 */
const TRANSIENT_WAIT_REASONS = new Set<string>([
  "ServerDown",
  "ServerStarting",
  "WaitingForLease",
  "WaitingForPrimary",
  "WaitingForPeers",
  "WaitingForView",
  "Recovering",
]);

/** The Events for one status change, ordered so that a cause comes before its effects. */
export function eventsForStatusChange(change: ClusterStatusChange): EventContent[] {
  return [
    ...nameConflictEvents(change),
    ...readyReasonEvents(change),
    ...pendingChangeEvents(change),
    ...warningEvents(change),
    ...eventOnNewReason(change, "Archiving", [
      "Archived",
      "ArchiveUnconfirmed",
      "ArchiveLate",
      "NoBackup",
    ]),
    ...eventOnNewReason(change, "Warning", ["RestoreDoubtful"]),
    ...eventOnNewReason(change, "Applied", ["MaintenancePending"]),
    ...writeEvents(change),
    ...replicaEvents(change.before ?? {}, change.after),
    ...transitionEvents(change),
    ...instanceEvents(change),
  ];
}

function event(reason: EventReason, message: string): EventContent {
  return { type: CLUSTER_EVENT_DEFINITIONS[reason].type, reason, message };
}

/**
 * Returns one Event for each name conflict, as oracle/mysql-operator does. A name conflict means
 * that an unrelated object already has a name that the Cluster needs. Conflicts that the stored
 * status already reports are skipped.
 */
function nameConflictEvents({ before, verdict }: ClusterStatusChange): EventContent[] {
  if (verdict.state !== "blocked") return [];
  const ready = condition(before, "Ready");
  const reported = ready?.reason === "ResourceExists" ? ready.message : "";
  return (verdict.foreign ?? []).map(describeNameConflict)
    .filter((sentence) => !reported.includes(sentence))
    .map((sentence) => event("ErrResourceExists", sentence));
}

/** The Event to emit when the Ready condition changes to one of these reasons. */
const EVENT_FOR_READY_REASON = {
  InvalidSpec: "FailedValidation",
  InvalidConfig: "FailedValidation",
  ReferenceMissing: "ReferenceMissing",
  Restoring: "Restoring",
  RestoreFailed: "RestoreFailed",
  ChangeRefused: "ChangeRefused",
  ReleaseTooOld: "ChangeRefused",
  ReconcileFailed: "ReconcileFailed",
} as const;

function readyReasonEvents({ before, after }: ClusterStatusChange): EventContent[] {
  const was = condition(before, "Ready");
  const is = condition(after, "Ready");
  const reason = is && EVENT_FOR_READY_REASON[is.reason as keyof typeof EVENT_FOR_READY_REASON];
  if (!is || reason === undefined || was?.reason === is.reason && was.message === is.message) {
    return [];
  }
  return [event(reason, is.message)];
}

/**
 * Returns an Event if the reason or message of the condition `type` has changed. Only the reasons
 * listed in `reasons` cause an Event. The Event copies the condition's reason and message.
 */
function eventOnNewReason(
  { before, after }: ClusterStatusChange,
  type: ConditionType,
  reasons: readonly EventReason[],
): EventContent[] {
  const was = condition(before, type);
  const is = condition(after, type);
  const reason = reasons.find((one) => one === is?.reason);
  if (is === undefined || reason === undefined) return [];
  if (was?.reason === is.reason && was.message === is.message) return [];
  return [event(reason, is.message)];
}

/**
 * The reasons in `status.warnings` for which an Event is emitted. The other warnings need no Event:
 * either a condition change already emits one, or the warning is about a deliberate choice, such as
 * running a single member.
 */
const WARNINGS_WITH_EVENT = new Set([
  ...Object.keys(FINDING_REASONS),
  "RestartObstacle",
  "AgentVersionDiffers",
  "NoReport",
  "MemberUnreachable",
  "MembersNotSpread",
  "BackupsDisabled",
  "FeatureDisabled",
  "ReclonePending",
  "VerificationUndecided",
  "ResizePending",
  "VolumeExpansionPending",
  "VolumeMovePending",
  "EphemeralStorage",
  "SidecarNotReady",
  "SettingIgnored",
]);

/** Returns one Event for each new entry of `status.warnings`, with the same reason as the entry. */
function warningEvents({ before, after }: ClusterStatusChange): EventContent[] {
  return (after.warnings ?? [])
    .filter(({ reason }) => WARNINGS_WITH_EVENT.has(reason))
    .filter(({ message, reason }) =>
      !before?.warnings?.some((known) => known.reason === reason && known.message === message)
    )
    .map(({ reason, message }) => ({ type: "Warning", reason, message }));
}

/**
 * The Events for the Applied condition. RestartNeeded is emitted once for each set of pending
 * changes, not again each time a member restarts.
 */
function pendingChangeEvents(change: ClusterStatusChange): EventContent[] {
  const is = condition(change.after, "Applied");
  if (is?.reason !== "RestartNeeded") return [];
  const was = condition(change.before, "Applied");
  const isReported = was?.reason === is.reason &&
    was.message.startsWith(describeChangedSettings(change.pending));
  return isReported ? [] : [event(is.reason, is.message)];
}

function writeEvents({ performed: { done, failure } }: ClusterStatusChange): EventContent[] {
  const replaced = done.flatMap(({ event: eventReason, reason }) =>
    eventReason ? [event(eventReason, reason)] : []
  );
  const written = Map.groupBy(done.filter(({ type }) => type !== "evict"), verbOf);
  if (written.size === 0 || failure !== undefined) return replaced;
  const sentences = [...written].map(([verb, actions]) => {
    return `${verb} ${actions.map(describeWrite).join(", ")}`;
  });
  return [event("Synced", sentences.join(". ")), ...replaced];
}

function verbOf(action: KubeWrite): string {
  if (action.type === "delete") return "Deleted";
  return action.type === "create" || isFirstApply(action) ? "Created" : "Updated";
}

/**
 * Describes a write for the Synced Event. The reason for the write is omitted if the object was
 * simply missing.
 */
function describeWrite(action: KubeWrite): string {
  const { kind, metadata: { name } } = action.object;
  const wasMissing = isFirstApply(action) || kind === "Secret";
  return wasMissing ? `${kind} ${name}` : `${kind} ${name} (${action.reason})`;
}

function isFirstApply({ type, live }: KubeWrite): boolean {
  return type === "apply" && live === undefined;
}

function transitionEvents({ before, after }: ClusterStatusChange): EventContent[] {
  const events: EventContent[] = [];
  const changedTo = (type: ConditionType, to: Condition["status"]) =>
    condition(after, type)?.status === to && (condition(before, type)?.status ?? "False") !== to;
  const message = (type: ConditionType) => condition(after, type)?.message ?? "";
  if (changedTo("Available", "True")) events.push(event("Available", message("Available")));
  const isStopped = isStopping(after);
  const [was, is] = [before, after].map((status) => condition(status, "Ready")?.reason);
  if (is === "Stopped" && was !== "Stopped") {
    events.push(event("Stopped", message("Ready")));
  }
  if (changedTo("Available", "False") && !isStopped) {
    events.push(event("Unavailable", explainCondition(after, "Available")));
  }
  if (before?.primary && after.primary && before.primary !== after.primary) {
    events.push(event("PrimaryChanged", `The primary is ${after.primary}, was ${before.primary}`));
  }
  // Every other cause of Degraded has its own Event.
  if (showsNewLoss(before, after)) {
    events.push(event("Degraded", explainCondition(after, "Degraded")));
  }
  if (changedTo("Degraded", "False") && !isStopped) {
    events.push(event("Recovered", message("Ready")));
  }
  if (changedTo("Ready", "True")) events.push(event("Ready", message("Ready")));
  return events;
}

/** True if the members are stopped on purpose, so that their absence needs no warning. */
function isStopping(status: ClusterStatusChange["after"]): boolean {
  return ["Stopped", "Restoring"].includes(condition(status, "Ready")?.reason ?? "");
}

function instanceEvents({ before, after }: ClusterStatusChange): EventContent[] {
  return (after.instances ?? []).flatMap((is) => {
    const was = before?.instances?.find(({ name }) => name === is.name);
    const restarts = is.restarts ?? 0;
    const isTransient = isTransientWait(is, after);
    const isNewWait = is.waiting !== was?.waiting || !isTransient && isTransientWait(is, before);
    return [
      ...(restarts > (was?.restarts ?? 0)
        ? [event("InstanceRestarted", `mysqld of ${is.name} was restarted (restart ${restarts})`)]
        : []),
      ...(isNewWait && !isStopping(after) ? waitEvents(is, isTransient) : []),
    ];
  });
}

/** A complete outage is transient only while it counts as progress, in a start after a stop. */
function isTransientWait(
  { waiting }: InstanceStatus,
  status: Pick<ClusterStatus, "conditions"> | undefined,
): boolean {
  return TRANSIENT_WAIT_REASONS.has(waiting ?? "") ||
    waiting === "CompleteOutage" && condition(status, "Progressing")?.reason === "Rejoining";
}

function waitEvents(
  { name, state, message, waiting }: InstanceStatus,
  isTransient: boolean,
): EventContent[] {
  if (waiting === undefined) return [];
  const reason = isTransient ? "InstanceWaiting" : "InstanceStuck";
  return [{ ...event(reason, `${name} is ${state}: ${message}`), cause: waiting }];
}

function condition(
  status: Pick<ClusterStatus, "conditions"> | undefined,
  type: ConditionType,
): Condition | undefined {
  return findCondition(status?.conditions, type);
}
