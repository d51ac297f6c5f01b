// Plans the steps that only a snapshot Backup has. Pure. ../plan.ts runs its two Jobs:
//
//   1. A Job chooses a fit member (src/backup/volume-snapshot/donor.ts).
//   2. The operator creates a VolumeSnapshot of that member's claim, and waits until it is ready.
//   3. A Job recovers a copy of the snapshot, and stores the manifest (prove.ts).
//
// The Backup owns the snapshot until it is complete, so that deleting it leaves nothing behind.

import type { Backup } from "../../../api/backup/backup.ts";
import { describeLackOfUpload } from "../../../api/backup/damage.ts";
import {
  type DonorChoice,
  parseDonorChoice,
  snapshotClassOf,
  type VolumeSnapshot,
  volumeSnapshots,
  type VolumeSnapshotStatus,
} from "../../../api/backup/volume-snapshot.ts";
import type { Cluster } from "../../../api/cluster/cluster.ts";
import type { Job } from "../../../api/kinds.ts";
import { quantityValue } from "../../../api/quantity.ts";
import { formatTime, parseTime } from "../../../base/clock.ts";
import { pollingPlan } from "../../jobs/job-controller.ts";
import { jobOutcome } from "../../jobs/storage-job.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { isBackupOfCluster } from "../archive-match.ts";
import type { BackupPlan, BackupReconcileInput } from "../snapshot.ts";
import { describeUnsafeDriver } from "./drivers.ts";
import { planSnapshotCreation } from "./objects.ts";

export const DONOR_CONTAINER = "donor";
/** On the VolumeSnapshot: the backup's folder in the storage. */
export const FOLDER_ANNOTATION = "mysql.oracle.com/backup-folder";

const CUT_DEADLINE_MS = 600_000;
/** A cloud may need hours to store the first snapshot of a large volume. */
const READY_DEADLINE_MS = 86_400_000;
const FAST_POLL_MS = 500;
const FAST_POLL_PERIOD_MS = 30_000;
const MAX_NAME_PREFIX_LENGTH = 200;

export function snapshotNameFor({ metadata: { name, uid = "" } }: Backup): string {
  return `${name.slice(0, MAX_NAME_PREFIX_LENGTH).replace(/[.-]+$/, "")}-${uid.slice(0, 8)}`;
}

export const isDonorJob = (job: Job): boolean =>
  job.spec.template.spec?.containers[0]?.name === DONOR_CONTAINER;

export function findDonorChoice({ jobs, pods }: BackupReconcileInput): DonorChoice | undefined {
  const job = jobs.at(-1);
  const outcome = job && jobOutcome(job, pods, DONOR_CONTAINER);
  return outcome?.state === "succeeded" ? parseDonorChoice(outcome.message) : undefined;
}

/** Undefined while the next step is that of a Job. */
export function planVolumeSnapshot(
  input: BackupReconcileInput,
  now: number,
): BackupPlan | undefined {
  const { backup, jobs, volumeSnapshot } = input;
  if (snapshotClassOf(backup.spec) === undefined) return undefined;
  const name = snapshotNameFor(backup);
  const hasExisted = backup.status?.volumeSnapshot !== undefined;
  if (volumeSnapshot?.metadata.deletionTimestamp || (hasExisted && !volumeSnapshot)) {
    const message = `VolumeSnapshot ${name} was deleted too early. Create another Backup`;
    return { reason: "JobFailed", message };
  }
  const refusal = jobs.length === 0 && describeOwnSnapshotKey(backup.spec, input.cluster);
  if (refusal) return { reason: "Refused", message: `${refusal}, in another Backup` };
  if (volumeSnapshot === undefined) return planCreation(input);
  const status = deriveSnapshotStatus(input, volumeSnapshot, now);
  if (volumeSnapshot.status?.readyToUse && backup.status?.volumeSnapshot?.takenAt) return undefined;
  return { ...planWait(volumeSnapshot, status, now), volumeSnapshot: status };
}

/** Why a Backup with this spec is refused. The archive's key is allowed: it encrypts the manifest. */
export function describeOwnSnapshotKey(
  spec: Backup["spec"],
  cluster: Cluster | undefined,
): string | undefined {
  if (snapshotClassOf(spec) === undefined || cluster === undefined) return undefined;
  const own = spec?.encryptionKeySecret?.name;
  const ofArchive = cluster.spec?.archive?.encryptionKeySecret?.name;
  if (own === undefined || own === ofArchive) return undefined;
  return "encryptionKeySecret cannot encrypt a volume snapshot. Leave it out and use a " +
    "StorageClass that encrypts, or leave out volumeSnapshotClassName";
}

function planCreation(input: BackupReconcileInput): BackupPlan | undefined {
  const { atomicDrivers, backup, donorClaim } = input;
  const choice = findDonorChoice(input);
  if (choice === undefined) return undefined;
  const refusal = describeUnsafeDriver(choice.donor, donorClaim, atomicDrivers);
  if (refusal !== undefined) return { reason: "Refused", message: refusal };
  const name = snapshotNameFor(backup);
  const creation = planSnapshotCreation(backup, {
    name,
    clusterName: backup.spec?.cluster.name ?? "",
    claimName: donorClaim?.metadata.name ?? "",
    className: snapshotClassOf(backup.spec) ?? "",
    annotations: { [FOLDER_ANNOTATION]: choice.folder },
  });
  const message = describeWait(name);
  return { reason: "Running", message, records: [creation], recheckAfterMs: FAST_POLL_MS };
}

const describeWait = (name: string): string => `The storage is preparing VolumeSnapshot ${name}`;

function planWait(
  { metadata, status }: VolumeSnapshot,
  { takenAt }: VolumeSnapshotStatus,
  now: number,
): BackupPlan {
  const ageMs = now - (parseTime(metadata.creationTimestamp) ?? now);
  const error = status?.error && (status.error.message ?? "no cause was reported");
  const remedy = "Check that the VolumeSnapshotClass exists and has the volume's driver, and " +
    "that the snapshot controller runs";
  const isOverdue = ageMs > (takenAt === undefined ? CUT_DEADLINE_MS : READY_DEADLINE_MS);
  if (isOverdue && !status?.readyToUse) {
    const message = `VolumeSnapshot ${metadata.name} was not ready in time, and is deleted: ` +
      `${error ?? "it has no error"}. ${remedy}. Then create another Backup`;
    return { reason: "JobFailed", message };
  }
  const waiting = describeWait(metadata.name);
  const plan = error === undefined
    ? pollingPlan("Running", waiting)
    : pollingPlan("Retrying", `${waiting}; retrying after the error: ${error}. ${remedy}`);
  return ageMs < FAST_POLL_PERIOD_MS ? { ...plan, recheckAfterMs: FAST_POLL_MS } : plan;
}

/** `takenAt` is from the operator's clock, because the storage's time may be that of the request. */
function deriveSnapshotStatus(
  { backup, donorClaim }: BackupReconcileInput,
  { metadata, status }: VolumeSnapshot,
  now: number,
): VolumeSnapshotStatus {
  const known = backup.status?.volumeSnapshot;
  const isCut = status?.creationTime !== undefined || status?.readyToUse === true;
  // Round up, because formatTime() truncates to seconds.
  const takenAt = known?.takenAt ?? (isCut ? formatTime(now + 1000) : undefined);
  // Some drivers report only the space in use.
  const size = [status?.restoreSize, donorClaim?.status?.capacity?.["storage"]]
    .filter((one) => one !== undefined)
    .toSorted((a, b) => Number(quantityValue(a)) - Number(quantityValue(b))).at(-1);
  const storageClassName = known?.storageClassName ?? donorClaim?.spec.storageClassName;
  return {
    name: metadata.name,
    ...(takenAt !== undefined && { takenAt }),
    ...(size !== undefined && { size: String(size) }),
    ...(storageClassName !== undefined && { storageClassName }),
  };
}

/** A complete Backup's data outlives the Backup object. */
export function planSnapshotRelease({ volumeSnapshot: object }: BackupReconcileInput): KubeWrite[] {
  if (object?.metadata.ownerReferences === undefined) return [];
  const body = { metadata: { ownerReferences: null } };
  const reason = "its Backup is complete";
  return [{ type: "patch", resource: volumeSnapshots, object, body, reason }];
}

/** What the result of a snapshot Backup says besides its location. */
export function describeStoredSnapshot(
  { backup, cluster, others = [], volumeSnapshot }: BackupReconcileInput,
): { readonly notes: string[]; readonly warning?: string | undefined } {
  if (volumeSnapshot === undefined) return { notes: [] };
  const notes = [`Its data is VolumeSnapshot ${volumeSnapshot.metadata.name}`];
  if (backup.spec?.executor?.physical?.verify === "Start") {
    notes.push("Its pages are unchecked until a restore test");
  }
  const own = others.filter((one) => cluster && isBackupOfCluster(one, cluster));
  return { notes, warning: describeLackOfUpload(own) };
}
