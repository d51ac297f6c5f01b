// The rules that only the restore test of a volume snapshot has. Pure. If the provider has lost the
// data, the VolumeSnapshot still looks ready, and the only sign is a claim that never binds.

import type { Backup } from "../../api/backup/backup.ts";
import { damageOf, describeSnapshotDamage } from "../../api/backup/damage.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { parseSpecInEffect } from "../../api/cluster/last-valid-spec.ts";
import { parseVersion, seriesOf } from "../../api/cluster/version.ts";
import { type Job, jobs as jobType, type Pod } from "../../api/kinds.ts";
import { JOB_RESULT_ANNOTATION } from "../../api/labels.ts";
import { isControlledBy } from "../../api/owner.ts";
import { formatTime, parseTime } from "../../base/clock.ts";
import { SNAPSHOT_LOST } from "../backup/damage.ts";
import { PROVISIONER_ANNOTATION } from "../backup/volume-snapshot/drivers.ts";
import { snapshotNameOf, snapshotSourceOf } from "../jobs/snapshot-source.ts";
import { savedResultOf } from "../jobs/storage-job.ts";
import type { KubeWrite } from "../write/apply.ts";
import { isRestoreOf } from "./render-jobs.ts";
import type { ScheduleReconcileInput } from "./snapshot.ts";

const BINDING_DEADLINE_MINUTES = 60;

/** A snapshot that has failed a test is tested again, because only a success clears its damage. */
export function isUntestableSnapshot(backup: Backup, cluster: Cluster | undefined): boolean {
  if (snapshotSourceOf(backup) === undefined) return false;
  if (damageOf(backup) === SNAPSHOT_LOST) return true;
  const parsed = parseSpecInEffect(cluster);
  const stored = parseVersion(backup.status?.version ?? "");
  const running = parsed.ok ? parseVersion(parsed.spec.version) : undefined;
  return stored !== undefined && running !== undefined && seriesOf(stored) !== seriesOf(running);
}

/** The name of the claim from a snapshot that one of the Job's Pods may be waiting for. */
export function findAwaitedClaim(job: Job | undefined, pods: readonly Pod[]): string | undefined {
  const pod = job &&
    pods.find((one) => one.status?.phase === "Pending" && isControlledBy(one, job));
  const volume = pod?.spec.volumes?.find(({ ephemeral }) =>
    snapshotNameOf(ephemeral?.volumeClaimTemplate?.spec)
  );
  return volume && `${pod?.metadata.name}-${volume.name}`;
}

/** Fails the running test if its claim is overdue. The deadline removes the Pod and the claim. */
export function planEndOfUnboundTest(
  { backups, testClaim: claim }: ScheduleReconcileInput,
  job: Job | undefined,
  now: number,
): KubeWrite[] {
  if (job === undefined || savedResultOf(job) || claim?.status?.phase !== "Pending") return [];
  const ageMs = now - (parseTime(claim.metadata.creationTimestamp) ?? now);
  if (ageMs < BINDING_DEADLINE_MINUTES * 60_000) return [];
  const problem = `gave no volume within ${BINDING_DEADLINE_MINUTES} minutes`;
  const location = backups.flatMap((one) => snapshotSourceOf(one)?.folder ?? [])
    .find((folder) => isRestoreOf(job, folder));
  // Kubernetes may ask the driver only once the Pod has a node.
  const wasRequested = claim.metadata.annotations?.[PROVISIONER_ANNOTATION] !== undefined;
  const message = wasRequested && location !== undefined
    ? `${describeSnapshotDamage(location, problem)}. Check whether the provider still has its data`
    : `Kubernetes ${problem}. Check that a node has room for the Pod, and that the StorageClass exists`;
  const result = JSON.stringify({ exitCode: 1, finishedAt: formatTime(now), message });
  const metadata = { annotations: { [JOB_RESULT_ANNOTATION]: result } };
  const body = { metadata, spec: { activeDeadlineSeconds: 1 } };
  return [{ type: "patch", resource: jobType, object: job, body, reason: "it has no volume" }];
}
