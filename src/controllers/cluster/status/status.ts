// Derives a Cluster's status from one reconcile: the snapshot, the plan, and any failed write.
//
// Timestamps, the history and the last known recovery window are carried over from the stored
// status. The agents and restores write `bootstrap`, `recovery`, `restoredTo` and
// `initialCopy`. The operator's status update omits them, so server-side apply keeps them.

import { mergePlans } from "../../../api/agent/recovery-plan.ts";
import { renderLastValidSpec } from "../../../api/cluster/last-valid-spec.ts";
import type { Cluster, ClusterStatus } from "../../../api/cluster/cluster.ts";
import { type Condition, type NewCondition, setCondition } from "../../../api/conditions.ts";
import { listDisabledFeatures } from "../../../api/disabled-features.ts";
import { formatTime, parseTime } from "../../../base/clock.ts";
import { sameJson } from "../../../base/json.ts";
import { formatSelector, selectorLabels } from "../../../api/labels.ts";
import { caSecretName } from "../../../api/names.ts";
import { deriveArchivingCondition, deriveRecoveryWindow } from "./archiving.ts";
import { deriveBackupsTurnedOffAt, describeBackupsTurnedOff } from "./backups-off.ts";
import { deriveConditions } from "./conditions.ts";
import { type ReconcileOutcome, shutdownInEffect } from "./member-health.ts";
import { deriveMemberStateHistory } from "./history.ts";
import { describeUnservedRequests } from "../model/disabled-features.ts";
import { buildInstanceStatus, deriveInstances, type Instance } from "../model/instances.ts";
import {
  describeIgnoredMysqldSettings,
  describeRelaxedDurability,
} from "../model/server-settings.ts";
import { countKnownMembers, ownedStatefulSet } from "../model/snapshot.ts";
import { isRestartDeferred } from "./progress.ts";
import { deriveReplicaSummary } from "./replica.ts";
import { deriveWarnings, findClusterProblems } from "./problems.ts";
import { deriveGrownVolumeSize } from "../operations/in-place/expand-volumes.ts";
import { deriveVolumeClass } from "../operations/move-volumes.ts";
import { reportedServerVersions } from "../operations/upgrade-mysql.ts";
import { describeRevokedTokens } from "./revoked-tokens.ts";

/** The part of the status that the operator owns. */
export type OperatorOwnedStatus =
  & Omit<
    ClusterStatus,
    | "bootstrap"
    | "recovery"
    | "refusedReports"
    | "restoredTo"
    | "initialCopy"
    | "verification"
    | "reclone"
    | "caReplacement"
  >
  & {
    conditions: Condition[];
  };

export function deriveClusterStatus(outcome: ReconcileOutcome): OperatorOwnedStatus {
  const { snapshot, plan, now } = outcome;
  const { parsed, pods, specIssues } = snapshot;
  const cluster = specIssues && parsed.ok
    ? { ...snapshot.cluster, spec: parsed.spec }
    : snapshot.cluster;
  const lastValidSpec = specIssues || outcome.isRefused
    ? cluster.status?.lastValidSpec
    : renderLastValidSpec(cluster);
  const { name, generation } = cluster.metadata;
  const members = plan.effective?.context.members ?? countKnownMembers(snapshot);
  const instances = deriveInstances(name, members, snapshot);
  const online = instances.filter(({ state }) => state === "Online");
  const primaries = currentPrimaries(online, outcome);
  const version = runningMysqlVersion(instances);
  const image = plan.effective?.context.serverImage ?? cluster.status?.image;
  const hasAuthority = plan.effective?.context.hasAuthority ?? !!cluster.status?.caSecret;
  // Until the StatefulSet exists, the user may still delete the volumes of an earlier Cluster.
  const chosen = ownedStatefulSet(snapshot) && plan.effective?.context;
  const nativeForeignKeys = chosen?.nativeForeignKeys ?? cluster.status?.nativeForeignKeys;
  const requiresTls = cluster.status?.requiresTls ?? chosen?.requiresTls;
  const unverifiedSource = cluster.status?.unverifiedSource ?? chosen?.unverifiedSource;
  const holdsEvents = cluster.status?.holdsEvents ?? chosen?.holdsEvents;
  const volumeSize = deriveGrownVolumeSize(snapshot);
  const volumeClass = deriveVolumeClass(snapshot);
  const instanceStatuses = instances.map((one) =>
    buildInstanceStatus(one, cluster.status?.instances, now)
  );
  const history = deriveMemberStateHistory(cluster.status, instanceStatuses, now);
  const replica = deriveReplicaSummary({ cluster, parsed }, primaries);
  // A Promote plan counts only if it comes from the current primary.
  const plans = mergePlans(
    instances.flatMap(({ report }) => report?.plan ?? [])
      .filter((one) => one.action !== "Promote" || one === replica?.plan),
  );
  if (plan.reclone?.plan !== undefined) plans.push(plan.reclone.plan);
  const isStopped = plan.effective?.stopping !== undefined && pods.length === 0;
  const before = cluster.status?.stopped;
  const stopped = isStopped
    ? before ?? formatTime(now)
    : online.length < members
    ? before
    : undefined;
  const recoveryWindow = deriveRecoveryWindow(cluster, primaries);
  const stopping = shutdownInEffect(outcome);
  const disabledFeatures = listDisabledFeatures(snapshot.features);
  const backupsTurnedOffAt = deriveBackupsTurnedOffAt(cluster.status, disabledFeatures, now);
  const archiving = deriveArchivingCondition({
    cluster,
    primaries,
    stopping,
    awaitsWindow: isRestartDeferred(plan),
    disabledFeatures,
    now,
  });
  const problems = findClusterProblems({
    stored: cluster.status,
    plan,
    instances,
    members,
    skippedRestore: snapshot.skippedRestore,
    revokedTokens: describeRevokedTokens(snapshot),
    unservedRequests: [
      ...describeUnservedRequests(snapshot),
      ...describeBackupsTurnedOff(cluster, backupsTurnedOffAt),
    ],
    disabledFeatures,
    relaxedDurability: describeRelaxedDurability(snapshot),
    ignoredSettings: describeIgnoredMysqldSettings(snapshot),
    zones: snapshot.zones,
    archiving,
    replica: replica?.status,
    now,
  });
  // A rollout that has begun continues after a pause, or after the spec is corrected.
  const begunFor = plan.verdict.state === "free"
    ? undefined
    : cluster.status?.maintenance?.begunFor;
  const maintenance = begunFor === undefined ? plan.maintenance : { begunFor };
  const warnings = deriveWarnings(problems, cluster.status, now);
  const summary = { members, instances, online, primaries, archiving, replica, problems };
  const conditions = deriveConditions(outcome, summary);
  return {
    ...(generation !== undefined && { observedGeneration: generation }),
    members,
    onlineMembers: online.length,
    membersSummary: `${online.length}/${members}`,
    ...(primaries.length > 0 && { primary: primaries.map((one) => one.name).join(",") }),
    ...(version !== undefined && { version }),
    ...(image !== undefined && { image }),
    ...(hasAuthority && { caSecret: caSecretName(name) }),
    ...(nativeForeignKeys !== undefined && { nativeForeignKeys }),
    ...(requiresTls !== undefined && { requiresTls }),
    ...(unverifiedSource !== undefined && { unverifiedSource }),
    ...(holdsEvents && { holdsEvents }),
    ...(volumeSize !== undefined && { volumeSize }),
    ...(volumeClass !== undefined && { volumeClass }),
    ...(lastValidSpec !== undefined && { lastValidSpec }),
    ...(disabledFeatures.length > 0 && { disabledFeatures }),
    ...(backupsTurnedOffAt !== undefined && { backupsTurnedOffAt }),
    labelSelector: formatSelector(selectorLabels(name)),
    instances: instanceStatuses,
    ...(history.length > 0 && { history }),
    ...(plans.length > 0 && { plans }),
    ...(warnings.length > 0 && { warnings }),
    ...(plan.trial !== undefined && { trial: plan.trial }),
    ...(maintenance !== undefined && { maintenance }),
    ...(stopped !== undefined && { stopped }),
    ...(recoveryWindow !== undefined && { recoveryWindow }),
    ...(replica?.status !== undefined && { replica: replica.status }),
    conditions: withTransitionTimes(cluster, conditions, now),
  };
}

/**
 * The members that are primary now. During a switchover, the new primary may report its role before
 * the old primary reports its demotion. In single-primary mode, if two members claim the role in
 * the same Group Replication view, the later report wins.
 */
function currentPrimaries(online: readonly Instance[], { snapshot }: ReconcileOutcome): Instance[] {
  const { cluster, parsed } = snapshot;
  const primaries = online.filter(({ report }) => report?.role === "primary");
  const views = new Set(primaries.map(({ report }) => report?.viewId));
  if (!parsed.ok || parsed.spec.multiPrimary || views.size > 1) return primaries;
  const reportedAt = ({ report }: Instance): number => parseTime(report?.observedAt) ?? 0;
  const wasPrimary = ({ name }: Instance): number => Number(name === cluster.status?.primary);
  return primaries
    .toSorted((a, b) => reportedAt(b) - reportedAt(a) || wasPrimary(a) - wasPrimary(b))
    .slice(0, 1);
}

/** The MySQL version of the reporting members, or `mixed` if they differ. */
export function runningMysqlVersion(instances: readonly Instance[]): string | undefined {
  const versions = reportedServerVersions(instances.flatMap(({ report }) => report ?? []));
  return versions.length > 1 ? "mixed" : versions[0];
}

function withTransitionTimes(
  cluster: Cluster,
  next: readonly NewCondition[],
  now: number,
): Condition[] {
  const before = cluster.status?.conditions ?? [];
  const known = before.filter(({ type }) => next.some((one) => one.type === type));
  return next.reduce((all, condition) => setCondition(all, condition, now), known);
}

/** True if writing `next` would change the stored status. Key order is ignored. */
export function differsFromStoredStatus(cluster: Cluster, next: OperatorOwnedStatus): boolean {
  const {
    bootstrap: _bootstrap,
    recovery: _recovery,
    refusedReports: _reports,
    restoredTo: _restore,
    initialCopy: _copy,
    verification: _verification,
    reclone: _reclone,
    caReplacement: _replacement,
    ...stored
  } = cluster.status ?? {};
  return !sameJson(stored, next);
}
