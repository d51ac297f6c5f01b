// Reads a server's connection limits, and temporarily raises them so that the agents and MySQL
// Shell can still connect.
//
// MySQL admits one administrator beyond max_connections, but MySQL Shell needs several connections
// to every member's ordinary port. Raising max_connections alone does not help, because an
// application that leaks connections would use up the extra ones. So max_user_connections is set as
// well, which caps how many of them one account can take. That cap applies to every account, root
// included, and counts only the connections that were opened after it was set.

import type { Session } from "../session.ts";

export type ConnectionLimits = {
  /** The value of max_connections. */
  readonly total: number;
  /** The value of max_user_connections. 0 means no limit. */
  readonly perAccount: number;
};

export type ConnectionUsage = ConnectionLimits & {
  readonly connected: number;
  /** How many connections the server has refused since its start because of max_connections. */
  readonly refused: number;
};

/**
 * How many extra connections each MySQL account may open while the connection limits are
 * temporarily raised. The agents and MySQL Shell share one account. The number is enough for nine
 * agents and one MySQL Shell process.
 */
export const RESERVE_PER_ACCOUNT = 25;
const RESERVE_CONNECTIONS = 8 * RESERVE_PER_ACCOUNT;
const MAX_CONNECTIONS_UPPER_BOUND = 100_000;

/**
 * Returns the connection limits, raised to leave extra connections for the agents and MySQL Shell.
 */
export function raisedConnectionLimits({ perAccount, total }: ConnectionLimits): ConnectionLimits {
  return {
    total: Math.min(total + RESERVE_CONNECTIONS, MAX_CONNECTIONS_UPPER_BOUND),
    perAccount: Math.min(perAccount || Infinity, RESERVE_PER_ACCOUNT),
  };
}

const CONNECTION_USE_SQL = `
  SELECT @@global.max_connections total, @@global.max_user_connections perAccount,
         MAX(IF(VARIABLE_NAME = 'Threads_connected', VARIABLE_VALUE, NULL)) connected,
         MAX(IF(VARIABLE_NAME = 'Threads_connected', NULL, VARIABLE_VALUE)) refused
    FROM performance_schema.global_status
   WHERE VARIABLE_NAME IN ('Threads_connected', 'Connection_errors_max_connections')`;

/** @throws SqlError */
export async function readConnectionUsage(session: Session): Promise<ConnectionUsage> {
  const [row = {}] = await session.query(CONNECTION_USE_SQL);
  return {
    total: Number(row.total),
    perAccount: Number(row.perAccount),
    connected: Number(row.connected),
    refused: Number(row.refused),
  };
}

/**
 * Sets each limit to its value in `to`, but only if it still has its value in `from`. The change
 * lasts until the server restarts.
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
