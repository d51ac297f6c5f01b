// Finds the applications' connections, and closes those that are between transactions. A pool
// replaces a closed connection without reporting an error.
//
// Except in `readApplicationFilter`, the queries read only performance_schema, so they also work on
// the old primary during a switchover.

import type { Session } from "../session.ts";
import { isClientSql, killConnection } from "./connections.ts";

/** Tells the applications' connections from the others. */
export type ApplicationFilter = {
  /** The agents and administrators such as root, whose connections stay open. */
  readonly sparedUsers: readonly string[];
  /** Connections with a higher ID were opened after the session that read this filter. */
  readonly ownId: number;
};

export type ApplicationConnection = { readonly id: number; readonly isIdle: boolean };

/** @throws SqlError */
export async function readApplicationFilter(
  session: Session,
  agentUser: string,
): Promise<ApplicationFilter> {
  const [own] = await session.query("SELECT CONNECTION_ID() id");
  const administrators = await session.query(
    "SELECT DISTINCT USER user FROM mysql.global_grants WHERE PRIV = 'SYSTEM_USER'",
  );
  const names = administrators.map(({ user }) => String(user));
  return { sparedUsers: [agentUser, ...names], ownId: Number(own?.id) };
}

function isApplicationSql(column: string, { sparedUsers }: ApplicationFilter): string {
  return `${column} NOT IN (${sparedUsers.map(() => "?").join()}) AND ${isClientSql(column)}`;
}

/** Whether an application has logged in since mysqld started. @throws SqlError */
export async function hasServedApplications(
  session: Session,
  filter: ApplicationFilter,
): Promise<boolean> {
  const rows = await session.query(
    `SELECT USER served FROM performance_schema.users WHERE ${
      isApplicationSql("USER", filter)
    } LIMIT 1`,
    filter.sparedUsers,
  );
  return rows.length > 0;
}

/** Lists the applications' connections, or only the one with this ID. @throws SqlError */
export async function readApplicationConnections(
  session: Session,
  filter: ApplicationFilter,
  id?: number,
): Promise<ApplicationConnection[]> {
  // Metadata locks reveal open transactions too, even if their instrument is turned off.
  const rows = await session.query(
    `SELECT PROCESSLIST_ID id, PROCESSLIST_COMMAND = 'Sleep'
        AND NOT EXISTS (SELECT 1 FROM performance_schema.events_transactions_current e
                         WHERE e.THREAD_ID = t.THREAD_ID AND e.STATE = 'ACTIVE')
        AND NOT EXISTS (SELECT 1 FROM performance_schema.metadata_locks l
                         WHERE l.OWNER_THREAD_ID = t.THREAD_ID) idle
       FROM performance_schema.threads t
      WHERE NAME IN ('thread/sql/one_connection', 'thread/thread_pool/tp_one_connection')
        AND PROCESSLIST_COMMAND NOT LIKE 'Binlog Dump%'
        AND ${isApplicationSql("PROCESSLIST_USER", filter)}
        ${id === undefined ? "" : `AND PROCESSLIST_ID = ${id}`}`,
    filter.sparedUsers,
  );
  return rows.map((row) => ({ id: Number(row.id), isIdle: Number(row.idle) === 1 }));
}

/**
 * Closes the applications' idle connections, and returns how many connections remain. A client that
 * sends a statement between the check and the KILL gets an error, so each connection is checked
 * again right before its KILL.
 * @throws SqlError
 */
export async function closeIdleConnections(
  session: Session,
  filter: ApplicationFilter,
): Promise<number> {
  let remaining = 0;
  for (const listed of await readApplicationConnections(session, filter)) {
    const [current] = listed.isIdle
      ? await readApplicationConnections(session, filter, listed.id)
      : [listed];
    if (current?.isIdle) await killConnection(session, current.id);
    else if (current !== undefined) remaining++;
  }
  return remaining;
}
