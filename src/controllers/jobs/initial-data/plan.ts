// Initialises a Cluster from `spec.initFrom`. Pure. Before any member exists, a Job restores a backup
// (restore/init-from-backup.ts) or copies a server (standby/init-from-server.ts) to the first
// member's volume. That member starts on this data (src/agent/init/scripts.ts) and creates the
// group. The other members are cloned.
//
// The restore is complete once the first member's claim is marked as restored, or the Cluster has a
// StatefulSet or a group. No Job starts after that. Until then, the user can correct the spec,
// which starts a new Job. A Job that finds the data already restored does not restore it again.

import type { VolumeSnapshotStatus } from "../../../api/backup/volume-snapshot.ts";
import type { Cluster } from "../../../api/cluster/cluster.ts";
import {
  type Job,
  jobs,
  type PersistentVolumeClaim,
  persistentVolumeClaims,
} from "../../../api/kinds.ts";
import { initFromJobName } from "../../../api/names.ts";
import {
  describeRecoveryPoint,
  parseRecoveryPoint,
  type RecoveryPoint,
} from "../../../api/backup/recovery-point.ts";
import type { InitialDataStep } from "../../cluster/feature-steps.ts";
import { withJobResources } from "../job-resources.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { RESTORE_CONTAINER, type RestoreDestination } from "../restore-job.ts";
import { planRecoveryPointStatusPatch } from "../restored-point.ts";
import { withSnapshotSource } from "../snapshot-source.ts";
import { describeJobProblems, jobMetadata, jobOutcome, progressOf } from "../storage-job.ts";
import { planClaimPatch } from "../../cluster/operations/in-place/expand-volumes.ts";
import {
  classifyVolumeClaimsForRestore,
  firstMemberDestination,
  planMarkingClaimAsRestored,
  renderFirstMemberVolumeClaim,
} from "./claims.ts";
import { INPUTS_HASH_ANNOTATION, planJobTermination } from "./job-inputs.ts";
import type { EffectiveSpec } from "../../cluster/operations/effective-spec.ts";
import type { ClusterSnapshot, InitFromBackupObjects } from "../../cluster/model/snapshot.ts";

export type JobRenderer = (metadata: Job["metadata"], destination: RestoreDestination) => Job;

/** What differs between the restore of a backup and the copy of a server. */
export type InitialDataSource = {
  /** The hash of the settings that a Job for the current spec has. */
  readonly inputs: string;
  /** True if the next Job can use the data of a Job that was created for an earlier spec. */
  readonly isReusable: boolean;
  /** The snapshot that a new claim is created from. */
  readonly snapshot?: VolumeSnapshotStatus | undefined;
  /** Returns the function that renders the Job, or why no Job can start. */
  readonly chooseJob: () => JobRenderer | InitialDataStep;
  /** What a Job does, such as "is restoring PATH". Without `running`, the Job is about to start. */
  readonly describeActivity: (running?: Job) => string;
  /** A better explanation of a failed Job than its last error, if there is one. */
  readonly describeFailure?: (job: Job) => string | undefined;
  /** A sentence to add to the result. */
  readonly advice?: string | undefined;
  /** Adds the doubts about the source's data to the Job's result. */
  readonly withWarning: (point: RecoveryPoint) => RecoveryPoint;
};

/** Returns 1 for the Job NAME-restore, 2 for NAME-restore-2 and so on; 0 for any other name. */
export function restoreJobSequenceNumber(clusterName: string, { metadata: { name } }: Job): number {
  const first = initFromJobName(clusterName);
  if (name === first) return 1;
  const suffix = name.startsWith(`${first}-`) ? name.slice(first.length + 1) : "";
  return /^\d+$/.test(suffix) ? Number(suffix) : 0;
}

export function restoreStep(
  reason: InitialDataStep["reason"],
  message: string,
  actions: KubeWrite[] = [],
): InitialDataStep {
  return { reason, message, actions };
}

/** Plans the next step; undefined if there is nothing to restore or the restore is complete. */
export function planInitialData(
  snapshot: ClusterSnapshot,
  effective: EffectiveSpec,
  source: InitialDataSource,
): InitialDataStep | undefined {
  const { cluster, restore } = snapshot;
  if (restore === undefined) return undefined;
  const claims = classifyVolumeClaimsForRestore(cluster, effective, restore.claims);
  if (claims.state === "restored") return undefined;
  if (claims.state === "deleting") return restoreStep("Restoring", claims.message);
  if (claims.state === "occupied") return restoreStep("RestoreFailed", claims.message);
  const { job, pods } = restore;
  const outcome = job && jobOutcome(job, pods, RESTORE_CONTAINER);
  const isCurrent = job !== undefined && isForThisSpec(job, cluster, source);
  const recorded = cluster.status?.restoredTo;
  const { name: claimName } = renderFirstMemberVolumeClaim(effective).metadata;
  const claim = restore.claims.find(({ metadata }) => metadata.name === claimName);
  const isDone = isCurrent
    ? outcome?.state === "succeeded"
    : job === undefined && recorded !== undefined;
  if (isDone && claim !== undefined) {
    const reported = outcome?.state === "succeeded"
      ? parseRecoveryPoint(outcome.message)
      : undefined;
    const reached = reported && source.withWarning(reported);
    const point = reached ?? recorded;
    // Write `status.restoredTo` first, because the API server then rejects changes to
    // `spec.initFrom`. The spec thus cannot change after the volume claim is marked as restored.
    const actions = [
      ...reached ? [planRecoveryPointStatusPatch(cluster, reached)] : [],
      planMarkingClaimAsRestored(claim, effective, point?.time),
    ];
    return restoreStep("Restoring", describeResult(point, source.advice), actions);
  }
  if (job !== undefined && outcome?.state === "running") {
    const problems = describeJobProblems(outcome);
    const running = (what: string, actions?: KubeWrite[]): InitialDataStep =>
      restoreStep("Restoring", `Job ${job.metadata.name} ${what}${problems}`, actions);
    if (isCurrent) return running(source.describeActivity(job));
    if (!source.isReusable || problems !== "" || job.status?.failed) {
      return running(
        "was created for an earlier spec. It is being stopped, and then a new Job starts",
        planJobTermination(job, pods, "the spec has changed"),
      );
    }
    return running(
      "was created for an earlier spec. A new Job starts when the old Job ends or is deleted. " +
        "The old Job is still running",
    );
  }
  if (isCurrent && outcome?.state === "failed") {
    const message = source.describeFailure?.(job) ?? describeFailure(job, outcome.failure);
    return restoreStep("RestoreFailed", message);
  }
  const renderer = source.chooseJob();
  if (typeof renderer !== "function") return renderer;
  return startRestoreJob(snapshot, effective, { ...restore, claim, renderer, source });
}

/** The progress that the Job's log shows, as the end of a sentence. */
export const progressSuffix = (job: Job | undefined): string =>
  job && progressOf(job) ? ` (${progressOf(job)})` : "";

function describeFailure({ metadata: { name } }: Job, failure: string): string {
  return `Job ${name} has failed: ${failure}. Correct the Cluster's spec, ` +
    `which starts a new Job. If the cause is elsewhere, fix it and delete Job ${name}`;
}

function describeResult(point: RecoveryPoint | undefined, advice: string | undefined): string {
  const result = point ? `Restored to ${describeRecoveryPoint(point)}` : "The data is restored";
  return advice ? `${result}. ${advice}` : result;
}

/** True if the Job was created for this Cluster and its current spec. */
function isForThisSpec(job: Job, cluster: Cluster, source: InitialDataSource): boolean {
  const { annotations, ownerReferences = [] } = job.metadata;
  if (ownerReferences.some(({ uid }) => uid !== cluster.metadata.uid)) return false;
  const inputs = annotations?.[INPUTS_HASH_ANNOTATION];
  // Stored data up to 0.2.0: such a Job has no hash annotation, and is assumed to match the spec.
  return inputs === undefined || inputs === source.inputs;
}

/**
 * Creates the first member's claim and a new restore Job. Each Job gets a new name, because the
 * operator has no permission to delete earlier Jobs.
 */
function startRestoreJob(
  snapshot: ClusterSnapshot,
  effective: EffectiveSpec,
  { claim, job: previous, missing, renderer, source }: InitFromBackupObjects & {
    readonly claim: PersistentVolumeClaim | undefined;
    readonly renderer: JobRenderer;
    readonly source: InitialDataSource;
  },
): InitialDataStep {
  const { cluster } = snapshot;
  if (missing.length > 0) return restoreStep("ReferenceMissing", missing.join(". "));
  const clusterName = cluster.metadata.name;
  const suffix = previous === undefined
    ? ""
    : `-${restoreJobSequenceNumber(clusterName, previous) + 1}`;
  const metadata = {
    ...jobMetadata(initFromJobName(clusterName) + suffix, cluster, clusterName),
    annotations: { [INPUTS_HASH_ANNOTATION]: source.inputs },
  };
  const wanted = renderFirstMemberVolumeClaim(effective);
  if (source.snapshot) wanted.spec = withSnapshotSource(wanted.spec, source.snapshot);
  const job = withJobResources(renderer(metadata, firstMemberDestination(effective)), cluster);
  const createAction = {
    type: "create",
    reason: "the Cluster starts from the data in spec.initFrom",
    skipAfterFailure: true,
  } as const;
  // Expand an existing claim to the size in the spec, because an earlier restore Job may have
  // failed for lack of space.
  const size = String(wanted.spec?.resources?.requests?.["storage"] ?? 0);
  const prepare = claim === undefined
    ? [{ ...createAction, resource: persistentVolumeClaims, object: wanted }]
    : planClaimPatch(claim, size);
  const actions = [...prepare, { ...createAction, resource: jobs, object: job }];
  const activity = source.describeActivity();
  return restoreStep("Restoring", `Job ${metadata.name} ${activity}`, actions);
}
