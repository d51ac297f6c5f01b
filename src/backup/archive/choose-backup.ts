// Chooses the newest backup in a Cluster's folder that is proven to reach a recovery target.
// A rejected backup is never chosen, and a doubtful one only if no trusted one reaches the target.

import { describeDistrust } from "../../api/backup/distrust.ts";
import {
  type BackupCatalogEntry,
  backupCatalogKey,
  manifestObjectKey,
  parseBackupCatalogEntry,
} from "../../api/backup/log-archive.ts";
import { listArchiveFolders, readArchiveIndex } from "../../archive/archive-index.ts";
import { readDistrust } from "../../archive/distrust.ts";
import { describeError, TerminalError } from "../../base/errors.ts";
import { describeGtidSet, GtidSet } from "../../mysql/replication/gtid.ts";
import { type ObjectStore, requestEach } from "../../objectstore/object-store.ts";
import { getObjectText } from "../../objectstore/records.ts";
import type { EncryptionKey } from "../../base/seal.ts";
import { describeLostData } from "../chunks.ts";
import { decodeManifest, findManifestEncryptionKey, type Manifest } from "../manifest.ts";
import { describeWhyServerCannotOpenBackup, type RestoreTargetServer } from "../preflight.ts";
import { openBackupStore, readEncryptionKeysFromSecret } from "../storage.ts";
import { checkRecoveryTarget, type RecoveryTargetOptions } from "./open-recovery.ts";
import {
  BeyondArchiveError,
  type ParsedRecoveryTarget,
  parseRecoveryTargetText,
} from "./target.ts";

type ChoiceOptions = RecoveryTargetOptions & {
  readonly target?: RestoreTargetServer | undefined;
  /** The transactions that an undo reverts. It needs a trusted backup that has none of them. */
  readonly gtids?: string;
};

export type StoredBackupEntry = BackupCatalogEntry & { readonly folder: string };

const STORAGE_RETRY_TIMEOUT_MS = 60_000;

/**
 * Pure: the backups that precede the target, newest first. They are all of one history, because
 * another history has other data. `owners` are the histories whose logs have the target's GTID.
 * @throws TerminalError if there is none, or if the target is ambiguous
 */
export function listCandidates(
  backups: readonly StoredBackupEntry[],
  until: ParsedRecoveryTarget,
  owners: readonly string[],
): StoredBackupEntry[] {
  if ("gtid" in until && owners.length === 0) {
    throw new BeyondArchiveError(
      `the archive has no transaction ${until.gtid}: it is too recent, or older than the archive`,
    );
  }
  if ("gtid" in until && owners.length > 1) {
    const histories = owners.join(" and ");
    throw new TerminalError(
      `the histories ${histories} each have a transaction ${until.gtid}: give a time, or name a backup`,
    );
  }
  const byAge = backups.toSorted((a, b) => Date.parse(b.until) - Date.parse(a.until));
  const earlier = byAge.filter((one) =>
    "time" in until
      ? Date.parse(one.until) <= until.time
      : one.epoch === owners[0] && !new GtidSet(one.gtids).contains(new GtidSet(until.gtid))
  );
  if (earlier.length > 0) return earlier.filter(({ epoch }) => epoch === earlier[0]?.epoch);
  const oldest = byAge.at(-1)?.until;
  throw new TerminalError(
    oldest
      ? `no backup of the target's history precedes it; the oldest backup is from ${oldest}`
      : "the Cluster's folder has no physical backup",
  );
}

/**
 * Pure. The lowest GTID need not be the earliest, because each primary has its own block of numbers.
 * @throws TerminalError if every backup has one of `gtids`
 */
function withoutGtids(backups: readonly StoredBackupEntry[], gtids: GtidSet): StoredBackupEntry[] {
  const overlapOf = (one?: StoredBackupEntry): GtidSet => gtids.intersect(new GtidSet(one?.gtids));
  const earlier = backups.filter((one) => overlapOf(one).size === 0);
  if (earlier.length > 0) return earlier;
  const oldest = backups.at(-1);
  const contained = describeGtidSet(String(overlapOf(oldest)));
  throw new TerminalError(
    `no backup precedes ${contained}; the oldest backup is from ${oldest?.until}. ` +
      "Leave those transactions out of the GTIDs, to undo the others",
  );
}

/**
 * Returns the backup's folder. It reads the needed logs, but of the backup's data only the chunks
 * that a restore has found changed.
 * @throws TerminalError, StoreError
 */
export async function chooseBackup(options: ChoiceOptions, signal: AbortSignal): Promise<string> {
  const { log } = options;
  const keys = await readEncryptionKeysFromSecret(options.encryptionDirectory);
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  const storage = { store, keys, signal };
  const problems: string[] = [];
  let doubtful: string | undefined;
  let trusted: string | undefined;
  const undone = new GtidSet(options.gtids?.toLowerCase());
  for (const { folder } of await findCandidates(options, storage, [])) {
    const distrust = await readDistrust(store, folder, signal);
    if (distrust !== undefined && doubtful !== undefined) continue;
    const opened = distrust && (distrust.level === "rejected" || undone.size > 0)
      ? describeDistrust(distrust)
      : await readManifest(folder, storage);
    const problem = typeof opened === "string"
      ? opened
      : (options.target && describeWhyServerCannotOpenBackup(opened.manifest, options.target)) ??
        await describeLostData(opened.manifest, { store, folder, key: opened.key }, signal);
    if (problem !== undefined) {
      log.warn("this backup is passed over", { folder, problem });
      problems.push(`${folder}: ${problem}`);
    } else if (distrust !== undefined) doubtful = folder;
    else {
      // An older backup needs the same logs and more, so it reaches no target that this one misses.
      trusted = folder;
      break;
    }
  }
  const path = trusted ?? doubtful;
  if (path === undefined) {
    throw new TerminalError(
      `no backup before the target is usable. The newest is ${problems[0]}`,
    );
  }
  try {
    await checkRecoveryTarget({ ...options, path }, signal);
    return path;
  } catch (err) {
    if (!(err instanceof TerminalError) || !trusted || !doubtful) throw err;
    log.warn("the newest trusted backup does not reach the target", { folder: trusted, err });
    await checkRecoveryTarget({ ...options, path: doubtful }, signal);
    return doubtful;
  }
}

/**
 * Checks a volume snapshot as `chooseBackup` checks an upload, except that it must be trusted.
 * @throws TerminalError, StoreError
 */
export async function assertSnapshotIsChosen(
  options: ChoiceOptions,
  { manifest, snapshot: folder }: { readonly manifest: Manifest; readonly snapshot: string },
  signal: AbortSignal,
): Promise<void> {
  const keys = await readEncryptionKeysFromSecret(options.encryptionDirectory);
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  const distrust = await readDistrust(store, folder, signal);
  if (distrust !== undefined) throw new TerminalError(describeDistrust(distrust));
  const own = entriesOf(folder, manifest);
  const candidates = await findCandidates(options, { store, keys, signal }, own);
  if (!candidates.some((one) => one.folder === folder)) {
    throw new TerminalError("it does not precede the target in the target's history");
  }
  await checkRecoveryTarget({ ...options, path: folder }, signal);
}

/** Of the uploaded backups and `more`, those that can start a recovery to the target. */
async function findCandidates(
  options: ChoiceOptions,
  storage: Storage,
  more: readonly StoredBackupEntry[],
): Promise<StoredBackupEntry[]> {
  const { path: root } = options;
  if (options.until === "") {
    throw new TerminalError(`${root} is a Cluster's folder: set until, or give a backup's path`);
  }
  const until = parseRecoveryTargetText(options.until);
  const owners = "gtid" in until ? await findHistoriesWith(until.gtid, root, storage) : [];
  const candidates = listCandidates([...await listBackups(root, storage), ...more], until, owners);
  return withoutGtids(candidates, new GtidSet(options.gtids?.toLowerCase()));
}

function entriesOf(folder: string, manifest: Manifest): StoredBackupEntry[] {
  const { copiedAt: until, epoch, gtidExecuted: gtids } = manifest;
  return epoch === undefined ? [] : [{ folder, epoch, until, gtids }];
}

type Storage = {
  readonly store: ObjectStore;
  readonly keys: readonly EncryptionKey[];
  readonly signal: AbortSignal;
};

/** Returns the problem instead of an unusable manifest. */
async function readManifest(
  folder: string,
  { keys, signal, store }: Storage,
): Promise<{ manifest: Manifest; key: EncryptionKey | undefined } | string> {
  const data = await store.get(manifestObjectKey(folder), signal);
  if (data === undefined) return "its manifest is missing";
  const key = findManifestEncryptionKey(data, keys);
  return await decodeManifest(data, key ?? keys[0]).then(
    (manifest) => ({ manifest, key }),
    describeError,
  );
}

async function listBackups(root: string, storage: Storage): Promise<StoredBackupEntry[]> {
  const { signal, store } = storage;
  const read = async (folder: string): Promise<StoredBackupEntry[]> => {
    const entry = parseBackupCatalogEntry(
      await getObjectText(store, backupCatalogKey(folder), signal),
    );
    if (entry !== undefined) return [{ ...entry, folder }];
    // Stored data up to 0.2.0: there is no catalog.
    const opened = await readManifest(folder, storage);
    if (typeof opened === "string" || opened.manifest.volumeSnapshot !== undefined) return [];
    return entriesOf(folder, opened.manifest);
  };
  return (await requestEach(await store.folders(`${root}/backups/`, signal), read)).flat();
}

async function findHistoriesWith(
  gtid: string,
  root: string,
  { signal, store }: Storage,
): Promise<string[]> {
  const has = (gtids: string | undefined): boolean =>
    new GtidSet(gtids).contains(new GtidSet(gtid));
  const owners = [];
  for (const { epoch } of await listArchiveFolders(store, root, signal)) {
    const { head, logs } = await readArchiveIndex({ store, root, epoch }, signal);
    // Without a checkpoint's GTID set, only the logs' content can tell.
    const mayHave = head === undefined || !("gtids" in head) || has(head.gtids);
    if (mayHave && !has(logs[0]?.begin?.previous)) owners.push(epoch);
  }
  return owners;
}
