// Defines a client's connection, and closes such connections.

import { ER_NO_SUCH_THREAD, ignoreErrno, type Session } from "../session.ts";

/**
 * An SQL condition: the user is neither the server itself nor Group Replication. A connection that
 * is still logging in does not count, because it may be the agent's or MySQL Shell's.
 */
export const isClientSql = (
  user = "PROCESSLIST_USER",
): string => `${user} NOT IN ('event_scheduler', 'system user', 'mysql.session', 'unauthenticated user')
    AND ${user} NOT LIKE 'mysql\\_innodb\\_cluster\\_%'`;

const CLIENTS_SQL = `
  SELECT PROCESSLIST_ID id, PROCESSLIST_USER user, CONNECTION_TYPE <> 'Socket' remote,
    PROCESSLIST_USER IN (SELECT USER FROM mysql.global_grants WHERE PRIV = 'SYSTEM_USER') administrator
  FROM performance_schema.threads
  WHERE TYPE = 'FOREGROUND' AND PROCESSLIST_ID <> CONNECTION_ID() AND ${isClientSql()}`;

export type ListedClient = {
  readonly id: number;
  readonly user: string;
  readonly isRemote: boolean;
  readonly isAdministrator: boolean;
};

const ER_SPECIFIC_ACCESS_DENIED = 1227;
/** MySQL's error when KILL targets a SYSTEM_USER session and the caller lacks that privilege. */
export const ER_KILL_DENIED = 1095;

/** Kills a connection, without waiting for its transaction to roll back. @throws SqlError */
export async function killConnection(session: Session, id: number): Promise<void> {
  await session.query(`KILL CONNECTION ${id}`).catch(ignoreErrno(ER_NO_SUCH_THREAD));
}

/**
 * Closes the connections that `policy` selects, and returns them. It skips an administrator's
 * connection that this session may not close.
 * @throws SqlError
 */
export async function closeClients(
  session: Session,
  policy: (client: ListedClient) => boolean,
): Promise<ListedClient[]> {
  const closed: ListedClient[] = [];
  for (const { administrator, id, remote, user } of await session.query(CLIENTS_SQL)) {
    const client = {
      id: Number(id),
      user: String(user),
      isRemote: remote === 1,
      isAdministrator: administrator === 1,
    };
    if (!policy(client)) continue;
    await killConnection(session, client.id).then(() => closed.push(client))
      .catch(ignoreErrno(ER_KILL_DENIED, ER_SPECIFIC_ACCESS_DENIED));
  }
  return closed;
}

/** Closes the applications' connections, and returns their number. @throws SqlError */
export async function killClientConnections(session: Session, agentUser: string): Promise<number> {
  return (await closeClients(session, (one) => !one.isAdministrator && one.user !== agentUser))
    .length;
}
