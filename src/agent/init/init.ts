// `agent init`: writes an instance's files into the Pod's memory volumes before mysqld starts. The
// same input gives the same files, so it is safe to run again, even after an interruption. Files
// with a password are readable only by the Pod's user. All files are replaced atomically.

import { readFileSync } from "node:fs";
import { mkdir, readFile, rm } from "node:fs/promises";
import { AGENT_USER } from "../../api/names.ts";
import type { PreviousDataPolicy } from "../../api/backup/restore.ts";
import { parseVersion, seriesOf } from "../../api/cluster/version.ts";
import type { Logger } from "../../base/log.ts";
import { passwordFromSecret } from "../../base/secret.ts";
import {
  renderAgentSql,
  renderInitSql,
  renderOptionFile,
  renderRestoredAccountsSql,
} from "../../mysql/accounts/accounts.ts";
import {
  type InstanceConfig,
  type RenderedMyCnf,
  renderMyCnf,
  renderMyCnfWithoutUserSettings,
  type UserMysqldSettings,
} from "../../mysql/config/my-cnf.ts";
import { readOptionalFile, replaceFile } from "./files.ts";
import {
  previousMyCnfName,
  readPreviousSettings,
  SYNTAX_ERRORS_FILE,
} from "./previous-settings.ts";
import { renderWithdrawalSql, RESTORED_SQL_FILE } from "./restored-accounts.ts";
import { dataDirectoryPath, renderDataDirectoryInitScript } from "./scripts.ts";
import { issuedTlsDirectory } from "./server-certificate.ts";
import { findMountedCa, findVerifyingCaFile, type TrustPlace } from "./trust.ts";
import {
  renderMysqldWrapperScript,
  START_OPTIONS_FILE,
  STARTUP_SQL_FILE,
} from "./wrapper-script.ts";
import { type AgentSettings, type Identity, ownEndpoint } from "../settings.ts";

export type AgentInitOptions = {
  readonly identity: Identity;
  readonly settings: AgentSettings;
  readonly runDirectory: string;
  /** For the agent's own files, which mysqld cannot read. */
  readonly agentDirectory: string;
  readonly volumeDirectory: string;
  readonly temporaryDirectory: string;
  readonly userConfigFiles: readonly string[];
  /** Takes the place of the mounted settings. */
  readonly replacement?: UserMysqldSettings | undefined;
  readonly rootPasswordFile: string;
  readonly agentPasswordFile: string;
  readonly tlsDirectory: string;
  readonly caDirectory?: string;
  readonly configDirectory?: string;
  /** UID of the Restore that provides the group's initial data, or "". */
  readonly restoreUid?: string;
  /**
   * The group_replication_group_name that the Cluster had before the Restore, or "". If the volume
   * still holds that group's data directory, the directory is renamed.
   */
  readonly endedGroup?: string;
  readonly previousData?: PreviousDataPolicy;
  readonly log: Logger;
};

/**
 * The name of a file that holds only the operator's built-in mysqld settings, without the user's.
 * It is written together with my.cnf.
 */
export const BUILT_IN_SETTINGS_FILE = "own.cnf";

const INIT_SQL_FILE = "init.sql";
const TAKE_OVER_SQL_FILE = "take-over.sql";

/**
 * Writes my.cnf, the startup scripts and the SQL files that mysqld needs.
 * @throws if a mounted file is missing or a password cannot be used
 */
export async function writeMysqldStartupFiles(options: AgentInitOptions): Promise<void> {
  const { agentDirectory, identity, log, runDirectory, settings } = options;
  await mkdir(`${agentDirectory}/shell`, { recursive: true }); // MySQL Shell's working directory
  const [rootPassword, agentPassword] = await Promise.all([
    readPasswordFile(options.rootPasswordFile),
    readPasswordFile(options.agentPasswordFile),
  ]);
  const myCnf = await renderMyCnfFromMountedFiles(options);
  for (const { line, message } of myCnf.ignored) {
    log.warn("server setting ignored", { ...(line !== undefined && { line }), reason: message });
  }
  const owner = {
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
  const withdrawal = await renderWithdrawalSql(options);
  const files: (readonly [name: string, text: string, mode: number])[] = [
    ["my.cnf", myCnf.text, 0o644],
    [BUILT_IN_SETTINGS_FILE, renderMyCnfWithoutUserSettings(myCnf), 0o644],
    ["initialize.cnf", (await renderMyCnfFromMountedFiles(options, true)).text, 0o644],
    ["initialize.sh", renderDataDirectoryInitScript(options, owner), 0o755],
    ["mysqld.sh", renderMysqldWrapperScript(options), 0o755],
    [START_OPTIONS_FILE, "", 0o644],
    [INIT_SQL_FILE, renderInitSql(accounts), 0o600],
    [TAKE_OVER_SQL_FILE, renderRestoredAccountsSql(accounts), 0o600],
    [RESTORED_SQL_FILE, renderRestoredAccountsSql(accounts, withdrawal), 0o600],
    [STARTUP_SQL_FILE, renderAgentSql(accounts), 0o600],
  ];
  const previous = await readPreviousSettings(options.volumeDirectory);
  if (previous !== undefined) {
    const { text } = renderMyCnf({ ...previous, place: instanceConfigOf(options) });
    if (text !== myCnf.text) files.push([previousMyCnfName(previous.version), text, 0o644]);
    const errors = myCnf.ignored.filter(({ fatal }) => fatal).map(({ message }) => message);
    files.push([SYNTAX_ERRORS_FILE, errors.join("\n"), 0o644]);
  }
  for (const [name, text, mode] of files) await replaceFile(`${runDirectory}/${name}`, text, mode);
  const ca = findMountedCa(options);
  if (ca !== undefined) {
    const bundle = await readFile(ca.file, "utf8");
    await replaceFile(caBundlePath(agentDirectory), bundle, 0o644);
  }
  await writeClientOptionFile(options, agentPassword);
  log.info("instance files written", {
    directory: runDirectory,
    files: files.map(([name]) => name),
  });
}

/**
 * Writes the SQL file that mysqld runs on each restart to repair the agent's account. Call this
 * only after the agent has logged in with `agentPassword`.
 *
 * Also deletes the SQL files with which the init container initialised the server, because
 * they have the hash of root's password.
 */
export async function writeStartupSql(
  { runDirectory, settings: { clusterUid } }: Pick<AgentInitOptions, "runDirectory" | "settings">,
  agentPassword: string,
): Promise<void> {
  const sql = renderAgentSql({ agentUser: AGENT_USER, agentPassword, clusterUid }, "later");
  await replaceFile(`${runDirectory}/${STARTUP_SQL_FILE}`, sql, 0o600);
  for (const name of [INIT_SQL_FILE, RESTORED_SQL_FILE, TAKE_OVER_SQL_FILE]) {
    await rm(`${runDirectory}/${name}`, { force: true });
  }
}

/** Writes the option file with which mysqladmin and MySQL Shell log in. */
export async function writeClientOptionFile(
  place: Pick<AgentInitOptions, "agentDirectory"> & TrustPlace,
  password: string,
): Promise<void> {
  const caFile = findVerifyingCaFile(place) && caBundlePath(place.agentDirectory);
  const text = renderOptionFile({ user: AGENT_USER, password, caFile });
  await replaceFile(clientOptionFilePath(place.agentDirectory), text, 0o600);
}

export function clientOptionFilePath(agentDirectory: string): string {
  return `${agentDirectory}/client.cnf`;
}

/** The CA bundle that the agent and MySQL Shell trust. tasks/certificates.ts maintains it. */
export function caBundlePath(agentDirectory: string): string {
  return `${agentDirectory}/authorities.crt`;
}

type ServerFileOptions = Omit<
  AgentInitOptions,
  "rootPasswordFile" | "agentPasswordFile" | "restoreUid" | "endedGroup" | "previousData" | "log"
>;

/** Renders my.cnf from the files that are mounted now. */
export async function renderMyCnfFromMountedFiles(
  options: ServerFileOptions,
  initialize = false,
): Promise<RenderedMyCnf & { readonly user: UserMysqldSettings }> {
  const userText = (await Promise.all(options.userConfigFiles.map(readOptionalFile))).join("\n");
  const user = options.replacement ?? { userText, mysqld: options.settings.mysqld };
  return { ...renderMyCnf({ ...user, place: instanceConfigOf(options), initialize }), user };
}

function instanceConfigOf(options: ServerFileOptions): InstanceConfig {
  const { identity, settings } = options;
  const version = parseVersion(settings.serverVersion);
  return {
    series: version === undefined ? "" : seriesOf(version),
    nativeForeignKeys: settings.nativeForeignKeys,
    requiresTls: settings.requiresTls,
    holdsEvents: settings.holdsEvents,
    serverId: settings.baseServerId + identity.ordinal,
    reportHost: ownEndpoint(identity).host,
    port: ownEndpoint(identity).port,
    dataDirectory: dataDirectoryPath(options),
    runDirectory: options.runDirectory,
    temporaryDirectory: options.temporaryDirectory,
    tlsDirectory: settings.tls ? options.tlsDirectory : issuedTlsDirectory(options),
    unreachableMajorityTimeoutSeconds: settings.groupReplication.unreachableMajorityTimeoutSeconds,
  };
}

/** Reads a mounted password, without the trailing newline that an editor may have added. */
export async function readPasswordFile(file: string): Promise<string> {
  // Read synchronously. A Secret volume is in memory, so an asynchronous read would only add
  // overhead.
  const text = passwordFromSecret(readFileSync(file, "utf8"));
  if (text === "") throw new Error(`Cannot use the password in ${file}: it is empty`);
  return text;
}
