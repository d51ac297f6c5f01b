// Builds the instance report, which is the member status that the agent publishes on its Pod. This
// file does no I/O. Messages in the report contain no counters or durations, because every change
// of the report causes a write to the API server.

import type { Finding } from "../../api/agent/findings.ts";
import type { InstanceReport, InstanceState } from "../../api/agent/instance-report.ts";
import { parseTime } from "../../base/clock.ts";
import { type AgentAction, hasSideEffects, isMaintenanceAction } from "../decide/actions.ts";
import { diskProblemWaitAction } from "../decide/disk.ts";
import { deriveApplierFinding } from "../decide/recovery/applier-error.ts";
import { podNameOf } from "../decide/recovery/outage.ts";
import {
  type Facts,
  hasData,
  hasQuorum,
  isCoordinatingPrimary,
  isPrimary,
  type LocalServerState,
  ownMemberRow,
  stateOf,
} from "../decide/facts.ts";

const NEW_PRIMARY_GRACE_PERIOD_MS = 2_000;

/** What would block a reboot from complete outage (`restart`) or a MySQL upgrade (`upgrade`). */
export type RebootAndUpgradeObstacles = {
  readonly restart: readonly string[];
  readonly upgrade: readonly string[];
};

/** The parts of the instance report that the agent's background tasks provide. */
export type InstanceReportTaskFields =
  & Omit<Partial<InstanceReport>, "obstacles" | "pending" | "needRestart">
  & {
    readonly pending?: readonly string[];
    readonly needRestart?: readonly string[];
    /** Problems that would block a reboot from complete outage, or an upgrade of MySQL. */
    readonly obstacles?: RebootAndUpgradeObstacles;
    /** The plan that would force a cut-over. */
    readonly promotion?: InstanceReport["plan"];
    readonly lockOutPlan?: InstanceReport["plan"];
  };

export type InstanceReportInput = {
  readonly tasks: InstanceReportTaskFields;
  readonly facts: Facts;
  readonly decision: AgentAction;
  /** The running action, its start time (RFC 3339) and its attempt number. */
  readonly running?: { readonly type: string; readonly since: string; readonly attempt: number };
  /** The progress of this server's clone or distributed recovery. */
  readonly progress?: string | undefined;
  readonly findings?: readonly Finding[];
  /** The agent that holds the Cluster's Lease. Set only while this agent waits for the Lease. */
  readonly leaseHolder?: string | undefined;
  readonly isUnrouted?: boolean;
  readonly mysqldRestarts: number;
  /** Whether the server has ever been seen with data. Stays true while the server is down. */
  readonly everHadData: boolean;
  /** The current time, in RFC 3339 format. */
  readonly time: string;
  readonly before?: InstanceReport | undefined;
};

export function buildInstanceReport(input: InstanceReportInput): InstanceReport {
  const { before, facts, running, time } = input;
  const { local } = facts;
  const server = local.server === "up" ? local : undefined;
  const data = server?.data;
  const waiting = describeWait(input);
  return {
    ...taskFields(input.tasks),
    observedAt: time,
    state: instanceState(local),
    serverUuid: server?.member.uuid ?? before?.serverUuid,
    serverVersion: server?.member.version ?? before?.serverVersion,
    serverUpdate: (data ?? before)?.serverUpdate,
    ...groupFields(local, mayReportReadOnly(input)),
    clusterName: data?.metadata?.clusters[0]?.name,
    registered: listRegisteredMembers(facts),
    hasData: input.everHadData || data !== undefined && hasData(data),
    mysqldRestarts: input.mysqldRestarts,
    action: running,
    progress: input.progress,
    isUnrouted: input.isUnrouted || undefined,
    findings: unlessEmpty(listFindings(input)),
    waiting: waiting && withStartTime(waiting, input),
    plan: choosePlan(input),
  };
}

/** The report leaves out these fields while they are false or empty. */
function taskFields(tasks: InstanceReportTaskFields): Partial<InstanceReport> {
  const { lockOutPlan: _lockOut, promotion: _promotion, ...fields } = tasks;
  return {
    ...fields,
    pending: unlessEmpty(tasks.pending),
    pendingBy: tasks.pendingBy || undefined,
    needRestart: tasks.needRestart?.slice(),
    warmingUp: tasks.warmingUp || undefined,
    obstacles: unlessEmpty(tasks.obstacles?.restart),
    upgradeObstacles: unlessEmpty(tasks.obstacles?.upgrade),
    schemasEqual: tasks.schemasEqual || undefined,
    generatedColumnsSafe: tasks.generatedColumnsSafe || undefined,
    mayUseNativeKeys: tasks.mayUseNativeKeys || undefined,
    unreachable: unlessEmpty(tasks.unreachable),
    archive: tasks.archive || undefined,
    lacksBackup: tasks.lacksBackup || undefined,
  };
}

function unlessEmpty<T>(list: readonly T[] | undefined): T[] | undefined {
  return list?.length ? [...list] : undefined;
}

/** Returns the value of the report's `state` field. */
export function instanceState(local: LocalServerState): InstanceState {
  switch (local.server) {
    case "down":
      return "Down";
    case "starting":
      return "Starting";
    case "unusable":
      return "Unknown";
    case "up":
      break;
  }
  switch (stateOf(local.member)) {
    case "ONLINE":
      return hasQuorum(local.member) ? "Online" : "Unreachable";
    case "RECOVERING":
      return "Recovering";
    case "OFFLINE":
      return "Offline";
    case "ERROR":
      return "Error";
    case "UNREACHABLE":
      return "Unreachable";
    default:
      return "Unknown";
  }
}

type GroupFields = Pick<
  InstanceReport,
  "quorum" | "members" | "role" | "readOnly" | "viewId" | "groupName"
>;

/**
 * Whether the instance report may show the primary as read-only. Every new primary is read-only for
 * a moment, and that should not be reported. So this returns true only once the server has been the
 * primary for NEW_PRIMARY_GRACE_PERIOD_MS, or if the previous report already showed read-only.
 */
function mayReportReadOnly({ before, time }: InstanceReportInput): boolean {
  const age = (parseTime(time) ?? 0) - (parseTime(before?.observedAt) ?? 0);
  return before?.readOnly === true ||
    before?.role === "primary" && age >= NEW_PRIMARY_GRACE_PERIOD_MS;
}

function groupFields(local: LocalServerState, reportsReadOnly: boolean): GroupFields {
  if (local.server !== "up" || stateOf(local.member) === "OFFLINE") {
    return { quorum: false, members: [] };
  }
  const { member, data } = local;
  const quorum = hasQuorum(member);
  const own = ownMemberRow(member);
  const online = own?.state === "ONLINE" && quorum;
  return {
    quorum,
    members: member.members.map(({ host, uuid, state, role }) => ({
      host,
      serverUuid: uuid,
      state,
      role,
    })),
    ...(online ? { role: own.role === "PRIMARY" ? "primary" as const : "secondary" as const } : {}),
    ...(reportsReadOnly && isPrimary(member) && member.superReadOnly ? { readOnly: true } : {}),
    viewId: member.viewId || undefined,
    groupName: data?.groupName || undefined,
  };
}

/**
 * Returns the report's `registered` field, which lists the members in the InnoDB Cluster metadata.
 * Only the primary reports this field. A member counts as removed once it is neither in this list
 * nor in the replication group.
 */
function listRegisteredMembers(facts: Facts): string[] | undefined {
  const { local } = facts;
  const entries = local.server === "up" && isCoordinatingPrimary(local.member)
    ? local.data?.metadata?.instances
    : undefined;
  return entries?.map(({ address }) => podNameOf(facts, address)).sort();
}

type WaitingStatus = NonNullable<InstanceReport["waiting"]>;

function describeWait(input: InstanceReportInput): Omit<WaitingStatus, "since"> | undefined {
  const { decision, facts: { disk }, leaseHolder, running } = input;
  // A running action may be hanging on the failed disk, so it must not hide the disk problem.
  const isActing = running !== undefined || decision.type === "leave-group";
  if (isActing && disk !== undefined) {
    const { reason, message } = diskProblemWaitAction(disk);
    return { reason, message };
  }
  if (running !== undefined) return undefined;
  if (decision.type === "wait") return { reason: decision.reason, message: decision.message };
  if (hasSideEffects(decision) && !isMaintenanceAction(decision) && leaseHolder !== undefined) {
    const message = `the action ${decision.type} needs the Lease, which ${leaseHolder} holds`;
    return { reason: "WaitingForLease", message };
  }
  return undefined;
}

function listFindings(
  { decision, facts: { local }, findings = [] }: InstanceReportInput,
): Finding[] {
  const message = decision.type === "steady" ? decision.delay : undefined;
  const all = [...findings];
  if (message !== undefined) all.push({ reason: "ActionFailing", message });
  const error = local.server === "up" ? local.lastApplierError : undefined;
  if (error?.isRepeated === false) {
    all.push(deriveApplierFinding(error.message, "The agent retries the transaction at most once"));
  }
  return all;
}

function choosePlan({ decision, running, tasks }: InstanceReportInput): InstanceReport["plan"] {
  const { lockOutPlan, promotion } = tasks;
  // A report has one plan, and a promotion is more urgent than the repair of an ONLINE member.
  const offers = decision.type === "wait" || decision.type === "steady" && promotion === undefined;
  const offered = offers && running === undefined ? decision.plan : undefined;
  return lockOutPlan ?? offered ?? promotion;
}

function withStartTime(
  waiting: Omit<WaitingStatus, "since">,
  input: InstanceReportInput,
): WaitingStatus {
  const before = input.before?.waiting;
  const same = before?.reason === waiting.reason;
  return { ...waiting, since: same ? before.since : input.time };
}
