// Pure: what the first line of `status` says about writes.

import type { ClusterStatus } from "../api/cluster/cluster.ts";
import { isDiskReason } from "../api/agent/wait-reasons.ts";
import { type ConditionReason, findCondition } from "../api/conditions.ts";
import { act } from "../api/reason.ts";

export const WRITES = {
  Working: "Writes work",
  Doubtful: "Writes may fail",
  Failing: "Writes fail",
  Standby: "No writes, because it is a standby",
  Stopped: "No writes, because it is stopped",
  NotYet: "No writes yet",
  Unknown: "It is unknown whether writes work",
} as const;

/** With these, clients may be unable to write although the condition Available is True. */
const WRITE_RISKS: readonly string[] = [
  "ConnectionsExhausted",
  "TooManyConnections",
  "DnsUnavailable",
  "MemberUnreachable",
  "NoReport",
  "SplitBrain",
  "WritesSlow",
  "ResourceExists",
] satisfies ConditionReason[];

export const UNKNOWN_REASON = act("this plugin does not know the reason; upgrade the plugin");

/** The members whose agents hang, if they are the only cause of the warning NoReport. */
export function listHungAgents(status: ClusterStatus | undefined): string[] | undefined {
  const warnings = status?.warnings?.filter(({ reason }) => reason === "NoReport") ?? [];
  if (warnings.length === 0 || warnings.some(({ members }) => !members)) return undefined;
  return warnings.flatMap(({ members = [] }) => members);
}

export function classifyWrites(
  status: ClusterStatus | undefined,
  problems: readonly { readonly reason: string; readonly meaning: string }[],
): keyof typeof WRITES {
  const available = findCondition(status?.conditions, "Available");
  if (available === undefined || available.reason === "NoReport") return "Unknown";
  if (available.reason === "Stopped") return "Stopped";
  if (available.reason === "NoGroup") return "NotYet";
  if (available.reason === "StandbyOnline") return "Standby";
  if (["WritesSlow", "ConnectionsExhausted"].includes(available.reason)) return "Doubtful";
  if (available.status === "False") return "Failing";
  if (available.reason !== "PrimaryOnline") return "Unknown";
  if (problems.some(({ reason }) => reason === "WritesBlocked")) return "Failing";
  // Writes do not depend on a secondary's agent.
  const isNoReportHarmless = listHungAgents(status)?.every((name) =>
    !status?.primary?.split(",").includes(name)
  );
  const risks = WRITE_RISKS.filter((reason) => reason !== "NoReport" || !isNoReportHarmless);
  const isAtRisk = problems.some(({ meaning, reason }) =>
    risks.includes(reason) || meaning === UNKNOWN_REASON.meaning
  );
  // In multi-primary mode, the other primaries keep the Cluster available.
  const lacksDisk = status?.instances?.some(({ role, waiting }) =>
    role === "primary" && isDiskReason(waiting)
  );
  return isAtRisk || lacksDisk ? "Doubtful" : "Working";
}
