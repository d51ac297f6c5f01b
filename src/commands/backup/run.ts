// Wires up `backup create`, `backup restore` and the other commands that run in Jobs. The result is
// written to the container's termination message, where the operator reads it, so these Jobs need
// no Kubernetes permissions.

import process from "node:process";
import { readFile, writeFile } from "node:fs/promises";
import { readPasswordFile } from "../../agent/init/init.ts";
import { issuedTlsDirectory } from "../../agent/init/server-certificate.ts";
import { findVerifyingCaFile, readSmallFile } from "../../agent/init/trust.ts";
import { parseAgentSettings } from "../../agent/settings.ts";
import { type JobFacts, renderJobResult } from "../../api/backup/job-result.ts";
import { instanceHost, MAX_MEMBERS } from "../../api/names.ts";
import { fitMessages, isBaseLocation, renderBackupResult } from "../../api/backup/backup.ts";
import {
  binlogReplayDirectory,
  dataDirectoryOn,
  RESTORED_BACKUP_INFO_FILE,
  TEMP_SERVER_ERRORS_FILE,
  TEMP_SERVER_EXIT_CODE_FILE,
} from "../../api/agent/pod-paths.ts";
import { parseRecoveryPoint, renderRecoveryPoint } from "../../api/backup/recovery-point.ts";
import { renderUndoReport, type UndoReport } from "../../api/backup/undo-report.ts";
import { DamagedCopyError } from "../../backup/create/check-pages.ts";
import { checkBackupStorageAccess, createBackup } from "../../backup/create/create.ts";
import { findLostBases } from "../../backup/dependents.ts";
import { storeDump } from "../../backup/dump/dump.ts";
import { withHold } from "../../backup/holds.ts";
import { loadDump } from "../../backup/dump/load-dump.ts";
import type { GroupConnectionOptions } from "../../backup/group.ts";
import { inspectBackup } from "../../backup/inspect.ts";
import { markBackup } from "../../backup/mark.ts";
import { formatChangesForPodLog, summarizeSearch } from "../../backup/archive/change-table.ts";
import { findChanges } from "../../backup/archive/changes.ts";
import { chooseBackup } from "../../backup/archive/choose-backup.ts";
import type { RestoreTargetServer } from "../../backup/preflight.ts";
import { replayLogs } from "../../backup/archive/replay.ts";
import { BeyondArchiveError } from "../../backup/archive/target.ts";
import { runUndoJob } from "../../backup/undo/job.ts";
import { removeBackup } from "../../backup/remove.ts";
import { restoreBackup, type RestoreOptions } from "../../backup/restore.ts";
import type { TemporaryServer } from "../../backup/scratch-server.ts";
import { openBackupStore, readEncryptionKeysFromSecret } from "../../backup/storage.ts";
import type { Clock } from "../../base/clock.ts";
import { describeError, TerminalError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { Secret } from "../../base/secret.ts";
import { isWarning } from "../../mysql/dump/error.ts";
import { type BackupCommandConfig, type CopyCommandConfig, OPERATOR_VERSION } from "../config.ts";
import { failureCauseFromLog } from "../../controllers/pod-problem.ts";
import type { Login } from "../../mysql/session.ts";

export type BackupOptions = BackupCommandConfig & {
  readonly env: Readonly<Record<string, string | undefined>>;
};
export type Deps = { readonly log: Logger; readonly clock: Clock };
type Reports = {
  readonly note: (facts: JobFacts) => void;
  readonly reportDeletion: () => Promise<void>;
};
/** The options that `backup copy` has too. */
type JobOptions = Pick<BackupOptions, keyof BackupOptions & keyof CopyCommandConfig>;

/**
 * Error text is truncated to this length to fit in the container's termination message. If that
 * message were too long, the kubelet would drop its beginning.
 */
const MAX_ERROR_LENGTH = 2_000;

const STORAGE_RETRY_TIMEOUT_MS = 60_000;

const SUBCOMMANDS = {
  check,
  choose,
  search,
  create,
  restore,
  replay,
  undo,
  remove,
  mark,
  inspect,
  "find-lost": findLost,
  dump,
  load,
};

/**
 * Runs one `backup` subcommand, and writes its result or its error to the result file.
 * @throws the error of a failed subcommand, after writing it
 */
export async function runBackupSubcommand(
  verb: keyof typeof SUBCOMMANDS,
  options: BackupOptions,
  deps: Deps,
  signal: AbortSignal,
): Promise<void> {
  const all = { ...options, ...deps };
  await writeJobResult(
    all,
    (reports) => SUBCOMMANDS[verb]({ ...all, ...reports }, signal),
  );
}

/** Runs `work`, and writes its result or its error to the result file. */
export async function writeJobResult(
  options: JobOptions & Deps,
  work: (reports: Reports) => Promise<string | void>,
): Promise<void> {
  let facts: JobFacts | undefined;
  const writeResult = (text: string) => writeFile(options.resultFile, renderJobResult(facts, text));
  // A restore calls this before it deletes the volume's previous data. The notice goes into the
  // result file at once, so the operator learns of the deletion even if this process is killed.
  const reportDeletion = (): Promise<void> => {
    facts = { data: "deleted" };
    return writeResult("");
  };
  try {
    await writeResult(await work({ reportDeletion, note: (known) => facts = known }) ?? "");
  } catch (thrown) {
    const isCauseKnown = thrown instanceof DamagedCopyError;
    const error = isCauseKnown ? thrown : await readTemporaryServerError(options) ?? thrown;
    if (error !== thrown) {
      options.log.warn("the temporary mysqld exited", { err: describeError(thrown) });
    }
    if (error instanceof TerminalError) {
      // `kubectl mysql undo` reads this field.
      options.log.info("the request is refused", {
        isBeyondArchive: error instanceof BeyondArchiveError,
      });
    }
    await writeResult(describeError(error).slice(0, MAX_ERROR_LENGTH));
    throw error;
  }
}

/**
 * Returns the error that this Pod's temporary mysqld logged before it exited. Returns undefined if
 * that mysqld has not failed or has logged no error.
 */
async function readTemporaryServerError(
  { runDirectory }: JobOptions,
): Promise<Error | undefined> {
  const read = (name: string) => readFile(`${runDirectory}/${name}`, "utf8").catch(() => "");
  const code = (await read(TEMP_SERVER_EXIT_CODE_FILE)).trim();
  // Read the first three log lines, because an InnoDB error can span three: the first has the
  // operating system's error, and the third names the affected file.
  const errors = (await read(TEMP_SERVER_ERRORS_FILE)).split("\n").slice(0, 3);
  const cause = errors.map(failureCauseFromLog).join(" ").trim().replace(/\.$/, "");
  if (code === "" || code === "0" || cause === "") return undefined;
  const message = `mysqld cannot run on the backup's data and exited with code ${code}: ${cause}`;
  // mysqld exits with code 1 on an error that a retry cannot fix. Any other code means a crash or a
  // signal, so a retry may work.
  return code === "1" ? new TerminalError(message) : new Error(message);
}

async function check(options: BackupOptions & Deps, signal: AbortSignal): Promise<void> {
  await checkBackupStorageAccess({ ...options, attempt: attemptIdOf(options) }, signal);
}

/**
 * Returns the ID of this backup attempt: the first 8 characters of the Pod's UID. A Job starts a
 * new Pod for each attempt.
 */
const attemptIdOf = ({ podUid }: BackupOptions): string => podUid.slice(0, 8);

async function restore(
  options: BackupOptions & Deps & Pick<RestoreOptions, "reportDeletion">,
  signal: AbortSignal,
): Promise<string> {
  const target = options.nextStep === "Replay" ? await readTargetServer(options) : undefined;
  const isContinued = options.until !== "" || target !== undefined;
  await withHold(options, () => restoreBackup({ ...options, target }, signal), { isContinued });
  return isContinued ? "" : await readRecoveryPoint(options);
}

async function choose(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  return await chooseBackup({ ...options, target: await readTargetServer(options) }, signal);
}

/** The list is too long for a termination message, so `kubectl mysql changes` reads the Pod's log. */
async function search(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  const keys = await readEncryptionKeysFromSecret(options.encryptionDirectory);
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  const found = await findChanges({ ...options, keys, store, root: options.path }, signal);
  const text = formatChangesForPodLog(found, options.json);
  await new Promise((written) => process.stdout.write(text, written));
  return JSON.stringify(summarizeSearch(found));
}

/** Reads the server version and options from the same configuration files that the members use. */
async function readTargetServer(options: BackupOptions): Promise<RestoreTargetServer> {
  const settings = await readFile(`${options.configDirectory}/cluster.json`, "utf8");
  return {
    version: parseAgentSettings(settings).serverVersion,
    optionFile: await readFile(`${options.runDirectory}/my.cnf`, "utf8"),
  };
}

/**
 * Reads the point in time that the restored data corresponds to (the recovery point). The restore
 * has saved it in a file on the volume.
 */
async function readRecoveryPoint({ volumeDirectory }: BackupOptions): Promise<string> {
  const point = parseRecoveryPoint(
    await readFile(`${volumeDirectory}/${RESTORED_BACKUP_INFO_FILE}`, "utf8"),
  );
  return point === undefined ? "" : renderRecoveryPoint(point);
}

async function replay(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  const dataDirectory = binlogReplayDirectory(options.volumeDirectory);
  const server = await temporaryServerOf(options);
  return renderRecoveryPoint(
    await withHold(options, () => replayLogs({ ...options, ...server, dataDirectory }, signal)),
  );
}

async function undo(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  const job = {
    ...options,
    ...await temporaryServerOf(options),
    ...await readGroupAccess(options),
    dataDirectory: binlogReplayDirectory(options.volumeDirectory),
    answerFile: `${options.runDirectory}/answer`,
    print: (report: UndoReport) =>
      new Promise<void>((written) =>
        process.stdout.write(renderUndoReport(report), () => written())
      ),
  };
  return await withHold(options, () => runUndoJob(job, signal));
}

async function dump(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  return renderBackupResult(
    await storeDump({ ...options, ...await readGroupAccess(options) }, signal),
  );
}

async function load(options: BackupOptions & Deps & Reports, signal: AbortSignal): Promise<string> {
  options.note({ data: "untouched" });
  const onLoading = (): void => options.note({ data: "changed" });
  const notes = await loadDump(
    { ...options, ...await readGroupAccess(options), onLoading },
    signal,
  );
  const warnings = notes.filter(isWarning);
  options.note({ data: "changed", hasWarning: warnings.length > 0 });
  return fitMessages([...new Set([...warnings, ...notes])]).join("\n");
}

async function remove(options: BackupOptions & Deps, signal: AbortSignal): Promise<void> {
  await removeBackup({ ...options, ...await readGroupAccess(options) }, signal);
}

async function mark(options: BackupOptions & Deps, signal: AbortSignal): Promise<void> {
  const { distrust, path: location } = options;
  if (distrust === null) throw new TerminalError("backup mark needs --distrust");
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  await markBackup(store, { ...distrust, location }, signal);
}

async function inspect(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  const keys = await readEncryptionKeysFromSecret(options.encryptionDirectory);
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  return JSON.stringify(await inspectBackup(store, { ...options, keys }, signal));
}

async function findLost(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  await using store = openBackupStore(options, STORAGE_RETRY_TIMEOUT_MS);
  const bases = options.path.split(",");
  return JSON.stringify(await findLostBases(store, bases, signal));
}

async function readGroupAccess(
  options: BackupOptions,
): Promise<Pick<GroupConnectionOptions, "login" | "members">> {
  return { login: await rootLogin(options), members: memberEndpointsOf(options) };
}

export function memberEndpointsOf(options: JobOptions): GroupConnectionOptions["members"] {
  const { clusterDomain: domain, clusterName, podNamespace: namespace, port } = options;
  return Array.from({ length: MAX_MEMBERS }, (_, ordinal) => ({
    host: instanceHost({ clusterName, ordinal, namespace, domain }),
    port,
  }));
}

async function create(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  const { base, podNamespace: namespace } = options;
  const job = {
    ...options,
    ...await temporaryServerOf(options),
    ...await readGroupAccess(options),
    namespace,
    attempt: attemptIdOf(options),
    dataDirectory: dataDirectoryOn(options.volumeDirectory),
    madeBy: OPERATOR_VERSION,
    checkTables: options.verify === "Check",
  };
  const work = () => createBackup(job, signal);
  return renderBackupResult(
    isBaseLocation(base) ? await withHold({ ...options, path: base }, work) : await work(),
  );
}

/**
 * Returns the address and login of the temporary mysqld in this Job's Pod, and a function that
 * reads its exit code. The mysqld container writes that code to a file when mysqld exits.
 */
export async function temporaryServerOf(options: JobOptions & Deps): Promise<TemporaryServer> {
  const { clock, port, runDirectory } = options;
  return {
    clock,
    server: { host: "127.0.0.1", port },
    login: await rootLogin(options),
    exitCode: () =>
      readFile(`${runDirectory}/${TEMP_SERVER_EXIT_CODE_FILE}`, "utf8")
        .then((code) => code.trim(), () => undefined),
  };
}

export async function rootLogin(options: JobOptions): Promise<Login> {
  // The temporary mysqld keeps the certificate that it got when the Pod started.
  const initial = readSmallFile(`${issuedTlsDirectory(options)}/ca.crt`);
  return {
    user: "root",
    password: new Secret(await readPasswordFile(options.rootPasswordFile)),
    // Each connection reads the file again, because a Job can outlast a replacement of the CA.
    get ca(): string | undefined {
      const file = findVerifyingCaFile(options);
      return file && readSmallFile(file) + initial;
    },
  };
}
