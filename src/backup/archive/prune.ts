// Removes archived binary logs that no stored backup needs. Every backup in the storage is
// considered, regardless of which schedule made it.

import { type ArchivedLog, binlogArchiveFolder } from "../../api/backup/log-archive.ts";
import { listArchiveFolders, readArchivedLogMetadata } from "../../archive/archive-index.ts";
import { type Clock, formatTime } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";
import {
  deleteObjects,
  isUnreadable,
  listObjectKeys,
  type ObjectStore,
} from "../../objectstore/object-store.ts";
import { putJsonObject } from "../../objectstore/records.ts";
import { type BackupCatalogLocation, syncBackupCatalog } from "../catalog.ts";

type PruneCandidate = {
  readonly isClosed: boolean;
  /**
   * True if every backup that uses this log's archive folder already contains all transactions up
   * to the end of the log.
   */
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
  const { entries, snapshots, unknown } = await syncBackupCatalog(location, signal);
  if (unknown.length > 0) {
    log.warn(
      "no archived logs are removed, because some backups are unreadable or damaged, or need another encryption key",
      { backups: unknown },
    );
    return 0;
  }
  let count = 0;
  for (const { epoch, logs } of epochs) {
    // The Cluster still writes to the newest folder, and its first upload may follow. That takes
    // hours, so newer snapshots must not release the logs that it will need.
    if (epoch === epochs.at(-1)?.epoch && entries.every((one) => one.epoch !== epoch)) continue;
    const backups = [...entries, ...snapshots].filter((one) => one.epoch === epoch)
      .map(({ gtids }) => new GtidSet(gtids));
    if (backups.length === 0) {
      // No backup can use the logs in this archive folder (epoch), so delete them.
      const folder = binlogArchiveFolder(root, epoch);
      await store.delete(`${folder}/alive`, signal);
      for (const log of logs) await deleteLog(store, log, signal);
      const keys = await listObjectKeys(store, `${folder}/`, signal);
      await deleteObjects(store, { keys, first: "/alive" }, signal);
      count += logs.length;
      continue;
    }
    const described = await readArchivedLogMetadata(store, logs, signal).catch((err: unknown) => {
      if (!isUnreadable(err)) throw err;
      log.warn("the archived logs of a transaction history are kept", { epoch, err });
      return [];
    });
    const candidates = described.map((one) => ({
      ...one,
      isContained: backups.every((set) => one.end && set.contains(new GtidSet(one.end.after))),
    }));
    const unneeded = findUnneededArchivedLogs(candidates);
    const gtids = unneeded.at(-1)?.end?.after;
    if (gtids !== undefined) {
      // Before deleting the logs, record their GTIDs in the archive's file `pruned`. A backup that
      // is still running was not considered above, and may turn out to need these logs. The agent
      // detects that from the file, and then does not offer point-in-time recovery from that
      // backup.
      const record = { until: formatTime(clock.now()), gtids };
      await putJsonObject(
        store,
        { key: `${binlogArchiveFolder(root, epoch)}/pruned`, record },
        signal,
      );
    }
    for (const log of unneeded) await deleteLog(store, log, signal);
    count += unneeded.length;
  }
  return count;
}

/**
 * Deletes `end.json` last, in case this Job is interrupted. The GTIDs in that file prove that no
 * backup needs the log. With that proof, a restore skips the partly deleted log, and a retry of this
 * Job finishes deleting it.
 */
async function deleteLog(store: ObjectStore, log: ArchivedLog, signal: AbortSignal): Promise<void> {
  const end = `${log.folder}/end.json`;
  const keys = (await listObjectKeys(store, `${log.folder}/`, signal)).filter((key) => key !== end);
  await deleteObjects(store, { keys, first: "/begin.json" }, signal);
  await store.delete(end, signal);
}
