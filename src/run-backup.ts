// `backup create`, `restore` and the others, put together. What came of it is the termination message of the container, where
// the operator reads it: the program needs no rights in Kubernetes.

import { readFile, writeFile } from "node:fs/promises";
import { readPassword } from "./agent/init/init.ts";
import { instanceHost, MAX_MEMBERS } from "./api/names.ts";
import { renderBackupResult } from "./api/backup.ts";
import { dataDirectoryOn, replayingDirectory, RESTORED, SCRATCH_ENDED } from "./api/places.ts";
import { parseRecoveryPoint, renderRecoveryPoint } from "./api/recovery-point.ts";
import { checkStorage, createBackup } from "./backup/create.ts";
import { dumpDatabases, loadDump } from "./backup/dump.ts";
import type { Group } from "./backup/group.ts";
import { replayLogs } from "./backup/replay.ts";
import { removeBackup } from "./backup/remove.ts";
import { restoreBackup } from "./backup/restore.ts";
import type { ScratchServer } from "./backup/scratch-server.ts";
import type { Clock } from "./base/clock.ts";
import { describeError } from "./base/errors.ts";
import type { Logger } from "./base/log.ts";
import { Secret } from "./base/secret.ts";
import { type BackupConfig, VERSION } from "./config.ts";
import { renderOptionFile } from "./mysql/accounts.ts";
import type { Login } from "./mysql/session.ts";

export type BackupOptions = BackupConfig & {
  readonly env: Readonly<Record<string, string | undefined>>;
};
type Deps = { readonly log: Logger; readonly clock: Clock };

const VERBS = { check, create, restore, replay, remove, dump, load };

/** @throws with what stood in the way, which is also written to the result's file */
export async function runBackup(
  verb: keyof typeof VERBS,
  options: BackupOptions,
  deps: Deps,
  signal: AbortSignal,
): Promise<void> {
  try {
    const text = await VERBS[verb]({ ...options, ...deps }, signal);
    await writeFile(options.resultFile, text ?? "");
  } catch (error) {
    await writeFile(options.resultFile, describeError(error));
    throw error;
  }
}

async function check(options: BackupOptions & Deps, signal: AbortSignal): Promise<void> {
  await checkStorage({ ...options, attempt: attemptOf(options) }, signal);
}

/** Each Pod is a try of its own. */
const attemptOf = ({ podUid }: BackupOptions): string => podUid.slice(0, 8);

async function restore(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  await restoreBackup(options, signal);
  return options.until === "" ? await restoredPoint(options) : "";
}

/** From the volume's record, which has no time if an older version wrote it. */
async function restoredPoint({ volumeDirectory }: BackupOptions): Promise<string> {
  const point = parseRecoveryPoint(await readFile(`${volumeDirectory}/${RESTORED}`, "utf8"));
  return point === undefined ? "" : renderRecoveryPoint(point);
}

async function replay(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  const dataDirectory = replayingDirectory(options.volumeDirectory);
  await replayLogs({ ...options, ...await scratchServer(options), dataDirectory }, signal);
  return await restoredPoint(options);
}

async function dump(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  return renderBackupResult(await dumpDatabases(await withPrograms(options), signal));
}

async function load(options: BackupOptions & Deps, signal: AbortSignal): Promise<void> {
  await loadDump(await withPrograms(options), signal);
}

async function remove(options: BackupOptions & Deps, signal: AbortSignal): Promise<void> {
  await removeBackup({ ...options, ...await groupOf(options) }, signal);
}

/** With what mysqldump and mysql need: the file lies in memory. */
async function withPrograms(options: BackupOptions & Deps) {
  const group = await groupOf(options);
  const { ca, password, user } = group.login;
  const optionFile = `${options.runDirectory}/root.cnf`;
  const text = renderOptionFile({
    ...{ user, password: password.reveal() },
    ...(ca !== undefined && { caFile: caFile(options) }),
  });
  await writeFile(optionFile, text, { mode: 0o600 });
  return { ...options, ...group, optionFile };
}

async function groupOf(options: BackupOptions): Promise<Pick<Group, "login" | "members">> {
  const { clusterDomain: domain, clusterName, podNamespace: namespace, port } = options;
  return {
    login: await rootLogin(options),
    members: Array.from({ length: MAX_MEMBERS }, (_, ordinal) => ({
      host: instanceHost({ clusterName, ordinal, namespace, domain }),
      port,
    })),
  };
}

async function create(options: BackupOptions & Deps, signal: AbortSignal): Promise<string> {
  const { podNamespace: namespace } = options;
  const result = await createBackup({
    ...options,
    ...await scratchServer(options),
    ...await groupOf(options),
    namespace,
    attempt: attemptOf(options),
    dataDirectory: dataDirectoryOn(options.volumeDirectory),
    madeBy: VERSION,
    checkTables: options.verify === "Check",
  }, signal);
  return renderBackupResult(result);
}

/** The one beside this program, whose container says when it has ended. */
async function scratchServer(options: BackupOptions & Deps): Promise<ScratchServer> {
  const { clock, port, runDirectory } = options;
  return {
    clock,
    server: { host: "127.0.0.1", port },
    login: await rootLogin(options),
    exitCode: () =>
      readFile(`${runDirectory}/${SCRATCH_ENDED}`, "utf8")
        .then((code) => code.trim(), () => undefined),
  };
}

const caFile = ({ tlsDirectory }: BackupOptions): string => `${tlsDirectory}/ca.crt`;

async function rootLogin(options: BackupOptions): Promise<Login> {
  const ca = await readFile(caFile(options), "utf8").catch(() => undefined);
  return { user: "root", password: new Secret(await readPassword(options.rootPasswordFile)), ca };
}
