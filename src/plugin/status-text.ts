// Renders the output of `kubectl mysql status`. No I/O.

import type { Cluster } from "../api/cluster/cluster.ts";
import { isReadyIgnoringSidecars } from "../api/cluster/sidecars.ts";
import type { ReplicaStatus } from "../api/cluster/status.ts";
import { type Verification, verificationOf } from "../api/cluster/verification.ts";
import type { ConditionType } from "../api/conditions.ts";
import type { Pod } from "../api/kinds.ts";
import { APPROVE_PLAN_ANNOTATION } from "../api/labels.ts";
import {
  describePlanCost,
  listUnprovenMembers,
  type RecoveryPlan,
} from "../api/agent/recovery-plan.ts";
import type { RecoveryWindow } from "../api/backup/recovery-point.ts";
import { LINE_WIDTH, wrap } from "./cli/wrap.ts";
import { createRepeatFilter } from "./repeats.ts";

export type EventSummary = {
  readonly at: string;
  readonly reason: string;
  readonly message: string;
};
export type ClusterLagAndEvents = {
  /** Replication lag in seconds, by Pod. A Pod whose agent was not queried has no entry. */
  readonly lag: ReadonlyMap<string, number>;
  /** The most recent Events, oldest first. */
  readonly events: readonly EventSummary[];
  /** A warning that the Pods contradict the status. */
  readonly outdated?: string | undefined;
  /** Error messages for the parts of the output (lag, Events) that could not be read. */
  readonly missing: readonly string[];
};

/** The expected status of each condition when the Cluster is healthy. */
const HEALTHY_STATUS: Readonly<Partial<Record<ConditionType, string>>> = {
  Ready: "True",
  Available: "True",
  Progressing: "False",
  Degraded: "False",
  Applied: "True",
  Archiving: "True",
};

export function renderClusterStatus(
  { metadata, spec, status }: Cluster,
  extras: ClusterLagAndEvents,
  width = LINE_WIDTH,
): string {
  const { conditions = [], instances = [], plans = [], warnings = [] } = status ?? {};
  const verification = verificationOf(status);
  const ready = conditions.find(({ type }) => type === "Ready");
  // The most specific place keeps a message, so the headline is shortened after the warnings.
  const once = createRepeatFilter();
  const rows = instances.map(({ message = "", name, role = "", state, version = "" }) => {
    const lag = extras.lag.get(name);
    return [
      name,
      state,
      role,
      version,
      lag === undefined ? "" : `${lag.toFixed(0)} s`,
      once(message),
    ];
  });
  const replica = status?.replica && { ...status.replica, message: once(status.replica.message) };
  const comparison = verification &&
    describeVerification({ ...verification, message: once(verification.message ?? "") });
  const warningRows = warnings.map(({ message, reason }) => ["Warning", reason, once(message)]);
  const headline = once(ready?.message ?? "not reconciled yet", "see below");
  const unhealthy = conditions.filter(({ reason, status, type }) =>
    type !== "Ready" && reason !== "NoArchive" && reason !== "CutoverPending" &&
    (HEALTHY_STATUS[type as ConditionType] ?? status) !== status
  );
  const parts = [
    extras.outdated ?? "",
    `${metadata.namespace}/${metadata.name}: ${headline}`,
    instances.length === 0
      ? ""
      : columns([["MEMBER", "STATE", "ROLE", "VERSION", "LAG", "MESSAGE"], ...rows]),
    renderReplica(replica, spec?.replica?.delaySeconds),
    renderWindow(status?.recoveryWindow),
    comparison ?? "",
    status?.disabledFeatures?.length
      ? `Features that are off: ${status.disabledFeatures.join(", ")}`
      : "",
    columns(warningRows),
    columns(unhealthy.map(({ message, reason, type }) => [type, reason, once(message)])),
    ...plans.map((plan) =>
      plan.hash === metadata.annotations?.[APPROVE_PLAN_ANNOTATION] &&
        listUnprovenMembers(plan).length === 0
        ? `A plan is approved, and has not finished: ${describeRecoveryPlan(plan)}`
        : renderRecoveryPlan(metadata.name, plan)
    ),
    columns(extras.events.map(({ at, message, reason }) => [at, reason, once(message)])),
    extras.missing.join("\n"),
  ];
  const lines = parts.filter((part) => part !== "").join("\n\n").split("\n");
  return lines.map((line) => `${wrap(line, width, lastColumnOf(line, width))}\n`).join("");
}

/** An operator that has stopped, or whose writes are refused, leaves its last status behind. */
export function describeOutdatedStatus(
  { status }: Cluster,
  pods: readonly Pod[],
  now: number,
): string | undefined {
  const ready = pods.filter((pod) => isReadyIgnoringSidecars(pod, now)).map(({ metadata }) =>
    metadata.name
  );
  const unready = (status?.instances ?? [])
    .filter(({ name, state }) => state === "Online" && !ready.includes(name)).map(({ name }) =>
      name
    );
  if (unready.length === 0) return undefined;
  return `This status is outdated: the Pods ${unready.join(", ")} are not Ready. If that lasts, ` +
    "check the Events, and that the operator is running";
}

/** Where a wrapped line continues: under its last column, if that leaves enough space. */
function lastColumnOf(line: string, width: number): number {
  const start = line.lastIndexOf("  ") + 2;
  return start > 2 && start < width * 0.6 ? start : 2;
}

function renderReplica(replica: ReplicaStatus | undefined, delaySeconds = 0): string {
  if (replica === undefined) return "";
  const { cutover, lagSeconds, message, role, source, state } = replica;
  const lag = lagSeconds === undefined ? "unknown" : `${lagSeconds} s`;
  const delay = delaySeconds > 0 ? ` (delaySeconds: ${delaySeconds})` : "";
  return columns([
    ["Role:", state === "Unknown" ? `${role} (last reported)` : role],
    ["Source:", source || "none"],
    ["State:", `${state}: ${message}`],
    ...(role === "Standby" ? [["Lag:", lag + delay]] : []),
    ...(cutover === undefined ? [] : [["Cut-over:", cutover]]),
  ]);
}

function renderWindow(window: RecoveryWindow | undefined): string {
  if (window === undefined) return "";
  const { earliest, latest } = window;
  return earliest === undefined
    ? `Recovery window: none until a new backup is taken; binary logs are archived up to ${latest}`
    : `Recovery window: ${earliest} to ${latest}`;
}

/** One line with the progress or the result of the last comparison of the data. */
export function describeVerification(
  { completedAt, message, report, state }: Verification,
): string {
  if (state !== "Running") return `Last comparison: ${state} at ${completedAt}. ${message}`;
  if (!report?.tables) return `${message}`;
  const { comparedRows, comparedTables, differences, omitted, phase, rows, tables } = report;
  const found = differences.length + omitted;
  return `Comparing ${phase === "source" ? "with the source" : "the members"}: ` +
    `${comparedTables} of ${tables} tables, ${comparedRows} of about ${
      Math.max(rows, comparedRows)
    } rows` +
    (found === 0 ? "" : `, differences: ${found}`);
}

export function renderRecoveryPlan(cluster: string, plan: RecoveryPlan): string {
  const unproven = listUnprovenMembers(plan).join(", ");
  const description = describeRecoveryPlan(plan);
  return unproven === ""
    ? `A plan waits for approval: ${description}\n` +
      `  kubectl mysql plan approve ${cluster} ${plan.hash}    (sets ${APPROVE_PLAN_ANNOTATION})`
    : `A plan waits for proof that ${unproven} has stopped: ${description}\n` +
      "  If it is running, repair the network. If it is lost, give the proof; see deploy/docs/troubleshooting.md";
}

/** The plan's action, its effect on each member, and its cost. */
export function describeRecoveryPlan(plan: RecoveryPlan): string {
  const { action, members, promotion, seed } = plan;
  const rows = members.map(({ fate, name }) => ["", name, fate]);
  const details = promotion === undefined
    ? columns([...rows, ["", "Cost:", describePlanCost(plan)]])
    : renderPromotion(promotion);
  return `${action}${seed === "" ? "" : ` from ${seed}`}\n${details}`;
}

function renderPromotion(
  { cost, lastTransaction, lastTransactionTime }: NonNullable<RecoveryPlan["promotion"]>,
): string {
  return columns([
    ["", "Cost:", cost],
    ["", "Last applied transaction:", lastTransaction ?? "unknown"],
    ["", "Committed at the source:", lastTransactionTime ?? "unknown"],
  ]);
}

/** Aligns rows in columns. The last column is not padded. */
export function columns(rows: readonly (readonly string[])[]): string {
  const widths = rows[0]?.map((_, at) => Math.max(...rows.map((row) => row[at]?.length ?? 0)));
  const line = (row: readonly string[]) =>
    row.map((cell, at) => at === row.length - 1 ? cell : cell.padEnd(widths?.[at] ?? 0))
      .join("  ").trimEnd();
  return rows.map(line).join("\n");
}
