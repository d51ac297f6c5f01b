// Pure: the findings about binary logs, each with its cause and its remedy.

import type { Finding } from "../../../api/agent/findings.ts";
import { sqlErrno } from "../../../mysql/session.ts";
import { ARCHIVE } from "./log-readers.ts";

const GROW = "raise storage in spec.volumeClaimTemplate";
const GRANT = "Run GRANT BINLOG_ADMIN ON *.* TO mysqlagent on the primary";

/** By the server's error number. */
const OBSTACLES: ReadonlyMap<number, string> = new Map([
  [1045, `the agent lacks a privilege, and root's Secret has another password. ${GRANT}`],
  [1227, `the agent lacks a privilege, and root's Secret has another password. ${GRANT}`],
  [4085, "a backup or a clone holds LOCK INSTANCE FOR BACKUP. Wait for it, or end its connection"],
]);

export function givenUpBy(reader: string): Finding {
  const consequence = reader === ARCHIVE
    ? "If the condition Archiving says NoBackup, the archive has a gap: create a Backup"
    : `If no other member has them, ${reader} returns by a clone`;
  const message = `the volume was almost full, so binary logs were purged that ${reader} may ` +
    `still need. ${consequence}. To keep more logs, ${GROW}`;
  return { reason: "BinaryLogsPurged", message };
}

export function retainedFor(reader: string): Finding {
  const remedy = reader === ARCHIVE ? "See the condition Archiving" : `Bring ${reader} back`;
  return retained(
    `binary logs exceed their share of the volume because ${reader} still needs them. They are ` +
      `purged when the volume is almost full. ${remedy}, or ${GROW}`,
  );
}

export function retainedBySetting(variable: string): Finding {
  return retained(
    `the volume is almost full, and the agent purges no binary logs because ${variable} is set. ` +
      `Run PURGE BINARY LOGS on this member and remove that setting, or ${GROW}`,
  );
}

/** `error` is undefined if the server has kept logs without one. */
export function blockedBy(error: unknown): Finding {
  const cause = error === undefined
    ? "a replica or another client is reading the oldest one. Let it catch up, or end its connection"
    : OBSTACLES.get(sqlErrno(error) ?? 0) ?? "see the log of this member's agent";
  return retained(`binary logs cannot be purged: ${cause}`);
}

function retained(message: string): Finding {
  return { reason: "BinaryLogsRetained", message };
}
