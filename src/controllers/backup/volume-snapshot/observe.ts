// Reads what a running snapshot Backup depends on. VolumeSnapshots are not watched, because their CRD
// may be missing.

import { type VolumeSnapshot, volumeSnapshots } from "../../../api/backup/volume-snapshot.ts";
import { type PersistentVolumeClaim, persistentVolumeClaims } from "../../../api/kinds.ts";
import { dataClaimName } from "../../../api/names.ts";
import { isForbidden, isUnknownKindError } from "../../../kube/api-error.ts";
import type { KubeClient } from "../../../kube/client.ts";
import type { BackupReconcileInput } from "../snapshot.ts";
import { findDonorChoice, snapshotNameFor } from "./plan.ts";

export async function observeVolumeSnapshot(
  client: KubeClient,
  input: BackupReconcileInput,
  signal: AbortSignal,
): Promise<Partial<BackupReconcileInput>> {
  const { backup, missing } = input;
  try {
    const target = { namespace: backup.metadata.namespace, name: snapshotNameFor(backup) };
    const volumeSnapshot = await client.of(volumeSnapshots).get(target, signal);
    return {
      volumeSnapshot,
      donorClaim: await fetchDonorClaim(client, input, volumeSnapshot, signal),
    };
  } catch (error) {
    if (!isUnknownKindError(error) && !isForbidden(error)) throw error;
    if (backup.status?.path !== undefined) throw error;
    const cause = isForbidden(error)
      ? "The operator may not read VolumeSnapshots: apply its release's RBAC rules"
      : "Kubernetes has no VolumeSnapshot CRD: install it with a snapshot controller";
    return { missing: [...missing, `${cause}, or use a Backup without volumeSnapshotClassName`] };
  }
}

async function fetchDonorClaim(
  client: KubeClient,
  input: BackupReconcileInput,
  existing: VolumeSnapshot | undefined,
  signal: AbortSignal,
): Promise<PersistentVolumeClaim | undefined> {
  const donor = findDonorChoice(input)?.donor;
  const template = input.statefulSet?.spec.volumeClaimTemplates?.[0]?.metadata?.name;
  const name = existing?.spec.source.persistentVolumeClaimName ??
    (donor && template && dataClaimName(template, donor));
  if (!name) return undefined;
  const { namespace } = input.backup.metadata;
  return await client.of(persistentVolumeClaims).get({ namespace, name }, signal);
}
