// The command `backup load`. It checks a logical backup, loads it through the primary, and waits
// until the other members have applied it.

import { createHash } from "node:crypto";
import { describeDistrust } from "../../api/backup/distrust.ts";
import type { DatabaseRename } from "../../api/backup/restore.ts";
import { admitBackup } from "../../archive/distrust.ts";
import { describeError } from "../../base/errors.ts";
import { sha256 } from "../../base/hash.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { checkDump, type CheckedDump, type CheckOptions } from "../../mysql/dump/check/check.ts";
import { readLosses } from "../../mysql/dump/check/discards.ts";
import { DumpError, WARNING_TAG } from "../../mysql/dump/error.ts";
import { confirmLoad, loadCheckedDump } from "../../mysql/dump/load.ts";
import { describeNames } from "../../mysql/dump/rewrite/report.ts";
import { withDumpSession } from "../../mysql/dump/session.ts";
import { readItems } from "../../mysql/dump/source/decode.ts";
import type { Session } from "../../mysql/session.ts";
import { type ObjectStore, StoreError } from "../../objectstore/object-store.ts";
import { choosePrimary, podOf } from "../create/donor.ts";
import { downloadParts, unpackDump } from "./dump-object.ts";
import { type DumpOptions, STORAGE_RETRY_TIMEOUT_MS } from "./dump.ts";
import { assertWritable, dumpSessionsOn, findMember } from "../group.ts";
import { openBackupStore, readEncryptionKeysFromSecret } from "../storage.ts";

type LoadOptions = Omit<DumpOptions, "databases"> & {
  /** The dump's SHA-256, as recorded in its Backup. Stored data up to 0.2.0: none is recorded. */
  readonly sha256?: string | undefined;
  readonly rename?: readonly DatabaseRename[];
  /** Called before the first statement that can change data. */
  readonly onLoading?: () => void;
};

/** A part can take minutes to load, so progress is counted in slices. */
const SLICE_BYTES = 64 * 1024;
const NO_CHECKSUMS =
  `${WARNING_TAG}an earlier release made this dump with mysqldump, which records no ` +
  "checksums, rounds FLOAT values and loses the types inside JSON.";

/** Replaces the tables that the dump contains. Returns what the user should know about the result. */
export async function loadDump(options: LoadOptions, signal: AbortSignal): Promise<string[]> {
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  const { log, path, rename = [] } = options;
  const keys = await readEncryptionKeysFromSecret(options.encryptionDirectory);
  const download = createDownloader(store, options, signal);
  const read = (activity: string): ReturnType<typeof readItems> =>
    readItems(unpackDump(download(activity), path, keys));
  const rules: CheckOptions = {
    closingLine: "required",
    missingDefiner: "keep",
    renames: new Map(rename.map(({ from, to }) => [from, to])),
  };
  const refuse = (error: unknown): never => {
    throw new Error(`nothing was loaded from ${path}: ${describeError(error)}`);
  };
  const doubt = await admitBackup(store, path, signal).catch(refuse);
  const { member: primary } = await findMember(options, choosePrimary).catch(refuse);
  const open = dumpSessionsOn(options, primary);
  log.info("checking", { path });
  const checked = await withDumpSession(
    open,
    (session) => checkDump(session, read("checking the dump"), rules),
    signal,
  )
    .catch(refuse);
  if (checked.obstacles.length > 0) refuse(new DumpError(checked.obstacles.join(" ")));
  await assertWritable(options, primary);
  const isCopy = rename.length > 0;
  if (isCopy) {
    await withDumpSession(open, (session) => refuseLosses(session, checked), signal).catch(refuse);
  }

  options.onLoading?.();
  log.info("loading", { path, into: primary.host });
  const report = await loadCheckedDump(
    open,
    read("loading the dump"),
    { ...rules, ...checked, failsAtEnd: true, mayDiscard: isCopy ? new Set() : undefined },
    signal,
  );
  const notes = [...doubt ? [`${WARNING_TAG}${describeDistrust(doubt)}.`] : [], ...report.notes];
  if (report.verified > 0) notes.push(`Tables that match their checksums: ${report.verified}.`);
  else if (checked.checksummed.size === 0 && checked.hasRows) notes.push(NO_CHECKSUMS);
  if (checked.kept.length > 0) {
    notes.push(`Kept ${describeNames(checked.kept)}, which the dump lacks.`);
  }
  for (const note of [...notes, ...report.failures]) log.info("the load has a note", { note });
  if (report.failures.length > 0) {
    throw new DumpError(`the load ran to its end, but: ${report.failures.join(" ")}`);
  }
  try {
    const { online } = await findMember(options, choosePrimary);
    const members = online.map((one) => ({ name: podOf(one), open: dumpSessionsOn(options, one) }));
    await confirmLoad(members, report.gtids, signal);
  } catch (error) {
    log.warn("the load is not confirmed", { err: error });
    notes.push(
      `${WARNING_TAG}not every member has confirmed the load; see the Cluster's conditions.`,
    );
  }
  return notes;
}

async function refuseLosses(session: Session, { discards }: CheckedDump): Promise<void> {
  const tables = [...(await readLosses(session, discards)).keys()];
  if (tables.length === 0) return;
  throw new DumpError(
    `spec.rename replaces no table that has rows, but these do: ${describeNames(tables)}. Choose ` +
      "another name, or drop the database if it is only a copy, such as a failed Restore leaves",
  );
}

/** Returns a function that downloads the dump. The second download must equal the first. */
function createDownloader(
  store: ObjectStore,
  { clock, log, path, sha256: expected }: LoadOptions,
  signal: AbortSignal,
): (activity: string) => AsyncGenerator<Buffer> {
  const hashes: string[] = [];
  let total: number | undefined;
  return async function* (activity) {
    const report = createProgressLogger({ clock, log, activity, unit: "bytes", total });
    const whole = createHash("sha256");
    let [index, bytes] = [0, 0];
    for await (const part of downloadParts(store, path, signal)) {
      const hash = sha256(part);
      if (hash !== (hashes[index++] ??= hash)) {
        throw new StoreError(`the dump at ${path} changed in the storage while it was loaded`);
      }
      whole.update(part);
      for (let at = 0; at < part.length; at += SLICE_BYTES) {
        report(bytes + at);
        yield part.subarray(at, at + SLICE_BYTES);
      }
      bytes += part.length;
    }
    total = bytes;
    if (expected && whole.digest("hex") !== expected) {
      throw new DumpError("the dump is not the one that its Backup stored (the SHA-256 differs)");
    }
  };
}
