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
export type InstanceReportTaskFields = {
  /** The names of changed settings that take effect only after a restart. */
  readonly pending?: readonly string[];
  /** A hash of the mysqld configuration from which the agent computed the `pending` list. */
  readonly pendingBy?: string;
  readonly liveSettings?: InstanceReport["liveSettings"];
  readonly needRestart?: readonly string[] | undefined;
  readonly sizing?: InstanceReport["sizing"];
  readonly groupSettingsBy?: string | undefined;
  readonly caHash?: string | undefined;
  readonly writeLimit?: InstanceReport["writeLimit"];
  readonly warmingUp?: boolean;
  readonly neededVolumeBytes?: number | undefined;
  /** Problems that would block a reboot from complete outage, or an upgrade of MySQL. */
  readonly obstacles?: RebootAndUpgradeObstacles;
  readonly unreachable?: InstanceReport["unreachable"];
  readonly schemasEqual?: boolean;
  readonly generatedColumnsSafe?: boolean;
  readonly mayUseNativeKeys?: boolean;
  readonly applier?: InstanceReport["applier"];
  readonly busyWith?: InstanceReport["busyWith"];
  readonly applications?: InstanceReport["applications"];
  readonly replica?: InstanceReport["replica"];
  readonly replicaBy?: string;
  /** The plan that would force a cut-over. */
  readonly promotion?: InstanceReport["plan"];
  readonly lockOutPlan?: InstanceReport["plan"];
  readonly switchover?: InstanceReport["switchover"];
  readonly gtidNumbering?: InstanceReport["gtidNumbering"];
  /** Why the binary logs are not being archived; "" if archiving works or is not needed. */
  readonly archive?: string;
  /** True if point-in-time recovery is impossible because there is no usable base backup. */
  readonly lacksBackup?: boolean;
  readonly archived?: InstanceReport["archived"];
};

export type InstanceReportInput = InstanceReportTaskFields & {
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
  const { facts, obstacles, running, time } = input;
  const { local } = facts;
  const waiting = describeWait(input);
  return {
    observedAt: time,
    state: instanceState(local),
    ...serverIdentityFields(local, input.before),
    ...groupFields(local, mayReportReadOnly(input)),
    ...clusterNameField(facts),
    ...registeredMembersField(facts),
    hasData: input.everHadData || (local.server === "up" && !!local.data && hasData(local.data)),
    mysqldRestarts: input.mysqldRestarts,
    ...(running === undefined ? {} : { action: running }),
    ...(input.progress === undefined ? {} : { progress: input.progress }),
    ...(input.pending?.length ? { pending: [...input.pending] } : {}),
    ...(input.pendingBy ? { pendingBy: input.pendingBy } : {}),
    ...tuningFields(input),
    ...(input.applications && { applications: input.applications }),
    ...(input.replica && { replica: input.replica }),
    ...(input.replicaBy ? { replicaBy: input.replicaBy } : {}),
    ...(input.promotion && { plan: input.promotion }),
    ...(obstacles?.restart.length ? { obstacles: [...obstacles.restart] } : {}),
    ...(obstacles?.upgrade.length ? { upgradeObstacles: [...obstacles.upgrade] } : {}),
    ...(input.schemasEqual && { schemasEqual: true }),
    ...(input.switchover && { switchover: input.switchover }),
    ...(input.gtidNumbering && { gtidNumbering: input.gtidNumbering }),
    ...networkFields(input),
    ...findingsField(input),
    ...(input.archive ? { archive: input.archive } : {}),
    ...(input.lacksBackup ? { lacksBackup: true } : {}),
    ...(input.archived && { archived: input.archived }),
    ...(waiting === undefined ? {} : { waiting: withStartTime(waiting, input) }),
    ...recoveryPlanField(input),
    ...(input.lockOutPlan && { plan: input.lockOutPlan }),
  };
}

function tuningFields(input: InstanceReportTaskFields): Partial<InstanceReport> {
  const { liveSettings, neededVolumeBytes, needRestart, sizing, warmingUp } = input;
  return {
    ...(liveSettings !== undefined && { liveSettings }),
    ...(needRestart !== undefined && { needRestart: [...needRestart] }),
    ...(sizing !== undefined && { sizing }),
    ...(input.groupSettingsBy ? { groupSettingsBy: input.groupSettingsBy } : {}),
    ...(input.caHash ? { caHash: input.caHash } : {}),
    ...(input.writeLimit && { writeLimit: input.writeLimit }),
    ...(warmingUp && { warmingUp }),
    ...(input.generatedColumnsSafe && { generatedColumnsSafe: true }),
    ...(input.mayUseNativeKeys && { mayUseNativeKeys: true }),
    ...(input.applier && { applier: input.applier }),
    ...(input.busyWith && { busyWith: input.busyWith }),
    ...(neededVolumeBytes !== undefined && { neededVolumeBytes }),
  };
}

function networkFields(input: InstanceReportInput): Partial<InstanceReport> {
  const fields: Partial<InstanceReport> = {};
  if (input.unreachable?.length) fields.unreachable = input.unreachable;
  if (input.isUnrouted) fields.isUnrouted = true;
  return fields;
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

function serverIdentityFields(
  local: LocalServerState,
  before: InstanceReport | undefined,
): Partial<InstanceReport> {
  const data = local.server === "up" ? local.data : undefined;
  const { serverUpdate } = data ?? before ?? {};
  const update = serverUpdate === undefined ? {} : { serverUpdate };
  if (local.server === "up") {
    return { serverUuid: local.member.uuid, serverVersion: local.member.version, ...update };
  }
  return {
    ...update,
    ...(before?.serverUuid === undefined ? {} : { serverUuid: before.serverUuid }),
    ...(before?.serverVersion === undefined ? {} : { serverVersion: before.serverVersion }),
  };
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
    ...(member.viewId === "" ? {} : { viewId: member.viewId }),
    ...(data === undefined || data.groupName === "" ? {} : { groupName: data.groupName }),
  };
}

function clusterNameField({ local }: Facts): { clusterName?: string } {
  const name = local.server === "up" ? local.data?.metadata?.clusters[0]?.name : undefined;
  return name === undefined ? {} : { clusterName: name };
}

/**
 * Returns the report's `registered` field, which lists the members in the InnoDB Cluster metadata.
 * Only the primary reports this field. A member counts as removed once it is neither in this list
 * nor in the replication group.
 */
function registeredMembersField(facts: Facts): Pick<InstanceReport, "registered"> {
  const { local } = facts;
  const entries = local.server === "up" && isCoordinatingPrimary(local.member)
    ? local.data?.metadata?.instances
    : undefined;
  if (entries === undefined) return {};
  return { registered: entries.map(({ address }) => podNameOf(facts, address)).sort() };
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

function findingsField(
  { decision, facts: { local }, findings = [] }: InstanceReportInput,
): Pick<InstanceReport, "findings"> {
  const message = decision.type === "steady" ? decision.delay : undefined;
  const all = [...findings, ...message === undefined ? [] : [{ reason: "ActionFailing", message }]];
  const error = local.server === "up" ? local.lastApplierError : undefined;
  if (error?.isRepeated === false) {
    all.push(deriveApplierFinding(error.message, "The agent retries the transaction at most once"));
  }
  return all.length === 0 ? {} : { findings: all };
}

function recoveryPlanField(
  { decision, promotion, running }: InstanceReportInput,
): Pick<InstanceReport, "plan"> {
  // A report has one plan, and a promotion is more urgent than the repair of an ONLINE member.
  const offers = decision.type === "wait" || decision.type === "steady" && promotion === undefined;
  if (running !== undefined || !offers || decision.plan === undefined) return {};
  return { plan: decision.plan };
}

function withStartTime(
  waiting: Omit<WaitingStatus, "since">,
  input: InstanceReportInput,
): WaitingStatus {
  const before = input.before?.waiting;
  const same = before?.reason === waiting.reason;
  return { ...waiting, since: same ? before.since : input.time };
}
