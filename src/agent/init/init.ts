// `agent init`: writes the files of one instance into the memory volumes, before any server runs. The same
// input gives the same files, so that running it again, also after an interruption, changes nothing.
// Files with a password are readable by the Pod's user only and are replaced whole.

import { existsSync, readFileSync } from "node:fs";
import { chmod, mkdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { AGENT_USER } from "../../api/names.ts";
import type { PreviousData } from "../../api/backup/restore.ts";
import { parseVersion, seriesOf } from "../../api/cluster/version.ts";
import type { Logger } from "../../base/log.ts";
import { decodeText } from "../../base/text.ts";
import {
  passwordIn,
  renderAgentSql,
  renderInitSql,
  renderOptionFile,
  renderTakeOverSql,
} from "../../mysql/accounts/accounts.ts";
import {
  type InstancePlace,
  type MyCnf,
  ownSettings,
  renderMyCnf,
} from "../../mysql/config/my-cnf.ts";
import {
  dataDirectory,
  FIRST_START,
  renderInitializeScript,
  renderServerScript,
} from "./scripts.ts";
import { type AgentSettings, type Identity, ownEndpoint } from "../settings.ts";

export type InitOptions = {
  readonly identity: Identity;
  readonly settings: AgentSettings;
  readonly runDirectory: string;
  readonly agentDirectory?: string;
  readonly volumeDirectory: string;
  readonly temporaryDirectory: string;
  readonly userConfigFiles: readonly string[];
  readonly rootPasswordFile: string;
  readonly agentPasswordFile: string;
  readonly tlsDirectory: string;
  /** "", or the Restore with which the group begins. */
  readonly restoreUid?: string;
  /** "", or the group that it has ended. */
  readonly endedGroup?: string;
  readonly previousData?: PreviousData;
  readonly log: Logger;
};

/** What of my.cnf the version that wrote it sets by itself. */
export const OWN_SETTINGS = "own.cnf";

const INIT_SQL = "init.sql";
const TAKE_OVER_SQL = "take-over.sql";

/** Writes all files. @throws when a mounted file is missing or a password cannot be used */
export async function initialise(options: InitOptions): Promise<void> {
  const { identity, log, runDirectory, settings } = options;
  // Also on the shared volume, for an earlier agent that a rollback of the operator puts into this Pod.
  for (const directory of [runDirectory, agentDirectoryOf(options)]) {
    await mkdir(`${directory}/shell`, { recursive: true });
  }
  const [rootPassword, agentPassword] = await Promise.all([
    readPassword(options.rootPasswordFile),
    readPassword(options.agentPasswordFile),
  ]);
  const myCnf = await renderServerFile(options);
  for (const { line, message } of myCnf.ignored) {
    log.warn("server setting ignored", { ...(line !== undefined && { line }), reason: message });
  }
  const mark = {
    cluster: `${identity.namespace}/${identity.clusterName}`,
    clusterUid: settings.clusterUid,
    pod: identity.podName,
    restoreUid: options.restoreUid ?? "",
    endedGroup: options.endedGroup ?? "",
    previousData: options.previousData ?? "Keep",
  };
  const accounts = {
    rootPassword,
    agentUser: AGENT_USER,
    agentPassword,
    clusterUid: settings.clusterUid,
  };
  const caFile = trustedFile(options);
  const files: (readonly [name: string, text: string, mode: number])[] = [
    ["my.cnf", myCnf.text, 0o644],
    [OWN_SETTINGS, ownSettings(), 0o644],
    ["initialize.cnf", (await renderServerFile(options, true)).text, 0o644],
    ["initialize.sh", renderInitializeScript(options, mark), 0o755],
    ["mysqld.sh", renderServerScript(options), 0o755],
    [INIT_SQL, renderInitSql(accounts), 0o600],
    [TAKE_OVER_SQL, renderTakeOverSql(accounts), 0o600],
    [FIRST_START, renderAgentSql(accounts), 0o600],
  ];
  for (const [name, text, mode] of files) await replaceFile(`${runDirectory}/${name}`, text, mode);
  if (caFile !== undefined) {
    await replaceFile(caFile, await readFile(`${options.tlsDirectory}/ca.crt`, "utf8"), 0o644);
  }
  await writeClientFile(options, agentPassword);
  log.info("instance files written", {
    directory: runDirectory,
    files: files.map(([name]) => name),
  });
}

/**
 * Once the agent has logged in with this password: later starts of mysqld restore its account with
 * it. The files of the init container are removed; in Pods of earlier versions they hold passwords.
 */
export async function prepareLaterStarts(
  { runDirectory, settings: { clusterUid } }: ClientPlace,
  agentPassword: string,
): Promise<void> {
  const sql = renderAgentSql({ agentUser: AGENT_USER, agentPassword, clusterUid }, "later");
  await replaceFile(`${runDirectory}/${FIRST_START}`, sql, 0o600);
  for (const name of [INIT_SQL, TAKE_OVER_SQL]) {
    await rm(`${runDirectory}/${name}`, { force: true });
  }
}

type Directories = Pick<InitOptions, "runDirectory" | "agentDirectory">;
type ClientPlace = Directories & Pick<InitOptions, "settings">;

/** Where the agent keeps its own files. A Pod of an earlier version has only the shared volume. */
export function agentDirectoryOf({ agentDirectory, runDirectory }: Directories): string {
  return agentDirectory !== undefined && existsSync(agentDirectory) ? agentDirectory : runDirectory;
}

/** By which mysqladmin and MySQL Shell log in. */
export async function writeClientFile(place: ClientPlace, password: string): Promise<void> {
  const text = renderOptionFile({ user: AGENT_USER, password, caFile: trustedFile(place) });
  await replaceFile(clientFile(agentDirectoryOf(place)), text, 0o600);
}

export function clientFile(agentDirectory: string): string {
  return `${agentDirectory}/client.cnf`;
}

function trustedFile(place: ClientPlace): string | undefined {
  return place.settings.tls ? authoritiesFile(agentDirectoryOf(place)) : undefined;
}

/** The authorities that the agent and MySQL Shell trust; tasks/certificates.ts keeps them. */
export function authoritiesFile(agentDirectory: string): string {
  return `${agentDirectory}/authorities.crt`;
}

type ServerFileOptions = Omit<
  InitOptions,
  "rootPasswordFile" | "agentPasswordFile" | "restoreUid" | "endedGroup" | "previousData" | "log"
>;

/** The server's option file by what is mounted now. */
export async function renderServerFile(
  options: ServerFileOptions,
  initialize = false,
): Promise<MyCnf> {
  const userText = (await Promise.all(options.userConfigFiles.map(readOptional))).join("\n");
  const { mysqld } = options.settings;
  return renderMyCnf({ place: placeOf(options), userText, mysqld, initialize });
}

function placeOf(options: ServerFileOptions): InstancePlace {
  const { identity, settings } = options;
  const version = parseVersion(settings.serverVersion);
  return {
    series: version === undefined ? "" : seriesOf(version),
    serverId: settings.baseServerId + identity.ordinal,
    reportHost: ownEndpoint(identity).host,
    port: ownEndpoint(identity).port,
    dataDirectory: dataDirectory(options),
    runDirectory: options.runDirectory,
    temporaryDirectory: options.temporaryDirectory,
    tlsDirectory: settings.tls ? options.tlsDirectory : undefined,
    unreachableMajorityTimeoutSeconds: settings.groupReplication.unreachableMajorityTimeoutSeconds,
  };
}

/** A mounted password; the line break that an editor leaves at the end is not part of it. */
export async function readPassword(file: string): Promise<string> {
  // A Secret is in memory: four trips to another thread would cost more than the reading.
  const text = passwordIn(readFileSync(file, "utf8"));
  if (text === "") throw new Error(`Cannot use the password in ${file}: it is empty`);
  return text;
}

/** "" if there is no such file. @throws when it cannot be read */
export async function readOptional(file: string): Promise<string> {
  try {
    return decodeText(await readFile(file));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw error;
  }
}

/** Nobody sees half of it. */
export async function replaceFile(
  file: string,
  text: string | Buffer,
  mode: number,
): Promise<void> {
  const temporary = `${file}.new`;
  await writeFile(temporary, text, { mode });
  await chmod(temporary, mode); // the mode above does not count for a file left by an interrupted run
  await rename(temporary, file);
}
