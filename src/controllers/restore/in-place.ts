// Plans the in-place restore of a physical backup. Pure. The Cluster keeps its name and passwords.
//
//   1. An annotation on the Cluster makes the Cluster controller stop all members.
//   2. A Job restores the data to the first member's volume, and tests it with a temporary server.
//   3. The operator records in the Cluster's status that the old replication group has ended.
//      From then on, a starting member does not use the data that it has from that group.
//   4. The members start, and the first one creates a new group on the restored data.
//
// The previous data is kept until a server has run on the restored data. So if the restore fails,
// the Cluster restarts on its previous data. There is one exception: with `previousData: Delete`,
// the previous data is deleted earlier if the volume cannot also hold the restored data.

import { readInstanceReport } from "../../api/agent/instance-report.ts";
import { withDistrustWarning } from "../../api/backup/distrust.ts";
import { type Cluster, parseClusterSpec } from "../../api/cluster/cluster.ts";
import { explainCondition } from "../../api/cluster/explain.ts";
import { parseSpecInEffect } from "../../api/cluster/last-valid-spec.ts";
import { runningRecloneOf } from "../../api/cluster/reclone.ts";
import { isOnEmptyDir } from "../../api/cluster/volume-move.ts";
import { hasPrimary } from "../../api/agent/writes.ts";
import { findCondition } from "../../api/conditions.ts";
import type { Job, Pod } from "../../api/kinds.ts";
import { APPLICATIONS_REVISION_ANNOTATION, RESTORE_ANNOTATION } from "../../api/labels.ts";
import { dataClaimName, jobNameForRestore, podName } from "../../api/names.ts";
import { POD_PATHS, previousDataDirectory } from "../../api/agent/pod-paths.ts";
import { describeRecoveryPoint, parseRecoveryPoint } from "../../api/backup/recovery-point.ts";
import type { RestoreSpec } from "../../api/backup/restore.ts";
import type { RecoveryTargetSpec } from "../../api/backup/recovery-target.ts";
import { parseTime } from "../../base/clock.ts";
import { distrustOf } from "../backup/distrust.ts";
import { annotationPatch } from "../cluster/operations/switchover.ts";
import { pollingPlan } from "../jobs/job-controller.ts";
import { describePodProblem } from "../pod-problem.ts";
import {
  renderRestartOnRestoredData,
  renderRestoreJob,
  RESTORE_CONTAINER,
  type RestoreSource,
} from "../jobs/restore-job.ts";
import { describeJobProblems, jobMetadata, jobOutcome } from "../jobs/storage-job.ts";
import { clusterStatusPatch } from "../write/status.ts";
import { planPlacementCheck } from "./placement.ts";
import { describeWhetherOldDataSurvived } from "./previous-data.ts";
import { type RestorePlan, type RestoreReconcileInput, RETRY_RESTORE_ADVICE } from "./snapshot.ts";
import { isHeldAsOlder } from "../older-release.ts";

const MEMBERS_STARTING = "The data is restored, and the members are starting";

/** After this time, the Users' own conditions say what is wrong. */
const MAX_USERS_WAIT_MS = 120_000;

const UNSCHEDULABLE_REMEDY = "One node must be able to mount both that member's volume and any " +
  "volume of the backup. The Cluster stays stopped meanwhile; delete this Restore to start it again";

const running = (message: string, more: Partial<RestorePlan> = {}): RestorePlan => (
  { ...pollingPlan("Running", message), ...more }
);

/**
 * True once the Cluster's `status.bootstrap.restore` names this Restore. That field tells the
 * members to start on the restored data.
 */
export function isRestoreRecordedInClusterStatus(
  { cluster, restore }: RestoreReconcileInput,
): boolean {
  const requested = cluster?.status?.bootstrap?.restore;
  return requested !== undefined && requested.uid === restore.metadata.uid;
}

export function isPhysicalRestoreJob({ spec }: Job): boolean {
  return spec.template.spec?.containers.some(({ name }) => name === RESTORE_CONTAINER) === true;
}

/**
 * Returns the Restore's recovery target (`spec.until`). If the target names no Secret for
 * decrypting the binary logs, the Secret in the Cluster's `spec.archive` is used.
 */
export function recoveryTargetWithDefaults(
  { until }: RestoreSpec,
  cluster: Cluster | undefined,
): RecoveryTargetSpec | undefined {
  if (until === undefined || until.encryptionKeySecret !== undefined) return until;
  const parsed = parseSpecInEffect(cluster);
  const encryptionKeySecret = parsed.ok ? parsed.spec.archive?.encryptionKeySecret : undefined;
  return encryptionKeySecret === undefined ? until : { ...until, encryptionKeySecret };
}

export function planStartupAfterRestore(
  snapshot: RestoreReconcileInput,
  spec: RestoreSpec,
  now: number,
): RestorePlan {
  const { cluster, members, restore } = snapshot;
  const { bootstrap, conditions, instances = [], restoredTo } = cluster?.status ?? {};
  if (bootstrap?.groupName !== undefined && bootstrap.groupName === bootstrap.restore?.endedGroup) {
    const message =
      "The members have restarted the old replication group, which the Restore was meant to " +
      `replace. The Cluster runs on its previous data and not on the backup: ${RETRY_RESTORE_ADVICE}`;
    return { reason: "JobFailed", message };
  }
  // The Restore is not complete until the first member (ordinal 0) is Online, because the Job
  // restored the data only to that member's volume.
  const isFirstOffline = instances.some(({ ordinal, state }) =>
    ordinal === 0 && state !== "Online"
  );
  if (bootstrap?.at === undefined || !hasPrimary(conditions) || isFirstOffline) {
    return { ...whileStarting(cluster, members), restoredTo };
  }
  if (awaitsUsers(snapshot) && now - (parseTime(bootstrap.at) ?? 0) < MAX_USERS_WAIT_MS) {
    return running("The data is restored, and the Users are getting their current passwords", {
      restoredTo,
    });
  }
  const folder = previousDataDirectory(POD_PATHS.volume, restore.metadata.uid ?? "");
  const before = spec.previousData === "Delete"
    ? ""
    : `. Each member's previous data stays in ${folder} until you delete it`;
  const point = restoredTo === undefined
    ? ""
    : `, restored to ${describeRecoveryPoint(restoredTo)}`;
  const source = spec.backup ? `Backup ${spec.backup.name}` : restore.status?.location;
  const others = instances.some(({ state }) => state !== "Online")
    ? ". The other members are cloned next. Until the Cluster is Ready, it tolerates fewer member failures"
    : "";
  return {
    reason: "Restored",
    message: `The Cluster runs with the data of ${source}${point}${others}${before}`,
    restoredTo,
    ...(restoredTo?.warning !== undefined && { hasWarning: true }),
  };
}

/** The accounts of Users refuse logins until the primary's agent has applied the Users once. */
function awaitsUsers({ cluster, members }: RestoreReconcileInput): boolean {
  const hasUsers = cluster?.metadata.annotations?.[APPLICATIONS_REVISION_ANNOTATION] !== undefined;
  return hasUsers && !members.some((pod) => readInstanceReport(pod)?.applications);
}

/** Reasons of the Cluster's condition Ready that resolve without user action. */
const TRANSIENT_REASONS: readonly string[] = [
  "Restoring",
  "Creating",
  "Joining",
  "Rejoining",
  "AllMembersOnline",
  "StandbyOnline",
];

/**
 * Plans a reconcile while the members start on the restored data. If they cannot start, the
 * Restore's message gives the cause. The Restore keeps waiting, and completes once the user has
 * fixed the cause.
 */
function whileStarting(cluster: Cluster | undefined, members: readonly Pod[]): RestorePlan {
  const problems = members.flatMap((pod) => {
    const problem = describePodProblem(pod);
    return problem === undefined ? [] : [`${pod.metadata.name}: ${problem}`];
  });
  const ready = findCondition(cluster?.status?.conditions, "Ready");
  const details = explainCondition(cluster?.status, "Ready");
  const isBlocked = ready !== undefined && !TRANSIENT_REASONS.includes(ready.reason);
  const cause = problems[0] ?? (isBlocked ? details : undefined);
  if (cause === undefined) {
    const [first] = cluster?.status?.instances ?? [];
    const isCreating = ready?.reason === "Restoring" && members.length > 0 && first?.message;
    return running(
      isCreating ? `${MEMBERS_STARTING}. ${first.name}: ${first.message}` : MEMBERS_STARTING,
    );
  }
  const message = `The data is restored, but the Cluster does not run on it yet: ${cause}. ` +
    `Remove the cause, or ${RETRY_RESTORE_ADVICE}`;
  return pollingPlan("ClusterNotReady", message);
}

export function planPhysicalRestoreProgress(
  snapshot: RestoreReconcileInput,
  job: Job,
  { previousData }: RestoreSpec,
): RestorePlan {
  const { cluster, members, pods, restore: { metadata: { name, uid = "" } } } = snapshot;
  const outcome = jobOutcome(job, pods, RESTORE_CONTAINER);
  const what = `Job ${job.metadata.name}`;
  const fail = (why: string): RestorePlan => {
    const message = `${why}. ${describeWhetherOldDataSurvived(previousData, job, pods)}`;
    return { reason: "JobFailed", message };
  };
  if (outcome.state === "failed") {
    return fail(
      `${what} has failed: ${outcome.failure}. Fix the cause and ${RETRY_RESTORE_ADVICE}`,
    );
  }
  if (cluster === undefined || cluster.metadata.annotations?.[RESTORE_ANNOTATION] !== name) {
    return fail(
      `The Cluster's annotation ${RESTORE_ANNOTATION} was removed, but the Restore needs it to keep the members stopped`,
    );
  }
  if (outcome.state === "running") {
    const isUnschedulable = pods.some(({ status }) =>
      status?.conditions?.some((one) =>
        one.type === "PodScheduled" && one.status === "False" && one.reason !== "SchedulingGated"
      )
    );
    const remedy = isUnschedulable ? `. ${UNSCHEDULABLE_REMEDY}` : "";
    return running(
      `${what} is restoring the data to the first member${describeJobProblems(outcome)}${remedy}`,
    );
  }
  if (members.length > 0) return running("The data is restored; waiting for all members to stop");
  const reached = parseRecoveryPoint(outcome.message);
  const point = reached && withDistrustWarning(reached, distrustOf(snapshot.backup));
  const status = renderRestartOnRestoredData(cluster, { uid, previousData }, point);
  const reason = `the Cluster must restart on the data of Restore ${name}`;
  const patch = clusterStatusPatch(cluster, status, reason);
  return running(MEMBERS_STARTING, { patch });
}

/** Stops the members, and creates the restore Job once all their Pods are gone. */
export function planPhysicalRestoreStart(
  snapshot: RestoreReconcileInput,
  spec: RestoreSpec,
  source: RestoreSource,
): RestorePlan {
  const { cluster, members, missing, restore, statefulSet } = snapshot;
  const what = `Cluster ${restore.metadata.namespace}/${spec.cluster.name}`;
  const wait = (why: string): RestorePlan => pollingPlan("ClusterNotReady", `${what} ${why}`);
  if (cluster === undefined) return wait("does not exist");
  if (cluster.metadata.deletionTimestamp !== undefined) return wait("is being deleted");
  if (cluster.spec?.paused) return wait("is paused, so its members cannot be stopped");
  if (isHeldAsOlder(cluster)) return wait("is of an older release; see its conditions");
  if (!parseClusterSpec(cluster.spec).ok) return wait("has an invalid spec. Correct it");
  if (runningRecloneOf(cluster.status)) return wait("is being recloned; see its conditions");
  if (statefulSet === undefined) return wait("has no StatefulSet yet; see its conditions");
  const { replicas, template, volumeClaimTemplates: [claim] = [] } = statefulSet.spec;
  const volume = claim?.metadata?.name;
  if (volume === undefined || [template, ...members].some(isOnEmptyDir)) {
    const remedy = "move it to volumes first, or create a new Cluster with spec.initFrom.backup";
    return { reason: "Refused", message: `${what} has no volumes: ${remedy}` };
  }
  if (missing.length > 0) return pollingPlan("ReferenceMissing", missing.join(". "));
  const { name, uid = "" } = restore.metadata;
  const holder = cluster.metadata.annotations?.[RESTORE_ANNOTATION];
  if (holder === undefined) {
    const { restartObstacle } = snapshot;
    if (restartObstacle) return wait(`keeps its members running, because ${restartObstacle}`);
    const reason = `the Cluster's members must be stopped for Restore ${name}`;
    const patch = annotationPatch(cluster, { [RESTORE_ANNOTATION]: name }, reason);
    return planPlacementCheck(snapshot, spec, source) ??
      running(`Stopping the members of ${what}`, { patch });
  }
  if (holder !== name) return wait(`is in use by Restore ${holder}`);
  if (members.length > 0 || replicas !== 0) return running(`Stopping the members of ${what}`);
  const clusterName = cluster.metadata.name;
  const metadata = jobMetadata(jobNameForRestore(restore.metadata), restore, clusterName);
  const job = renderRestoreJob(metadata, {
    clusterName,
    template,
    volume,
    until: recoveryTargetWithDefaults(spec, cluster),
    claimName: dataClaimName(volume, podName(clusterName, 0)),
    inPlace: { uid, previousData: spec.previousData },
  }, source);
  // Remove the Job's TTL, so that Kubernetes keeps the finished Job. The operator knows from the
  // Job that this Restore has already run. Allow only one retry, because the Cluster is down while
  // the Job runs.
  const { ttlSecondsAfterFinished: _, ...kept } = job.spec;
  return running(`Job ${metadata.name} is restoring the data to the first member`, {
    create: { ...job, spec: { ...kept, backoffLimit: 1 } },
  });
}
