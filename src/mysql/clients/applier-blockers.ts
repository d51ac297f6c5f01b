// Finds the clients whose locks stop a server from applying transactions, on any channel.
// Statement texts are never read.

import { METADATA_SCHEMA } from "../queries.ts";
import type { Row, Session } from "../session.ts";
import { type Client, readClientConnections } from "./activity.ts";
import { isClientSql } from "./connections.ts";
import { readDumpSessions } from "./dump-sessions.ts";
import { findBlockingConnections, isLockConflict, type LockWait } from "./lock-waits.ts";

/** The appliers, and the other threads of the server and the agents that wait for a lock. */
const WAITERS_SQL = `
  SELECT THREAD_ID thread, PROCESSLIST_ID id, PROCESSLIST_STATE state,
         NAME IN ('thread/sql/replica_sql', 'thread/sql/replica_worker') isApplier
    FROM performance_schema.threads
   WHERE NAME IN ('thread/sql/replica_sql', 'thread/sql/replica_worker')
      OR (PROCESSLIST_STATE LIKE 'Waiting for %lock' OR PROCESSLIST_STATE = 'Waiting for table flush')
     AND NAME <> 'thread/sql/event_worker'
     AND (NAME LIKE 'thread/group_rpl/%' OR PROCESSLIST_USER = ? OR NOT (${isClientSql()}))`;

const CONNECTION_SQL = `
  SELECT PROCESSLIST_STATE state, THREAD_ID thread, PROCESSLIST_ID id
    FROM performance_schema.threads WHERE PROCESSLIST_ID = ?`;

const METADATA_WAITS_SQL = `
  SELECT DISTINCT holder.PROCESSLIST_ID holder, wanted.LOCK_TYPE wanted, held.LOCK_TYPE held,
         held.LOCK_STATUS status, IFNULL(wanted.OBJECT_SCHEMA, 'mysql')
           IN ('mysql', '${METADATA_SCHEMA}') isSystemObject
    FROM performance_schema.metadata_locks wanted
    STRAIGHT_JOIN performance_schema.metadata_locks held ON held.OBJECT_TYPE = wanted.OBJECT_TYPE
     AND held.OBJECT_SCHEMA <=> wanted.OBJECT_SCHEMA AND held.OBJECT_NAME <=> wanted.OBJECT_NAME
    STRAIGHT_JOIN performance_schema.threads holder ON holder.THREAD_ID = held.OWNER_THREAD_ID
   WHERE wanted.OWNER_THREAD_ID = ? AND wanted.LOCK_STATUS = 'PENDING'`;

/** Finds at least its own lock, unless the user has turned the instrument for these locks off. */
const ANY_LOCK_SQL = `
  SELECT 1 FROM performance_schema.metadata_locks WHERE OWNER_THREAD_ID = PS_CURRENT_THREAD_ID()`;
const ANY_CLIENT = -1;

/**
 * After FLUSH TABLES, a table cannot be opened until its earlier users have closed it, even if the
 * FLUSH was killed. The waiter's metadata locks name the table. FLUSH itself waits for any table,
 * and the locks of its thread belong to XA transactions that it has prepared.
 */
const OPEN_TABLE_WAITS_SQL = `
  SELECT DISTINCT holder.PROCESSLIST_ID holder
    FROM performance_schema.table_handles handle
    STRAIGHT_JOIN performance_schema.threads holder ON holder.THREAD_ID = handle.OWNER_THREAD_ID
    LEFT JOIN performance_schema.metadata_locks wanted
      ON wanted.OWNER_THREAD_ID = ? AND wanted.OBJECT_TYPE = 'TABLE'
     AND NOT EXISTS (SELECT 1 FROM performance_schema.events_statements_current
       WHERE THREAD_ID = wanted.OWNER_THREAD_ID AND EVENT_NAME = 'statement/sql/flush'
         AND END_EVENT_ID IS NULL)
   WHERE handle.OBJECT_TYPE = 'TABLE' AND (wanted.OBJECT_NAME IS NULL
      OR wanted.OBJECT_SCHEMA = handle.OBJECT_SCHEMA AND wanted.OBJECT_NAME = handle.OBJECT_NAME)`;
const OPEN_TABLE_STATES = ["Waiting for table flush", "Waiting for table level lock"];

const ROW_WAITS_SQL = `
  SELECT DISTINCT REQUESTING_THREAD_ID thread, BLOCKING_ENGINE_TRANSACTION_ID transaction
    FROM performance_schema.data_lock_waits`;
/** BLOCKING_THREAD_ID is wrong for a newly inserted row and for a detached XA transaction. */
const TRANSACTIONS_SQL = `
  SELECT trx_id transaction, trx_mysql_thread_id holder FROM information_schema.INNODB_TRX`;

const BACKUP_LOCKS_SQL = `
  SELECT PROCESSLIST_ID id FROM performance_schema.metadata_locks
    STRAIGHT_JOIN performance_schema.threads ON THREAD_ID = OWNER_THREAD_ID
   WHERE OBJECT_TYPE = 'BACKUP LOCK' AND LOCK_TYPE = 'SHARED' AND PROCESSLIST_COMMAND <> 'clone'`;

const MAX_DESCRIBED_CLIENTS = 5;

/**
 * Lists the clients that an applier waits for, sorted by ID. With `includesAdministration`, it adds
 * those that Group Replication, MySQL Shell or an agent waits for to change the server's state or
 * its metadata, as in SET super_read_only, and lists all clients if the holder is not recorded.
 * @throws SqlError
 */
export async function readApplierBlockers(
  session: Session,
  agentUser: string,
  { includesAdministration = false } = {},
): Promise<Client[]> {
  const waits = await readLockWaits(session, await session.query(WAITERS_SQL, [agentUser]));
  const ids = findBlockingConnections(waits, includesAdministration);
  if (ids.size === 0) return [];
  const clients = await readClientConnections(session, agentUser);
  return clients.filter(({ id }) => ids.has(id) || includesAdministration && ids.has(ANY_CLIENT));
}

/**
 * Lists the clients with LOCK INSTANCE FOR BACKUP. STOP REPLICA does not wait for them, but fails.
 * @throws SqlError
 */
export async function readBackupLockHolders(
  session: Session,
  agentUser: string,
): Promise<Client[]> {
  const ids = new Set((await session.query(BACKUP_LOCKS_SQL)).map(({ id }) => Number(id)));
  if (ids.size === 0) return [];
  return (await readClientConnections(session, agentUser)).filter(({ id }) => ids.has(id));
}

/** Leaves out clones and the operator's own dumps. @throws SqlError */
export async function withoutOwnCopies(session: Session, clients: Client[]): Promise<Client[]> {
  if (clients.length === 0) return clients;
  const own = new Set(await readDumpSessions(session));
  return clients.filter(({ id, statement }) => !own.has(id) && statement !== "CLONE");
}

/** The IDs of the connections for whose locks this connection waits. @throws SqlError */
export async function readLockHolders(session: Session, id: number): Promise<number[]> {
  const waits = await readLockWaits(session, await session.query(CONNECTION_SQL, [id]));
  return waits.map(({ holder }) => holder);
}

async function readLockWaits(session: Session, threads: readonly Row[]): Promise<LockWait[]> {
  if (threads.length === 0) return [];
  const rowWaits = (await session.query(ROW_WAITS_SQL))
    .filter((wait) => threads.some(({ thread }) => thread === wait.thread));
  const transactions: Row[] = rowWaits.length === 0 ? [] : await session.query(TRANSACTIONS_SQL);
  const owners = new Map<string, Row>(transactions.map((row) => [String(row.transaction), row]));
  const waits: LockWait[] = [];
  for (const { id, isApplier, state, thread } of threads) {
    const holders: Row[] = rowWaits.filter((wait) => wait.thread === thread)
      .map(({ transaction }) => owners.get(String(transaction)))
      .filter((owner) => owner !== undefined);
    if (OPEN_TABLE_STATES.includes(String(state))) {
      holders.push(...await session.query(OPEN_TABLE_WAITS_SQL, [Number(thread)]));
    } else if (/^Waiting for .*lock$/.test(String(state))) {
      const locks = await session.query(METADATA_WAITS_SQL, [Number(thread)]);
      if (locks.length === 0 && (await session.query(ANY_LOCK_SQL)).length === 0) {
        holders.push({ holder: ANY_CLIENT });
      }
      holders.push(
        ...locks.filter(({ held, status, wanted }) =>
          isLockConflict(String(wanted), String(held), String(status))
        ),
      );
    }
    waits.push(...holders.map(({ holder, isSystemObject }) => ({
      waiter: Number(id),
      holder: Number(holder),
      isApplier: Number(isApplier) === 1,
      isSystemObject: Number(isSystemObject) === 1,
    })));
  }
  return waits;
}

/** `member` is needed only for a connection that may be on another server. */
export type NamedClient = Pick<Client, "id" | "lock" | "user"> & { readonly member?: string };

/** Names connections in a message. The text does not change while they hold their locks. */
export function describeClients(clients: readonly NamedClient[]): string {
  const listed = clients.slice(0, MAX_DESCRIBED_CLIENTS).map(({ id, lock, member, user }) => {
    const details = `user ${JSON.stringify(user)}${lock === undefined ? "" : `, ${lock}`}`;
    return `connection ${id} (${details})${member === undefined ? "" : ` on ${member}`}`;
  });
  return listed.join(", ") + (clients.length > listed.length ? " and others" : "");
}
