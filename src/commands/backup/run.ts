// Wires up `backup create`, `backup restore` and the other commands that run in Jobs. The result is
// written to the container's termination message, where the operator reads it, so these Jobs need
// no Kubernetes permissions.

import process from "node:process";
import { readFile } from "node:fs/promises";
import { readPasswordFile } from "../../agent/init/init.ts";
import { issuedTlsDirectory } from "../../agent/init/server-certificate.ts";
import { findVerifyingCaFile, readSmallFile } from "../../agent/init/trust.ts";
import { parseAgentSettings } from "../../agent/settings.ts";
import { instanceHost, MAX_MEMBERS } from "../../api/names.ts";
import { fitMessages, isBaseLocation, renderBackupResult } from "../../api/backup/backup.ts";
import {
  binlogReplayDirectory,
  dataDirectoryOn,
  RESTORED_BACKUP_INFO_FILE,
  TEMP_SERVER_EXIT_CODE_FILE,
} from "../../api/agent/pod-paths.ts";
import { parseRecoveryPoint, renderRecoveryPoint } from "../../api/backup/recovery-point.ts";
import { renderUndoReport, type UndoReport } from "../../api/backup/undo-report.ts";
import {
  checkBackupStorageAccess,
  createBackup,
  type CreateBackupOptions,
} from "../../backup/create/create.ts";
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
import { runUndoJob } from "../../backup/undo/job.ts";
import { removeBackup } from "../../backup/remove.ts";
import { restoreBackup, type RestoreOptions } from "../../backup/restore.ts";
import type { TemporaryServer } from "../../backup/scratch-server.ts";
import { openBackupStore, readEncryptionKeysFromSecret } from "../../backup/storage.ts";
import { chooseSnapshotDonor } from "../../backup/volume-snapshot/donor.ts";
import { prepareProof, proveSnapshot } from "../../backup/volume-snapshot/prove.ts";
import { chooseSnapshotOrUpload, restoreSnapshot } from "../../backup/volume-snapshot/restore.ts";
import type { Clock } from "../../base/clock.ts";
import { TerminalError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { Secret } from "../../base/secret.ts";
import { isWarning } from "../../mysql/dump/error.ts";
import { type BackupCommandConfig, type CopyCommandConfig, OPERATOR_VERSION } from "../config.ts";
import type { Login } from "../../mysql/session.ts";
import { type Reports, writeJobResult } from "./result-file.ts";

export type BackupOptions = BackupCommandConfig & {
  readonly env: Readonly<Record<string, string | undefined>>;
};
export type Deps = { readonly log: Logger; readonly clock: Clock };
/** The options that `backup copy` has too. */
type JobOptions = Pick<BackupOptions, keyof BackupOptions & keyof CopyCommandConfig>;

const STORAGE_RETRY_TIMEOUT_MS = 60_000;

const SUBCOMMANDS = {
  check,
  choose,
  search,
  create,
  "choose-donor": chooseDonor,
  prove,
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
): Promise<string | void> {
  if (options.nextStep === "Proof") return await prepareProof(options, signal);
  const fill = options.snapshot === "" ? restoreBackup : restoreSnapshot;
  const target = options.nextStep === "Replay" ? await readTargetServer(options) : undefined;
  const isContinued = options.until !== "" || target !== undefined;
  await withHold(options, () => fill({ ...options, target }, signal), { isContinued });
  return isContinued ? "" : await readRecoveryPoint(options);
}

async function choose(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  const pick = options.snapshot === "" ? chooseBackup : chooseSnapshotOrUpload;
  return await pick({ ...options, target: await readTargetServer(options) }, signal);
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
  const { base } = options;
  const job = await readBackupJob(options, dataDirectoryOn(options.volumeDirectory));
  const work = () => createBackup(job, signal);
  return renderBackupResult(
    isBaseLocation(base) ? await withHold({ ...options, path: base }, work) : await work(),
  );
}

async function chooseDonor(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  return JSON.stringify(await chooseSnapshotDonor(await readBackupJob(options, ""), signal));
}

async function prove(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  const job = await readBackupJob(options, binlogReplayDirectory(options.volumeDirectory));
  return renderBackupResult(await proveSnapshot({ ...options, ...job }, signal));
}

async function readBackupJob(
  options: BackupOptions & Deps,
  dataDirectory: string,
): Promise<CreateBackupOptions> {
  return {
    ...options,
    ...await temporaryServerOf(options),
    ...await readGroupAccess(options),
    namespace: options.podNamespace,
    attempt: attemptIdOf(options),
    dataDirectory,
    madeBy: OPERATOR_VERSION,
    checkTables: options.verify === "Check",
  };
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
