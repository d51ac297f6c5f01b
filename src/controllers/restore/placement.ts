// Checks that one node can mount both the backup's volume and the first member's, before an in-place
// Restore stops any member. Pure.

import type { RestoreSpec } from "../../api/backup/restore.ts";
import { backupChoiceJobName, dataClaimName, podName } from "../../api/names.ts";
import { mysqlImageScriptContainer } from "../jobs/job-pod.ts";
import type { RestoreSource } from "../jobs/restore-job.ts";
import {
  describeJobProblems,
  JOB_RESOURCES,
  jobMetadata,
  jobOutcome,
  renderJob,
} from "../jobs/storage-job.ts";
import { backupStorageVolumes } from "../jobs/storage-volumes.ts";
import { RECHECK_INTERVAL_MS, type RestorePlan, type RestoreReconcileInput } from "./snapshot.ts";

const CONTAINER = "place";
const REMEDY =
  "One node must be able to mount both volumes. Otherwise delete this Restore, and restore into a new Cluster with spec.initFrom. " +
  "If the running members are the obstacle, set spec.stopped, which skips this check";

/** Returns undefined if the members may be stopped. */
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
  const waiting = { reason: "Running", message, recheckAfterMs: RECHECK_INTERVAL_MS } as const;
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
