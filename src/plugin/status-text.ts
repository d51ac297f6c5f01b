// Renders the output of `kubectl mysql status`. No I/O.

import type { Cluster } from "../api/cluster/cluster.ts";
import type { ReplicaStatus } from "../api/cluster/status.ts";
import { type Verification, verificationOf } from "../api/cluster/verification.ts";
import { APPROVE_PLAN_ANNOTATION } from "../api/labels.ts";
import {
  describePlanCost,
  listUnprovenMembers,
  type RecoveryPlan,
} from "../api/agent/recovery-plan.ts";
import type { RecoveryWindow } from "../api/backup/recovery-point.ts";
import { formatTable } from "../base/table.ts";
import { LINE_WIDTH, wrap } from "./cli/wrap.ts";
import type { Assessment, EventSummary, Problem } from "./status-verdict.ts";

export type StatusDetails = {
  readonly assessment: Assessment;
  /** Replication lag in seconds, by Pod. A Pod whose agent was not queried has no entry. */
  readonly lag: ReadonlyMap<string, number>;
  /** The most recent Events, oldest first. */
  readonly events: readonly EventSummary[];
  /** Error messages for the parts of the output (lag, Events) that could not be read. */
  readonly missing: readonly string[];
  readonly isVerbose?: boolean | undefined;
};

const GTIDS_OF_SERVER = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}(?::\w+(?:-\d+)?)+/.source;
const GTID_SET = new RegExp(`${GTIDS_OF_SERVER}(?:,\\s*${GTIDS_OF_SERVER})*`, "g");
const MAX_GTID_SET_LENGTH = 70;

export function renderClusterStatus(
  { metadata, spec, status }: Cluster,
  { assessment, events, isVerbose, lag, missing }: StatusDetails,
  width = LINE_WIDTH,
): string {
  const { instances = [], plans = [] } = status ?? {};
  const memberRows = instances.map((instance) => {
    const { message = "", name, role = "", state, version = "", waiting = "" } = instance;
    const seconds = lag.has(name) ? `${lag.get(name)?.toFixed(0)} s` : "";
    const isListed = assessment.problems.some(({ member }) => member === name);
    return [name, state, role, version, seconds, isListed ? waiting : message || waiting];
  });
  let replica = status?.replica;
  if (replica && assessment.problems.some(({ reason }) => reason === replica?.state)) {
    replica = { ...replica, message: "" };
  }
  const verification = verificationOf(status);
  const comparison = verification && describeVerification(verification);
  const problems = Object.groupBy(assessment.problems, ({ level }) => level);
  const notes = problems.information ?? [];
  const meanings = new Map(notes.map(({ meaning, reason }) => [reason, meaning]));
  const eventRows = events.filter(({ reason }) => isVerbose || reason !== "Synced")
    .map(({ at, message, reason }) => [at, reason, message]);
  const parts = [
    section("Act on:", problemRows(problems.act)),
    ...plans.map((plan) =>
      plan.hash === metadata.annotations?.[APPROVE_PLAN_ANNOTATION] &&
        listUnprovenMembers(plan).length === 0
        ? `A plan is approved, and has not finished: ${describeRecoveryPlan(plan)}`
        : renderRecoveryPlan(metadata.name, plan)
    ),
    section("Wait for:", problemRows(problems.wait)),
    instances.length === 0
      ? ""
      : formatTable([["MEMBER", "STATE", "ROLE", "VERSION", "LAG", "MESSAGE"], ...memberRows]),
    renderReplica(replica, spec?.replica?.delaySeconds),
    renderWindow(status?.recoveryWindow),
    comparison ?? "",
    status?.disabledFeatures?.length
      ? `Features that are off: ${status.disabledFeatures.join(", ")}`
      : "",
    isVerbose
      ? section("Information:", problemRows(notes))
      : section("Information (--verbose for details):", [...meanings], width),
    isVerbose
      ? section("Recent Events:", eventRows)
      : section("Recent Events (--verbose for details):", eventRows, width),
    missing.join("\n"),
  ];
  const body = parts.filter((part) => part !== "").map((part) => `\n\n${part}`).join("");
  const lines = (isVerbose ? body : body.replace(GTID_SET, shortenGtidSet)).split("\n");
  const wrapped = lines.map((line) => `${wrap(line, width, lastColumnOf(line, width))}\n`);
  return `${metadata.namespace}/${metadata.name}: ${assessment.summary}${wrapped.join("")}`;
}

/** With a width, each row is cut to one line. */
function section(title: string, rows: readonly (readonly string[])[], width = Infinity): string {
  if (rows.length === 0) return "";
  const lines = formatTable(rows.map((row) => ["", ...row])).split("\n");
  const cut = (line: string): string => line.length > width ? `${line.slice(0, width - 1)}…` : line;
  return [title, ...lines.map(cut)].join("\n");
}

/** Names each reason once, with the messages of all its problems. */
function problemRows(problems: readonly Problem[] = []): string[][] {
  return [...Map.groupBy(problems, ({ reason }) => reason)].flatMap(([reason, alike]) => {
    const texts = [...new Set(alike.map(({ message }) => message))];
    const limit = alike.find(({ exceededMinutes }) => exceededMinutes)?.exceededMinutes;
    if (limit) {
      texts.push(
        `This has lasted over ${limit} minutes; see deploy/docs/troubleshooting.md`,
      );
    }
    return texts.map((text, at) => [at === 0 ? reason : "", text]);
  });
}

function shortenGtidSet(gtids: string): string {
  if (gtids.length <= MAX_GTID_SET_LENGTH) return gtids;
  return `${gtids.slice(0, 8)}… (--verbose shows the GTID set)`;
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
  return formatTable([
    ["Role:", state === "Unknown" ? `${role} (last reported)` : role],
    ["Source:", source || "none"],
    ["State:", message === "" ? state : `${state}: ${message}`],
    ...(role === "Standby" ? [["Lag:", lag + delay]] : []),
    ...(cutover === undefined ? [] : [["Cut-over:", cutover]]),
  ]);
}

export function renderWindow(window: RecoveryWindow | undefined): string {
  if (window === undefined) return "";
  const { earliest, latest } = window;
  return earliest === undefined
    ? `Recovery window: none until the archive has found a new backup; binary logs are archived up to ${latest}`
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
    ? formatTable([...rows, ["", "Cost:", describePlanCost(plan)]])
    : renderPromotion(promotion);
  return `${action}${seed === "" ? "" : ` from ${seed}`}\n${details}`;
}

function renderPromotion(
  { cost, lastTransaction, lastTransactionTime }: NonNullable<RecoveryPlan["promotion"]>,
): string {
  return formatTable([
    ["", "Cost:", cost],
    ["", "Last applied transaction:", lastTransaction ?? "unknown"],
    ["", "Committed at the source:", lastTransactionTime ?? "unknown"],
  ]);
}
