// Pure: renders the shell commands that the user runs after `backup extract`, such as starting
// mysqld on the extracted data. Also renders the option files that those commands use.

import type { Manifest } from "../manifest.ts";
import { REPLAY_SQL_FILE, SCHEDULED_EVENTS_SQL_FILE } from "../archive/replay-sql.ts";

export type BackupExtractionResult =
  & {
    readonly location: string;
    /** The absolute path of the output folder. */
    readonly output: string;
    readonly warning?: string | undefined;
    /** The commands for the user to run, in this order and in one POSIX shell. */
    readonly commands: readonly string[];
  }
  & ({ readonly type: "dump" } | {
    readonly type: "physical";
    readonly serverVersion: string;
    /** The point in time that the data reaches once the user has run `commands`. */
    readonly time: string;
    /** The server's GTID set at that time. */
    readonly gtidExecuted: string;
    readonly logs: number;
  });

/** The names of the folders and files that are created in the output folder. */
export const DATA_FOLDER = "data";
export const BINARY_LOGS_FOLDER = "binlogs";
export const DUMP_FILE = "dump.sql";

/**
 * The name of an extra administrator account on the extracted server. The account is needed because
 * the Secrets with the Cluster's passwords may have been lost with the Kubernetes cluster.
 */
const RECOVERY_USER = "mysql_extract";
const RECOVERY_ACCOUNT = `${RECOVERY_USER}@localhost`;
const CLIENT_COMMAND = "mysql --defaults-file=client.cnf";

const quoteForShell = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;
const lines = (...all: readonly (string | false)[]): string =>
  all.filter((line) => line !== false).map((line) => `${line}\n`).join("");

export function renderDumpLoadCommands(output: string): string[] {
  return [
    `mysql --binary-mode --user=root --password < ${quoteForShell(`${output}/${DUMP_FILE}`)}`,
  ];
}

export function renderServerStartCommands(
  output: string,
  { hasLogs }: { hasLogs: boolean },
): string[] {
  const enter = `cd ${quoteForShell(output)}`;
  const start =
    `mysqld --defaults-file=server.cnf --datadir="$PWD/${DATA_FOLDER}" --user="$(id -un)" ` +
    "--daemonize";
  if (!hasLogs) return [enter, start];
  return [
    enter,
    // Copy the logs instead of moving them, because the server deletes each log that it has
    // applied.
    `cp -R ${BINARY_LOGS_FOLDER}/. ${DATA_FOLDER}`,
    start,
    `${CLIENT_COMMAND} --skip-column-names --unbuffered < ${REPLAY_SQL_FILE}`,
    `${CLIENT_COMMAND} --skip-column-names --raw < ${SCHEDULED_EVENTS_SQL_FILE} | ${CLIENT_COMMAND} --binary-mode`,
  ];
}

/**
 * Renders the option files and the init file for the extracted server, keyed by file name. The
 * paths in the files are relative, so that the folder can be moved and the socket's path stays
 * short.
 */
export function renderServerOptionAndInitFiles(
  { innodbPageSize, lowerCaseTableNames }: Pick<Manifest, "innodbPageSize" | "lowerCaseTableNames">,
  { password, replaySettings }: { password: string; replaySettings: readonly string[] },
): Record<string, string> {
  return {
    "server.cnf": lines(
      "# For recovery only: no network, no binary log, no events, relaxed durability.",
      "# Paths are relative to the data directory.",
      "[mysqld]",
      "socket=mysqld.sock",
      "pid-file=mysqld.pid",
      "log-error=../mysqld.log",
      "init-file=../account.sql",
      "skip-networking",
      "loose-mysqlx=OFF",
      "secure-file-priv=NULL",
      "event-scheduler=OFF",
      "skip-log-bin",
      "gtid-mode=ON",
      "enforce-gtid-consistency=ON",
      "relay-log=relay-bin",
      "skip-replica-start",
      lowerCaseTableNames !== undefined && `lower-case-table-names=${lowerCaseTableNames}`,
      innodbPageSize !== undefined && `innodb-page-size=${innodbPageSize}`,
      ...replaySettings.map((setting) => setting.replace(/^--/, "")),
    ),
    "account.sql": lines(
      `DROP USER IF EXISTS ${RECOVERY_ACCOUNT};`,
      `CREATE USER ${RECOVERY_ACCOUNT} IDENTIFIED BY '${password}';`,
      `GRANT ALL ON *.* TO ${RECOVERY_ACCOUNT} WITH GRANT OPTION;`,
    ),
    "client.cnf": lines(
      "[client]",
      `socket=${DATA_FOLDER}/mysqld.sock`,
      `user=${RECOVERY_USER}`,
      `password=${password}`,
      "default-character-set=utf8mb4",
    ),
  };
}

export function renderExtractionSummary(extraction: BackupExtractionResult): string {
  const { commands, location, output, warning } = extraction;
  const warnings = warning ? [`Warning:  ${warning}`] : [];
  const indented = commands.map((command) => `  ${command}`);
  if (extraction.type === "dump") {
    const title = `Extracted ${location} to ${output}/${DUMP_FILE}.`;
    return [title, ...warnings, "", "Load the dump into a running server:", "", ...indented].join(
      "\n",
    );
  }
  const { gtidExecuted, logs, serverVersion, time } = extraction;
  const replay = logs === 0 ? "" : ` and apply the ${logs === 1 ? "log" : `${logs} logs`}`;
  return [
    `Extracted ${location} to ${output}.`,
    "",
    `Time:     ${time}`,
    ...warnings,
    `GTID set: ${gtidExecuted}`,
    "",
    `To reach this state, start MySQL ${serverVersion}${replay}. Stop if a command fails;`,
    "the server's messages are in mysqld.log.",
    "",
    ...indented,
    "",
    `Then connect from that folder with: ${CLIENT_COMMAND}`,
    "Before the data goes into production, set the passwords that you need, run",
    `DROP USER ${RECOVERY_ACCOUNT} and SHUTDOWN, and start mysqld with your own options.`,
  ].join("\n");
}
