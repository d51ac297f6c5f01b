// `backup extract`: turns a physical backup into a plain data directory and binary logs, or a dump
// into an SQL file.
//
// All files are written to the folder OUTPUT/incomplete first, and moved to OUTPUT once they are
// verified. The data directory is moved last, so the output of a failed or killed run cannot be
// mistaken for a complete extraction.

import { randomBytes } from "node:crypto";
import { chmod, mkdir, open, readdir, rename, rm, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isDumpPath } from "../../api/backup/backup.ts";
import { type BackupVerdict, withDistrustWarning } from "../../api/backup/distrust.ts";
import { manifestObjectKey, storageRootOfBackup } from "../../api/backup/log-archive.ts";
import { admitBackup } from "../../archive/distrust.ts";
import { type Clock, formatExactTime } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { createProgressLogger } from "../../base/progress.ts";
import { syncFolder } from "../../objectstore/folder.ts";
import { CompletenessCheck } from "../../mysql/dump/check/completeness.ts";
import { DumpError } from "../../mysql/dump/error.ts";
import { readItems } from "../../mysql/dump/source/decode.ts";
import { relayLogName } from "../archive/apply-logs.ts";
import { downloadParts, unpackDump } from "../dump/dump-object.ts";
import { downloadArchivedLogs, type DownloadedLogs } from "../archive/download-logs.ts";
import { backupRecoveryPointTime, deriveBackupTimeWarning, type Manifest } from "../manifest.ts";
import { downloadDataDirectory } from "../download.ts";
import { parseRecoveryTargetText } from "../archive/target.ts";
import { type CliBackupStorage, resolveLocalPath } from "./access.ts";
import {
  type BackupExtractionResult,
  BINARY_LOGS_FOLDER,
  DATA_FOLDER,
  DUMP_FILE,
  renderDumpLoadCommands,
  renderExtractionSummary,
  renderServerOptionAndInitFiles,
  renderServerStartCommands,
} from "./instructions.ts";
import { decryptAndParseManifest } from "./open-manifest.ts";
import { renderLogReplaySqlFiles } from "../archive/replay-sql.ts";

export type ExtractBackupOptions = CliBackupStorage & {
  readonly location: string;
  /**
   * A path prefix in the storage. It is prepended to `location` unless `location` already has it.
   */
  readonly prefix: string;
  readonly output: string;
  /**
   * The recovery target: a time, a GTID or "latest". "" extracts the backup without binary logs.
   */
  readonly until: string;
  /** Extra options for the mysqld that will replay the binary logs. */
  readonly replaySettings: readonly string[];
  readonly clock: Clock;
  readonly log: Logger;
};

type StagedExtraction = ExtractBackupOptions & {
  readonly staging: string;
  readonly doubt: BackupVerdict | undefined;
};

const STAGING_FOLDER = "incomplete";
/** Entries that a file system or a file manager creates in an otherwise empty folder. */
const IGNORED_ENTRIES = ["lost+found", ".DS_Store"];

/**
 * Runs the command `backup extract`.
 * @throws on any failure. If the recovery target cannot be reached, the error names the last
 * restorable time.
 */
export async function extractBackup(
  options: ExtractBackupOptions,
  signal: AbortSignal,
): Promise<BackupExtractionResult> {
  const { prefix } = options;
  const hasPrefix = prefix === "" || options.location.startsWith(`${prefix}/`);
  const location = hasPrefix ? options.location : `${prefix}/${options.location}`;
  const output = resolveLocalPath(options.output);
  const staging = join(output, STAGING_FOLDER);
  await mkdir(output, { recursive: true, mode: 0o700 });
  const [existing] = (await readdir(output)).filter((name) => !IGNORED_ENTRIES.includes(name));
  if (existing !== undefined) {
    throw new Error(
      `${output} is not empty (it holds ${existing}), and nothing is overwritten: choose another --output`,
    );
  }
  await mkdir(staging, { mode: 0o700 }); // fails if a concurrent run has just created it
  try {
    const extract = isDumpPath(location) ? extractDump : extractPhysical;
    const doubt = await admitBackup(options.store, location, signal);
    const extraction = await extract({ ...options, doubt, location, output, staging }, signal);
    await moveToOutput(staging, output);
    return extraction;
  } catch (error) {
    // Retry the removal, because an unfinished download may still be writing files.
    await rm(staging, { recursive: true, force: true, maxRetries: 5 });
    throw error;
  }
}

async function moveToOutput(staging: string, output: string): Promise<void> {
  const names = await readdir(staging);
  const taken = (await readdir(output)).find((name) => names.includes(name));
  if (taken !== undefined) {
    throw new Error(
      `${
        join(output, taken)
      } was created by another process during the extraction, and nothing is overwritten`,
    );
  }
  for (const name of names.sort((a, b) => Number(a === DATA_FOLDER) - Number(b === DATA_FOLDER))) {
    await rename(join(staging, name), join(output, name));
  }
  await rmdir(staging);
  await syncFolder(output);
}

async function extractPhysical(
  job: StagedExtraction,
  signal: AbortSignal,
): Promise<BackupExtractionResult> {
  const { clock, keys, location, log, output, replaySettings, staging, store } = job;
  const data = await store.get(manifestObjectKey(location), signal);
  if (data === undefined) {
    throw new Error(
      `there is no complete backup at ${location}: run "backup list" to see the locations`,
    );
  }
  const opened = await decryptAndParseManifest(data, keys);
  if (opened.state === "unreadable") {
    throw new Error(`cannot use the backup at ${location}: ${opened.problem}`);
  }
  if (opened.state === "locked" ? opened.isSnapshot : opened.manifest.volumeSnapshot) {
    throw new Error(
      `the backup at ${location} is a volume snapshot, whose data is not in this storage: extract ` +
        "an uploaded backup, or name its Backup in spec.initFrom.backup of a new Cluster",
    );
  }
  if (opened.state === "locked") {
    const which = keys.length === 0 ? "" : " with another key";
    throw new Error(`the backup at ${location} is encrypted${which}: add its key to --key-file`);
  }
  const { key, manifest } = opened;
  // Fetch the logs first, so that an unreachable target is rejected before the long download.
  const plan = job.until === "" ? undefined : await extractLogs(job, manifest, signal);
  log.info("downloading the backup", { location, chunks: manifest.chunks.length });
  const place = { store, folder: location, key, clock, log };
  await downloadDataDirectory(join(staging, DATA_FOLDER), manifest, place, signal);
  await chmod(join(staging, DATA_FOLDER), 0o700);
  const logs = plan?.count ?? 0;
  const extraction: BackupExtractionResult = {
    type: "physical",
    location,
    output,
    serverVersion: manifest.serverVersion,
    warning: withDistrustWarning(plan ?? deriveBackupTimeWarning(manifest), job.doubt).warning,
    time: formatExactTime(plan?.time ?? Date.parse(backupRecoveryPointTime(manifest))),
    gtidExecuted: plan === undefined ? manifest.gtidExecuted : String(plan.target),
    logs,
    commands: renderServerStartCommands(output, { hasLogs: logs > 0 }),
  };
  // The prefix "Aa1-" makes the random password satisfy every validate_password policy.
  const password = `Aa1-${randomBytes(18).toString("hex")}`;
  const files = {
    ...renderServerOptionAndInitFiles(manifest, { password, replaySettings }),
    ...(plan !== undefined && logs > 0 && renderLogReplaySqlFiles(plan)),
    "README.txt": `${renderExtractionSummary(extraction)}\n`,
  };
  for (const [name, text] of Object.entries(files)) {
    await writeFile(join(staging, name), text, { flag: "wx", mode: 0o600, flush: true });
  }
  return extraction;
}

async function extractLogs(
  job: StagedExtraction,
  backup: Manifest,
  signal: AbortSignal,
): Promise<DownloadedLogs> {
  const until = parseRecoveryTargetText(job.until);
  const folder = join(job.staging, BINARY_LOGS_FOLDER);
  await mkdir(folder, { mode: 0o700 });
  const fileOf = (number: number): string => join(folder, relayLogName(number));
  job.log.info("reading archived binary logs", { until: job.until });
  const plan = await downloadArchivedLogs(
    { ...job, root: storageRootOfBackup(job.location), backup, until, fileOf },
    signal,
  );
  if (plan.count === 0) {
    await rmdir(folder);
    return plan;
  }
  const names = Array.from({ length: plan.count }, (_, at) => relayLogName(at + 1));
  const index = relayLogName(1).replace(/\d+$/, "index");
  await writeFile(join(folder, index), names.map((name) => `./${name}\n`).join(""));
  for (const name of [...names, index]) {
    const file = await open(join(folder, name), "r+");
    await file.datasync().finally(() => file.close());
  }
  await syncFolder(folder);
  return plan;
}

async function extractDump(
  job: StagedExtraction,
  signal: AbortSignal,
): Promise<BackupExtractionResult> {
  const { clock, location, log, output, staging, store, until } = job;
  if (until !== "") throw new Error("binary logs cannot be applied to a dump: leave out --until");
  const report = createProgressLogger({
    clock,
    log,
    activity: "downloading the dump",
    unit: "bytes",
  });
  const file = await open(join(staging, DUMP_FILE), "wx", 0o600);
  async function* save(): AsyncGenerator<Buffer> {
    let bytes = 0;
    for await (
      const chunk of unpackDump(downloadParts(store, location, signal), location, job.keys)
    ) {
      await file.writeFile(chunk);
      report(bytes += chunk.length);
      yield chunk;
    }
  }
  try {
    const completeness = new CompletenessCheck("required");
    for await (const items of readItems(save())) for (const item of items) completeness.push(item);
    completeness.end();
    await file.datasync();
  } catch (cause) {
    throw cause instanceof DumpError
      ? new Error(`cannot use ${location}: ${cause.message}`)
      : cause;
  } finally {
    await file.close();
  }
  const commands = renderDumpLoadCommands(output);
  return { type: "dump", location, output, commands, ...withDistrustWarning({}, job.doubt) };
}
