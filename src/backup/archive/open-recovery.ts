// Opens a backup and its archive for a point-in-time recovery. It needs no server.

import { withDistrustWarning } from "../../api/backup/distrust.ts";
import { manifestObjectKey, storageRootOfBackup } from "../../api/backup/log-archive.ts";
import { renderRecoveryPoint } from "../../api/backup/recovery-point.ts";
import { type ChangedLogChunk, markChangedLogChunk } from "../../archive/changed-chunks.ts";
import { describeChoice, readChoices } from "../../archive/choices.ts";
import { admitBackup } from "../../archive/distrust.ts";
import { formatExactTime } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";
import {
  downloadArchivedLogs,
  type DownloadedLogs,
  type LogDownloadOptions,
} from "./download-logs.ts";
import {
  backupRecoveryPointTime,
  decodeManifest,
  deriveBackupTimeWarning,
  findManifestEncryptionKey,
  type Manifest,
} from "../manifest.ts";
import { openBackupStore, readEncryptionKeysFromSecret, type StorageOptions } from "../storage.ts";
import { parseRecoveryTargetText } from "./target.ts";

export type RecoveryTargetOptions = StorageOptions & {
  /** The backup's folder. */
  readonly path: string;
  /**
   * The recovery target: a time, a GTID or "latest". "" restores the backup without binary logs.
   */
  readonly until: string;
  /**
   * The mount path of an optional Secret with further encryption keys for the archived logs. The
   * directory may be missing.
   */
  readonly archiveKeyDirectory?: string;
  readonly log: Logger;
};

/** A replay applies and deletes its logs once they reach this size. The last one may exceed it. */
export const MAX_BATCH_BYTES = 64 << 20;
const STORAGE_RETRY_TIMEOUT_MS = 600_000;

/**
 * Checks that the recovery target can be reached, by reading every log that it needs. Writes no
 * files.
 * @throws StoreError, or TerminalError if the target cannot be reached
 */
export async function checkRecoveryTarget(
  options: RecoveryTargetOptions,
  signal: AbortSignal,
): Promise<{ logBytes: number; batchBytes: number }> {
  const { bytes, largestBytes, target, time, warning } = await prepareRecovery(options, signal);
  // `kubectl mysql undo` shows this point before it asks.
  const point = { time: formatExactTime(time), gtidExecuted: String(target), warning };
  options.log.info("the recovery target can be reached", { point: renderRecoveryPoint(point) });
  return { logBytes: bytes, batchBytes: Math.min(bytes, MAX_BATCH_BYTES + largestBytes) };
}

/**
 * Reads the archived logs and computes the GTID set that the recovery must reach. If the option
 * `fileOf` is set, also saves each needed log to the path that `fileOf` returns.
 * @throws StoreError, or TerminalError if the target cannot be reached
 */
export async function prepareRecovery(
  options: RecoveryTargetOptions & Pick<LogDownloadOptions, "batches" | "fileOf"> & {
    readonly onManifest?: (backup: Manifest) => Promise<void>;
  },
  signal: AbortSignal,
): Promise<DownloadedLogs & { readonly backup: Manifest }> {
  const { archiveKeyDirectory, encryptionDirectory, path } = options;
  const until = options.until === "" ? undefined : parseRecoveryTargetText(options.until);
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  const data = await store.get(manifestObjectKey(path), signal);
  if (data === undefined) throw new Error(`there is no backup at ${path}`);
  const doubt = await admitBackup(store, path, signal);
  const backupKeys = await readEncryptionKeysFromSecret(encryptionDirectory);
  const backup = await decodeManifest(
    data,
    findManifestEncryptionKey(data, backupKeys) ?? backupKeys[0],
  ).catch((cause: unknown) => {
    throw new Error(`cannot use the backup at ${path}`, { cause });
  });
  await options.onManifest?.(backup);
  if (until === undefined) {
    const target = new GtidSet(backup.gtidExecuted);
    const time = Date.parse(backupRecoveryPointTime(backup));
    const noLogs = { skipped: [], eventChanges: [], count: 0, bytes: 0, largestBytes: 0 };
    return {
      backup,
      target,
      time,
      ...noLogs,
      ...withDistrustWarning(deriveBackupTimeWarning(backup), doubt),
    };
  }
  const keys = [...await readEncryptionKeysFromSecret(archiveKeyDirectory), ...backupKeys];
  const place = { store, root: storageRootOfBackup(path), keys };
  // The credentials may only read.
  const onChangedChunk = (chunk: ChangedLogChunk): Promise<void> =>
    markChangedLogChunk(store, chunk, signal)
      .catch((err: unknown) => options.log.warn("cannot mark the damaged chunk", { err }));
  const logs = await downloadArchivedLogs(
    { ...options, ...place, backup, until, onChangedChunk },
    signal,
  );
  const { copiedAt, epoch } = backup;
  const choices = epoch === undefined ? [] : await readChoices({ ...place, epoch }, signal);
  const passed = choices.findLast(({ at }) =>
    Date.parse(copiedAt) < Date.parse(at) && Date.parse(at) <= logs.time
  );
  const verdict = doubt ?? (passed && { level: "doubtful", cause: describeChoice(passed) });
  return { ...withDistrustWarning(logs, verdict), backup };
}
