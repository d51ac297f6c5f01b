// Checks that backups match the Cluster's binary log archive. Pure.
//
// A restore looks for the archived binary logs in the storage that holds the backup. Point-in-time
// recovery therefore needs the backup and the archive in the same storage.

import { type Backup, isLogicalDump } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { clusterStorageRoot, storageRootOfBackup } from "../../api/backup/log-archive.ts";
import {
  describeStorage,
  isSameStorage,
  mayBeSameStorage,
} from "../../api/backup/storage-provider.ts";
import { snapshotClassOf } from "../../api/backup/volume-snapshot.ts";

type Template = NonNullable<Backup["spec"]>;

export type BackupArchiveMismatch = {
  readonly reason: "ArchiveElsewhere" | "ArchiveNotEncrypted";
  readonly message: string;
};

/** The key of a volume snapshot encrypts only its manifest. */
export const hasEncryptedData = (spec: Template | undefined): boolean =>
  spec?.encryptionKeySecret !== undefined && snapshotClassOf(spec) === undefined;

/**
 * Compares a backup's settings with those of the Cluster's binary log archive. Reports a mismatch
 * if the two use different storages (listed first), or if only the backup is encrypted. A
 * logical dump may be in any storage.
 */
export function findBackupArchiveMismatches(
  backup: Template | undefined,
  cluster: Cluster | undefined,
): BackupArchiveMismatch[] {
  const archive = cluster?.spec?.archive;
  if (backup === undefined || archive === undefined) return [];
  const found: BackupArchiveMismatch[] = [];
  if (!isLogicalDump(backup) && !isSameStorage(backup.storageProvider, archive.storageProvider)) {
    found.push({
      reason: "ArchiveElsewhere",
      message:
        `Point-in-time recovery cannot start from a backup in ${
          describeStorage(backup.storageProvider)
        }, ` +
        `because the Cluster archives to ${describeStorage(archive.storageProvider)}. ` +
        "Unless this backup is an additional copy, give it the same storageProvider as the archive",
    });
  }
  if (hasEncryptedData(backup) && archive.encryptionKeySecret === undefined) {
    found.push({
      reason: "ArchiveNotEncrypted",
      message:
        "The backup is encrypted, but the archived binary logs are not. The logs contain every written row. " +
        "Set spec.archive.encryptionKeySecret in the Cluster",
    });
  }
  return found;
}

/** True if the backup is of this Cluster, and not of an earlier one with the same name. */
export function isBackupOfCluster({ status }: Backup, cluster: Cluster): boolean {
  return isPathOfCluster(status?.path, cluster);
}

function isPathOfCluster(path: string | undefined, { metadata }: Cluster): boolean {
  return storageRootOfBackup(path ?? "").endsWith(clusterStorageRoot("", metadata));
}

/** A physical backup's folder, or the prefix of its attempts. */
type StoredBackup = {
  readonly storageProvider: Template["storageProvider"];
  readonly path: string;
  /** The namespace in which it is restored. */
  readonly namespace?: string | undefined;
};

/** Returns the namespace and name of the Cluster that a physical backup's path belongs to. */
export function clusterOfBackupPath(path: string): { namespace: string; name: string } | undefined {
  const [, namespace, name] = /(?:^|\/)([a-z\d-]+)\.([a-z\d-]+)\.[\w-]+$/
    .exec(storageRootOfBackup(path)) ?? [];
  return namespace && name ? { namespace, name } : undefined;
}

/**
 * Returns an error message if the backup's Cluster now archives to another storage, or not at all.
 * A restore reads logs only from the backup's storage, so a restore to the latest time would miss
 * the newest writes. The Job also refuses, but only if the agents could mark that storage as closed.
 */
export function describeArchiveStorageChange(
  backup: Backup | StoredBackup | undefined,
  source: Cluster | undefined,
): string | undefined {
  if (backup === undefined || source === undefined) return undefined;
  const isObject = "metadata" in backup;
  const stored = isObject ? backup.spec?.storageProvider : backup.storageProvider;
  const path = isObject ? backup.status?.path : backup.path;
  if (stored === undefined || !isPathOfCluster(path, source)) return undefined;
  const archive = source.spec?.archive?.storageProvider;
  if (archive !== undefined && mayBeSameStorage(stored, archive)) return undefined;
  // Claims of two namespaces may have different names for the same volume.
  const isForeign = !isObject && backup.namespace !== source.metadata.namespace;
  if (isForeign && stored.persistentVolumeClaim && archive?.persistentVolumeClaim) return undefined;
  // A location may belong to another namespace, whose storage is not disclosed.
  const now = archive === undefined
    ? "has no spec.archive"
    : `archives to ${isObject ? describeStorage(archive) : "another storage"}`;
  return `${isObject ? `Backup ${backup.metadata.name}` : "The backup"} cannot be restored to ` +
    `the latest time: it is in ${describeStorage(stored)}, and Cluster ${source.metadata.name} ` +
    `${now}. Use a backup in the archive's storage, or set until.time to a time within the ` +
    "recovery window that the command `backup list` shows";
}
