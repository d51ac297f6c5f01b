// Removes archived binary logs that no stored backup needs. Every backup in the storage is
// considered, regardless of which schedule made it.

import { type ArchivedLog, binlogArchiveFolder } from "../api/backup/log-archive.ts";
import { type Clock, formatTime } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import { GtidSet } from "../mysql/replication/gtid-set.ts";
import { deleteObjects } from "../objectstore/object-store.ts";
import { putJsonObject } from "../objectstore/records.ts";
import { listArchiveFolders, readArchivedLogMetadata } from "./point-in-time/archive-index.ts";
import { type BackupCatalogLocation, syncBackupCatalog } from "./catalog.ts";

type PruneCandidate = Pick<ArchivedLog, "isClosed"> & {
  /** Whether every stored backup already has all transactions up to the end of this log. */
  readonly isContained: boolean;
};

/**
 * Pure: selects the archived logs to remove. `logs` must be in upload order.
 *
 * The newest completely uploaded log is always kept. A new primary reads it to find where to resume
 * archiving.
 *
 * A failover can leave a partly uploaded log. The new primary uploads the same transactions again
 * in a later log. So the partial log is removed as soon as a later complete log is removed.
 */
export function findUnneededArchivedLogs<T extends PruneCandidate>(logs: readonly T[]): T[] {
  const newest = logs.findLastIndex(({ isClosed }) => isClosed);
  const last = logs.findLastIndex(({ isContained }, index) => isContained && index < newest);
  return logs.filter(({ isClosed, isContained }, index) =>
    index <= last && (isContained || !isClosed)
  );
}

/**
 * Removes the archived logs that no backup needs, and returns their number. Removes nothing while
 * any backup is unreadable.
 * @throws StoreError
 */
export async function pruneArchivedLogs(
  location: BackupCatalogLocation & { readonly clock: Clock; readonly log: Logger },
  signal: AbortSignal,
): Promise<number> {
  const { clock, log, root, store } = location;
  const epochs = await listArchiveFolders(store, root, signal);
  const { entries, unknown } = await syncBackupCatalog(location, signal);
  if (unknown.length > 0) {
    log.warn(
      "no archived logs are removed, because some manifests are damaged or need another encryption key",
      { backups: unknown },
    );
    return 0;
  }
  let count = 0;
  for (const { epoch, keys, logs } of epochs) {
    const backups = entries.filter((one) => one.epoch === epoch)
      .map(({ gtids }) => new GtidSet(gtids));
    if (backups.length === 0) {
      // No backup uses this archive folder (epoch). Keep it only if it is the newest one, which may
      // still get its first backup.
      if (epoch === epochs.at(-1)?.epoch) continue;
      await deleteObjects(store, { keys, first: "/alive" }, signal);
      count += logs.length;
      continue;
    }
    const candidates = (await readArchivedLogMetadata(store, logs, signal)).map((one) => ({
      ...one,
      isContained: backups.every((set) => one.end && set.contains(new GtidSet(one.end.after))),
    }));
    const unneeded = findUnneededArchivedLogs(candidates);
    const gtids = unneeded.at(-1)?.end?.after;
    if (gtids !== undefined) {
      // Write the GTIDs that are about to be deleted to the archive's file `pruned`. A backup that
      // is still running may lack some of these transactions, and will then have a gap before the
      // remaining logs. The agent reads the file, and does not offer point-in-time recovery from
      // such a backup.
      const record = { until: formatTime(clock.now()), gtids };
      await putJsonObject(
        store,
        { key: `${binlogArchiveFolder(root, epoch)}/pruned`, record },
        signal,
      );
    }
    for (const { chunks, folder } of unneeded) {
      // Delete the log's `end.json` last. That file lists the log's GTIDs, which show that the log
      // is not needed. If this Job is interrupted, a restore can thus skip the partly deleted log,
      // and a retry can finish deleting it.
      const logKeys = [
        `${folder}/begin.json`,
        ...chunks.map(({ key }) => key),
        `${folder}/end.json`,
      ];
      for (const key of logKeys) await store.delete(key, signal);
      count++;
    }
  }
  return count;
}
