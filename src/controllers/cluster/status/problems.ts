// Collects `status.warnings`, most severe first. They include the problems that agents report
// ("findings") and those that the operator detects itself. Missing members are reported by the
// conditions instead.

import { lacksTrust } from "../../../api/agent/replica.ts";
import type { ClusterStatus } from "../../../api/cluster/cluster.ts";
import type { ConditionReason } from "../../../api/conditions.ts";
import {
  CONDITION_IMPACT_BY_REASON,
  hasKnownFindingReason,
  type ProblemImpactOnConditions,
} from "../../../api/agent/findings.ts";
import { isReplicaFailure } from "../../../api/agent/replica.ts";
import type { ReplicaStatus } from "../../../api/cluster/status.ts";
import { describeVerdict, noticesOf, verificationOf } from "../../../api/cluster/verification.ts";
import { describeDisabledFeature } from "../../../api/disabled-features.ts";
import { formatTime, parseTime } from "../../../base/clock.ts";
import { containerStatusOf } from "../../pod-problem.ts";
import type { Instance } from "../model/instances.ts";
import type { Problem } from "../model/problem.ts";
import type { ClusterPlan } from "../operations/cluster-plan.ts";
import { describeMissingUpdates } from "../operations/version-in-use.ts";
import { describeAgentVersions } from "./agent-versions.ts";
import { findNetworkProblems } from "./network.ts";
import { describeSharedFailureDomains } from "./spread.ts";

type ProblemInput = {
  readonly stored: ClusterStatus | undefined;
  readonly plan: ClusterPlan;
  readonly instances: readonly Instance[];
  readonly members: number;
  readonly revokedTokens: readonly string[];
  readonly skippedRestore?: string | undefined;
  /** What the Cluster asks of features that are off. */
  readonly unservedRequests?: readonly string[];
  readonly disabledFeatures: readonly string[];
  readonly relaxedDurability: readonly string[];
  readonly ignoredSettings: readonly string[];
  readonly zones?: ReadonlyMap<string, string> | undefined;
  /** The reason and message of the Cluster's Archiving condition. */
  readonly archiving: { readonly reason: ConditionReason; readonly message: string };
  /** The reported state, even if it predates the spec, because an edit alone ends no failure. */
  readonly replica?: ReplicaStatus | undefined;
  /** Milliseconds since 1970. */
  readonly now: number;
};

const EFFECTS_BY_SEVERITY: readonly ProblemImpactOnConditions[] = [
  "unready",
  "degraded",
  "unapplied",
  "warning",
];
const LASTING_WARNINGS = [
  ["SchemasDiffer", "schemasEqual"],
  ["GeneratedColumnsUnsafe", "generatedColumnsSafe"],
] as const;
const OOM_WARNING_DURATION_MS = 3_600_000;

export function findClusterProblems(observed: ProblemInput): Problem[] {
  const { archiving, instances, now, plan } = observed;
  const unserved = (observed.unservedRequests ?? []).map((message): Problem => ({
    reason: "FeatureDisabled",
    message,
    effect: "unapplied",
  }));
  const ofSpec = [...unserved, ...ignoredSettings(observed)];
  if (plan.effective?.stopping !== undefined) return [...keepWarnings(observed, []), ...ofSpec];
  const isArchiveBroken = archiving.reason === "ArchiveLate" || archiving.reason === "NoBackup";
  const findings = findingsOf(observed);
  const problems = [
    ...observed.revokedTokens.map((message): Problem => ({
      reason: "NoReport",
      message,
      effect: "unready",
    })),
    ...skippedRestore(observed),
    ...restartObstacles(instances),
    ...(isArchiveBroken ? [warning(archiving.reason, archiving.message)] : []),
    ...instances.flatMap((instance) => outOfMemoryWarnings(instance, now)),
    ...keepWarnings(observed, findings),
    ...findings.filter(({ effect }) => effect === "unready"),
    // A broken network is the cause of many failing actions, and so comes before them.
    ...findNetworkProblems(instances, now),
    ...findings.filter(({ effect }) => effect !== "unready"),
    ...dataDifferences(observed),
    ...replicaFailures(observed),
    ...unverifiedSource(plan),
    ...certificateProblems(observed),
    ...(plan.reclone === undefined ? [] : [warning("ReclonePending", plan.reclone.message)]),
    ...(plan.waits ?? []).map((wait): Problem => ({ ...wait, effect: "unapplied" })),
    ...backupsDisabled(plan),
    ...ofSpec,
    ...observed.relaxedDurability.map((message) => warning("DurabilityRelaxed", message)),
    ...redundancyWarnings(observed),
    ...describeMissingUpdates(instances).map((message) => warning("SettingIgnored", message)),
    ...describeAgentVersions(observed).map((message) => warning("AgentVersionDiffers", message)),
    ...describeSharedFailureDomains(observed).map((message) =>
      warning("MembersNotSpread", message)
    ),
  ];
  return problems.toSorted((a, b) =>
    EFFECTS_BY_SEVERITY.indexOf(a.effect) - EFFECTS_BY_SEVERITY.indexOf(b.effect)
  );
}

/**
 * Keeps these stored warnings until an agent reports the field that ends them. Only the primary's
 * agent checks, and it forgets the result on a restart or switchover. The warnings must outlast
 * those, because they decide which members are read, copied and erased.
 */
function keepWarnings({ instances, stored }: ProblemInput, found: readonly Problem[]): Problem[] {
  return LASTING_WARNINGS.flatMap(([reason, field]) => {
    const hasEnded = instances.some(({ report, state }) => state === "Online" && report?.[field]);
    if (hasEnded || found.some((one) => one.reason === reason)) return [];
    return (stored?.warnings ?? []).filter((one) => one.reason === reason)
      .map((kept) => ({ ...kept, reason, effect: CONDITION_IMPACT_BY_REASON[reason] }));
  });
}

/**
 * In the state Unknown the agent may have stopped, so its report may be out of date. But a running
 * agent also reports that state itself, as when its server refuses queries during a switchover.
 */
function hasCurrentReport({ pod, report, state }: Instance): boolean {
  if (state !== "Unknown") return true;
  return report?.state === "Unknown" && pod !== undefined &&
    containerStatusOf(pod, "agent")?.state?.running !== undefined;
}

/** The problems that the agents report. An identical problem on several members is listed once. */
function findingsOf({ disabledFeatures, instances }: ProblemInput): Problem[] {
  const found = instances.filter(hasCurrentReport).flatMap(({ name, report }) =>
    (report?.findings ?? []).filter(hasKnownFindingReason).map((finding) => ({ name, ...finding }))
  );
  const alike = Map.groupBy(found, ({ reason, message }) => `${reason} ${message}`);
  return [...alike.values()].flatMap((group) => {
    const [first] = group;
    if (first === undefined) return [];
    const names = group.map(({ name }) => name);
    const { message, reason } = first;
    const members = ["ErrantTransactions", "MemberLagging", "PagesDamaged"].includes(reason)
      ? names
      : first.members;
    // The agents do not know which features are selected.
    const cause = reason === "AccountsOrphaned" &&
      describeDisabledFeature("applications", disabledFeatures);
    const caveat = cause ? `. A User cannot adopt an account at present. ${cause}` : "";
    return [{
      reason,
      message: `${names.join(", ")}: ${message}${caveat}`,
      ...(members && { members }),
      effect: CONDITION_IMPACT_BY_REASON[reason],
    }];
  });
}

function dataDifferences({ instances, stored }: ProblemInput): Problem[] {
  const { differing = [], tie } = verificationOf(stored) ?? {};
  const { scheduleWarning } = noticesOf(stored);
  const problems = scheduleWarning ? [warning("VerificationUndecided", scheduleWarning)] : [];
  if (differing.length === 0 && tie === undefined) return problems;
  const message = describeVerdict({ differing, tie });
  // A differing secondary has left the read Services, but a primary keeps serving its rows.
  const isServed = tie !== undefined ||
    instances.some(({ name, report }) =>
      report?.role === "primary" && differing.some((one) => one.name === name)
    );
  return [
    { reason: "DataDiffers", message, effect: isServed ? "unready" : "degraded" },
    ...problems,
  ];
}

function ignoredSettings({ ignoredSettings: lines }: ProblemInput): Problem[] {
  if (lines.length === 0) return [];
  return [{ reason: "SettingIgnored", message: lines.join(". "), effect: "unapplied" }];
}

function skippedRestore({ skippedRestore: message }: ProblemInput): Problem[] {
  return message === undefined ? [] : [{ reason: "RestoreSkipped", message, effect: "unready" }];
}

function replicaFailures({ replica }: ProblemInput): Problem[] {
  if (replica === undefined || replica.state === "Unknown") return [];
  if (!isReplicaFailure(replica.state)) return [];
  return [{ reason: replica.state, message: replica.message, effect: "degraded" }];
}

function certificateProblems({ plan, stored }: ProblemInput): Problem[] {
  const { hasAuthority, spec } = plan.effective?.context ?? {};
  const problems = stored?.caReplacement
    ? [warning("ReplacingCa", stored.caReplacement.message)]
    : [];
  if (hasAuthority || !spec?.certificateNames?.length) return problems;
  const message = "spec.certificateNames is ignored, because the operator does not issue this " +
    "Cluster's certificates. Remove it, or use generateCertificates: true without sslSecret";
  return [...problems, { reason: "SettingIgnored", message, effect: "unapplied" }];
}

function unverifiedSource({ effective }: ClusterPlan): Problem[] {
  const source = effective?.context.spec.replica?.source;
  if (source === undefined || !lacksTrust(source)) return [];
  const message = "The source's certificate cannot be verified. Set spec.replica.source.caBundle " +
    "to the source's CA certificate, or insecureSkipTLSVerify to accept any server";
  return [warning("SourceNotVerified", message)];
}

function restartObstacles(instances: readonly Instance[]): Problem[] {
  const obstacles = instances.flatMap(({ report }) => report?.obstacles ?? []);
  if (obstacles.length === 0) return [];
  const what = "Joining a member, or rebooting the group after an outage, would fail because of";
  return [warning("RestartObstacle", `${what} ${obstacles.join(". Another obstacle: ")}`)];
}

/**
 * Warns about containers that were recently OOM-killed, which only the Pod status shows. If only
 * the mysqld process is killed and its container survives, the agent reports that instead.
 */
function outOfMemoryWarnings({ name, pod }: Instance, now: number): Problem[] {
  if (pod === undefined) return [];
  const containers = [
    { container: "mysql", field: "server" },
    { container: "agent", field: "agent" },
  ];
  return containers.flatMap(({ container, field }) => {
    const status = containerStatusOf(pod, container);
    const ended = status?.state?.terminated ?? status?.lastState?.terminated;
    const endedAt = parseTime(ended?.finishedAt);
    if (ended?.reason !== "OOMKilled" || endedAt === undefined) return [];
    if (now - endedAt > OOM_WARNING_DURATION_MS) return [];
    const message =
      `${name}: container ${container} was killed at ${ended.finishedAt} because it ran out of ` +
      `memory. Raise spec.resources.${field}.limits.memory`;
    return [warning("OutOfMemory", message)];
  });
}

function backupsDisabled({ effective, verdict }: ClusterPlan): Problem[] {
  const isWaiting = verdict.state === "waiting" && verdict.reason === "BackupsDisabled";
  const message = isWaiting ? verdict.message : effective?.backupsDisabled;
  return message === undefined ? [] : [warning("BackupsDisabled", message)];
}

function redundancyWarnings({ members, plan }: ProblemInput): Problem[] {
  const context = plan.effective?.context;
  const warnings: Problem[] = [];
  if (context?.hasEphemeralData) {
    const { metadata: { name, namespace }, spec } = context.cluster;
    const message = "A member without a volume loses its data with its Pod. " +
      (spec?.volumeClaimTemplate ? "Run" : "Add spec.volumeClaimTemplate, and run") +
      ` kubectl mysql move-volumes ${name} -n ${namespace}`;
    warnings.push(warning("EphemeralStorage", message));
  }
  if (members === 1) {
    warnings.push(warning("SingleMember", "A Cluster with only one member tolerates no failure"));
  }
  if (members > 0 && members % 2 === 0) {
    const message = `${members} members tolerate no more failures than ${
      members - 1
    } members do. Use an odd number of members`;
    warnings.push(warning("EvenMembers", message));
  }
  return warnings;
}

function warning(reason: ConditionReason, message: string): Problem {
  return { reason, message, effect: "warning" };
}

export function filterByConditionImpact(
  problems: readonly Problem[],
  ...effects: ProblemImpactOnConditions[]
): Problem[] {
  return problems.filter(({ effect }) => effects.includes(effect));
}

/** Names the reasons, so that each message is in the status only once. Empty without a problem. */
export function referToWarnings(problems: readonly Problem[]): string {
  const reasons = [...new Set(problems.map(({ reason }) => reason))];
  return reasons.length === 0 ? "" : `See status.warnings for ${reasons.join(", ")}`;
}

/**
 * Gives each problem its start time. A message may change while its problem lasts, so a new message
 * takes the time of one that has gone with the same reason.
 */
export function deriveWarnings(
  problems: readonly Problem[],
  stored: ClusterStatus | undefined,
  now: number,
): NonNullable<ClusterStatus["warnings"]> {
  return problems.map(({ members, message, reason }) => {
    const alike = (stored?.warnings ?? []).filter((one) => one.reason === reason);
    const before = alike.find((one) => one.message === message) ??
      alike.find((one) => !problems.some((current) => current.message === one.message));
    const since = before?.since ?? formatTime(now);
    return { reason, message, ...(members && { members }), since };
  });
}
