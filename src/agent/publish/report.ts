// Builds the InstanceReport from one observation. Pure. Every change of the report is a write to
// the API server, so its messages contain no counters or durations.

import type { Finding } from "../../api/agent/findings.ts";
import type { InstanceReport, InstanceState } from "../../api/agent/instance-report.ts";
import { parseTime } from "../../base/clock.ts";
import { type AgentAction, hasSideEffects, isMaintenance } from "../decide/actions.ts";
import type { Obstacles } from "../observe/obstacles.ts";
import { waitForDisk } from "../decide/disk.ts";
import { nameOf } from "../decide/recovery/outage.ts";
import {
  type Facts,
  hasData,
  hasQuorum,
  isCoordinatingPrimary,
  isPrimary,
  type LocalView,
  ownRow,
  stateOf,
} from "../decide/facts.ts";

const SETTLING_MS = 2_000;

/** The inputs of the report that background tasks provide. */
export type TaskReport = {
  /** The names of changed settings that take effect only after a restart. */
  readonly pending?: readonly string[];
  /** The hash of the configuration files from which `pending` was computed. */
  readonly pendingBy?: string;
  /** Problems that would block a reboot from complete outage, or an upgrade of MySQL. */
  readonly obstacles?: Obstacles;
  readonly schemasEqual?: boolean;
  readonly switchover?: InstanceReport["switchover"];
  /** Why the binary logs are not being archived; "" if archiving works or is not needed. */
  readonly archive?: string;
  /** True if no backup exists on top of which the archived binary logs can be replayed. */
  readonly lacksBackup?: boolean;
  readonly archived?: InstanceReport["archived"];
};

export type ReportInput = TaskReport & {
  readonly facts: Facts;
  readonly decision: AgentAction;
  /** The running action, its start time (RFC 3339) and its attempt number. */
  readonly running?: { readonly type: string; readonly since: string; readonly attempt: number };
  /** The progress of this server's clone or distributed recovery. */
  readonly progress?: string | undefined;
  readonly findings?: readonly Finding[];
  /** The holder of the Lease, if that is another agent. */
  readonly leaseHolder?: string | undefined;
  readonly mysqldRestarts: number;
  /** Whether the server has ever been seen with data. Stays true while the server is down. */
  readonly everHadData: boolean;
  /** The current time, in RFC 3339 format. */
  readonly time: string;
  readonly before?: InstanceReport | undefined;
};

export function renderReport(input: ReportInput): InstanceReport {
  const { facts, obstacles, running, time } = input;
  const { local } = facts;
  const waiting = waitingOf(input);
  return {
    observedAt: time,
    state: instanceState(local),
    ...identityOf(local, input.before),
    ...groupOf(local, mayReportReadOnly(input)),
    ...clusterNameOf(facts),
    ...registeredOf(facts),
    hasData: input.everHadData || (local.server === "up" && !!local.data && hasData(local.data)),
    mysqldRestarts: input.mysqldRestarts,
    ...(running === undefined ? {} : { action: running }),
    ...(input.progress === undefined ? {} : { progress: input.progress }),
    ...(input.pending?.length ? { pending: [...input.pending] } : {}),
    ...(input.pendingBy ? { pendingBy: input.pendingBy } : {}),
    ...(obstacles?.restart.length ? { obstacles: [...obstacles.restart] } : {}),
    ...(obstacles?.upgrade.length ? { upgradeObstacles: [...obstacles.upgrade] } : {}),
    ...(input.schemasEqual && { schemasEqual: true }),
    ...(input.switchover && { switchover: input.switchover }),
    ...(input.findings?.length ? { findings: [...input.findings] } : {}),
    ...(input.archive ? { archive: input.archive } : {}),
    ...(input.lacksBackup ? { lacksBackup: true } : {}),
    ...(input.archived && { archived: input.archived }),
    ...(waiting === undefined ? {} : { waiting: withStartTime(waiting, input) }),
    ...planOf(input),
  };
}

/** Returns the value of the report's `state` field. */
export function instanceState(local: LocalView): InstanceState {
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

function identityOf(local: LocalView, before: InstanceReport | undefined): Partial<InstanceReport> {
  if (local.server === "up") {
    return { serverUuid: local.member.uuid, serverVersion: local.member.version };
  }
  return {
    ...(before?.serverUuid === undefined ? {} : { serverUuid: before.serverUuid }),
    ...(before?.serverVersion === undefined ? {} : { serverVersion: before.serverVersion }),
  };
}

type GroupPart = Pick<
  InstanceReport,
  "quorum" | "members" | "role" | "readOnly" | "viewId" | "groupName"
>;

/**
 * A new primary stays read-only for a moment, which is normal. So `readOnly` is reported only if
 * the member has been the primary for SETTLING_MS, or was already reported as read-only.
 */
function mayReportReadOnly({ before, time }: ReportInput): boolean {
  const age = (parseTime(time) ?? 0) - (parseTime(before?.observedAt) ?? 0);
  return before?.readOnly === true || before?.role === "primary" && age >= SETTLING_MS;
}

function groupOf(local: LocalView, reportsReadOnly: boolean): GroupPart {
  if (local.server !== "up" || stateOf(local.member) === "OFFLINE") {
    return { quorum: false, members: [] };
  }
  const { member, data } = local;
  const quorum = hasQuorum(member);
  const own = ownRow(member);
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

function clusterNameOf({ local }: Facts): { clusterName?: string } {
  const name = local.server === "up" ? local.data?.metadata?.clusters[0]?.name : undefined;
  return name === undefined ? {} : { clusterName: name };
}

/**
 * The members in MySQL Shell's metadata, which only the primary reports. A member that is neither
 * listed here nor in the group's view has been removed.
 */
function registeredOf(facts: Facts): Pick<InstanceReport, "registered"> {
  const { local } = facts;
  const entries = local.server === "up" && isCoordinatingPrimary(local.member)
    ? local.data?.metadata?.instances
    : undefined;
  if (entries === undefined) return {};
  return { registered: entries.map(({ address }) => nameOf(facts, address)).sort() };
}

type Waiting = NonNullable<InstanceReport["waiting"]>;

function waitingOf(input: ReportInput): Omit<Waiting, "since"> | undefined {
  const { decision, facts: { disk }, leaseHolder, running } = input;
  const leaving = (running ?? decision).type === "leave-group";
  if (leaving && disk !== undefined) {
    const { reason, message } = waitForDisk(disk);
    return { reason, message };
  }
  if (running !== undefined) return undefined;
  if (decision.type === "wait") return { reason: decision.reason, message: decision.message };
  if (hasSideEffects(decision) && !isMaintenance(decision) && leaseHolder !== undefined) {
    const message = `${decision.type} needs the Lease, which ${leaseHolder} holds`;
    return { reason: "WaitingForLease", message };
  }
  return undefined;
}

function planOf({ decision, running }: ReportInput): Pick<InstanceReport, "plan"> {
  if (running !== undefined || decision.type !== "wait" || decision.plan === undefined) return {};
  return { plan: decision.plan };
}

function withStartTime(waiting: Omit<Waiting, "since">, input: ReportInput): Waiting {
  const before = input.before?.waiting;
  const same = before?.reason === waiting.reason;
  return { ...waiting, since: same ? before.since : input.time };
}
