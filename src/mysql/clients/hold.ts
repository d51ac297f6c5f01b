// A connection hold makes new clients of a secondary wait until it has become the primary. The
// primary Service can therefore be moved before a switchover.
//
// The agent takes a named lock, and puts statements in front of `init_connect` that wait for it. A
// client logs in as usual, and its first statement is delayed. If the server is still read-only
// after the wait, `init_connect` fails and the server closes the connection. A pool therefore never
// keeps a connection to a secondary that it opened through the primary Service.
//
// The lock ends with the agent's session, and the statements expire by the server's clock.

import type { Session } from "../session.ts";
import { HAS_FENCE_MARKER_SQL } from "./fencing.ts";
import { tryNamedLock } from "./named-lock.ts";

const LOCK = "mysql-operator.switchover";
const MAX_WAIT_SECONDS = 10;
const EXPIRY_SECONDS = 60;
/** mysqld releases the lock after this long without a statement, as when the agent's node dies. */
const SESSION_TIMEOUT_SECONDS = 15;
/** Clients are refused rather than held if fewer connections are free. MySQL Shell needs those. */
const SPARE_CONNECTIONS = 10;

const START_MARKER = "/*hold*/";
const END_MARKER = "/*end*/;";
const HOLD_PATTERN = "/[*]hold[*]/.*?/[*]end[*]/;";
const WITHOUT_HOLD_SQL = `REGEXP_REPLACE(@@global.init_connect, '${HOLD_PATTERN}', '', 1, 1)`;

/** An SQL expression that is true while `init_connect` contains a hold. */
export const HAS_HOLD_SQL = `LOCATE('${START_MARKER}', @@global.init_connect) > 0`;

/** Removes a hold from an `init_connect` value. */
export function withoutHold(value: string): string {
  return value.replace(new RegExp(HOLD_PATTERN), "");
}

function renderHold(expiry: number): string {
  const isValid = `UNIX_TIMESTAMP() < ${expiry}`;
  const connected = "SELECT VARIABLE_VALUE FROM performance_schema.global_status " +
    "WHERE VARIABLE_NAME = 'Threads_connected'";
  const hasRoom = `(${connected}) + ${SPARE_CONNECTIONS} <= @@global.max_connections`;
  // Each call waits for only a second. A longer GET_LOCK checks whether its client is still
  // connected, and fails, because mysqld detaches the client while it runs init_connect.
  const wait = Array(MAX_WAIT_SECONDS).fill(`GET_LOCK('${LOCK}', 1)`).join(" OR ");
  return START_MARKER +
    `DO IF(${isValid} AND ${hasRoom}, ${wait}, 0);` +
    `DO RELEASE_LOCK('${LOCK}');` +
    // Adding 1 to the largest integer is an error.
    `DO ~0 + (${isValid} AND @@global.super_read_only)${END_MARKER}`;
}

/**
 * Takes the hold's lock until the session is closed. Returns false if another session has it.
 * @throws SqlError
 */
export async function tryLockHold(session: Session): Promise<boolean> {
  await session.query(`SET SESSION wait_timeout = ${SESSION_TIMEOUT_SECONDS}`);
  return await tryNamedLock(session, LOCK, 0);
}

/**
 * Makes new clients wait until `session` is closed. Returns false if the server is fenced, or if
 * another session has the lock.
 * @throws SqlError
 */
export async function holdNewClients(session: Session): Promise<boolean> {
  if (!await tryLockHold(session)) return false;
  const [server] = await session.query("SELECT UNIX_TIMESTAMP() now");
  await session.query(
    `SET GLOBAL init_connect =
       IF(${HAS_FENCE_MARKER_SQL}, @@global.init_connect, CONCAT(?, ${WITHOUT_HOLD_SQL}))`,
    [renderHold(Number(server?.now) + EXPIRY_SECONDS)],
  );
  const [row] = await session.query(`SELECT ${HAS_HOLD_SQL} AND NOT ${HAS_FENCE_MARKER_SQL} held`);
  return Number(row?.held) === 1;
}

/** Restores `init_connect`. Clients that are already waiting still need the lock. @throws SqlError */
export async function removeHold(session: Session): Promise<void> {
  await session.query(`SET GLOBAL init_connect = ${WITHOUT_HOLD_SQL}`);
}
