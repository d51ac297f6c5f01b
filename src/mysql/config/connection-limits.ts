// A server's connection limits, and a temporary reserve above them.
//
// MySQL admits one administrator beyond max_connections, but MySQL Shell needs several connections
// to every member's ordinary port. Raising max_connections alone does not help, because a leaking
// pool takes the new connections. So the reserve also sets max_user_connections. MySQL applies that
// to every account separately, root included, and counts only connections that were opened while it
// was set.

import type { Session } from "../session.ts";

export type ConnectionLimits = {
  /** max_connections. */
  readonly total: number;
  /** max_user_connections; 0 means no limit. */
  readonly perAccount: number;
};

export type ConnectionUse = ConnectionLimits & {
  readonly connected: number;
  /** Connections refused for max_connections since the server started. */
  readonly refused: number;
};

/** Enough for the agents of nine members and one MySQL Shell. */
export const RESERVE_PER_ACCOUNT = 25;
const RESERVE = 8 * RESERVE_PER_ACCOUNT;
const HIGHEST_LIMIT = 100_000;

/** The limits that apply while the reserve is in use. */
export function withReserve({ perAccount, total }: ConnectionLimits): ConnectionLimits {
  return {
    total: Math.min(total + RESERVE, HIGHEST_LIMIT),
    perAccount: Math.min(perAccount || Infinity, RESERVE_PER_ACCOUNT),
  };
}

const USE_SQL = `
  SELECT @@global.max_connections total, @@global.max_user_connections perAccount,
         MAX(IF(VARIABLE_NAME = 'Threads_connected', VARIABLE_VALUE, NULL)) connected,
         MAX(IF(VARIABLE_NAME = 'Threads_connected', NULL, VARIABLE_VALUE)) refused
    FROM performance_schema.global_status
   WHERE VARIABLE_NAME IN ('Threads_connected', 'Connection_errors_max_connections')`;

/** @throws SqlError */
export async function readConnectionUse(session: Session): Promise<ConnectionUse> {
  const [row = {}] = await session.query(USE_SQL);
  return {
    total: Number(row.total),
    perAccount: Number(row.perAccount),
    connected: Number(row.connected),
    refused: Number(row.refused),
  };
}

/**
 * Changes each limit that still has the value in `from`, until the next restart.
 * @throws SqlError
 */
export async function changeConnectionLimits(
  session: Session,
  { from, to }: { from: ConnectionLimits; to: ConnectionLimits },
): Promise<void> {
  const change = (name: string): string =>
    `GLOBAL ${name} = CAST(IF(@@global.${name} = ?, ?, @@global.${name}) AS UNSIGNED)`;
  await session.query(
    `SET ${change("max_user_connections")}, ${change("max_connections")}`,
    [from.perAccount, to.perAccount, from.total, to.total],
  );
}
