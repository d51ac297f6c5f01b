// The command `backup load`. It checks a logical backup, and then streams it into mysql on the primary.

import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { NOTHING_WAS_LOADED } from "../api/backup/restore.ts";
import { sha256 } from "../base/hash.ts";
import { createProgressLogger } from "../base/progress.ts";
import { DumpError } from "../mysql/dump/statement-reader.ts";
import type { StatementSizeCheck } from "../mysql/dump/statement-size.ts";
import type { Endpoint } from "../mysql/shell/request.ts";
import { MULTIPART_PART_BYTES, type ObjectStore, StoreError } from "../objectstore/object-store.ts";
import { choosePrimary } from "./create/donor.ts";
import { DUMP_COMPLETED_LINE, DumpEndCheck, DumpLoadFilter } from "./dump-text.ts";
import { type DumpOptions, startClient, STORAGE_RETRY_TIMEOUT_MS } from "./dump.ts";
import { assertWritable, findMember, withMemberSession } from "./group.ts";
import { openBackupStore } from "./storage.ts";

const PROGRESS_SLICE_BYTES = 64 * 1024;

type LoadOptions = Omit<DumpOptions, "databases"> & {
  /**
   * The dump's SHA-256, as recorded in its Backup. It is empty if the dump was made by an earlier
   * operator release, which recorded no hash.
   */
  readonly sha256?: string | undefined;
};

/** `backup load`: runs the dump on the primary, replacing the tables that it contains. */
export async function loadDump(options: LoadOptions, signal: AbortSignal): Promise<void> {
  const store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  try {
    const checked = await checkDump(options, store, signal);
    const primary = await findPrimaryFor(checked, options);
    const parts = readVerifiedParts(options, { store, checked }, signal);
    await pipeDumpToPrimary(options, { parts, primary }, signal);
  } finally {
    await store.close();
  }
}

/** The size of a verified dump, and the SHA-256 of each of its downloaded parts. */
type VerifiedDump = {
  readonly bytes: number;
  readonly hashes: readonly string[];
  readonly sizes: StatementSizeCheck;
};

/**
 * Verifies the entire dump before any of its statements run. A dump drops each table before
 * refilling it, so loading a damaged dump would lose data.
 */
async function checkDump(
  { clock, log, path, sha256: expected }: LoadOptions,
  store: ObjectStore,
  signal: AbortSignal,
): Promise<VerifiedDump> {
  log.info("checking", { path });
  const report = createProgressLogger({ clock, log, activity: "checking the dump", unit: "bytes" });
  const hashes: string[] = [];
  const totalHash = createHash("sha256");
  let bytes = 0;
  async function* parts(): AsyncGenerator<Buffer> {
    for await (const part of downloadParts(store, path, signal)) {
      hashes.push(sha256(part));
      totalHash.update(part);
      bytes += part.length;
      report(bytes);
      yield part;
    }
  }
  const refusal = (why: string): string =>
    `the dump at ${path} ${why}, so ${NOTHING_WAS_LOADED}: restore another Backup`;
  const ending = new DumpEndCheck();
  try {
    await pipeline(parts(), createGunzip(), async (text: AsyncIterable<Buffer>) => {
      for await (const chunk of text) ending.push(chunk);
    });
  } catch (cause) {
    const isGzipError = cause instanceof Error && "code" in cause && /^Z_/.test(String(cause.code));
    const isDamaged = isGzipError || cause instanceof DumpError;
    throw isDamaged ? new Error(refusal(`is damaged (${cause.message})`)) : cause;
  }
  if (!ending.end()) {
    throw new Error(
      refusal(`is incomplete (it does not end with the line "${DUMP_COMPLETED_LINE}")`),
    );
  }
  if (expected && totalHash.digest("hex") !== expected) {
    throw new Error(refusal("is not the one that its Backup stored (the SHA-256 differs)"));
  }
  return { bytes, hashes, sizes: ending.sizes };
}

/**
 * Downloads the dump a second time, part by part.
 * @throws if a part has changed since `checkDump` verified it
 */
async function* readVerifiedParts(
  { clock, log, path }: LoadOptions,
  { checked, store }: { readonly store: ObjectStore; readonly checked: VerifiedDump },
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const total = checked.bytes;
  const report = createProgressLogger({
    clock,
    log,
    activity: "loading the dump",
    unit: "bytes",
    total,
  });
  for (const [index, hash] of checked.hashes.entries()) {
    const from = index * MULTIPART_PART_BYTES;
    const part = await store.getPart(path, from, signal);
    if (part === undefined || sha256(part) !== hash) {
      throw new StoreError(`the dump at ${path} changed in the storage while it was loaded`);
    }
    // Yield each part in small slices and report progress per slice, because mysql may take minutes
    // to load one part.
    for (let at = 0; at < part.length; at += PROGRESS_SLICE_BYTES) {
      report(from + at);
      yield part.subarray(at, at + PROGRESS_SLICE_BYTES);
    }
  }
}

/** @throws unless the primary can load the whole dump */
async function findPrimaryFor({ sizes }: VerifiedDump, options: LoadOptions): Promise<Endpoint> {
  const { member: primary } = await findMember(options, choosePrimary);
  await assertWritable(options, primary);
  const [row] = await withMemberSession(
    options,
    primary,
    (session) => session.query("SELECT @@max_allowed_packet bytes"),
  );
  const problem = sizes.describeProblem(Number(row?.bytes));
  if (problem !== undefined) throw new Error(`${NOTHING_WAS_LOADED}, because ${problem}`);
  return primary;
}

async function pipeDumpToPrimary(
  options: LoadOptions,
  { parts, primary }: { readonly parts: AsyncIterable<Buffer>; readonly primary: Endpoint },
  signal: AbortSignal,
): Promise<void> {
  options.log.info("loading", { path: options.path, into: primary.host });
  const program = startClient("mysql", options, {
    server: primary,
    // With --binary-mode, no line of a dump is interpreted as a command of the mysql client.
    args: ["--binary-mode", "--skip-reconnect", "--max-allowed-packet=1G"],
  }, signal);
  program.stdout.resume();
  const sent = pipeline(Readable.from(parts), createGunzip(), filterForLoad, program.stdin);
  const failure = await sent.then(() => undefined, (error: unknown) => error);
  const { code, stderr } = await program.end;
  // Prefer the storage error to mysql's error, which would only mention a truncated statement.
  if (failure instanceof StoreError) throw failure;
  // The mysql client exits at its first error, which also breaks the pipe. Report the client's
  // message, because the broken pipe is only a consequence.
  if (code !== 0) throw new Error(stderr.trim() || "mysql was killed");
  if (failure !== undefined) throw failure;
}

async function* downloadParts(
  store: ObjectStore,
  path: string,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  for (let from = 0;; from += MULTIPART_PART_BYTES) {
    const part = await store.getPart(path, from, signal);
    if (part === undefined) throw new Error(`there is no dump at ${path}`);
    if (part.length > 0) yield part;
    if (part.length < MULTIPART_PART_BYTES) return;
  }
}

async function* filterForLoad(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const filter = new DumpLoadFilter();
  for await (const chunk of source) yield filter.push(chunk);
  yield filter.end();
}
