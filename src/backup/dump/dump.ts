// The command `backup dump`. It streams a logical backup of selected databases from a member into
// one object of the storage, without a temporary file.

import { createHash } from "node:crypto";
import type { BackupResult } from "../../api/backup/backup.ts";
import { cloudStorageOf } from "../../api/backup/storage-provider.ts";
import { formatTime } from "../../base/clock.ts";
import { TerminalError } from "../../base/errors.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { readScheduledEventStates } from "../../mysql/archive/event-states.ts";
import { dumpDatabases } from "../../mysql/dump/dump.ts";
import { withDumpSession } from "../../mysql/dump/session.ts";
import type { Session } from "../../mysql/session.ts";
import { StoreError } from "../../objectstore/object-store.ts";
import { type DonorOptions, findCaughtUpDonor } from "../create/catch-up.ts";
import { podOf } from "../create/donor.ts";
import { describeUploadSizeProblem } from "../create/read-back.ts";
import { decidePartBytes, packDump, splitIntoParts } from "./dump-object.ts";
import { dumpSessionsOn, withMemberSession } from "../group.ts";
import { openBackupStore, readBackupEncryptionKey, type StorageOptions } from "../storage.ts";

export type DumpOptions = StorageOptions & DonorOptions & {
  /** The object key of the dump. */
  readonly path: string;
  readonly databases: readonly string[];
  readonly encrypt?: boolean;
};

/** How long the initial storage check retries a request. Short, so that a bad setup fails early. */
const STORAGE_CHECK_TIMEOUT_MS = 20_000;
export const STORAGE_RETRY_TIMEOUT_MS = 600_000;

export async function storeDump(options: DumpOptions, signal: AbortSignal): Promise<BackupResult> {
  const { clock, databases, encrypt, log, path } = options;
  const key = encrypt ? await readBackupEncryptionKey(options) : undefined;
  if (encrypt && key === undefined) throw new TerminalError("the encryption key is not mounted");
  await checkStorageReachable(options, signal);
  const { donor, primary } = await findCaughtUpDonor(options);
  log.info("dumping", { from: donor.host, role: donor.role });
  const open = dumpSessionsOn(options, donor);
  // A secondary shows every event as disabled.
  const events = await withMemberSession(options, primary, readScheduledEventStates);
  const estimate = cloudStorageOf(options.storage)
    ? await withDumpSession(open, (session) => estimateBytes(session, databases), signal)
    : 0;
  const report = createProgressLogger({
    clock,
    log,
    activity: "dumping the databases",
    unit: "bytes",
  });
  const hash = createHash("sha256");
  let [bytes, storedBytes] = [0, 0];
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  const upload = async (chunks: AsyncGenerator<Buffer>): Promise<void> => {
    const text = observe(chunks, (chunk) => report(bytes += chunk.length));
    const packed = observe(packDump(text, key), (chunk) => {
      storedBytes += chunk.length;
      hash.update(chunk);
    });
    await store.putParts(
      path,
      splitIntoParts(packed, (at) => decidePartBytes(estimate, at)),
      signal,
    );
    const problem = await describeUploadSizeProblem(
      store,
      { key: path, bytes: storedBytes },
      signal,
    );
    if (problem === undefined) return;
    throw new StoreError(
      `the storage has lost uploaded data: ${problem}; check the storage and any proxy in front of it`,
    );
  };
  const { leftOut, warnings } = await dumpDatabases(open, {
    databases,
    allowsInexact: true,
    isEventEnabled: ({ name, schema }) =>
      events.some((one) => one.enabled && one.name === name && one.schema === schema),
    store: upload,
  }, signal);
  for (const warning of warnings) log.warn("the dump has a warning", { warning });
  return {
    location: path,
    instance: podOf(donor),
    donorChecked: true,
    version: donor.version,
    bytes,
    storedBytes,
    sha256: hash.digest("hex"),
    completedAt: formatTime(clock.now()),
    ...(leftOut.length > 0 && { leftOut: [...leftOut] }),
    ...(warnings.length > 0 && { warnings: [...warnings] }),
  };
}

async function* observe(
  chunks: AsyncIterable<Buffer>,
  see: (chunk: Buffer) => void,
): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    see(chunk);
    yield chunk;
  }
}

async function estimateBytes(session: Session, databases: readonly string[]): Promise<number> {
  await session.query("SET information_schema_stats_expiry = 0");
  const sql = `SELECT SUM(DATA_LENGTH) bytes FROM information_schema.TABLES
    WHERE TABLE_SCHEMA IN (${databases.map(() => "?").join()})`;
  return Number((await session.query(sql, databases))[0]?.bytes);
}

async function checkStorageReachable(options: DumpOptions, signal: AbortSignal): Promise<void> {
  await using store = openBackupStore(options, STORAGE_CHECK_TIMEOUT_MS);
  for await (const _ of store.list(options.path, signal)) break;
}
