// Replaces a server's data with CLONE, outside any group.
//
// CLONE drops the tables before it resets the GTID set, so an interrupted clone can look complete.
// A member is therefore marked first. The mark is an unused replication channel: it survives a
// crash, other agents can read it, and MySQL Shell refuses to join a server that has it. It is
// stored in mysql.slave_master_info, so it disappears exactly when the donor's data takes over.

import { type Login, type Session, sqlErrno } from "../session.ts";
import type { Endpoint } from "../shell/request.ts";
import { ER_XAER_RMERR, ignoreErrno } from "../sql-error.ts";

const MARK_CHANNEL = "mysql_operator_clone";
export const HAS_CLONE_MARK_SQL =
  `EXISTS (SELECT 1 FROM mysql.slave_master_info WHERE Channel_name = '${MARK_CHANNEL}')`;

/** CLONE has its own network timeouts, and its callers watch the donor. */
const CLONE_TIMEOUT_MS = 14 * 86_400_000;
/** The MySQL error for a CLONE that finished, but could not restart the server by itself. */
const ER_RESTART_SERVER_FAILED = 3707;
const ER_CLONE_DONOR = 3862;
const ER_TOO_MANY_CONCURRENT_CLONES = 3634;

/** @throws SqlError */
export async function markForClone(session: Session): Promise<void> {
  await session.query(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '-' FOR CHANNEL '${MARK_CHANNEL}'`,
    [],
    60_000,
  );
}

/**
 * The statements that roll back the prepared XA transactions, whose locks would keep CLONE from
 * dropping their tables. The donor has those that the group knows.
 * @throws SqlError
 */
export async function listXaRollbacks(session: Session): Promise<string[]> {
  // Stored data up to 0.6.0: the account lacks the privilege until the member has been in the group.
  const rows = await session.query("XA RECOVER CONVERT XID").catch(ignoreErrno(ER_XAER_RMERR));
  return (rows ?? []).map(({ data, formatID, gtrid_length }) => {
    const [hex, length] = [String(data).slice("0x".length), 2 * Number(gtrid_length)];
    return `XA ROLLBACK X'${hex.slice(0, length)}', X'${hex.slice(length)}', ${formatID}`;
  });
}

/** Whether the session's account may clone this server. @throws SqlError */
export async function mayCloneServer(session: Session): Promise<boolean> {
  const rows = await session.query(
    `SELECT 1 FROM mysql.global_grants
      WHERE PRIV = 'BACKUP_ADMIN' AND CONCAT(USER, '@', HOST) = CURRENT_USER()`,
  );
  return rows.length > 0;
}

/**
 * Runs CLONE until it ends or the connection is lost. A successful clone restarts the server, so
 * only the restarted server can tell whether the clone is complete.
 * @throws SqlError if the server reports a failure
 */
export async function cloneInstance(
  session: Session,
  donor: Endpoint,
  login: Login,
): Promise<void> {
  await session.query("SET GLOBAL clone_valid_donor_list = ?", [`${donor.host}:${donor.port}`]);
  const statement = "CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ? REQUIRE SSL";
  const values = [login.user, donor.host, donor.port, login.password.reveal()];
  await session.query(statement, values, CLONE_TIMEOUT_MS).catch((error: unknown) => {
    if (sqlErrno(error) !== undefined && sqlErrno(error) !== ER_RESTART_SERVER_FAILED) throw error;
  });
}

/** Whether CLONE failed because the donor serves another clone. The recipient is then unchanged. */
export function isDonorBusy(error: unknown): boolean {
  // MySQL passes on the donor's error number only in the text.
  return sqlErrno(error) === ER_CLONE_DONOR &&
    String(error).includes(`${ER_TOO_MANY_CONCURRENT_CLONES} :`);
}

/** The latest clone into a server. `running` is set until it fails or the server restarts. */
export type CloneStatus = {
  readonly running?: { readonly donor: string; readonly connection: number };
  readonly error: string;
};

/** @throws SqlError */
export async function readCloneStatus(session: Session): Promise<CloneStatus> {
  const [{ connection, donor, error = "", state } = {}] = await session.query(
    `SELECT STATE state, PID connection, SOURCE donor, ERROR_MESSAGE error
       FROM performance_schema.clone_status`,
  );
  // A status from before a restart has no connection.
  const isRunning = state === "In Progress" && Number(connection) > 0;
  return {
    error: String(error),
    ...isRunning && { running: { donor: String(donor), connection: Number(connection) } },
  };
}

/** Interrupts the running clone, if there is one. @throws SqlError */
export async function cancelClone(session: Session): Promise<void> {
  const { running } = await readCloneStatus(session);
  if (running !== undefined) await session.query(`KILL QUERY ${running.connection}`);
}
