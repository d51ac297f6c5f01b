// Removes archived binary logs that no stored backup needs. The backups in the storage decide, whichever schedule made them.

import { type ArchivedLog, logsFolder } from "../api/backup/log-archive.ts";
import { type Clock, formatTime } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import { GtidSet } from "../mysql/replication/gtid-set.ts";
import { deleteKeys } from "../objectstore/object-store.ts";
import { putRecord } from "../objectstore/records.ts";
import { listEpochs, readLogRecords } from "./point-in-time/archive-index.ts";
import { type CatalogPlace, syncCatalog } from "./catalog.ts";

type Judged = Pick<ArchivedLog, "isClosed"> & {
  /** Whether every backup contains all that the log's server had at its end. */
  readonly isContained: boolean;
};

/**
 * Pure; logs are in the order of their upload. The newest closed log stays, because the next primary continues from it. An open
 * log is from a former primary, and goes with a later closed log, which overlaps it.
 */
export function findUnneeded<T extends Judged>(logs: readonly T[]): T[] {
  const newest = logs.findLastIndex(({ isClosed }) => isClosed);
  const last = logs.findLastIndex(({ isContained }, index) => isContained && index < newest);
  return logs.filter(({ isClosed, isContained }, index) =>
    index <= last && (isContained || !isClosed)
  );
}

/** Returns how many logs it removed. While a backup cannot be read it removes none. @throws StoreError */
export async function pruneLogs(
  place: CatalogPlace & { readonly clock: Clock; readonly log: Logger },
  signal: AbortSignal,
): Promise<number> {
  const { clock, log, root, store } = place;
  const epochs = await listEpochs(store, root, signal);
  const { entries, unknown } = await syncCatalog(place, signal);
  if (unknown.length > 0) {
    log.warn("archived logs are kept: the key of these backups is missing", { backups: unknown });
    return 0;
  }
  let count = 0;
  for (const { epoch, keys, logs } of epochs) {
    const backups = entries.filter((one) => one.epoch === epoch)
      .map(({ gtids }) => new GtidSet(gtids));
    if (backups.length === 0) {
      // The newest epoch may be about to get its first backup. A former one gets none.
      if (epoch === epochs.at(-1)?.epoch) continue;
      await deleteKeys(store, { keys, first: "/alive" }, signal);
      count += logs.length;
      continue;
    }
    const judged = (await readLogRecords(store, logs, signal)).map((one) => ({
      ...one,
      isContained: backups.every((set) => one.end && set.contains(new GtidSet(one.end.after))),
    }));
    const unneeded = findUnneeded(judged);
    const gtids = unneeded.at(-1)?.end?.after;
    if (gtids !== undefined) {
      // A slow backup that completes after this must not widen the recovery window.
      const record = { until: formatTime(clock.now()), gtids };
      await putRecord(store, { key: `${logsFolder(root, epoch)}/pruned`, record }, signal);
    }
    for (const { chunks, folder } of unneeded) {
      // end.json goes last: it shows a restore, and the next try of this Job, that the rest is not needed.
      const own = [`${folder}/begin.json`, ...chunks.map(({ key }) => key), `${folder}/end.json`];
      for (const key of own) await store.delete(key, signal);
      count++;
    }
  }
  return count;
}
