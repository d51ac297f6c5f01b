// Removes archived binary logs that no stored backup needs. Every backup in the storage is
// considered, regardless of which schedule made it.

import { type ArchivedLog, logsFolder } from "../api/backup/log-archive.ts";
import { type Clock, formatTime } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import { GtidSet } from "../mysql/replication/gtid-set.ts";
import { deleteKeys } from "../objectstore/object-store.ts";
import { putRecord } from "../objectstore/records.ts";
import { listEpochs, readLogRecords } from "./point-in-time/archive-index.ts";
import { type CatalogLocation, syncCatalog } from "./catalog.ts";

type PruneCandidate = Pick<ArchivedLog, "isClosed"> & {
  /** Whether every backup contains all that the log's server had executed at the end of the log. */
  readonly isContained: boolean;
};

/**
 * Pure: selects the logs to remove from a list in upload order. The newest closed log is kept,
 * because the next primary continues from it. An open log of a former primary is removed together
 * with a later closed log, which overlaps it.
 */
export function findUnneeded<T extends PruneCandidate>(logs: readonly T[]): T[] {
  const newest = logs.findLastIndex(({ isClosed }) => isClosed);
  const last = logs.findLastIndex(({ isContained }, index) => isContained && index < newest);
  return logs.filter(({ isClosed, isContained }, index) =>
    index <= last && (isContained || !isClosed)
  );
}

/**
 * Returns how many logs it removed. It removes none while any backup is unreadable.
 * @throws StoreError
 */
export async function pruneLogs(
  location: CatalogLocation & { readonly clock: Clock; readonly log: Logger },
  signal: AbortSignal,
): Promise<number> {
  const { clock, log, root, store } = location;
  const epochs = await listEpochs(store, root, signal);
  const { entries, unknown } = await syncCatalog(location, signal);
  if (unknown.length > 0) {
    log.warn("archived logs are kept: the key of these backups is missing", { backups: unknown });
    return 0;
  }
  let count = 0;
  for (const { epoch, keys, logs } of epochs) {
    const backups = entries.filter((one) => one.epoch === epoch)
      .map(({ gtids }) => new GtidSet(gtids));
    if (backups.length === 0) {
      // The newest epoch may still get its first backup. An older one cannot.
      if (epoch === epochs.at(-1)?.epoch) continue;
      await deleteKeys(store, { keys, first: "/alive" }, signal);
      count += logs.length;
      continue;
    }
    const candidates = (await readLogRecords(store, logs, signal)).map((one) => ({
      ...one,
      isContained: backups.every((set) => one.end && set.contains(new GtidSet(one.end.after))),
    }));
    const unneeded = findUnneeded(candidates);
    const gtids = unneeded.at(-1)?.end?.after;
    if (gtids !== undefined) {
      // Record what is pruned, so that a slow backup that completes later cannot widen the recovery
      // window.
      const record = { until: formatTime(clock.now()), gtids };
      await putRecord(store, { key: `${logsFolder(root, epoch)}/pruned`, record }, signal);
    }
    for (const { chunks, folder } of unneeded) {
      // Delete end.json last: it shows a restore, or a retry of this Job, that the log is not
      // needed.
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
