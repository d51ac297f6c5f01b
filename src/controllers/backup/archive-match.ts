// Checks that backups match the Cluster's binary log archive. Pure.
//
// A restore reads the archive from its backup's storage, so point-in-time recovery needs both
// there.

import { type Backup, isDump } from "../../api/backup/backup.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { archiveRoot, rootOf } from "../../api/backup/log-archive.ts";

type Template = NonNullable<Backup["spec"]>;
type Provider = Template["storageProvider"];

export type ArchiveMismatch = {
  readonly reason: "ArchiveElsewhere" | "ArchiveNotEncrypted";
  readonly message: string;
};

/** Most serious first. Empty for a dump, which is never replayed, and without an archive. */
export function findMismatches(
  backup: Template | undefined,
  cluster: Cluster | undefined,
): ArchiveMismatch[] {
  const archive = cluster?.spec?.archive;
  if (backup === undefined || archive === undefined || isDump(backup)) return [];
  const found: ArchiveMismatch[] = [];
  if (!isSameStorage(backup.storageProvider, archive.storageProvider)) {
    found.push({
      reason: "ArchiveElsewhere",
      message:
        `Point-in-time recovery cannot start from a backup in ${
          describe(backup.storageProvider)
        }, ` +
        `because the Cluster archives to ${describe(archive.storageProvider)}. ` +
        "Unless this is an additional copy, use the same storageProvider for both",
    });
  }
  if (backup.encryptionKeySecret !== undefined && archive.encryptionKeySecret === undefined) {
    found.push({
      reason: "ArchiveNotEncrypted",
      message:
        "The backup is encrypted, but the archived binary logs, which contain every written row, are not. " +
        "Set spec.archive.encryptionKeySecret in the Cluster",
    });
  }
  return found;
}

/** True if the backup is of this Cluster, and not of an earlier one with the same name. */
export function isBackupOf({ status }: Backup, { metadata }: Cluster): boolean {
  return rootOf(status?.path ?? "").endsWith(archiveRoot("", metadata));
}

/** Returns an error if `latest` would miss writes because the Cluster now archives elsewhere. */
export function describeMovedArchive(
  backup: Backup | undefined,
  source: Cluster | undefined,
): string | undefined {
  const archive = source?.spec?.archive?.storageProvider;
  const stored = backup?.spec?.storageProvider;
  if (!backup || !source || !archive || !stored || !isBackupOf(backup, source)) return undefined;
  if (mayBeSameStorage(stored, archive)) return undefined;
  return `Backup ${backup.metadata.name} cannot be restored to the latest time: it is in ` +
    `${describe(stored)}, and Cluster ${source.metadata.name} archives to ${describe(archive)}. ` +
    "Use a backup from there, or an until.time within the window that `backup list` shows";
}

/** Credentials, region, addressing style and the spelling of the endpoint do not matter. */
export function isSameStorage(a: Provider, b: Provider): boolean {
  return describe(a) === describe(b);
}

/** Also true if only the endpoints differ: they may be two names of one service. */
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

/** Undefined for AWS, where a bucket's name is unique. */
function serviceOf(endpoint: string | undefined): string | undefined {
  if (endpoint === undefined) return undefined;
  const url = URL.parse(/^https?:/.test(endpoint) ? endpoint : `https://${endpoint}`);
  if (url === null) return endpoint;
  const service = url.host + url.pathname.replace(/\/+$/, "");
  return service.endsWith(".amazonaws.com") ? undefined : service;
}
