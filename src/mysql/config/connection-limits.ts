// Reads a server's connection limits, and changes them temporarily so that the agents and MySQL
// Shell can connect to a server that has reached max_connections.
//
// MySQL's one extra connection for an administrator is not enough, because MySQL Shell needs
// several connections to every member's ordinary port. So two variables are changed:
//   - max_connections is raised, which adds free connections.
//   - max_user_connections is capped, so that an application that leaks connections cannot take all
//     the added ones. The cap applies to every account, including root. It counts only the
//     connections that are opened after it is set.

import type { Session } from "../session.ts";
import type { VariableWithOrigin } from "./variable-origins.ts";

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
 * The value of max_user_connections while the agent has temporarily raised max_connections. Each
 * account can open this many connections in addition to those that it already has. That is enough
 * for nine agents and one MySQL Shell process, which all use the same account.
 */
export const RESERVE_PER_ACCOUNT = 25;
const RESERVE_CONNECTIONS = 8 * RESERVE_PER_ACCOUNT;
const MAX_CONNECTIONS_UPPER_BOUND = 100_000;

/**
 * Returns the temporary limits that leave free connections for the agents and MySQL Shell. The
 * total is raised. The limit per account is capped, so that one application cannot take all the
 * added connections.
 */
export function raisedConnectionLimits({ perAccount, total }: ConnectionLimits): ConnectionLimits {
  return {
    total: Math.min(total + RESERVE_CONNECTIONS, MAX_CONNECTIONS_UPPER_BOUND),
    perAccount: Math.min(perAccount || Infinity, RESERVE_PER_ACCOUNT),
  };
}

export const CONNECTION_LIMITS: Readonly<Record<string, keyof ConnectionLimits>> = {
  max_connections: "total",
  max_user_connections: "perAccount",
};

/** Shows the connection limits as they were before the agent raised them from `original`. */
export function withoutReserve(
  variables: readonly VariableWithOrigin[],
  original: ConnectionLimits | undefined,
): readonly VariableWithOrigin[] {
  if (original === undefined) return variables;
  const raised = raisedConnectionLimits(original);
  return variables.map((one) => {
    const limit = CONNECTION_LIMITS[one.name];
    return limit && Number(one.value) === raised[limit]
      ? { ...one, value: String(original[limit]) }
      : one;
  });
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
