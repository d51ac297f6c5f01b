// Reads how the clients' commits and mysqld's own disk operations progress. Nothing is written.

import type { Session } from "../session.ts";

/** A client whose commit is not finished. Its statement may have begun long before the commit. */
export type WaitingCommit = { readonly id: number; readonly statementMs: number };

/** Totals since mysqld started. */
export type DiskActivity = {
  /** Syncs of the redo log, and the time that they took. */
  readonly syncs: number;
  readonly syncMs: number;
  /** The writes and syncs that are running now. */
  readonly pending: number;
  /** Read from or written to tables, logs and temporary files. */
  readonly bytes: number;
  /** Written to the binary log, and so committed. */
  readonly committedBytes: number;
};

/** The first state covers flow control, the group's consensus and the disk. */
const WAITING_COMMITS_SQL = `SELECT PROCESSLIST_ID id, PROCESSLIST_TIME seconds
  FROM performance_schema.threads
 WHERE PROCESSLIST_STATE IN ('waiting for handler commit', 'Waiting for commit lock',
       'Waiting for Binlog Group Commit ticket', 'Executing hook on transaction begin.')
   AND PROCESSLIST_ID IS NOT NULL`;

const REDO_LOG = "'wait/io/file/innodb/innodb_log_file'";
const BINARY_LOG = "'wait/io/file/sql/binlog'";
const DISK_ACTIVITY_SQL = `SELECT SUM(IF(EVENT_NAME = ${REDO_LOG}, COUNT_MISC, 0)) syncs,
       SUM(IF(EVENT_NAME = ${REDO_LOG}, SUM_TIMER_MISC, 0)) / 1e9 syncMs,
       SUM(SUM_NUMBER_OF_BYTES_READ + SUM_NUMBER_OF_BYTES_WRITE) bytes,
       SUM(IF(EVENT_NAME = ${BINARY_LOG}, SUM_NUMBER_OF_BYTES_WRITE, 0)) committedBytes,
       (SELECT SUM(VARIABLE_VALUE) FROM performance_schema.global_status WHERE VARIABLE_NAME IN (
         'Innodb_os_log_pending_fsyncs', 'Innodb_os_log_pending_writes',
         'Innodb_data_pending_fsyncs', 'Innodb_data_pending_writes')) pending
  FROM performance_schema.file_summary_by_event_name
 WHERE EVENT_NAME IN (${REDO_LOG}, ${BINARY_LOG}, 'wait/io/file/sql/io_cache',
       'wait/io/file/innodb/innodb_data_file', 'wait/io/file/innodb/innodb_temp_file')`;

/** @throws SqlError */
export async function readWaitingCommits(session: Session): Promise<WaitingCommit[]> {
  const rows = await session.query(WAITING_COMMITS_SQL);
  return rows.map(({ id, seconds }) => ({ id: Number(id), statementMs: Number(seconds) * 1_000 }));
}

/** @throws SqlError */
export async function readDiskActivity(session: Session): Promise<DiskActivity> {
  const [row = {}] = await session.query(DISK_ACTIVITY_SQL);
  return {
    syncs: Number(row.syncs),
    syncMs: Number(row.syncMs),
    pending: Number(row.pending),
    bytes: Number(row.bytes),
    committedBytes: Number(row.committedBytes),
  };
}
