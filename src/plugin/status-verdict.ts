// Pure: decides whether a Cluster takes writes, and whether a person must act. It starts from the
// declared level of each reason (api/reason.ts). Whatever it cannot judge counts as "act".

import { trustEvidenceOf } from "../api/agent/fitness.ts";
import type { Backup } from "../api/backup/backup.ts";
import type { BackupSchedule } from "../api/backup/backup-schedule.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import {
  CLUSTER_CONDITION_REASONS,
  type Condition,
  findCondition,
  isConditionTrue,
  SCHEDULE_CONDITION_REASONS,
} from "../api/conditions.ts";
import type { Event, Pod } from "../api/kinds.ts";
import {
  act,
  information,
  type Level,
  type Reason,
  type Reasons,
  waitUpTo,
} from "../api/reason.ts";
import { parseTime } from "../base/clock.ts";
import type { KubeObject, Lease } from "../kube/object.ts";
import { withBackups } from "./status-backups.ts";
import { isOperatorDown, listContradictedMembers } from "./status-freshness.ts";
import { awaitsApproval, withRunningRepairs } from "./status-repairs.ts";
import { classifyWrites, listHungAgents, UNKNOWN_REASON, WRITES } from "./status-writes.ts";

/** The lists may cover other Clusters too. A list that could not be read is undefined. */
export type Evidence = {
  readonly pods: readonly Pod[] | undefined;
  readonly events: readonly Event[] | undefined;
  readonly schedules: readonly BackupSchedule[] | undefined;
  readonly backups?: readonly Backup[] | undefined;
  readonly leases: readonly Lease[] | undefined;
  readonly now: number;
};

export type EventSummary = {
  readonly at: string;
  readonly reason: string;
  readonly message: string;
};

export type Problem = {
  readonly reason: string;
  readonly level: Level;
  readonly meaning: string;
  readonly message: string;
  /** Set if the message is that of this member. */
  readonly member?: string;
  /** The limit of a wait that has lasted too long. Its level is then "act". */
  readonly exceededMinutes?: number;
};

export type Assessment = {
  readonly writes: keyof typeof WRITES;
  readonly level: Level;
  readonly summary: string;
  readonly problems: readonly Problem[];
};

/** The conditions that can show a problem, with their status in a healthy Cluster. */
const HEALTHY_STATUS: Readonly<Record<string, Condition["status"]>> = {
  Ready: "True",
  Available: "True",
  Progressing: "False",
  Degraded: "False",
  Applied: "True",
  Archiving: "True",
  Replicating: "True",
  Warning: "False",
  Stalled: "False",
};

/** With these, Progressing and Degraded describe the same members as Ready does. */
const MISSING_MEMBER_REASONS: readonly string[] = [
  "Creating",
  "Joining",
  "Rejoining",
  "MemberDown",
];

const MAX_OUTAGE_MINUTES = 5;
const MAX_REASONS_IN_SUMMARY = 3;

export function assessCluster(cluster: Cluster, evidence: Evidence): Assessment {
  const { leases, now, pods, schedules } = evidence;
  const ownPods = pods?.filter((pod) => isInNamespaceOf(cluster, pod));
  const contradicted = ownPods ? listContradictedMembers(cluster, ownPods, now) : [];
  const operatorDown = isOperatorDown(leases ?? [], now);
  const specific = [...listMemberProblems(cluster, now), ...listWarnings(cluster, now)];
  const found = [
    ...operatorDown ? [OPERATOR_DOWN] : [],
    ...findOutdatedStatus(cluster, contradicted),
    ...specific,
    ...listConditionProblems(cluster, specific, now),
    ...listScheduleProblems(cluster, evidence),
  ];
  const problems = withBackups(withRunningRepairs(found, cluster, now), cluster, evidence.backups);
  const isUnverified = contradicted.length > 0 || operatorDown && pods === undefined;
  const writes = isUnverified ? "Unknown" : classifyWrites(cluster.status, problems);
  const reasonsAt = (level: Level): string[] =>
    problems.filter((one) => one.level === level).map(({ reason }) => reason);
  const toActOn = [...awaitsApproval(cluster) ? ["a plan to approve"] : [], ...reasonsAt("act")];
  const toWaitFor = reasonsAt("wait");
  let level: Level = "information";
  let advice = "No action needed";
  if (toActOn.length > 0) {
    level = "act";
    const mayPass = toActOn.every((reason) => reason === "StatusOutdated");
    advice = `Action needed${mayPass ? " if this lasts a minute" : ""}: ${formatReasons(toActOn)}`;
  } else if (toWaitFor.length > 0) {
    level = "wait";
    advice = `No action needed yet; wait: ${formatReasons(toWaitFor)}`;
  }
  const unread = Object.entries({ Pods: pods, backups: schedules, operator: leases })
    .filter(([, list]) => list === undefined).map(([name]) => name);
  const caveat = unread.length > 0 ? ` Not checked: ${unread.join(", ")}.` : "";
  return { writes, level, summary: `${WRITES[writes]}. ${advice}.${caveat}`, problems };
}

/** The Cluster's Events, oldest first. */
export function listEventsOf(cluster: Cluster, { events = [] }: Evidence): EventSummary[] {
  return events.filter((event) =>
    isInNamespaceOf(cluster, event) && event.involvedObject.name === cluster.metadata.name
  ).map(({ eventTime, lastTimestamp, message, reason }) => ({
    at: lastTimestamp ?? eventTime ?? "",
    reason,
    message,
  })).toSorted((a, b) => a.at < b.at ? -1 : 1);
}

const OPERATOR_DOWN: Problem = {
  ...act("no operator has renewed its Lease for two minutes"),
  reason: "OperatorDown",
  message: "No operator has renewed its Lease for two minutes, so this status is not updated, " +
    "changes wait, and no scheduled backup starts. Check the operator's Pods and their logs",
};

function findOutdatedStatus({ metadata, status }: Cluster, contradicted: string[]): Problem[] {
  let cause = `This status no longer matches the Pod of ${contradicted.join(", ")}`;
  if (contradicted.length === 0) {
    const isCurrent = (status?.observedGeneration ?? 0) >= (metadata.generation ?? 0);
    if (isCurrent && status?.conditions?.length) return [];
    cause = "The operator has not processed the current spec";
  }
  const message = `${cause}. If that lasts, check the Events, and that an operator is running ` +
    "and watches this namespace";
  return [{ ...act("the status is outdated"), reason: "StatusOutdated", message }];
}

/** Only members that need a person count, because the conditions cover the others. */
function listMemberProblems(cluster: Cluster, now: number): Problem[] {
  if (hasNoGroupOnPurpose(cluster)) return [];
  return (cluster.status?.instances ?? []).flatMap(
    ({ message = "", name, since, state, waiting }) => {
      const isMissing = state !== "Online" && state !== "Recovering";
      const reason = waiting ?? (isMissing && hasCatchUp(cluster) ? "MemberDown" : undefined);
      if (reason === undefined) return [];
      // The time of the state says nothing about a wait of an Online member, or one behind a clone.
      const isTimed = isMissing && !(reason.startsWith("WaitingFor") && hasCatchUp(cluster));
      const start = isTimed ? parseTime(since) ?? 0 : now;
      const text = `${name}: ${message.replace(`${reason}: `, "")}`;
      return {
        ...judge({ reason, message: text }, declarationOf(reason), now - start),
        member: name,
      };
    },
  ).filter(({ level }) => level === "act");
}

function listWarnings(cluster: Cluster, now: number): Problem[] {
  return (cluster.status?.warnings ?? []).map(({ message, reason, since }) => {
    const age = now - (parseTime(since) ?? now);
    return judge({ reason, message }, declarationInContext(reason, cluster), age);
  });
}

/** Leaves out a condition that only names the reason of a member, a warning or another condition. */
function listConditionProblems(
  cluster: Cluster,
  specific: readonly Problem[],
  now: number,
): Problem[] {
  const { conditions = [], maintenance } = cluster.status ?? {};
  const progressing = findCondition(conditions, "Progressing");
  const operationStart = progressing?.status === "True"
    ? progressing.lastTransitionTime
    : undefined;
  const listed: Problem[] = [];
  for (const condition of conditions) {
    const { lastTransitionTime, message, reason, type } = condition;
    // This only refers to the condition Available, which has the cause.
    if (type === "Archiving" && reason === "NoPrimary") continue;
    let declared = declarationInContext(reason, cluster);
    if (!isUnhealthy(condition) && declared !== UNKNOWN_REASON && reason !== "Paused") continue;
    if (type === "Stalled" && condition.status === "True") declared = act(declared.meaning);
    if (type === "Progressing" && reason === "Stopped") declared = waitUpTo(15, declared.meaning);
    if (declared.level === "information" && !["Paused", "MaintenancePending"].includes(reason)) {
      continue;
    }
    const isOutage = type === "Available" && !hasNoGroupOnPurpose(cluster);
    if (isOutage && declared.level === "wait") {
      declared = waitUpTo(MAX_OUTAGE_MINUTES, declared.meaning);
    }
    // A condition may have been False for days before a start, a restore or a corrected spec.
    const isPlanned = type === "Applied" || !isConditionTrue(conditions, "Degraded");
    const starts = isPlanned ? [lastTransitionTime, operationStart] : [lastTransitionTime];
    const start = Math.max(...starts.map((time) => parseTime(time) ?? 0));
    const problem = judge({ reason, message }, declared, now - start);
    const isAsUrgent = ({ level }: Problem): boolean => level === "act" || level === problem.level;
    const isNamed = (others: readonly Problem[]): boolean =>
      others.some((other) => other.reason === reason && isAsUrgent(other));
    // A warning has its own start time, whereas a condition may have had other reasons before.
    const isWarning = specific.some((one) => one.reason === reason && one.member === undefined);
    const isCovered = isWarning && type !== "Stalled" && type !== "Available" ||
      isNamed(specific) || isNamed(listed) ||
      MISSING_MEMBER_REASONS.includes(reason) && listed.some(isAsUrgent);
    const addsChanges = type === "Applied" && isConditionTrue(conditions, "Ready") &&
      (reason === "RestartNeeded" || maintenance?.waiting !== undefined);
    if (!isCovered || addsChanges) listed.push(problem);
  }
  return listed;
}

function listScheduleProblems(cluster: Cluster, { schedules = [] }: Evidence): Problem[] {
  return schedules.filter((schedule) =>
    isInNamespaceOf(cluster, schedule) &&
    schedule.spec?.backupTemplate.cluster.name === cluster.metadata.name
  ).flatMap(({ metadata, status }) =>
    (status?.conditions ?? []).map(({ message, reason }) => {
      const text = `BackupSchedule ${metadata.name}: ${message}`;
      return judge({ reason, message: text }, declarationOf(reason, SCHEDULE_CONDITION_REASONS), 0);
    })
  ).filter(({ level }) => level === "act");
}

function declarationOf(reason: string, reasons: Reasons = CLUSTER_CONDITION_REASONS): Reason {
  return reasons[reason] ?? UNKNOWN_REASON;
}

/** Adjusts the reasons whose level or time limit depends on the rest of the status. */
function declarationInContext(reason: string, cluster: Cluster): Reason {
  const { conditions, instances = [], warnings } = cluster.status ?? {};
  const declared = declarationOf(reason);
  const { meaning } = declared;
  const progressing = findCondition(conditions, "Progressing");
  const isProgressing = progressing?.status === "True";
  switch (reason) {
    case "RestartNeeded": {
      const isRolling = isProgressing && findCondition(conditions, "Applied")?.reason === reason;
      return isRolling ? waitUpTo(60, meaning) : declared;
    }
    case "PodOutdated":
      return isProgressing ? waitUpTo(15, meaning) : declared;
    case "CompleteOutage":
      if (awaitsApproval(cluster)) return act(meaning);
      break;
    case "PagesDamaged": {
      const { damagedMembers = [] } = trustEvidenceOf(cluster.status);
      const isNoneIntact = instances.every(({ name }) => damagedMembers.includes(name));
      const failsToStart = findCondition(conditions, "Ready")?.reason === "PodPending";
      if (isNoneIntact || failsToStart) return act(meaning);
      break;
    }
    case "NoReport":
      // Kubernetes restarts a hung agent.
      if (listHungAgents(cluster.status)) return waitUpTo(3, meaning);
      if (warnings?.some((one) => one.reason === reason)) return declared;
      // Without the warning, the agents are stopped, starting, or electing a primary.
      return hasNoGroupOnPurpose(cluster) ? information(meaning) : waitUpTo(5, meaning);
  }
  if (declared.level !== "wait") return declared;
  // Nothing repairs a paused Cluster.
  if (cluster.spec?.paused) return act(meaning);
  const lastsAsLongAsCatchUp =
    /^(Member(Down|sNotOnline)|(Rej|J)oining|WritesLimited|PagesDamaged)$/;
  if (lastsAsLongAsCatchUp.test(reason) && hasCatchUp(cluster)) {
    return { ...CLUSTER_CONDITION_REASONS.Recovering, meaning };
  }
  return declared;
}

function judge(found: Pick<Problem, "reason" | "message">, declared: Reason, ms: number): Problem {
  const { level, meaning } = declared;
  if (declared.level === "wait" && ms > declared.limitMinutes * 60_000) {
    return { ...found, meaning, level: "act", exceededMinutes: declared.limitMinutes };
  }
  return { ...found, meaning, level };
}

function hasNoGroupOnPurpose({ status }: Cluster): boolean {
  const reason = findCondition(status?.conditions, "Available")?.reason;
  return reason === "Stopped" || reason === "Restoring" || reason === "NoGroup";
}

function hasCatchUp({ status }: Cluster): boolean {
  return (status?.instances ?? []).some(({ waiting }) => waiting === "Recovering");
}

function isUnhealthy({ status, type }: Condition): boolean {
  return (HEALTHY_STATUS[type] ?? status) !== status;
}

function isInNamespaceOf(cluster: Cluster, { metadata }: Pick<KubeObject, "metadata">): boolean {
  return metadata.namespace === cluster.metadata.namespace;
}

function formatReasons(reasons: readonly string[]): string {
  const distinct = [...new Set(reasons)];
  const more = distinct.length > MAX_REASONS_IN_SUMMARY ? " and more" : "";
  return distinct.slice(0, MAX_REASONS_IN_SUMMARY).join(", ") + more;
}
