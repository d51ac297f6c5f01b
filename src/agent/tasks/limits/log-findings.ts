// Builds the warnings about binary log retention, each with its cause and its remedy.

import type { Finding } from "../../../api/agent/findings.ts";
import { sqlErrno } from "../../../mysql/session.ts";
import { BINLOG_ARCHIVE_DISPLAY_NAME, PEER_SITE_DISPLAY_NAME } from "./log-readers.ts";

const EXPAND_VOLUME_ADVICE = "raise storage in spec.volumeClaimTemplate";
const MISSING_PRIVILEGE_MESSAGE =
  "the agent's account lacks BINLOG_ADMIN, and the agent cannot use root instead. " +
  "Run GRANT BINLOG_ADMIN ON *.* TO mysqlagent on the primary";

/** Why a purge failed, by MySQL error number. */
const PURGE_ERRORS: ReadonlyMap<number, string> = new Map([
  [1045, MISSING_PRIVILEGE_MESSAGE],
  [1227, MISSING_PRIVILEGE_MESSAGE],
  [
    4085,
    "a backup or a clone holds LOCK INSTANCE FOR BACKUP. Wait for that operation to finish, or end its connection",
  ],
]);

export const VOLUME_SPACE_LOW_WARNING: Finding = {
  reason: "VolumeSpaceLow",
  message: "the data volume is low on space. If it fills further, the agent purges binary logs " +
    "that are still needed (unless the Cluster is paused), and then commits stop. Delete any " +
    `data.before-* folders that a Restore left in /var/lib/mysql, or ${EXPAND_VOLUME_ADVICE}`,
};

export function binlogsPurgedTooEarlyWarning(reader: string): Finding {
  const consequence = reader === BINLOG_ARCHIVE_DISPLAY_NAME
    ? "Check the Cluster's Archiving condition. If its reason is NoBackup, the archive has a gap, so create a new Backup"
    : reader === PEER_SITE_DISPLAY_NAME
    ? "If that site reports SourceLogsPurged, approve its reclone plan"
    : `If no other member has the purged logs, ${reader} rejoins by cloning a donor`;
  const message =
    `the volume was almost full, so the agent purged binary logs that ${reader} may ` +
    `still need. ${consequence}. To keep more logs, ${EXPAND_VOLUME_ADVICE}`;
  return { reason: "BinaryLogsPurged", message };
}

export function binlogsStillNeededWarning(reader: string): Finding {
  const remedy = reader === BINLOG_ARCHIVE_DISPLAY_NAME
    ? "Fix the problem that the Cluster's Archiving condition reports"
    : reader === PEER_SITE_DISPLAY_NAME
    ? "Check the connection to that site, and its condition Replicating"
    : `See in the Cluster's status why ${reader} has not rejoined`;
  return logsRetainedWarning(
    `the binary logs exceed their size limit, but are kept because ${reader} still needs them. ` +
      "If the volume becomes almost full, the agent will purge them anyway. " +
      `${remedy}, or ${EXPAND_VOLUME_ADVICE}`,
  );
}

export const BINLOGS_KEPT_BY_PAUSE_WARNING: Finding = logsRetainedWarning(
  "the binary logs exceed their size limit, and are not purged while spec.paused is set. Commits " +
    "stop if the volume fills. End the pause, or run PURGE BINARY LOGS on this member",
);

export function binlogsKeptByUserSettingWarning(variable: string): Finding {
  return logsRetainedWarning(
    `the volume is almost full, and the agent purges no binary logs because ${variable} is set. ` +
      `Run PURGE BINARY LOGS on this member and remove that setting, or ${EXPAND_VOLUME_ADVICE}`,
  );
}

/**
 * Builds the warning that binary logs cannot be purged. `error` is undefined if PURGE BINARY LOGS
 * succeeded but the server kept some of the logs.
 */
export function binlogPurgeBlockedWarning(error: unknown): Finding {
  const cause = error === undefined
    ? "a replica or another client is reading the oldest binary log. Let that client catch up, or end its connection"
    : PURGE_ERRORS.get(sqlErrno(error) ?? 0) ?? "see the agent's log on this member";
  return logsRetainedWarning(`binary logs cannot be purged: ${cause}`);
}

function logsRetainedWarning(message: string): Finding {
  return { reason: "BinaryLogsRetained", message };
}
