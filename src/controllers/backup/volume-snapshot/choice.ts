// Proposes a snapshot Backup for a recovery from a Cluster's archive. A volume's source must be known
// before its Job starts, so this reads only Backup objects. The Job checks the proposal against the
// storage, and takes an uploaded backup if it fails (src/backup/volume-snapshot/restore.ts).

import type { Backup } from "../../../api/backup/backup.ts";
import { damageOf } from "../../../api/backup/damage.ts";
import type { RecoveryTargetSpec } from "../../../api/backup/recovery-target.ts";
import { mayBeSameStorage } from "../../../api/backup/storage-provider.ts";
import type { VolumeSnapshot } from "../../../api/backup/volume-snapshot.ts";
import type { Cluster } from "../../../api/cluster/cluster.ts";
import { parseTime } from "../../../base/clock.ts";
import { GtidSet } from "../../../mysql/replication/gtid.ts";
import { archiveSourceOf } from "../../jobs/restore-job.ts";
import { snapshotSourceOf } from "../../jobs/snapshot-source.ts";
import { distrustOf } from "../distrust.ts";

export type SnapshotRequest = {
  /** The Cluster whose archive is replayed. */
  readonly cluster: Cluster;
  readonly until: RecoveryTargetSpec;
  /** Further transactions that the snapshot must not have. */
  readonly gtids?: string;
};

const takenAt = ({ status }: Backup): number =>
  parseTime(status?.volumeSnapshot?.takenAt) ?? Infinity;

/** Pure: the trusted snapshot Backups that precede the target, newest first. */
export function listSnapshotCandidates(
  backups: readonly Backup[],
  { cluster, gtids, until }: SnapshotRequest,
): Backup[] {
  const archive = archiveSourceOf(cluster, until);
  // The Job opens manifests with the key that `until` names, but a snapshot's has the archive's key.
  const archiveKey = archive?.archiveKeySecret?.name;
  if (archiveKey !== undefined && archiveKey !== archive?.encryptionKeySecret?.name) return [];
  const excluded = new GtidSet([gtids, until.gtid].filter(Boolean).join().toLowerCase());
  const isCandidate = (backup: Backup): boolean => {
    const { metadata, spec, status } = backup;
    const folder = snapshotSourceOf(backup)?.folder;
    if (!archive || !spec || !folder?.startsWith(`${archive.path}/`)) return false;
    if (metadata.namespace !== cluster.metadata.namespace) return false;
    if (!mayBeSameStorage(spec.storageProvider, archive.storageProvider)) return false;
    if (damageOf(backup) || distrustOf(backup, cluster)) return false;
    const isEarlier = takenAt(backup) <= (parseTime(until.time) ?? Infinity);
    return isEarlier && excluded.intersect(new GtidSet(status?.gtidExecuted)).size === 0;
  };
  return backups.filter(isCandidate).toSorted((a, b) => takenAt(b) - takenAt(a));
}

/** A Backup's status can be a minute old, so this reads each candidate's VolumeSnapshot. */
export async function findReadySnapshot(
  candidates: readonly Backup[],
  fetch: (name: string) => Promise<VolumeSnapshot | undefined>,
): Promise<Backup | undefined> {
  for (const backup of candidates) {
    const found = await fetch(backup.status?.volumeSnapshot?.name ?? "");
    if (found?.status?.readyToUse && !found.metadata.deletionTimestamp) return backup;
  }
  return undefined;
}
