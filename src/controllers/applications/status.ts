// Pure: derives the status of a Database or User, and decides whether it needs its finalizer.

import type {
  ApplicationNote,
  WantedApplications,
  WantedDatabase,
  WantedUser,
} from "../../api/agent/applications.ts";
import type { DatabaseStatus } from "../../api/application/database.ts";
import type { UserStatus } from "../../api/application/user.ts";
import { findCondition, type NewCondition, setCondition } from "../../api/conditions.ts";
import {
  ACKNOWLEDGE_DROP_ANNOTATION,
  DROP_FINALIZER,
  DROPPED_AT_ANNOTATION,
  SECRET_WRITTEN_ANNOTATION,
} from "../../api/labels.ts";
import { isHeldAsOlder } from "../older-release.ts";
import type { EventContent } from "../write/recorder.ts";
import {
  type ApplicationObject,
  type ApplicationsSnapshot,
  dropsOnDeletion,
  isDeleting,
  uidOf,
  type Verdict,
} from "./snapshot.ts";
import type { UserSecretState } from "./user-secrets.ts";

/** What the operator has published to the agents in this reconcile, or why it could not. */
export type Publication = {
  readonly wanted?: WantedApplications | undefined;
  readonly refusals?: ReadonlyMap<string, Verdict>;
  readonly secrets?: ReadonlyMap<string, UserSecretState>;
  /** Applies to all objects. */
  readonly failure?: Verdict | undefined;
};

export type ObjectPlan = {
  readonly object: ApplicationObject;
  readonly status: (DatabaseStatus & UserStatus) | undefined;
  readonly events: readonly EventContent[];
  readonly needsFinalizer: boolean;
};

type Entry =
  & WantedDatabase
  & Pick<WantedUser, "changeCapture" | "monitor" | "schemaMigrations" | "secret" | "xaRecover">;
type Facts = {
  readonly object: ApplicationObject;
  readonly entry: Entry | undefined;
  readonly notes: readonly ApplicationNote[];
};

const APPLIED: Verdict = { reason: "Applied", message: "The primary matches the spec" };
const KEEP_DATA = "To delete this object without the drop, set spec.deletionPolicy to Retain";
const DROP_SKIPPED: EventContent = {
  type: "Warning",
  reason: "Deleting",
  message: "The database is kept, because the Cluster is a standby. Drop it at the source",
};

/** Why the operator publishes nothing to this Cluster's agents, if that is so. */
export function classifyCluster(
  { cluster, clusterName }: Pick<ApplicationsSnapshot, "cluster" | "clusterName">,
): Verdict | undefined {
  const state = cluster === undefined || isDeleting(cluster)
    ? "does not exist in this namespace"
    : cluster.spec?.paused
    ? "is paused"
    : isHeldAsOlder(cluster)
    ? "is of an older release; see its conditions"
    // Only the first status tells whether the connection Secrets need a CA certificate.
    : (cluster.status?.observedGeneration ?? -1) < 0 && "has not been reconciled yet";
  if (!state) return undefined;
  return { reason: "ClusterNotReady", message: `The Cluster ${clusterName} ${state}` };
}

export function planObjects(
  snapshot: ApplicationsSnapshot,
  publication: Publication,
): ObjectPlan[] {
  const { databases = [], users = [] } = publication.wanted ?? {};
  const entries = new Map<string, Entry>([...databases, ...users].map((one) => [one.uid, one]));
  const problems = new Map(
    snapshot.report?.problems.flatMap(({ uids, ...verdict }) => uids.map((uid) => [uid, verdict])),
  );
  const reported = Map.groupBy(
    snapshot.report?.notes?.flatMap(({ uids, ...note }) => uids.map((uid) => ({ uid, ...note }))) ??
      [],
    ({ uid }) => uid,
  );
  return [...snapshot.databases, ...snapshot.users].map((object) => {
    const uid = uidOf(object);
    const secret = publication.secrets?.get(uid);
    const entry = entries.get(uid);
    const warnings = secret?.warnings ?? warnOfKeptDatabase(object, entry);
    const notes = [
      ...warnings.map((message) => ({ reason: "Warning", message } as const)),
      ...reported.get(uid) ?? [],
    ];
    const facts = { object, entry, notes };
    const verdict = publication.failure ?? publication.refusals?.get(uid) ?? secret?.problem ??
      classifyByReport(facts, snapshot, problems.get(uid));
    const needsFinalizer = decideFinalizer(object, verdict, snapshot);
    const isLeaving = isDeleting(object) && !needsFinalizer;
    if (isLeaving || keepsStatus(facts, verdict, snapshot)) {
      const events = isLeaving ? describeSkippedDrop(facts, snapshot) : [];
      return { object, status: object.status, events, needsFinalizer };
    }
    const { events, status } = deriveStatus(facts, verdict, snapshot);
    return {
      object,
      status: { ...status, ...deriveKindFields(facts, secret, snapshot) },
      events,
      needsFinalizer,
    };
  });
}

/** A merge patch for the annotations that keep what matters of the status if a backup tool drops it. */
export function planAnnotations({ object, status }: ObjectPlan): Record<string, string | null> {
  if (isDeleting(object)) return {};
  const isMarked = object.metadata.annotations?.[SECRET_WRITTEN_ANNOTATION] === uidOf(object);
  if (status?.binding && !isMarked) return { [SECRET_WRITTEN_ANNOTATION]: uidOf(object) };
  const recorded = object.metadata.annotations?.[DROPPED_AT_ANNOTATION];
  if (status?.origin === undefined || status.droppedAt === recorded) return {};
  return { [DROPPED_AT_ANNOTATION]: status.droppedAt ?? null };
}

/** These fields keep their values while nothing is published. Only a drop outlasts the Cluster. */
function deriveKindFields(
  { entry, object }: Facts,
  secret: UserSecretState | undefined,
  { cluster }: ApplicationsSnapshot,
): ObjectPlan["status"] {
  const before: DatabaseStatus & UserStatus = object.status ?? {};
  const { droppedAt, origin } = cluster || before.origin === "Dropped" ? entry ?? before : {};
  const name = secret ? secret.binding : before.binding?.name;
  return {
    droppedAt,
    origin,
    ...(name && { binding: { name }, caHash: (secret ?? before).caHash }),
  };
}

function warnOfKeptDatabase({ spec }: ApplicationObject, entry: Entry | undefined): string[] {
  const isForeign = entry?.origin === "Existing" && !entry.adopt && !entry.drop;
  return isForeign && spec?.deletionPolicy === "Delete"
    ? [
      "The database already had content, so deletionPolicy: Delete has no effect without spec.adopt",
    ]
    : [];
}

function classifyByReport(
  { entry }: Facts,
  { clusterName, report }: ApplicationsSnapshot,
  problem: Verdict | undefined,
): Verdict {
  if (entry?.origin === "Dropped" && !entry.drop) {
    const message =
      "The database was dropped, or a restore has removed it. Restore its data if you need it. " +
      "Then acknowledge this, which creates an empty database if there is none: kubectl annotate " +
      `--overwrite mysqldatabase ${entry.object} ${ACKNOWLEDGE_DROP_ANNOTATION}=${entry.droppedAt}`;
    return { reason: "DatabaseDropped", message };
  }
  if (report === undefined) {
    const message = `No writable primary of the Cluster ${clusterName} has verified this object. ` +
      "See the Cluster's conditions";
    return { reason: "ClusterNotReady", message };
  }
  if (entry?.changeCapture && !entry.drop && !report.knowsChangeCapture) {
    const message = "ChangeCapture waits for the upgrade of the primary's agent";
    return { reason: "Pending", message };
  }
  if (entry !== undefined && entry.since <= report.revision) return problem ?? APPLIED;
  const reason = entry?.drop ? "Deleting" : "Pending";
  return { reason, message: "Waiting for the primary's agent" };
}

/** A short gap in the reports, or a failed request, does not make a verified object unready. */
function keepsStatus(
  { entry, object }: Facts,
  { reason }: Verdict,
  snapshot: ApplicationsSnapshot,
): boolean {
  const before: UserStatus | undefined = object.status;
  if (before?.observedGeneration !== object.metadata.generation) return false;
  const isReady = findCondition(before?.conditions, "Ready")?.status === "True";
  if (reason === "ReconcileFailed") {
    const { isReportDue, report } = snapshot;
    const hasProblem = report?.problems.some(({ uids }) => uids.includes(uidOf(object)));
    return isReady && entry === undefined && (isReportDue || hasProblem === false);
  }
  return reason === "ClusterNotReady" && snapshot.isReportDue && entry !== undefined &&
    before?.secretVersion === entry.secret?.resourceVersion;
}

function hasFinalizer({ metadata }: ApplicationObject): boolean {
  return metadata.finalizers?.includes(DROP_FINALIZER) ?? false;
}

function decideFinalizer(
  object: ApplicationObject,
  { reason }: Verdict,
  { cluster }: ApplicationsSnapshot,
): boolean {
  if (object.spec?.deletionPolicy !== "Delete") return false;
  if (cluster === undefined || isDeleting(cluster)) return false;
  if (!isDeleting(object)) return true;
  if (!dropsOnDeletion(object, cluster)) return false;
  // Kubernetes allows no new finalizer on an object that is being deleted.
  return hasFinalizer(object) && !["Applied", "NameConflict", "InvalidSpec"].includes(reason);
}

function describeSkippedDrop(
  { notes, object }: Facts,
  { cluster }: ApplicationsSnapshot,
): EventContent[] {
  if (!hasFinalizer(object) || object.spec?.deletionPolicy !== "Delete") return [];
  if (!dropsOnDeletion(object, cluster)) return [DROP_SKIPPED];
  return notes.map(({ message }) => ({ type: "Warning", reason: "Deleting", message }));
}

function deriveStatus(
  { entry, notes, object }: Facts,
  verdict: Verdict,
  { now, report }: ApplicationsSnapshot,
): Pick<ObjectPlan, "events" | "status"> {
  const before: UserStatus | undefined = object.status;
  const { generation: observedGeneration = 0, uid } = object.metadata;
  const { reason } = verdict;
  const isReady = reason === "Applied";
  const textsOf = (level: ApplicationNote["reason"]): string[] =>
    notes.filter((one) => isReady && one.reason === level).map((one) => one.message);
  const message = [verdict.message, ...isDeleting(object) ? [KEEP_DATA] : textsOf("Hint")].join(
    ". ",
  );
  const warning = {
    type: "Warning",
    reason: "NeedsAttention",
    message: textsOf("Warning").join(". "),
  } as const;
  const wanted = [
    ...conditionStatuses(reason).map((one) => ({ ...one, reason, message })),
    ...warning.message ? [{ ...warning, status: "True" } as const] : [],
  ];
  const conditions = wanted.reduce(
    (all, one) => setCondition(all, { ...one, observedGeneration }, now),
    before?.conditions?.filter(({ type }) => wanted.some((one) => one.type === type)) ?? [],
  );
  const repair = report?.repairs.find((one) => one.uid === uid);
  const previous = findCondition(before?.conditions, "Ready");
  const events: EventContent[] = [];
  if (previous?.reason !== reason || previous.message !== message) {
    const isNormal = isReady || reason === "Pending" || reason === "Deleting";
    events.push({ type: isNormal ? "Normal" : "Warning", reason, message });
  }
  if (
    warning.message && warning.message !== findCondition(before?.conditions, "Warning")?.message
  ) events.push(warning);
  if (repair !== undefined && repair.at !== before?.lastDriftRepair) {
    const message = `The server differed from the spec, so the agent had to: ${repair.what}`;
    events.push({ type: "Warning", reason: "DriftRepaired", message });
  }
  const status = {
    observedGeneration,
    conditions,
    lastDriftRepair: repair?.at ?? before?.lastDriftRepair,
    secretVersion: isReady ? entry?.secret?.resourceVersion : before?.secretVersion,
  };
  return { events, status };
}

function conditionStatuses(reason: Verdict["reason"]): Pick<NewCondition, "type" | "status">[] {
  const statusOf = (holds: boolean): "True" | "False" => holds ? "True" : "False";
  const isReady = reason === "Applied";
  const isStalled = ["InvalidSpec", "NameConflict", "InitSqlFailed", "DatabaseDropped"].includes(
    reason,
  );
  return [
    { type: "Ready", status: reason === "ClusterNotReady" ? "Unknown" : statusOf(isReady) },
    { type: "Reconciling", status: statusOf(!isReady && !isStalled) },
    { type: "Stalled", status: statusOf(isStalled) },
  ];
}
