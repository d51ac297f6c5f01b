// The second Job of a snapshot Backup. A temporary server recovers a copy of the snapshot, as a
// restore would. The manifest is stored only if the copy has every transaction that the member had
// before, and none that the group lacks.

import { statfs } from "node:fs/promises";
import { binlogReplayDirectory, DATA_MARK_FILES } from "../../api/agent/pod-paths.ts";
import type { BackupResult } from "../../api/backup/backup.ts";
import { manifestObjectKey } from "../../api/backup/log-archive.ts";
import { formatTime } from "../../base/clock.ts";
import { TerminalError } from "../../base/errors.ts";
import { sameJson } from "../../base/json.ts";
import { readScheduledEventStates } from "../../mysql/archive/event-states.ts";
import { waitForExecutedGtids } from "../../mysql/replication/applier.ts";
import { describeGtidSet, GtidSet } from "../../mysql/replication/gtid.ts";
import { exists } from "../../objectstore/folder.ts";
import { confirmDonorNumbering, reportDamagedCopy } from "../create/catch-up.ts";
import { checkAllPages, DamagedCopyError } from "../create/check-pages.ts";
import { finishCopy, readScheduledEventsFromPrimary } from "../create/clone.ts";
import {
  type CreateBackupOptions,
  describeCopy,
  removeOtherAttempts,
  toBackupResult,
} from "../create/create.ts";
import { choosePrimary, podOf } from "../create/donor.ts";
import { putAndReadBack } from "../create/read-back.ts";
import { findMember, withMemberSession } from "../group.ts";
import { encodeManifest, type Manifest, SNAPSHOT_FORMAT } from "../manifest.ts";
import { fetchManifest, type RestoreOptions } from "../restore.ts";
import { stopTemporaryServer, waitForTemporaryServer } from "../scratch-server.ts";
import { openBackupStore, readBackupEncryptionKey } from "../storage.ts";
import { type DonorRecord, readDataIdentity, readDonorRecord } from "./donor.ts";
import { assertFilesExist, hasDataOfServer, removeMemberFiles, takeOverVolume } from "./volume.ts";

/** `path` is the backup's folder. */
type ProofOptions = CreateBackupOptions & {
  readonly volumeDirectory: string;
  readonly snapshotName: string;
  /** The snapshot has no write made after this time. */
  readonly takenAt: string;
};

const STORAGE_RETRY_TIMEOUT_MS = 600_000;
const PRIMARY_CATCH_UP_SECONDS = 50;

/** `backup restore --next-step Proof` */
export async function prepareProof(options: RestoreOptions, signal: AbortSignal): Promise<void> {
  const { path, volumeDirectory: volume } = options;
  const { donor, identity } = await readDonorRecord(options, signal);
  if (!await hasDataOfServer(volume, identity.serverUuid)) {
    throw new TerminalError(`the snapshot does not have the data that ${podOf(donor)} had before`);
  }
  await takeOverVolume(volume, path);
  const dataDirectory = binlogReplayDirectory(volume);
  for (const name of Object.values(DATA_MARK_FILES)) {
    if (!await exists(`${dataDirectory}/${name}`)) continue;
    throw new TerminalError(`the agent of ${podOf(donor)} had marked its data with ${name}`);
  }
  await removeMemberFiles(dataDirectory);
}

/** `backup prove`. Reports the manifest of an earlier attempt if there is one. */
export async function proveSnapshot(
  options: ProofOptions,
  signal: AbortSignal,
): Promise<BackupResult> {
  const { path: folder } = options;
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  if (await store.get(manifestObjectKey(folder), signal) === undefined) {
    const manifest = await recoverCopy(options, signal).catch(async (error: unknown) => {
      if (error instanceof DamagedCopyError) await reportDamagedCopy(options, error.donor);
      throw error;
    });
    const data = await encodeManifest(manifest, await readBackupEncryptionKey(options));
    await putAndReadBack(store, { key: manifestObjectKey(folder), data }, signal);
  }
  const path = folder.slice(0, folder.lastIndexOf("-"));
  await removeOtherAttempts(store, { ...options, path, folder }, signal);
  return toBackupResult(folder, (await fetchManifest(options, signal)).manifest);
}

async function recoverCopy(options: ProofOptions, signal: AbortSignal): Promise<Manifest> {
  const { checkTables, clock, dataDirectory, log, snapshotName: name, takenAt: at } = options;
  const record = await readDonorRecord(options, signal);
  const { donor, events: before, identity: { serverUuid, serverVersion }, systemZone } = record;
  await confirmDonor(options, record);
  const after = await readScheduledEventsFromPrimary(options, record.primary, signal);
  log.info("starting a server on the snapshot");
  using session = await waitForTemporaryServer(options, signal);
  const copy = await finishCopy(session, options, { ...record, before, after }, signal);
  const missing = new GtidSet(record.gtids).minus(new GtidSet(copy.gtidExecuted));
  if (missing.size > 0) {
    throw new TerminalError(
      `the snapshot lacks the transactions ${describeGtidSet(String(missing))}, which ` +
        `${podOf(donor)} had committed. Do not use this storage's snapshots`,
    );
  }
  await confirmHistory(options, copy.gtidExecuted);
  const events = [...await readScheduledEventStates(session)];
  await stopTemporaryServer(session, options, signal);
  await assertFilesExist(dataDirectory, copy.files);
  const uncheckedPages = checkTables ? await checkAllPages(dataDirectory, copy) : undefined;
  const { bfree, blocks, bsize } = await statfs(options.volumeDirectory);
  const bytes = (blocks - bfree) * bsize;
  const completeUntil = formatTime(record.completeUntil);
  return {
    ...describeCopy(options, { ...copy, at, completeUntil, serverVersion, systemZone }),
    format: SNAPSHOT_FORMAT,
    volumeSnapshot: { name, serverUuid, bytes, events, isChecked: checkTables },
    uncheckedPages,
    completedAt: formatTime(clock.now()),
    chunkBytes: 1,
    folders: [],
    files: [],
    chunks: [],
  };
}

/** Only a clone repairs a wrong numbering, so one that is right now was right in the snapshot. */
async function confirmDonor(options: ProofOptions, record: DonorRecord): Promise<void> {
  await confirmDonorNumbering(options, record);
  const { donor, identity } = record;
  if (!sameJson(await withMemberSession(options, donor, readDataIdentity), identity)) {
    throw new TerminalError(`the data of ${podOf(donor)} was replaced or upgraded meanwhile`);
  }
}

async function confirmHistory(options: ProofOptions, gtids: string): Promise<void> {
  const { member } = await findMember(options, choosePrimary);
  const hasAll = await withMemberSession(
    options,
    member,
    (session) => waitForExecutedGtids(session, gtids, PRIMARY_CATCH_UP_SECONDS),
  );
  if (!hasAll) throw new Error(`the snapshot has transactions that ${podOf(member)} lacks`);
}
