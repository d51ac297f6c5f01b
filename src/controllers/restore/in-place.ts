// What a pass over a Restore does whose backup is physical. Pure. The Cluster begins anew with it, under its name and with its
// passwords:
//
//   stop       an annotation has the Cluster's controller stop all members
//   copy       a Job brings the data to the first member's volume, beside what is there, and runs a server on it
//   end        the group before is ended, by which the members set aside the data of it when they start
//   begin      they start, and the first one creates a group on the restored data
// Why this matters: the previous data stays until a server has run on the restored data, so after a failure the Cluster
// starts again with what it had. The one exception is `previousData: Delete` on a volume without room for both.

import { type Cluster, parseClusterSpec } from "../../api/cluster/cluster.ts";
import { findCondition, isTrue } from "../../api/conditions.ts";
import { clusters } from "../../api/group.ts";
import type { Job, Pod } from "../../api/kinds.ts";
import { RESTORE_ANNOTATION } from "../../api/labels.ts";
import { dataClaimName, loadJobName, podName } from "../../api/names.ts";
import { PLACES, previousDirectory } from "../../api/agent/pod-paths.ts";
import { parseRecoveryPoint } from "../../api/backup/recovery-point.ts";
import type { RestoreSpec } from "../../api/backup/restore.ts";
import type { UntilSpec } from "../../api/backup/recovery-target.ts";
import type { Action } from "../write/apply.ts";
import { podProblem } from "../pod-problem.ts";
import { renderRestoreJob, RESTORE_CONTAINER, type Source } from "../jobs/restore-job.ts";
import { describePoint, renderPointPatch } from "../jobs/restored-point.ts";
import { describeDelay, jobMetadata, jobOutcome } from "../jobs/storage-job.ts";
import { describePreviousData } from "./previous-data.ts";
import { AGAIN, RECHECK_MS, type RestorePlan, type RestoreSnapshot } from "./snapshot.ts";

const BEGINS = "The data is restored, and the members begin with it";

const running = (message: string, more: Partial<RestorePlan> = {}): RestorePlan => (
  { reason: "Running", message, recheckAfterMs: RECHECK_MS, ...more }
);

/** Whether the Cluster has been told to begin with the data. */
export function hasBegun({ cluster, restore }: RestoreSnapshot): boolean {
  const begun = cluster?.status?.bootstrap?.restore;
  return begun !== undefined && begun.uid === restore.metadata.uid;
}

export function isCopy({ spec }: Job): boolean {
  return spec.template.spec?.containers.some(({ name }) => name === RESTORE_CONTAINER) === true;
}

/** `spec.until` with its default key, which is that of the Cluster's archive. */
export function effectiveUntil(
  { until }: RestoreSpec,
  cluster: Cluster | undefined,
): UntilSpec | undefined {
  if (until === undefined || until.encryptionKeySecret !== undefined) return until;
  const parsed = parseClusterSpec(cluster?.spec);
  const encryptionKeySecret = parsed.ok ? parsed.spec.archive?.encryptionKeySecret : undefined;
  return encryptionKeySecret === undefined ? until : { ...until, encryptionKeySecret };
}

export function whenBack(snapshot: RestoreSnapshot, spec: RestoreSpec): RestorePlan {
  const { cluster, members, restore } = snapshot;
  const { bootstrap, conditions, instances = [], restoredTo } = cluster?.status ?? {};
  if (bootstrap?.groupName !== undefined && bootstrap.groupName === bootstrap.restore?.endedGroup) {
    const message = "The members have restarted the previous group, so the Cluster runs on its " +
      `previous data and not on the backup: ${AGAIN}`;
    return { reason: "JobFailed", message };
  }
  // Only the first member's volume got the restored data.
  const isFirstAway = instances.some(({ ordinal, state }) => ordinal === 0 && state !== "Online");
  if (bootstrap?.at === undefined || !isTrue(conditions, "Available") || isFirstAway) {
    return { ...whileStarting(cluster, members), restoredTo };
  }
  const folder = previousDirectory(PLACES.volume, restore.metadata.uid ?? "");
  const before = spec.previousData === "Delete"
    ? ""
    : `. Each member's previous data stays in ${folder} until you delete it`;
  const point = restoredTo === undefined ? "" : `, restored to ${describePoint(restoredTo)}`;
  const others = instances.some(({ state }) => state !== "Online")
    ? ". The other members are cloned next: until the Cluster is Ready, it tolerates fewer failures"
    : "";
  return {
    reason: "Restored",
    message:
      `The Cluster runs with the data of Backup ${spec.backup.name}${point}${others}${before}`,
    restoredTo,
  };
}

/** Reasons of the Cluster's condition Ready that end without the user. */
const STARTING: readonly string[] = [
  "Restoring",
  "Creating",
  "Joining",
  "Rejoining",
  "AllMembersOnline",
];

/** Names the cause if the members do not start. The Restore completes once it is removed. */
function whileStarting(cluster: Cluster | undefined, members: readonly Pod[]): RestorePlan {
  const problems = members.flatMap((pod) => {
    const problem = podProblem(pod);
    return problem === undefined ? [] : [`${pod.metadata.name}: ${problem}`];
  });
  const ready = findCondition(cluster?.status?.conditions, "Ready");
  const isBlocked = ready !== undefined && !STARTING.includes(ready.reason);
  const cause = problems[0] ?? (isBlocked ? ready.message : undefined);
  if (cause === undefined) {
    return running(ready?.reason === "Creating" ? `${BEGINS}. ${ready.message}` : BEGINS);
  }
  const message = `The data is restored, but the Cluster does not run on it yet: ${cause}. ` +
    `Remove the cause, or ${AGAIN}`;
  return { reason: "ClusterNotReady", message, recheckAfterMs: RECHECK_MS };
}

export function followCopy(
  snapshot: RestoreSnapshot,
  job: Job,
  { previousData }: RestoreSpec,
): RestorePlan {
  const { cluster, members, pods, restore: { metadata: { name, uid } } } = snapshot;
  const outcome = jobOutcome(job, pods, RESTORE_CONTAINER);
  const what = `Job ${job.metadata.name}`;
  const fail = (why: string): RestorePlan => {
    const message = `${why}. ${describePreviousData(previousData, job, pods)}`;
    return { reason: "JobFailed", message };
  };
  if (outcome.state === "failed") {
    return fail(`${what} has given up: ${outcome.failure}. Put that right, and ${AGAIN}`);
  }
  if (cluster === undefined || cluster.metadata.annotations?.[RESTORE_ANNOTATION] !== name) {
    return fail(`The members do not wait any more: the annotation ${RESTORE_ANNOTATION} is gone`);
  }
  if (outcome.state === "running") {
    return running(`${what} brings the data to the first member${describeDelay(outcome)}`);
  }
  if (members.length > 0) return running("The data is there, and a member still runs");
  const { groupName, restore } = cluster.status?.bootstrap ?? {};
  const endedGroup = groupName ?? restore?.endedGroup;
  const none = { instance: null, serverUuid: null, intentAt: null, groupName: null, at: null };
  const bootstrap = { ...none, restore: { uid, previousData, ...(endedGroup && { endedGroup }) } };
  // In the same write, so that the point outlives the Job.
  const restoredTo = renderPointPatch(parseRecoveryPoint(outcome.message));
  const patch: Action = {
    ...{ type: "patch", resource: clusters, object: cluster, subresource: "status" },
    body: { status: { bootstrap, recovery: null, restoredTo } },
    reason: `it begins anew with the data of Restore ${name}`,
  };
  return running(BEGINS, { patch });
}

/** The members stop; when none is left, the Job is made. */
export function beginCopy(
  snapshot: RestoreSnapshot,
  spec: RestoreSpec,
  source: Source,
): RestorePlan {
  const { cluster, members, missing, restore, statefulSet } = snapshot;
  const what = `Cluster ${restore.metadata.namespace}/${spec.cluster.name}`;
  const wait = (why: string): RestorePlan => (
    { reason: "ClusterNotReady", message: `${what} ${why}`, recheckAfterMs: RECHECK_MS }
  );
  if (cluster === undefined) return wait("does not exist");
  if (cluster.metadata.deletionTimestamp !== undefined) return wait("is being deleted");
  if (cluster.spec?.paused) return wait("is paused, so that its members cannot be stopped");
  if (statefulSet === undefined) return wait("has no StatefulSet yet; its own conditions say why");
  const { replicas, template, volumeClaimTemplates: [claim] = [] } = statefulSet.spec;
  const volume = claim?.metadata?.name;
  if (volume === undefined) {
    const remedy = "make a new Cluster with spec.initFrom.backup";
    return { reason: "Refused", message: `${what} has no volumes: ${remedy}` };
  }
  if (missing.length > 0) {
    return { ...wait(""), reason: "ReferenceMissing", message: missing.join(". ") };
  }
  const { name, uid = "" } = restore.metadata;
  const asked = cluster.metadata.annotations?.[RESTORE_ANNOTATION];
  if (asked === undefined) {
    const patch: Action = {
      ...{ type: "patch", resource: clusters, object: cluster },
      body: { metadata: { annotations: { [RESTORE_ANNOTATION]: name } } },
      reason: `its members stop for Restore ${name}`,
    };
    return running(`The members of ${what} stop`, { patch });
  }
  if (asked !== name) return wait(`is kept for Restore ${asked}`);
  if (members.length > 0 || replicas !== 0) return running(`The members of ${what} stop`);
  const clusterName = cluster.metadata.name;
  const metadata = jobMetadata(loadJobName(restore.metadata), restore, clusterName);
  const job = renderRestoreJob(metadata, {
    ...{ clusterName, template, volume, until: effectiveUntil(spec, cluster) },
    claimName: dataClaimName(volume, podName(clusterName, 0)),
    inPlace: { uid, previousData: spec.previousData },
  }, source);
  // It stays, because it is the record that this was tried. And while it is, nobody can write.
  const { ttlSecondsAfterFinished: _, ...kept } = job.spec;
  return running(`Job ${metadata.name} brings the data to the first member`, {
    create: { ...job, spec: { ...kept, backoffLimit: 1 } },
  });
}
