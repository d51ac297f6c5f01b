// The command `backup dump`. It stores a logical backup of selected databases as one gzip object, in
// the format of oracle/mysql-operator. The SQL is streamed from mysqldump, without a temporary file.

import { createHash } from "node:crypto";
import { pipeline as connect, Readable } from "node:stream";
import { createGzip } from "node:zlib";
import type { BackupResult } from "../api/backup/backup.ts";
import { formatTime } from "../base/clock.ts";
import { createProgressLogger } from "../base/progress.ts";
import { LOSSY_COLUMNS_SQL } from "../mysql/dump/lossy-columns.ts";
import { MYSQLDUMP_FLAGS } from "../mysql/dump/mysqldump-flags.ts";
import { buildStatementsToEnableEvents } from "../mysql/scheduled-events.ts";
import { spawnStreamingProcess, type StreamingProcess } from "../mysql/pipe.ts";
import type { Endpoint } from "../mysql/shell/request.ts";
import { MULTIPART_PART_BYTES, StoreError } from "../objectstore/object-store.ts";
import { type DonorOptions, findCaughtUpDonor } from "./create/catch-up.ts";
import { podOf } from "./create/donor.ts";
import { assertDumpComplete, DUMP_COMPLETED_LINE } from "./dump-text.ts";
import { withMemberSession } from "./group.ts";
import { describeUploadSizeProblem } from "./create/read-back.ts";
import { openBackupStore, type StorageOptions } from "./storage.ts";

export type DumpOptions = StorageOptions & DonorOptions & {
  /** The object key of the dump. */
  readonly path: string;
  readonly databases: readonly string[];
  /** The option file with the credentials for mysqldump and mysql. */
  readonly optionFile: string;
};

/** How long the initial storage check retries a request. Short, so that a bad setup fails early. */
const STORAGE_CHECK_TIMEOUT_MS = 20_000;
export const STORAGE_RETRY_TIMEOUT_MS = 600_000;
/**
 * Selects broken views, which refer to tables or columns that no longer exist. Such a view makes
 * mysqldump or the load fail. For a valid view, TABLE_COMMENT is "VIEW".
 */
const BROKEN_VIEWS_SQL =
  `SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) name FROM information_schema.TABLES
  WHERE TABLE_TYPE = 'VIEW' AND TABLE_COMMENT <> 'VIEW'`;
/**
 * How many bytes at the end of the dump are held back until mysqldump exits. The number must be
 * large enough to cover mysqldump's final "Dump completed" line.
 */
const DUMP_TAIL_BYTES = 200;

/** `backup dump`: streams a dump from a member to the storage. */
export async function dumpDatabases(
  options: DumpOptions,
  signal: AbortSignal,
): Promise<BackupResult> {
  const { clock, databases, log, path } = options;
  await checkStorageReachable(options, signal);
  const { donor: member, primary } = await findCaughtUpDonor(options);
  const readEvents = () =>
    withMemberSession(
      options,
      primary,
      (session) => buildStatementsToEnableEvents(session, databases),
    );
  const before = await readEvents();
  log.info("dumping", { from: member.host, role: member.role });
  const broken = await queryNames(BROKEN_VIEWS_SQL, member, options);
  const lossyColumns = await queryNames(LOSSY_COLUMNS_SQL, member, options);
  const ignored = broken.map((name) => `--ignore-table=${name}`);
  const program = startClient("mysqldump", options, {
    server: member,
    args: [...MYSQLDUMP_FLAGS, ...ignored, "--databases", "--", ...databases],
  }, signal);
  let bytes = 0;
  let storedBytes = 0;
  const hash = createHash("sha256");
  async function* text(): AsyncGenerator<Buffer> {
    const report = createProgressLogger({
      clock,
      log,
      activity: "dumping the databases",
      unit: "bytes",
    });
    // Hold back the last bytes of the dump. Statements that enable the scheduled events are
    // inserted there below, just before mysqldump's final "Dump completed" line.
    let end: Buffer = Buffer.alloc(0);
    for await (const chunk of program.stdout as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      report(bytes);
      const data = Buffer.concat([end, chunk]);
      end = data.subarray(-DUMP_TAIL_BYTES);
      if (data.length > DUMP_TAIL_BYTES) yield data.subarray(0, -DUMP_TAIL_BYTES);
    }
    assertDumpComplete(await program.end, end.toString("latin1"));
    // A secondary dumps every scheduled event as disabled, so append ALTER EVENT ... ENABLE
    // statements. Do so only for events that were enabled on the primary both before and after the
    // dump. Any other event may be missing from the dump, and enabling it would fail the load.
    const after = await readEvents();
    const events = before.filter((statement) => after.includes(statement));
    const closing = end.lastIndexOf(DUMP_COMPLETED_LINE);
    yield end.subarray(0, closing);
    yield Buffer.from(events.map((statement) => `${statement};\n`).join(""));
    yield end.subarray(closing);
  }
  const store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  try {
    // The empty callback ignores stream errors on purpose. putParts() gets the same errors when it
    // reads the stream, and then aborts its upload while the store is still open.
    const packed = connect(Readable.from(text()), createGzip({ level: 1 }), () => {});
    const count = (part: Buffer): void => {
      storedBytes += part.length;
      hash.update(part);
    };
    await store.putParts(path, splitIntoParts(packed, count), signal);
    const problem = await describeUploadSizeProblem(
      store,
      { key: path, bytes: storedBytes },
      signal,
    );
    if (problem !== undefined) {
      throw new StoreError(
        `the storage has lost uploaded data: ${problem}; check the storage and any proxy in front of it`,
      );
    }
  } finally {
    await store.close();
  }
  return {
    location: path,
    instance: podOf(member),
    donorChecked: true,
    version: member.version,
    bytes,
    storedBytes,
    sha256: hash.digest("hex"),
    completedAt: formatTime(clock.now()),
    ...(broken.length > 0 && { leftOut: broken }),
    ...(lossyColumns.length > 0 && { lossyColumns }),
  };
}

/** Runs a query on information_schema for the dumped databases only. */
function queryNames(sql: string, member: Endpoint, options: DumpOptions): Promise<string[]> {
  const { databases } = options;
  return withMemberSession(options, member, async (session) => {
    const list = databases.map(() => "?").join();
    const rows = await session.query(`${sql} AND TABLE_SCHEMA IN (${list})`, databases);
    return rows.map(({ name }) => String(name));
  });
}

async function checkStorageReachable(options: DumpOptions, signal: AbortSignal): Promise<void> {
  const store = openBackupStore(options, STORAGE_CHECK_TIMEOUT_MS);
  try {
    for await (const _ of store.list(options.path, signal)) break;
  } finally {
    await store.close();
  }
}

async function* splitIntoParts(
  source: AsyncIterable<Buffer>,
  count: (part: Buffer) => void,
): AsyncGenerator<Buffer> {
  const part = Buffer.alloc(MULTIPART_PART_BYTES);
  let length = 0;
  for await (const chunk of source) {
    for (let at = 0; at < chunk.length;) {
      const copied = chunk.copy(part, length, at);
      at += copied;
      length += copied;
      if (length < MULTIPART_PART_BYTES) continue;
      count(part);
      yield part;
      length = 0;
    }
  }
  count(part.subarray(0, length));
  yield part.subarray(0, length);
}

/** Starts mysql or mysqldump, connected to a member. */
export function startClient(
  file: string,
  { env, optionFile }: Pick<DumpOptions, "env" | "optionFile">,
  { args, server }: { readonly args: readonly string[]; readonly server: Endpoint },
  signal: AbortSignal,
): StreamingProcess {
  const connectionArgs = [`--host=${server.host}`, `--port=${server.port}`, "--protocol=TCP"];
  return spawnStreamingProcess({
    file,
    args: [`--defaults-file=${optionFile}`, ...connectionArgs, ...args],
    env: { PATH: env["PATH"] ?? "/usr/bin", LC_ALL: "C.UTF-8" },
  }, signal);
}
