// Checks that backups match the Cluster's binary log archive. Pure.
//
// A restore looks for the archived binary logs in the storage that holds the backup. Point-in-time
// recovery therefore needs the backup and the archive in the same storage.

import { type Backup, isLogicalDump } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { clusterStorageRoot, storageRootOfBackup } from "../../api/backup/log-archive.ts";

type Template = NonNullable<Backup["spec"]>;
type Provider = Template["storageProvider"];

export type BackupArchiveMismatch = {
  readonly reason: "ArchiveElsewhere" | "ArchiveNotEncrypted";
  readonly message: string;
};

/**
 * Compares a backup's settings with those of the Cluster's binary log archive. Reports a mismatch
 * if the two use different storages (listed first, as the more serious), or if only the backup is
 * encrypted. Returns an empty list for a logical dump, or if the Cluster has no archive.
 */
export function findBackupArchiveMismatches(
  backup: Template | undefined,
  cluster: Cluster | undefined,
): BackupArchiveMismatch[] {
  const archive = cluster?.spec?.archive;
  if (backup === undefined || archive === undefined || isLogicalDump(backup)) return [];
  const found: BackupArchiveMismatch[] = [];
  if (!isSameStorage(backup.storageProvider, archive.storageProvider)) {
    found.push({
      reason: "ArchiveElsewhere",
      message:
        `Point-in-time recovery cannot start from a backup in ${
          describe(backup.storageProvider)
        }, ` +
        `because the Cluster archives to ${describe(archive.storageProvider)}. ` +
        "Unless this backup is an additional copy, give it the same storageProvider as the archive",
    });
  }
  if (backup.encryptionKeySecret !== undefined && archive.encryptionKeySecret === undefined) {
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
export function isBackupOfCluster({ status }: Backup, { metadata }: Cluster): boolean {
  return storageRootOfBackup(status?.path ?? "").endsWith(clusterStorageRoot("", metadata));
}

/**
 * Returns an error message if the Cluster now archives its binary logs to one storage while the
 * backup is in another. A restore reads logs only from the backup's storage, so a restore to the
 * latest time would miss the newest writes.
 */
export function describeArchiveStorageChange(
  backup: Backup | undefined,
  source: Cluster | undefined,
): string | undefined {
  const archive = source?.spec?.archive?.storageProvider;
  const stored = backup?.spec?.storageProvider;
  if (!backup || !source || !archive || !stored || !isBackupOfCluster(backup, source)) {
    return undefined;
  }
  if (mayBeSameStorage(stored, archive)) return undefined;
  return `Backup ${backup.metadata.name} cannot be restored to the latest time: it is in ` +
    `${describe(stored)}, and Cluster ${source.metadata.name} archives to ${describe(archive)}. ` +
    "Use a backup in the archive's storage, or set until.time to a time within the recovery " +
    "window that the command `backup list` shows";
}

/**
 * True if both providers name the same storage location. Credentials, region, addressing style and
 * the spelling of the endpoint are ignored.
 */
export function isSameStorage(a: Provider, b: Provider): boolean {
  return describe(a) === describe(b);
}

/**
 * Like isSameStorage(), but ignores the S3 endpoints, because one service may have two addresses.
 */
export function mayBeSameStorage(a: Provider, b: Provider): boolean {
  return folderOf(a) === folderOf(b);
}

function describe(provider: Provider): string {
  const service = serviceOf(provider.s3?.endpoint);
  return service === undefined ? folderOf(provider) : `${folderOf(provider)} at ${service}`;
}

function folderOf({ persistentVolumeClaim: claim, s3 }: Provider): string {
  const root = s3 === undefined ? `volume claim ${claim?.claimName}` : `bucket ${s3.bucket}`;
  const prefix = s3?.prefix ?? claim?.path;
  return prefix === undefined ? root : `${root}/${prefix}`;
}

/**
 * Normalises an S3 endpoint for comparison. Returns undefined for all AWS endpoints, because bucket
 * names are unique across AWS.
 */
function serviceOf(endpoint: string | undefined): string | undefined {
  if (endpoint === undefined) return undefined;
  const url = URL.parse(/^https?:/.test(endpoint) ? endpoint : `https://${endpoint}`);
  if (url === null) return endpoint;
  const service = url.host + url.pathname.replace(/\/+$/, "");
  return service.endsWith(".amazonaws.com") ? undefined : service;
}
