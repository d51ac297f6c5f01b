// Pure: the result of `backup list` as tables for a terminal.

import { describeDistrust } from "../../api/backup/distrust.ts";
import type { BackupRecoveryWindow } from "../../archive/recovery-window.ts";
import { alignColumns } from "../../base/table.ts";
import type { BackupInventory, ListedBackup, ListedCluster, ListedDump } from "./inventory.ts";

const EMPTY_CELL = "-";
const SIZE_UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];
const WINDOW_LIMIT_NOTES: Readonly<
  Record<NonNullable<BackupRecoveryWindow["limit"]>, string | undefined>
> = {
  noArchive: undefined,
  gap:
    "the archive has a gap or a missing object after the time in the column RESTORABLE UNTIL, or else right after the backup",
  superseded:
    "log archiving for this backup was ended by a Restore, a recovery plan or the re-creation of the Cluster; to restore later writes, use a later backup",
  unreplayable:
    "the archive then has a transaction that a replay cannot apply; to restore later writes, use a later backup",
  closed:
    "the Cluster's archive was moved to another storage or turned off; later writes are not in this storage",
};

export function formatBackupInventory({ clusters, dumps }: BackupInventory): string {
  const sections = clusters.map(renderCluster);
  if (dumps.length > 0) sections.push(renderDumps(dumps));
  return sections.join("\n\n") ||
    "No backups were found. Check the bucket or folder, and --prefix.";
}

function renderCluster({ backups, name, namespace, uid }: ListedCluster): string {
  const title = `Cluster ${namespace}/${name} (UID ${uid})`;
  if (backups.length === 0) {
    return `${title}\nThis Cluster has archived binary logs, but no backup.`;
  }
  // Backups with the same footnote text share one footnote number.
  const notes = [...new Set(backups.flatMap(footnotesOf))];
  const rows = backups.map((backup) => [
    backup.location,
    backup.time ?? EMPTY_CELL,
    formatBytes(backup.storedBytes),
    backup.serverVersion ?? EMPTY_CELL,
    backup.encrypted === undefined ? EMPTY_CELL : backup.encrypted ? "yes" : "no",
    backup.state,
    backup.window?.latest ?? EMPTY_CELL,
    footnotesOf(backup).map((note) => `[${notes.indexOf(note) + 1}]`).join(" "),
  ]);
  const head = [
    "LOCATION",
    "TIME",
    "STORED",
    "MYSQL",
    "ENCRYPTED",
    "STATE",
    "RESTORABLE UNTIL",
    "",
  ];
  const footer = notes.map((note, index) => `[${index + 1}] ${note}`);
  return [title, ...alignColumns([head, ...rows]), ...footer].join("\n");
}

function footnotesOf(backup: ListedBackup): string[] {
  const {
    base,
    distrust,
    problem,
    state,
    volumeSnapshot = "(named in the encrypted manifest)",
    window,
  } = backup;
  const unconfirmed = window?.unconfirmedLatest &&
    `logs archived by operator release 0.2.0 may allow a restore up to ${window.unconfirmedLatest}; run backup extract --until to check`;
  return [
    base && `a differential backup, which needs ${base}`,
    state === "snapshot" ? `VolumeSnapshot ${volumeSnapshot}; existence not checked` : undefined,
    distrust && describeDistrust(distrust),
    problem,
    unconfirmed,
    window?.limit && WINDOW_LIMIT_NOTES[window.limit],
  ]
    .filter((note) => note !== undefined);
}

function renderDumps(dumps: readonly ListedDump[]): string {
  const rows = dumps.map((
    { distrust, encrypted, location, storedBytes, time },
  ) => [
    location,
    time ?? EMPTY_CELL,
    formatBytes(storedBytes),
    encrypted ? "yes" : "no",
    distrust ? describeDistrust(distrust) : "",
  ]);
  return ["Dumps", ...alignColumns([["LOCATION", "TIME", "STORED", "ENCRYPTED"], ...rows])]
    .join("\n");
}

function formatBytes(bytes: number): string {
  const unit = SIZE_UNITS.findLastIndex((_, power) => bytes >= 1024 ** power);
  return unit <= 0 ? `${bytes} B` : `${(bytes / 1024 ** unit).toFixed(1)} ${SIZE_UNITS[unit]}`;
}
