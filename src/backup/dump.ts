// `backup dump` and `backup load`: SQL of some databases as one compressed object, the way the original operator made it.
// mysqldump and mysql do the work; nothing lies on a disk in between.

import { createHash } from "node:crypto";
import { pipeline as connect, Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip, createGzip } from "node:zlib";
import type { BackupResult } from "../api/backup/backup.ts";
import { formatTime } from "../base/clock.ts";
import { sha256 } from "../base/hash.ts";
import { startProgress } from "../base/progress.ts";
import { enablingStatements } from "../mysql/scheduled-events.ts";
import { type PipedProgram, startPiped } from "../mysql/pipe.ts";
import type { Endpoint } from "../mysql/shell/request.ts";
import { type ObjectStore, PART_BYTES, StoreError } from "../objectstore/object-store.ts";
import { chooseDonor, choosePrimary } from "./create/donor.ts";
import { assertWhole, CLOSING_LINE, DUMP_FLAGS, DumpTail, GtidFilter } from "./dump-text.ts";
import { findMember, type Group, withMember } from "./group.ts";
import { sizeProblem } from "./create/read-back.ts";
import { openStore, type StorageOptions } from "./storage.ts";

export type DumpOptions = StorageOptions & Group & {
  /** Key of the dump. */
  readonly path: string;
  readonly databases: readonly string[];
  /** Of the two programs, with the login. */
  readonly optionFile: string;
};

/** So soon it is said that a storage cannot be reached; later it may be away for as long as PATIENCE_MS. */
const CHECK_MS = 20_000;
const PATIENCE_MS = 600_000;
/** Views whose tables or columns are gone: by one of them mysqldump ends, and a load too. Others have the comment VIEW. */
const BROKEN_VIEWS_SQL =
  `SELECT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) name FROM information_schema.TABLES
  WHERE TABLE_TYPE = 'VIEW' AND TABLE_COMMENT <> 'VIEW' AND TABLE_SCHEMA IN `;
/** Enough for the line that says that it is over. */
const END_BYTES = 200;
const SLICE_BYTES = 64 * 1024;

/** @throws with what stood in the way */
export async function dumpDatabases(
  options: DumpOptions,
  signal: AbortSignal,
): Promise<BackupResult> {
  const { clock, databases, log, path } = options;
  await checkReach(options, signal);
  const { member, primary } = await findMember(options, (rows) => chooseDonor(rows));
  const readEvents = () =>
    withMember(options, primary, (session) => enablingStatements(session, databases));
  const before = await readEvents();
  log.info("dumping", { from: member.host, role: member.role });
  const broken = await withMember(options, member, async (session) => {
    const rows = await session.query(
      `${BROKEN_VIEWS_SQL} (${databases.map(() => "?").join()})`,
      databases,
    );
    return rows.map(({ name }) => String(name));
  });
  const ignored = broken.map((name) => `--ignore-table=${name}`);
  const program = run("mysqldump", options, {
    server: member,
    args: [...DUMP_FLAGS, ...ignored, "--databases", "--", ...databases],
  }, signal);
  let [bytes, storedBytes] = [0, 0];
  const hash = createHash("sha256");
  async function* text(): AsyncGenerator<Buffer> {
    const report = startProgress({ clock, log, activity: "dumping the databases", unit: "bytes" });
    // The end is held back, so that the closing line can stay the last one.
    let end: Buffer = Buffer.alloc(0);
    for await (const chunk of program.stdout as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      report(bytes);
      const data = Buffer.concat([end, chunk]);
      end = data.subarray(-END_BYTES);
      if (data.length > END_BYTES) yield data.subarray(0, -END_BYTES);
    }
    assertWhole(await program.end, end.toString("latin1"));
    // Only those that are surely in the dump, which was begun in between.
    const after = await readEvents();
    const events = before.filter((statement) => after.includes(statement));
    const closing = end.lastIndexOf(CLOSING_LINE);
    yield end.subarray(0, closing);
    yield Buffer.from(events.map((statement) => `${statement};\n`).join(""));
    yield end.subarray(closing);
  }
  const store = openStore(options, PATIENCE_MS);
  try {
    // An error reaches putParts() through the stream, so that it can discard its upload before the store is closed.
    const packed = connect(Readable.from(text()), createGzip({ level: 1 }), () => {});
    const count = (part: Buffer): void => {
      storedBytes += part.length;
      hash.update(part);
    };
    await store.putParts(path, inParts(packed, count), signal);
    const problem = await sizeProblem(store, { key: path, bytes: storedBytes }, signal);
    if (problem !== undefined) {
      throw new StoreError(
        `the storage does not have what it accepted: ${problem}; check the storage and any proxy in front of it`,
      );
    }
  } finally {
    await store.close();
  }
  return {
    ...{ location: path, instance: member.host.split(".")[0] ?? "", version: member.version },
    ...{ bytes, storedBytes, sha256: hash.digest("hex"), completedAt: formatTime(clock.now()) },
    ...(broken.length > 0 && { leftOut: broken }),
  };
}

async function checkReach(options: DumpOptions, signal: AbortSignal): Promise<void> {
  const store = openStore(options, CHECK_MS);
  try {
    for await (const _ of store.list(options.path, signal)) break;
  } finally {
    await store.close();
  }
}

async function* inParts(
  source: AsyncIterable<Buffer>,
  count: (part: Buffer) => void,
): AsyncGenerator<Buffer> {
  const part = Buffer.alloc(PART_BYTES);
  let length = 0;
  for await (const chunk of source) {
    for (let at = 0; at < chunk.length;) {
      const copied = chunk.copy(part, length, at);
      [at, length] = [at + copied, length + copied];
      if (length < PART_BYTES) continue;
      count(part);
      yield part;
      length = 0;
    }
  }
  count(part.subarray(0, length));
  yield part.subarray(0, length);
}

type LoadOptions = Omit<DumpOptions, "databases"> & {
  /** Of the stored object, as its Backup recorded it; "" for a dump of an earlier release. */
  readonly sha256?: string | undefined;
};

/** Runs the dump on the primary, over whatever is there. @throws with what stood in the way */
export async function loadDump(options: LoadOptions, signal: AbortSignal): Promise<void> {
  const store = openStore(options, PATIENCE_MS);
  try {
    const checked = await checkDump(options, store, signal);
    await runDump(options, sameParts(options, { store, checked }, signal), signal);
  } finally {
    await store.close();
  }
}

/** The stored object as it was checked: its size, and the SHA-256 of each part. */
type Checked = { readonly bytes: number; readonly hashes: readonly string[] };

/** Reads the whole dump once before any of it runs, because it drops each table before it fills it. */
async function checkDump(
  { clock, log, path, sha256: expected }: LoadOptions,
  store: ObjectStore,
  signal: AbortSignal,
): Promise<Checked> {
  log.info("checking", { path });
  const report = startProgress({ clock, log, activity: "checking the dump", unit: "bytes" });
  const hashes: string[] = [];
  const whole = createHash("sha256");
  let bytes = 0;
  async function* parts(): AsyncGenerator<Buffer> {
    for await (const part of partsOf(store, path, signal)) {
      hashes.push(sha256(part));
      whole.update(part);
      bytes += part.length;
      report(bytes);
      yield part;
    }
  }
  const refusal = (why: string): string =>
    `the dump at ${path} ${why}, so nothing was loaded: restore another Backup`;
  const tail = new DumpTail();
  try {
    await pipeline(parts(), createGunzip(), async (text: AsyncIterable<Buffer>) => {
      for await (const chunk of text) tail.push(chunk);
    });
  } catch (cause) {
    const isGzipError = cause instanceof Error && "code" in cause && /^Z_/.test(String(cause.code));
    throw isGzipError ? new Error(refusal(`is damaged (${cause.message})`)) : cause;
  }
  if (!tail.isComplete) {
    throw new Error(refusal(`is incomplete (it does not end with the line "${CLOSING_LINE}")`));
  }
  if (expected && whole.digest("hex") !== expected) {
    throw new Error(refusal("is not the one that its Backup stored (the SHA-256 differs)"));
  }
  return { bytes, hashes };
}

/** The parts again. @throws before it yields one that differs from what was checked */
async function* sameParts(
  { clock, log, path }: LoadOptions,
  { checked, store }: { readonly store: ObjectStore; readonly checked: Checked },
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const total = checked.bytes;
  const report = startProgress({ clock, log, activity: "loading the dump", unit: "bytes", total });
  for (const [index, hash] of checked.hashes.entries()) {
    const from = index * PART_BYTES;
    const part = await store.getPart(path, from, signal);
    if (part === undefined || sha256(part) !== hash) {
      throw new StoreError(`the dump at ${path} changed in the storage while it was loaded`);
    }
    // A whole part may take minutes to load.
    for (let at = 0; at < part.length; at += SLICE_BYTES) {
      report(from + at);
      yield part.subarray(at, at + SLICE_BYTES);
    }
  }
}

async function runDump(
  options: LoadOptions,
  parts: AsyncIterable<Buffer>,
  signal: AbortSignal,
): Promise<void> {
  const { member: primary } = await findMember(options, choosePrimary);
  options.log.info("loading", { path: options.path, into: primary.host });
  const program = run("mysql", options, {
    server: primary,
    // In this mode no line of a dump can be a command to the program.
    args: ["--binary-mode", "--skip-reconnect", "--max-allowed-packet=1G"],
  }, signal);
  program.stdout.resume();
  const sent = pipeline(Readable.from(parts), createGunzip(), withoutGtids, program.stdin);
  const failure = await sent.then(() => undefined, (error: unknown) => error);
  const { code, stderr } = await program.end;
  // Then mysql only complains about the half of a statement.
  if (failure instanceof StoreError) throw failure;
  // It ends at the first error, and then takes no more.
  if (code !== 0) throw new Error(stderr.trim() || "mysql was killed");
  if (failure !== undefined) throw failure;
}

async function* partsOf(
  store: ObjectStore,
  path: string,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  for (let from = 0;; from += PART_BYTES) {
    const part = await store.getPart(path, from, signal);
    if (part === undefined) throw new Error(`there is no dump at ${path}`);
    if (part.length > 0) yield part;
    if (part.length < PART_BYTES) return;
  }
}

async function* withoutGtids(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const filter = new GtidFilter();
  for await (const chunk of source) yield filter.push(chunk);
  yield filter.end();
}

function run(
  file: string,
  { env, optionFile }: Pick<DumpOptions, "env" | "optionFile">,
  { args, server }: { readonly args: readonly string[]; readonly server: Endpoint },
  signal: AbortSignal,
): PipedProgram {
  const place = [`--host=${server.host}`, `--port=${server.port}`, "--protocol=TCP"];
  return startPiped({
    file,
    args: [`--defaults-file=${optionFile}`, ...place, ...args],
    env: { PATH: env["PATH"] ?? "/usr/bin", LC_ALL: "C.UTF-8" },
  }, signal);
}
