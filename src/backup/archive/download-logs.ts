// Downloads the archived logs that a recovery needs, in the order that recovery-chain.ts chooses.

import { open, rm } from "node:fs/promises";
import { archivedLogId, type BinlogChunk, binlogChunkName } from "../../api/backup/log-archive.ts";
import {
  type ArchivedLogWithMetadata,
  listLogChunks,
  readArchiveIndex,
} from "../../archive/archive-index.ts";
import type { ChangedLogChunk } from "../../archive/changed-chunks.ts";
import type { Clock } from "../../base/clock.ts";
import { sha256 } from "../../base/hash.ts";
import type { Logger } from "../../base/log.ts";
import { prefetch } from "../../base/prefetch.ts";
import { createProgressLogger } from "../../base/progress.ts";
import type { ObjectStore } from "../../objectstore/object-store.ts";
import {
  decryptAndDecompressWithAnyKey,
  type EncryptionKey,
  isEncrypted,
} from "../../base/seal.ts";
import type { Manifest } from "../manifest.ts";
import type { BinaryLogTransactionCollector } from "./log-content.ts";
import {
  markArchiveIfClusterRecreated,
  readArchivesOfSameNameClusters,
} from "./recreated-clusters.ts";
import {
  type PointInTimeRecoveryPlan,
  PointInTimeRecoveryPlanner,
  type RecoveryBaseBackup,
} from "./recovery-chain.ts";
import type { ParsedRecoveryTarget } from "./target.ts";

export type LogDownloadOptions = {
  readonly store: ObjectStore;
  readonly root: string;
  readonly keys: readonly EncryptionKey[];
  readonly backup: RecoveryBaseBackup & Pick<Manifest, "donorChecked" | "epoch" | "systemZone">;
  readonly until: ParsedRecoveryTarget;
  /**
   * Returns the local path for the n-th downloaded log (n starts at 1). If this function is not
   * given, the logs are read but not saved.
   */
  readonly fileOf?: (number: number) => string;
  /** Applies and deletes the saved logs whenever they reach `bytes`. Their numbers then start at 1. */
  readonly batches?: { readonly bytes: number; readonly apply: (batch: LogBatch) => Promise<void> };
  /** Called for a needed chunk that is unreadable although its key was given. */
  readonly onChangedChunk?: (chunk: ChangedLogChunk) => Promise<void>;
  readonly clock: Clock;
  readonly log: Logger;
};

export type LogBatch = Pick<DownloadedLogs, "count" | "skipped" | "target" | "usesSystemZone">;

export type DownloadedLogs = PointInTimeRecoveryPlan & {
  /** The saved logs that no batch has applied. */
  readonly count: number;
  readonly bytes: number;
  readonly largestBytes: number;
  /** What the recovery cannot verify. */
  readonly warning?: string;
};

const UNCHECKED_DONOR_WARNING =
  "an older release took the backup without checking its member's GTID numbering. If that " +
  "member had applied a transaction twice, the replay skips one. Prefer a newer backup";
const UNKNOWN_ZONE_WARNING =
  "replayed schema changes depend on the system time zone, which this backup does not record. " +
  "Their times are right only if the original server had the same TZ";

/**
 * How many bytes of log chunks are downloaded ahead. Most chunks are small, so fetching them one by
 * one would be dominated by the storage's latency.
 */
const PREFETCH_BYTES = 24 << 20;
const MIN_PREFETCH_BYTES_PER_CHUNK = 1 << 20;

/**
 * Downloads the logs, and truncates each file after its last needed transaction.
 * @throws StoreError, or TerminalError if the target cannot be reached
 */
export async function downloadArchivedLogs(
  options: LogDownloadOptions,
  signal: AbortSignal,
): Promise<DownloadedLogs> {
  const { backup, batches, clock, fileOf, log: logger, root, store, until } = options;
  const index = await readArchiveIndex({ store, root, epoch: backup.epoch ?? "none" }, signal);
  const isLatest = "time" in until && until.time === Infinity;
  const sameNameEpochs = isLatest ? await readArchivesOfSameNameClusters(store, root, signal) : [];
  const history = markArchiveIfClusterRecreated(index, sameNameEpochs, { ...backup, root });
  const chain = new PointInTimeRecoveryPlanner(history, backup, until);
  const checkedBytes = new Map(index.checkpoints.map(({ bytes, log }) => [log, bytes]));
  const report = createProgressLogger({
    clock,
    log: logger,
    activity: batches ? "replaying archived binary logs" : "reading archived binary logs",
    unit: "bytes",
    total: chain.unread.reduce(
      (sum, { end, folder }) => sum + (end?.bytes ?? checkedBytes.get(archivedLogId(folder)) ?? 0),
      0,
    ),
  });
  let downloaded = 0;
  let count = 0;
  let [bytes, appliedBytes, largestBytes] = [0, 0, 0];
  for (let next = chain.next(); next !== undefined; next = chain.next()) {
    const { content, log } = next;
    if (batches !== undefined && count > 0 && bytes - appliedBytes >= batches.bytes) {
      await batches.apply({ ...chain.soFar, count });
      [count, appliedBytes] = [0, bytes];
    }
    const path = fileOf?.(count + 1);
    const file = path === undefined ? undefined : await open(path, "w", 0o640);
    let needed: number;
    try {
      // Read the log to its end, even past the recovery target. chain.extend() compares the GTIDs
      // that were read with the archive's metadata, and that metadata describes the entire log.
      for await (const { data, key } of readChunks(log, content, options, signal)) {
        if (!content.isCut) await file?.writeFile(data);
        content.push(data, key);
        report(downloaded += data.length);
      }
      needed = chain.extend(log, content);
      await file?.truncate(needed);
    } finally {
      await file?.close();
    }
    bytes += needed;
    largestBytes = Math.max(largestBytes, needed);
    if (needed > 0) count++;
    else if (path !== undefined) await rm(path);
  }
  const logs = { ...chain.finish(), count, bytes, largestBytes };
  const warning = [
    ...logs.shortfall ? [logs.shortfall] : [],
    ...backup.donorChecked ? [] : [UNCHECKED_DONOR_WARNING],
    ...logs.usesSystemZone && backup.systemZone === undefined ? [UNKNOWN_ZONE_WARNING] : [],
  ].join("; ");
  if (warning === "") return logs;
  logger.warn("the recovery may be inexact", { warning });
  return { ...logs, warning };
}

type LoadedChunk = BinlogChunk & {
  key: string;
  data?: Buffer;
  problem?: string;
  changed?: ChangedLogChunk;
};

/**
 * Yields the bytes of an archived log in order. Where two chunks overlap, the shared bytes are
 * yielded only once. Stops at the first missing or damaged chunk, and stores the reason in
 * `content.damage`.
 */
export async function* readChunks(
  log: ArchivedLogWithMetadata,
  content: Pick<BinaryLogTransactionCollector, "damage" | "readBytes">,
  { keys, onChangedChunk, store }: Pick<LogDownloadOptions, "keys" | "onChangedChunk" | "store">,
  signal: AbortSignal,
): AsyncGenerator<{ data: Buffer; key: string }> {
  const hasKey = log.begin?.key === "" || keys.some(({ id }) => id === log.begin?.key);
  const load = async (range: BinlogChunk): Promise<LoadedChunk> => {
    const name = binlogChunkName(range.from, range.to);
    const chunk = { ...range, key: `${log.folder}/${name}` };
    const sealed = await store.get(chunk.key, signal);
    if (sealed === undefined) return { ...chunk, problem: "is missing in the storage" };
    const data = await decryptAndDecompressWithAnyKey(sealed, name, keys);
    if (data?.length === chunk.to - chunk.from) return { ...chunk, data };
    const wrongKey = "is damaged, or encrypted with a key that was not given: " +
      "name the archive's Secret as until.encryptionKeySecret";
    if (!data && isEncrypted(sealed) && !hasKey) return { ...chunk, problem: wrongKey };
    return { ...chunk, problem: "is damaged", changed: { key: chunk.key, sha256: sha256(sealed) } };
  };
  const weigh = ({ from, to }: BinlogChunk): number =>
    Math.max(to - from, MIN_PREFETCH_BYTES_PER_CHUNK);
  const chunks = await listLogChunks(store, log, signal);
  for await (const chunk of prefetch(chunks, load, { limit: PREFETCH_BYTES, weigh })) {
    const { changed, data, from, key, problem, to } = chunk;
    const at = content.readBytes;
    // Skip bytes that were already read. A retried upload may have stored overlapping chunks.
    if (to <= at) continue;
    if (from > at) content.damage = `${log.folder} lacks its bytes from ${at} to ${from}`;
    else if (data === undefined) content.damage = `${key} ${problem}`;
    else yield { data: data.subarray(at - from), key };
    if (changed !== undefined) await onChangedChunk?.(changed);
    if (content.damage !== undefined) return;
  }
}
