// Plans the start of a Restore that names no Backup. Pure. While the members still run, a Job chooses
// a backup and checks that it reaches the target.

import { renderRecoveryTargetFlag } from "../../api/backup/recovery-target.ts";
import type { RestoreSpec } from "../../api/backup/restore.ts";
import { describeSnapshotRefusal } from "../../api/backup/volume-snapshot.ts";
import { backupChoiceJobName } from "../../api/names.ts";
import { listSnapshotCandidates } from "../backup/volume-snapshot/choice.ts";
import { pollingPlan } from "../jobs/job-controller.ts";
import {
  archiveSourceOf,
  type RestoreSource,
  withoutRetryOfPermanentFailure,
} from "../jobs/restore-job.ts";
import {
  containerWithBackupStorage,
  describeJobProblems,
  JOB_RESOURCES,
  jobMetadata,
  jobOutcome,
  renderJob,
} from "../jobs/storage-job.ts";
import {
  containerInTemplate,
  emptyDirsForClaimTemplates,
  mysqldConfigInitContainer,
} from "../member-template.ts";
import { planPhysicalRestoreStart } from "./in-place.ts";
import { type RestorePlan, type RestoreReconcileInput, RETRY_RESTORE_ADVICE } from "./snapshot.ts";
import type { Job, StatefulSet } from "../../api/kinds.ts";

const CHOICE_CONTAINER = "choose";

export function planStartByTarget(snapshot: RestoreReconcileInput, spec: RestoreSpec): RestorePlan {
  const { backups = [], choice, cluster, missing, restore, statefulSet } = snapshot;
  const refuse = (cause: string): RestorePlan => ({
    reason: "Refused",
    message: `${cause}. No data was changed. Fix the cause and ${RETRY_RESTORE_ADVICE}`,
  });
  if (!cluster || !statefulSet) {
    return pollingPlan(
      "ClusterNotReady",
      `Cluster ${spec.cluster.name} or its StatefulSet does not exist`,
    );
  }
  const source = archiveSourceOf(cluster, spec.until);
  if (source === undefined) {
    return refuse("Without spec.backup, the Cluster needs a valid spec with an archive");
  }
  const path = restore.status?.location;
  if (path !== undefined) return planPhysicalRestoreStart(snapshot, spec, { ...source, path });
  const name = backupChoiceJobName(restore.metadata);
  const activity = `Job ${name} is choosing and checking a backup`;
  if (choice === undefined) {
    if (missing.length > 0) return pollingPlan("ReferenceMissing", missing.join(". "));
    const create = renderChoiceJob(jobMetadata(name, restore, spec.cluster.name), {
      spec,
      source,
      statefulSet,
    });
    return { ...pollingPlan("Running", activity), create };
  }
  const outcome = jobOutcome(choice.job, choice.pods, CHOICE_CONTAINER);
  if (outcome.state === "running") {
    return pollingPlan("Running", activity + describeJobProblems(outcome));
  }
  if (outcome.state === "failed") {
    const [unused] = listSnapshotCandidates(backups, { cluster, until: spec.until ?? {} });
    const note = unused ? `. ${describeSnapshotRefusal(unused.metadata.name)}` : "";
    return refuse(`No backup was chosen: ${outcome.failure}${note}`);
  }
  const location = outcome.message;
  if (!location?.startsWith(`${source.path}/`)) {
    return refuse(`The result of Job ${name} is lost or outdated`);
  }
  return { ...pollingPlan("Running", `The backup ${location} reaches the target`), location };
}

export function renderChoiceJob(
  metadata: Job["metadata"],
  { source, spec, statefulSet }: {
    readonly source: RestoreSource;
    readonly spec: Pick<RestoreSpec, "cluster" | "until">;
    readonly statefulSet: StatefulSet;
  },
): Job {
  const { template } = statefulSet.spec;
  const { container, volumes } = containerWithBackupStorage(template, {
    name: CHOICE_CONTAINER,
    args: [
      "backup",
      "choose",
      "--path",
      source.path,
      "--until",
      renderRecoveryTargetFlag(spec.until),
      ...source.snapshot ? ["--snapshot", source.snapshot.folder] : [],
    ],
    mounts: containerInTemplate(template, "config").volumeMounts ?? [],
  }, source);
  return withoutRetryOfPermanentFailure(renderJob(metadata, template, source, {
    initContainers: [mysqldConfigInitContainer(template, spec.cluster.name, JOB_RESOURCES)],
    containers: [container],
    volumes: [
      ...template.spec.volumes ?? [],
      ...emptyDirsForClaimTemplates(statefulSet),
      ...volumes,
    ],
  }));
}
