// Builds the warnings about binary log retention, each with its cause and its remedy.

import type { Finding } from "../../../api/agent/findings.ts";
import { sqlErrno } from "../../../mysql/session.ts";
import { ARCHIVE_READER_NAME } from "./log-readers.ts";

const EXPAND_VOLUME_ADVICE = "raise storage in spec.volumeClaimTemplate";
const MISSING_PRIVILEGE_MESSAGE =
  "the agent lacks a privilege, and the password in root's Secret is refused. " +
  "Run GRANT BINLOG_ADMIN ON *.* TO mysqlagent on the primary";

/** Why a purge failed, by MySQL error number. */
const PURGE_ERRORS: ReadonlyMap<number, string> = new Map([
  [1045, MISSING_PRIVILEGE_MESSAGE],
  [1227, MISSING_PRIVILEGE_MESSAGE],
  [
    4085,
    "a backup or a clone holds LOCK INSTANCE FOR BACKUP. Wait for it, or end its connection",
  ],
]);

export function neededLogsPurgedWarning(reader: string): Finding {
  const consequence = reader === ARCHIVE_READER_NAME
    ? "If the condition Archiving has the reason NoBackup, the archive has a gap: create a Backup"
    : `If no other member has those logs, ${reader} rejoins by cloning`;
  const message = `the volume was almost full, so binary logs were purged that ${reader} may ` +
    `still need. ${consequence}. To keep more logs, ${EXPAND_VOLUME_ADVICE}`;
  return { reason: "BinaryLogsPurged", message };
}

export function logsStillNeededWarning(reader: string): Finding {
  const remedy = reader === ARCHIVE_READER_NAME
    ? "See the condition Archiving"
    : `Bring ${reader} back`;
  return logsRetainedWarning(
    `binary logs exceed their share of the volume because ${reader} still needs them. They are ` +
      `purged when the volume is almost full. ${remedy}, or ${EXPAND_VOLUME_ADVICE}`,
  );
}

export function logsKeptByUserSettingWarning(variable: string): Finding {
  return logsRetainedWarning(
    `the volume is almost full, and the agent purges no binary logs because ${variable} is set. ` +
      `Run PURGE BINARY LOGS on this member and remove that setting, or ${EXPAND_VOLUME_ADVICE}`,
  );
}

/**
 * Builds the warning that binary logs cannot be purged. `error` is undefined if PURGE BINARY LOGS
 * succeeded but the server kept some of the logs.
 */
export function purgeBlockedWarning(error: unknown): Finding {
  const cause = error === undefined
    ? "a replica or another client is reading the oldest binary log. Let that client catch up, or end its connection"
    : PURGE_ERRORS.get(sqlErrno(error) ?? 0) ?? "see the agent's log on this member";
  return logsRetainedWarning(`binary logs cannot be purged: ${cause}`);
}

function logsRetainedWarning(message: string): Finding {
  return { reason: "BinaryLogsRetained", message };
}
