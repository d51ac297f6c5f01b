// Reads the client activity that can block a switchover. Statement texts are never fetched.
//
// During a switchover, the primary refuses every statement that uses a table outside
// performance_schema, including a derived table. `readClientConnections` therefore queries only
// performance_schema, one table at a time.

import { ER_SWITCHOVER_IN_PROGRESS, type Session, sqlErrno } from "../session.ts";
import { isClientSql } from "./connections.ts";

/** A client's connection to mysqld, and what that connection is currently doing. */
export type Client = {
  readonly id: number;
  readonly user: string;
  /** Kind of the running statement, such as "ALTER TABLE"; undefined if the connection is idle. */
  readonly statement?: string | undefined;
  /** How long the statement has been running, as PROCESSLIST_TIME reports it in seconds. */
  readonly seconds: number;
  /** True if the statement changes data or schema. Such a statement blocks SET super_read_only. */
  readonly writes?: boolean;
  /** The explicit lock that the connection holds between statements, if any. */
  readonly lock?: "LOCK TABLES" | "FLUSH TABLES WITH READ LOCK" | undefined;
  /** Rows changed by the open transaction. Set only by `addModifiedRowCounts`. */
  readonly rowsModified?: number;
};

/** A connection with an open transaction. `seconds` is the age of its statement or of its idleness. */
export type OpenTransaction = Pick<Client, "id" | "seconds" | "user">;

/** A running event counts as a client, although its thread shows the user event_scheduler. */
const IS_CONNECTION_SQL = `NAME IN ('thread/sql/one_connection', 'thread/sql/event_worker',
  'thread/thread_pool/tp_one_connection')`;

/** Killing this connection would make the member leave the group, so it is never listed. */
const IS_SWITCHOVER_CALL_SQL =
  "(IFNULL(PROCESSLIST_INFO, '') LIKE 'SELECT group_replication_set_as_primary(%')";

const THREADS_SQL = `
  SELECT THREAD_ID thread, PROCESSLIST_ID id, PROCESSLIST_USER user, PROCESSLIST_COMMAND command,
         PROCESSLIST_TIME seconds
    FROM performance_schema.threads
   WHERE ${IS_CONNECTION_SQL} AND NOT ${IS_SWITCHOVER_CALL_SQL}
     AND (PROCESSLIST_USER <> ? OR PROCESSLIST_COMMAND = 'clone')
     AND (NAME = 'thread/sql/event_worker' OR ${isClientSql()})
     AND PROCESSLIST_COMMAND NOT LIKE 'Binlog Dump%'
   ORDER BY PROCESSLIST_ID`;

const LOCKS_SQL = `
  SELECT DISTINCT OWNER_THREAD_ID thread, LOCK_TYPE type FROM performance_schema.metadata_locks
   WHERE OBJECT_TYPE = 'GLOBAL' OR OBJECT_TYPE = 'TABLE' AND LOCK_STATUS = 'GRANTED'
     AND LOCK_TYPE IN ('SHARED_READ_ONLY', 'SHARED_NO_READ_WRITE')`;

/** Selects the running statements. Within a stored program, the innermost statement comes last. */
const STATEMENTS_SQL = `
  SELECT THREAD_ID thread, EVENT_NAME name FROM performance_schema.events_statements_current
   WHERE END_EVENT_ID IS NULL AND EVENT_NAME LIKE 'statement/sql/%' ORDER BY EVENT_ID`;

/** A table's metadata lock reveals a transaction too, even if transactions are not instrumented. */
const TRANSACTIONS_SQL = `
  SELECT PROCESSLIST_ID id, PROCESSLIST_USER user, PROCESSLIST_TIME seconds
    FROM performance_schema.threads t
   WHERE ${IS_CONNECTION_SQL} AND NOT ${IS_SWITCHOVER_CALL_SQL}
     AND (EXISTS (SELECT 1 FROM performance_schema.events_transactions_current e
                   WHERE e.THREAD_ID = t.THREAD_ID AND e.STATE = 'ACTIVE')
       OR EXISTS (SELECT 1 FROM performance_schema.metadata_locks l
                   WHERE l.OWNER_THREAD_ID = t.THREAD_ID AND l.OBJECT_TYPE = 'TABLE'))
   ORDER BY PROCESSLIST_ID`;

/**
 * Matches statements that change data or schema. Writers are normally recognised by their metadata
 * locks. This pattern is for servers whose performance_schema does not record those locks.
 */
const WRITE_STATEMENT =
  /^(INSERT|UPDATE|DELETE|REPLACE|LOAD|ALTER|CREATE|DROP|OPTIMIZE|RENAME|TRUNCATE|CLONE)/;

/**
 * Lists the client connections, sorted by ID. Leaves out those of the agents and of Group
 * Replication, except an agent's clone of this server: a switchover waits for a clone as for DDL.
 * @throws SqlError
 */
export async function readClientConnections(
  session: Session,
  agentUser: string,
): Promise<Client[]> {
  const threads = await session.query(THREADS_SQL, [agentUser]);
  if (threads.length === 0) return [];
  const locks = await session.query(LOCKS_SQL);
  const held = new Set(locks.map(({ thread, type }) => `${thread} ${type}`));
  const statements = await session.query(STATEMENTS_SQL);
  const kinds = new Map(
    statements.map(({ thread, name }) => [thread, statementKindOf(String(name))]),
  );
  return threads.map(({ command, id, seconds, thread, user }) => {
    const holds = (type: string): boolean => held.has(`${thread} ${type}`);
    const kind = command === "clone" ? "CLONE" : kinds.get(thread) ?? "statement";
    const statement = command === "Sleep" ? undefined : kind;
    const writes = statement !== undefined &&
      (holds("INTENTION_EXCLUSIVE") || WRITE_STATEMENT.test(statement));
    // Detect LOCK TABLES by its metadata locks. ALTER TABLE briefly takes the same locks, so ignore
    // connections that are running an ALTER statement.
    const locksTables = (holds("SHARED_READ_ONLY") || holds("SHARED_NO_READ_WRITE")) &&
      !statement?.startsWith("ALTER");
    const globalLock = holds("SHARED") ? "FLUSH TABLES WITH READ LOCK" : undefined;
    const lock = locksTables ? "LOCK TABLES" : globalLock;
    return {
      id: Number(id),
      user: String(user),
      statement,
      seconds: Number(seconds),
      writes,
      lock,
    };
  });
}

/**
 * Lists the open transactions that performance_schema shows, also those of the agents. A user can
 * turn off the instruments that record them.
 * @throws SqlError
 */
export async function readOpenTransactions(session: Session): Promise<OpenTransaction[]> {
  return (await session.query(TRANSACTIONS_SQL)).map(({ id, seconds, user }) => ({
    id: Number(id),
    user: String(user),
    seconds: Number(seconds),
  }));
}

/** Converts an instrument name such as "statement/sql/alter_table" to "ALTER TABLE". */
function statementKindOf(eventName: string): string {
  const kind = eventName.slice("statement/sql/".length).toUpperCase().replaceAll("_", " ");
  return kind === "LOAD" ? "LOAD DATA" : kind;
}

/**
 * Adds to each client the number of rows that its open transaction has changed. The server refuses
 * this query during a switchover.
 * @throws SqlError
 */
export async function addModifiedRowCounts(
  session: Session,
  clients: readonly Client[],
): Promise<Client[]> {
  if (clients.length === 0) return [];
  const rows = await session.query(
    "SELECT trx_mysql_thread_id id, trx_rows_modified n FROM information_schema.INNODB_TRX",
  );
  const sizes = new Map(rows.map(({ id, n }) => [Number(id), Number(n)]));
  return clients.map((client) => ({ ...client, rowsModified: sizes.get(client.id) ?? 0 }));
}

/**
 * Returns true if the server refuses new transactions because a switchover has begun.
 * @throws SqlError
 */
export async function isRefusingNewTransactions(session: Session): Promise<boolean> {
  try {
    await session.query("SELECT 1 FROM (SELECT 1) probe");
    return false;
  } catch (error) {
    if (sqlErrno(error) === ER_SWITCHOVER_IN_PROGRESS) return true;
    throw error;
  }
}

/** Whether a connection of `user` is running a switchover on this server. @throws SqlError */
export async function isSwitchoverRunBy(session: Session, user: string): Promise<boolean> {
  const rows = await session.query(
    `SELECT 1 FROM performance_schema.threads
      WHERE PROCESSLIST_USER = ? AND ${IS_SWITCHOVER_CALL_SQL}`,
    [user],
  );
  return rows.length > 0;
}

/**
 * Waits up to `seconds` for `secondary` to apply the transactions that `primary` has committed so
 * far. Returns false on a timeout.
 * @throws SqlError
 */
export async function waitForSecondaryCatchUp(
  { primary, secondary }: { primary: Session; secondary: Session },
  seconds: number,
): Promise<boolean> {
  const [committed] = await primary.query("SELECT @@global.gtid_executed committed");
  const [result] = await secondary.query(
    "SELECT 0 = WAIT_FOR_EXECUTED_GTID_SET(?, ?) applied",
    [String(committed?.committed), seconds],
    (seconds + 3) * 1_000,
  );
  return Number(result?.applied) === 1;
}
