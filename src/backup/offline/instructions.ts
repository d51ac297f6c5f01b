// Pure: the commands that follow `backup extract`, and the option files that they use.

import type { Manifest } from "../manifest.ts";
import { EVENTS_FILE, REPLAY_FILE } from "./replay-sql.ts";

export type Extraction =
  & {
    readonly location: string;
    /** Absolute. */
    readonly output: string;
    /** The commands for the user to run, in this order and in one POSIX shell. */
    readonly commands: readonly string[];
  }
  & ({ readonly type: "dump" } | {
    readonly type: "physical";
    readonly serverVersion: string;
    /** The time and GTID set that the server reaches after the commands. */
    readonly time: string;
    readonly gtidExecuted: string;
    readonly logs: number;
  });

/** Names in the output folder. */
export const DATA_FOLDER = "data";
export const LOGS_FOLDER = "binlogs";
export const DUMP_FILE = "dump.sql";

/** An extra account, because the Cluster's passwords may have been lost with Kubernetes. */
const USER = "mysql_extract";
const ACCOUNT = `${USER}@localhost`;
const CLIENT = "mysql --defaults-file=client.cnf";

const quoteForShell = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;
const lines = (...all: readonly (string | false)[]): string =>
  all.filter((line) => line !== false).map((line) => `${line}\n`).join("");

export function dumpCommands(output: string): string[] {
  return [
    `mysql --binary-mode --user=root --password < ${quoteForShell(`${output}/${DUMP_FILE}`)}`,
  ];
}

export function serverCommands(output: string, { hasLogs }: { hasLogs: boolean }): string[] {
  const enter = `cd ${quoteForShell(output)}`;
  const start =
    `mysqld --defaults-file=server.cnf --datadir="$PWD/${DATA_FOLDER}" --user="$(id -un)" ` +
    "--daemonize";
  if (!hasLogs) return [enter, start];
  return [
    enter,
    // The server deletes each log that it has applied.
    `cp -R ${LOGS_FOLDER}/. ${DATA_FOLDER}`,
    start,
    `${CLIENT} --skip-column-names --unbuffered < ${REPLAY_FILE}`,
    `${CLIENT} --skip-column-names --raw < ${EVENTS_FILE} | ${CLIENT} --binary-mode`,
  ];
}

/**
 * Returns the contents by file name. The paths in them are relative, so that the folder can move
 * and the socket's path stays short.
 */
export function renderServerFiles(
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
      `DROP USER IF EXISTS ${ACCOUNT};`,
      `CREATE USER ${ACCOUNT} IDENTIFIED BY '${password}';`,
      `GRANT ALL ON *.* TO ${ACCOUNT} WITH GRANT OPTION;`,
    ),
    "client.cnf": lines(
      "[client]",
      `socket=${DATA_FOLDER}/mysqld.sock`,
      `user=${USER}`,
      `password=${password}`,
      "default-character-set=utf8mb4",
    ),
  };
}

export function renderExtraction(extraction: Extraction): string {
  const { commands, location, output } = extraction;
  const indented = commands.map((command) => `  ${command}`);
  if (extraction.type === "dump") {
    const title = `Extracted ${location} to ${output}/${DUMP_FILE}.`;
    return [title, "", "Load it into a running server:", "", ...indented].join("\n");
  }
  const { gtidExecuted, logs, serverVersion, time } = extraction;
  const replay = logs === 0 ? "" : ` and apply the ${logs === 1 ? "log" : `${logs} logs`}`;
  return [
    `Extracted ${location} to ${output}.`,
    "",
    `Time:     ${time}`,
    `GTID set: ${gtidExecuted}`,
    "",
    `To reach this state, start MySQL ${serverVersion}${replay}. Stop if a command fails;`,
    "the server's messages are in mysqld.log.",
    "",
    ...indented,
    "",
    `Then connect from that folder with: ${CLIENT}`,
    "Before the data goes into production, set the passwords that you need, run",
    `DROP USER ${ACCOUNT} and SHUTDOWN, and start mysqld with your own options.`,
  ].join("\n");
}
