// The part of `spec.initFrom` that creates the first member's claim from a snapshot Backup. A claim's
// source is immutable, and the operator deletes no claim, so an existing claim decides.

import type { Backup } from "../../api/backup/backup.ts";
import type { Cluster, ClusterSpec } from "../../api/cluster/cluster.ts";
import { backups } from "../../api/group.ts";
import type { PersistentVolumeClaim } from "../../api/kinds.ts";
import { dataClaimNames } from "../../api/names.ts";
import { quantityValue } from "../../api/quantity.ts";
import { meansDisabled } from "../backup/availability.ts";
import { findReadySnapshot, listSnapshotCandidates } from "../backup/volume-snapshot/choice.ts";
import { fetchVolumeSnapshot } from "../backup/volume-snapshot/objects.ts";
import type { InitFromBackupObjects } from "../cluster/model/snapshot.ts";
import type { ClusterSnapshotSources } from "../cluster/observe/observe.ts";
import { snapshotNameOf, snapshotSourceOf } from "../jobs/snapshot-source.ts";

type Subject = Pick<InitFromBackupObjects, "backup" | "claims" | "sourceCluster"> & {
  readonly cluster: Cluster;
  readonly spec: ClusterSpec;
};
type SnapshotFacts = Pick<InitFromBackupObjects, "isSnapshotReady" | "snapshotBackup">;

export async function observeInitialSnapshot(
  { client, stores }: Pick<ClusterSnapshotSources, "client" | "stores">,
  subject: Subject,
  signal: AbortSignal,
): Promise<SnapshotFacts> {
  const { namespace } = subject.cluster.metadata;
  // After a start, the cache may still be empty, and the claim would be created without a source.
  const needsList = subject.spec.initFrom?.cluster !== undefined && !stores.of(backups).synced;
  const all = needsList
    ? (await client.of(backups).list({ namespace }, signal).catch(noBackups)).items
    : stores.of(backups).list();
  const { candidates, isFixed } = listCandidates(subject, all);
  const fetch = (name: string) => fetchVolumeSnapshot(client, { namespace, name }, signal);
  const ready = await findReadySnapshot(candidates, fetch);
  return { snapshotBackup: isFixed ? candidates[0] : ready, isSnapshotReady: ready !== undefined };
}

function noBackups(error: unknown): { items: Backup[] } {
  if (!meansDisabled(error)) throw error;
  return { items: [] };
}

/** Pure. `isFixed` is true if the spec or the claim leaves no choice. */
export function listCandidates(
  subject: Subject,
  all: readonly Backup[],
): { readonly candidates: Backup[]; readonly isFixed: boolean } {
  const { backup, cluster, sourceCluster, spec } = subject;
  const { cluster: named, until } = spec.initFrom ?? {};
  if (named === undefined || sourceCluster === undefined || until === undefined) {
    return { candidates: backup && snapshotSourceOf(backup) ? [backup] : [], isFixed: true };
  }
  const claim = findFirstClaim(subject);
  if (claim !== undefined) {
    const isSource = (one: Backup): boolean =>
      one.metadata.namespace === cluster.metadata.namespace &&
      snapshotSourceOf(one) !== undefined &&
      snapshotSourceOf(one)?.name === snapshotNameOf(claim.spec);
    return { candidates: all.filter(isSource), isFixed: true };
  }
  const wantedClass = spec.volumeClaimTemplate.spec.storageClassName;
  const fits = (one: Backup): boolean =>
    !isTooSmall(spec, one) &&
    [undefined, one.status?.volumeSnapshot?.storageClassName].includes(wantedClass);
  const candidates = listSnapshotCandidates(all, { cluster: sourceCluster, until });
  return { candidates: candidates.filter(fits), isFixed: false };
}

export function findFirstClaim(
  { claims, cluster, spec }: Pick<Subject, "claims" | "cluster" | "spec">,
): PersistentVolumeClaim | undefined {
  const [name] = dataClaimNames(spec.volumeClaimTemplate.metadata.name, cluster.metadata.name, 1);
  return claims.find(({ metadata }) => metadata.name === name);
}

function isTooSmall({ volumeClaimTemplate }: ClusterSpec, { status }: Backup): boolean {
  const requested = quantityValue(volumeClaimTemplate.spec.resources.requests["storage"] ?? 0);
  return Number(requested) < Number(quantityValue(status?.volumeSnapshot?.size ?? 0));
}

/** Pure: why no Job may start on the first member's claim, with the remedy. */
export function describeSnapshotObstacle(subject: Subject & SnapshotFacts): string | undefined {
  const { snapshotBackup: backup, spec } = subject;
  const claim = findFirstClaim(subject);
  const snapshot = snapshotSourceOf(backup);
  const origin = snapshotNameOf(claim?.spec);
  if (claim !== undefined && origin !== snapshot?.name) {
    const problem = snapshot === undefined
      ? `is a copy of VolumeSnapshot ${origin}, which spec.initFrom does not use`
      : `was not created from VolumeSnapshot ${snapshot.name}`;
    return `The volume claim ${claim.metadata.name} ${problem}, so it is left unchanged. ` +
      "Delete it if you do not need its data, or give the Cluster another name";
  }
  if (backup === undefined || snapshot === undefined) return undefined;
  if (claim === undefined && isTooSmall(spec, backup)) {
    return `VolumeSnapshot ${snapshot.name} needs a volume of at least ${snapshot.size}: ` +
      "request that in spec.volumeClaimTemplate";
  }
  return describeLostSnapshot(subject);
}

/** Pure. A bound claim no longer needs its snapshot. */
export function describeLostSnapshot(subject: Subject & SnapshotFacts): string | undefined {
  const claim = findFirstClaim(subject);
  const name = snapshotSourceOf(subject.snapshotBackup)?.name;
  if (name === undefined || subject.isSnapshotReady || claim?.status?.phase === "Bound") {
    return undefined;
  }
  const remedy = claim === undefined
    ? "Name another Backup in spec.initFrom"
    : `Delete the Cluster and its volume claim ${claim.metadata.name}, and use another Backup`;
  return `VolumeSnapshot ${name} is deleted or no longer ready. ${remedy}`;
}
