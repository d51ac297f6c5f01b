// Reads what a member has received from its group and not yet applied. No client's lock blocks these
// queries.

import type { Session } from "../session.ts";
import { GtidSet } from "./gtid.ts";

export type MemberQueue = {
  /** The transactions that wait in the relay log, or are being applied. */
  readonly unapplied: GtidSet;
  /** Transactions that wait in memory, and have no GTID yet. They pile up if the disk stalls. */
  readonly uncertified: number;
  /** A counter of the transactions that have left that queue. */
  readonly certified: number;
  /** For how long the applier has worked on its oldest transaction. */
  readonly applyingMs: number;
  /**
   * That transaction's age: how long before the newest received one it was committed, plus the time
   * since that one arrived. No two members' clocks are compared, unless both committed. 0 if the
   * transaction is from a standby's source.
   */
  readonly committedMs: number;
};

const QUEUE_SQL = `
  SELECT s.COUNT_TRANSACTIONS_IN_QUEUE uncertified, s.COUNT_TRANSACTIONS_CHECKED certified,
         GTID_SUBTRACT(c.RECEIVED_TRANSACTION_SET, @@global.gtid_executed) unapplied,
         (SELECT 1000 * (UNIX_TIMESTAMP(NOW(6)) - MIN(UNIX_TIMESTAMP(APPLYING_TRANSACTION_START_APPLY_TIMESTAMP)))
            FROM performance_schema.replication_applier_status_by_worker
           WHERE CHANNEL_NAME = 'group_replication_applier' AND APPLYING_TRANSACTION <> '') applyingMs,
         1000 * (UNIX_TIMESTAMP(NOW(6)) - UNIX_TIMESTAMP(c.LAST_QUEUED_TRANSACTION_END_QUEUE_TIMESTAMP)
           + NULLIF(UNIX_TIMESTAMP(c.LAST_QUEUED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP), 0)) -
         (SELECT 1000 * MIN(NULLIF(UNIX_TIMESTAMP(APPLYING_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP), 0))
            FROM performance_schema.replication_applier_status_by_worker
           WHERE CHANNEL_NAME = c.CHANNEL_NAME AND LOCATE(c.GROUP_NAME, APPLYING_TRANSACTION) = 1) committedMs
    FROM performance_schema.replication_connection_status c
    JOIN performance_schema.replication_group_member_stats s USING (CHANNEL_NAME)
   WHERE CHANNEL_NAME = 'group_replication_applier' AND s.MEMBER_ID = @@server_uuid`;

/** @throws SqlError */
export async function readMemberQueue(session: Session): Promise<MemberQueue> {
  const [row] = await session.query(QUEUE_SQL);
  return {
    unapplied: new GtidSet(String(row?.unapplied ?? "")),
    uncertified: Number(row?.uncertified ?? 0),
    certified: Number(row?.certified ?? 0),
    applyingMs: Math.max(0, Number(row?.applyingMs ?? 0)),
    committedMs: Number(row?.committedMs ?? 0),
  };
}

const OLDEST_TRANSACTION_SQL = `
  SELECT w.APPLYING_TRANSACTION gtid,
         UPPER(REPLACE(SUBSTRING_INDEX(e.EVENT_NAME, '/', -1), '_', ' ')) kind
    FROM performance_schema.replication_applier_status_by_worker w
    LEFT JOIN performance_schema.events_statements_current e ON e.THREAD_ID = w.THREAD_ID
     AND e.END_EVENT_ID IS NULL AND e.EVENT_NAME LIKE 'statement/sql/%'
   WHERE w.CHANNEL_NAME = 'group_replication_applier' AND w.APPLYING_TRANSACTION <> ''
   ORDER BY w.APPLYING_TRANSACTION_START_APPLY_TIMESTAMP LIMIT 1`;

/**
 * Names the applier's oldest transaction by its GTID and, for DDL, the kind of statement.
 * @throws SqlError
 */
export async function readOldestTransaction(session: Session): Promise<string | undefined> {
  const [row] = await session.query(OLDEST_TRANSACTION_SQL);
  return row && `${row.kind ?? "transaction"} (${row.gtid})`;
}
