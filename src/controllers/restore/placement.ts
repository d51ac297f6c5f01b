// Keeps an in-place Restore whose Job cannot start from leaving the Cluster stopped. Pure.

import type { RestoreSpec } from "../../api/backup/restore.ts";
import type { Job } from "../../api/kinds.ts";
import { backupChoiceJobName, dataClaimName, podName } from "../../api/names.ts";
import { parseTime } from "../../base/clock.ts";
import { jobs } from "../../api/kinds.ts";
import { pollingPlan } from "../jobs/job-controller.ts";
import type { RestoreSource } from "../jobs/restore-job.ts";
import {
  describeJobProblems,
  JOB_RESOURCES,
  jobMetadata,
  jobOutcome,
  renderJob,
} from "../jobs/storage-job.ts";
import { mysqlImageScriptContainer } from "../member-template.ts";
import { backupStorageVolumes } from "../storage-volumes.ts";
import type { RestorePlan, RestoreReconcileInput } from "./snapshot.ts";

const CONTAINER = "place";
const REMEDY =
  "One node must be able to mount both volumes. Otherwise delete this Restore, and restore into a new Cluster with spec.initFrom. " +
  "If the running members are the obstacle, set spec.stopped, which skips this check";

/** A quota needs some time to release what the stopped members have used. */
const MAX_REFUSED_MS = 120_000;

/** Ends a Job whose first Pod the API server keeps refusing. The members then start again. */
export function planEndOfRefusedJob(
  { pods }: RestoreReconcileInput,
  job: Job,
  now: number,
): RestorePlan | undefined {
  const outcome = jobOutcome(job, pods, "");
  const isRefused = outcome.state === "running" && outcome.obstacle && pods.length === 0;
  if (!isRefused || now - (parseTime(job.metadata.creationTimestamp) ?? now) < MAX_REFUSED_MS) {
    return undefined;
  }
  const message = `Job ${job.metadata.name} is being ended${describeJobProblems(outcome)}`;
  const body = { spec: { activeDeadlineSeconds: 1 } };
  return {
    reason: "Running",
    message,
    patch: { type: "patch", resource: jobs, object: job, body, reason: "its Pod is refused" },
  };
}

/** Returns undefined once a node is known to mount both the backup's volume and the first member's. */
export function planPlacementCheck(
  { choice, members, restore, statefulSet }: RestoreReconcileInput,
  { backup, cluster }: RestoreSpec,
  source: RestoreSource,
): RestorePlan | undefined {
  const backups = source.storageProvider.persistentVolumeClaim?.claimName;
  // Without a named Backup, the volume is the archive's, which the members mount.
  if (!backup || !backups || !statefulSet || members.length === 0) return undefined;
  const { template, volumeClaimTemplates: [claim] = [] } = statefulSet.spec;
  const name = backupChoiceJobName(restore.metadata);
  const claimName = dataClaimName(claim?.metadata?.name ?? "", podName(cluster.name, 0));
  const message =
    `Job ${name} is checking that a node can mount the claims ${backups} and ${claimName}`;
  const waiting = pollingPlan("Running", message);
  if (choice === undefined) {
    const { mounts, volumes } = backupStorageVolumes(source);
    const container = {
      ...mysqlImageScriptContainer(template, "true", JOB_RESOURCES),
      name: CONTAINER,
      volumeMounts: mounts,
    };
    // The scheduler also considers a volume that no container mounts. No second Pod may name an exclusive one.
    const isExclusive = claim?.spec?.accessModes?.includes("ReadWriteOncePod");
    const data = isExclusive ? [] : [{ name: "member", persistentVolumeClaim: { claimName } }];
    const pod = { containers: [container], volumes: [...volumes, ...data] };
    return {
      ...waiting,
      create: renderJob(jobMetadata(name, restore, cluster.name), template, source, pod),
    };
  }
  const outcome = jobOutcome(choice.job, choice.pods, CONTAINER);
  if (outcome.state === "succeeded") return undefined;
  if (outcome.state === "failed") {
    return {
      reason: "Refused",
      message: `Job ${name} has failed: ${outcome.failure}. No data was changed. ${REMEDY}`,
    };
  }
  const problems = describeJobProblems(outcome);
  return problems === "" ? waiting : {
    ...waiting,
    reason: "BackupNotReady",
    message: `${message}${problems}. The Cluster keeps running. ${REMEDY}`,
  };
}
