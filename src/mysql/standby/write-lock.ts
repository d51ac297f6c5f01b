// The write lock keeps applications from writing to a standby. It has two parts:
//   - The primary has read_only on. super_read_only is off, because MySQL Shell and the agents write
//     metadata and accounts.
//   - Group Replication's member action that makes a new primary writable is disabled, so an
//     election leaves no gap. The new primary's agent then turns only super_read_only off.

import { killClientConnections } from "../clients/connections.ts";
import { suspendEventScheduler } from "../event-scheduler.ts";
import type { Session } from "../session.ts";
import { enableSuperReadOnly } from "../statements.ts";
import { isSiteOpen, readSiteRecord } from "./site-record.ts";

export type WriteLock = {
  readonly isReadOnly: boolean;
  readonly isSuperReadOnly: boolean;
  /** True if a newly elected primary stays read-only. */
  readonly survivesElection: boolean;
  readonly runsEvents: boolean;
};

const ACTION = "'mysql_disable_super_read_only_if_primary'";
const ACTION_ARGUMENTS = `${ACTION}, 'AFTER_PRIMARY_ELECTION'`;
/** Longer than the session's lock_wait_timeout, so that the session survives a blocked SET. */
const SET_TIMEOUT_MS = 10_000;

/** @throws SqlError */
export async function readWriteLock(session: Session): Promise<WriteLock> {
  const [row = {}] = await session.query(
    `SELECT @@global.read_only readOnly, @@global.super_read_only superReadOnly,
            @@event_scheduler scheduler,
            (SELECT enabled FROM mysql.replication_group_member_actions WHERE name = ${ACTION}) action`,
  );
  return {
    isReadOnly: row.readOnly === 1,
    isSuperReadOnly: row.superReadOnly === 1,
    survivesElection: row.action === 0,
    runsEvents: row.scheduler === "ON",
  };
}

/** True if the site record forbids writes and the lock is not complete yet. @throws SqlError */
export async function isWriteLockMissing(session: Session, viewId: string): Promise<boolean> {
  const record = await readSiteRecord(session);
  if (record === undefined || isSiteOpen(record, viewId)) return false;
  const { isReadOnly, survivesElection } = await readWriteLock(session);
  return !isReadOnly || !survivesElection;
}

/** Completes the lock on the primary. @throws SqlError */
export async function lockWrites(
  session: Session,
  found: WriteLock,
  agentUser: string,
): Promise<void> {
  await suspendEventScheduler(session);
  if (!found.survivesElection) {
    await session.query(`SELECT group_replication_disable_member_action(${ACTION_ARGUMENTS})`);
  }
  if (found.isReadOnly) return;
  // After a success, disconnected clients look for the active site. After a failure, they no longer
  // block the next attempt.
  await session.query("SET GLOBAL read_only = ON", [], SET_TIMEOUT_MS)
    .finally(() => killClientConnections(session, agentUser));
}

/** Lets administrators write, while read_only stays on. @throws SqlError */
export async function admitAdministrators(session: Session): Promise<void> {
  await suspendEventScheduler(session);
  await session.query("SET GLOBAL super_read_only = OFF");
}

/**
 * Removes the lock. Does nothing if the server is no longer the primary, or if the site record has
 * changed. The member action comes last, so that an interrupted call is recognised and repeated.
 * @throws SqlError
 */
export async function unlockWrites(session: Session, nextRecordGtid: string): Promise<void> {
  const isOutdated = "@@global.super_read_only OR GTID_SUBSET(?, @@global.gtid_executed)";
  await session.query(`SET GLOBAL read_only = IF(${isOutdated}, @@global.read_only, 0)`, [
    nextRecordGtid,
  ]);
  await session.query(
    `SELECT IF(${isOutdated}, '', group_replication_enable_member_action(${ACTION_ARGUMENTS}))`,
    [nextRecordGtid],
  );
}

/**
 * Enables the member action on a server outside a group, because MySQL Shell needs a writable
 * primary to create or reboot a group. Clients stay fenced while `isWriteLockMissing`.
 * @throws SqlError
 */
export async function resetMemberAction(session: Session): Promise<void> {
  if (!(await readWriteLock(session)).survivesElection) return;
  await admitAdministrators(session);
  await session.query("SELECT group_replication_reset_member_actions()")
    .finally(() => enableSuperReadOnly(session));
}
