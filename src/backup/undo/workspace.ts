// The scratch server's work schema, which holds everything that grows with the number of rows, and
// its binary log, which encodes rows as events.

import { createReadStream } from "node:fs";
import { buffer } from "node:stream/consumers";
import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import { BINLOG_EVENT_TYPES, readEventHeader } from "../../mysql/archive/events.ts";
import { BINLOG_MAGIC_NUMBER } from "../../mysql/archive/file.ts";
import {
  copyLayout,
  copyWholeRows,
  renderBinlogStatement,
  type RowImages,
} from "../../mysql/archive/row-events.ts";
import { rotateBinaryLog } from "../../mysql/binlog/binary-logs.ts";
import { type Session, setSessionVariables } from "../../mysql/session.ts";

export type Workspace = {
  readonly scratch: Session;
  readonly dataDirectory: string;
  /** A name as the servers compare it. */
  readonly keyOf: (schema: string, name: string) => string;
  readonly clock: Clock;
  readonly log: Logger;
  readonly signal: AbortSignal;
};

export const WORK_SCHEMA = "undo_of_mysql_operator";
/**
 * Each changed row, with the numbers and hashes of two images: `old` from before the mistake, and
 * `new` from after it. NULL means that the row did not exist. `first` is any of its images.
 * `merges` counts how often merge.ts has changed the images, and `rejection` is MySQL's error for
 * the merged old image.
 */
export const CHANGES: string = `${WORK_SCHEMA}.changes`;
/** The changes in the order in which they are reverted. A skipped row has a negative position. */
export const PLAN: string = `${WORK_SCHEMA}.plan`;
/** The rows whose old image has a unique value that the new image of `blocker` holds. */
export const BLOCKED: string = `${WORK_SCHEMA}.blocked`;
/** The old images that had no parent, as rows written without foreign_key_checks may. */
export const ORPHANS: string = `${WORK_SCHEMA}.orphans`;

const ROW_COLUMNS = "tbl INT, id VARBINARY(64), old BIGINT, new BIGINT";
const CREATE_SQL = `DROP SCHEMA IF EXISTS ${WORK_SCHEMA};
  CREATE SCHEMA ${WORK_SCHEMA} COLLATE ascii_bin;
  CREATE TABLE ${CHANGES} (${ROW_COLUMNS}, oldHash CHAR(16), newHash CHAR(16), first BIGINT,
    bytes BIGINT, conflict VARCHAR(16), isReverted BOOL, isRewritten BOOL, merges BIGINT,
    rejection INT, PRIMARY KEY (tbl, id));
  CREATE TABLE ${PLAN} (${ROW_COLUMNS}, first BIGINT, conflict VARCHAR(16),
    position BIGINT PRIMARY KEY, needs BIGINT, UNIQUE (tbl, id));
  CREATE TABLE ${ORPHANS} (tbl INT, image BIGINT, foreignKey VARBINARY(256), KEY (tbl, image));
  CREATE TABLE ${BLOCKED} (tbl INT, id VARBINARY(64), blocker VARBINARY(64), claims BIGINT,
    KEY (tbl, id), KEY (tbl, blocker))`;
const MAX_FORMAT_EVENT_BYTES = 1024;

/** With these settings, every server reads, copies and defines data in the same way. */
export async function prepareSession(session: Session): Promise<void> {
  await setSessionVariables(session, [
    "sql_mode = 'ALLOW_INVALID_DATES', time_zone = '+00:00', explicit_defaults_for_timestamp = ON, " +
    "sql_safe_updates = OFF, sql_auto_is_null = OFF, transaction_read_only = OFF, " +
    "completion_type = NO_CHAIN, optimizer_switch = 'derived_merge=on,batched_key_access=off', max_seeks_for_key = 1, " +
    "information_schema_stats_expiry = 0, sql_require_primary_key = OFF, innodb_strict_mode = OFF, " +
    "binlog_row_image = FULL, binlog_rows_query_log_events = OFF",
    "sql_generate_invisible_primary_key = OFF",
    "restrict_fk_on_non_standard_key = OFF",
  ]);
}

export async function createWorkspace(work: Workspace): Promise<void> {
  const { scratch } = work;
  // READ COMMITTED lets INSERT ... SELECT pass the locks of prepared XA transactions.
  await scratch.query(`SET sql_log_bin = 0, binlog_transaction_compression = OFF,
    transaction_isolation = 'READ-COMMITTED', default_storage_engine = InnoDB,
    range_optimizer_max_mem_size = 0, max_sort_length = 65536, sort_buffer_size = 16777216`);
  await scratch.query("SET GLOBAL binlog_checksum = NONE, GLOBAL binlog_encryption = OFF");
  await rotateBinaryLog(scratch);
  await scratch.query(CREATE_SQL);
  await acceptRowEvents(work, scratch);
}

/** Reads the format description event, which is the first in a binary log. */
async function readFormatEvent(file: string): Promise<Buffer> {
  const range = { start: BINLOG_MAGIC_NUMBER.length, end: MAX_FORMAT_EVENT_BYTES };
  const bytes = await buffer(createReadStream(file, range));
  return bytes.subarray(0, readEventHeader(bytes).length);
}

/** Prepares a session for the statements of renderRowChange(). */
export async function acceptRowEvents(work: Workspace, session: Session): Promise<void> {
  const { file } = await trimBinaryLogs(work);
  await session.query(renderBinlogStatement([await readFormatEvent(file)]));
  await session.query("SET gtid_next = 'AUTOMATIC'");
}

/** Deletes the closed logs, and returns the active one. */
async function trimBinaryLogs(
  { dataDirectory, scratch }: Workspace,
): Promise<{ file: string; size: number }> {
  const logs = await scratch.query("SHOW BINARY LOGS");
  const { File_size: size, Log_name: name } = logs.at(-1) ?? {};
  if (logs.length > 1) await scratch.query("PURGE BINARY LOGS TO ?", [String(name)]);
  return { file: `${dataDirectory}/${name}`, size: Number(size) };
}

/** Returns a query's rows as the server logs them for `table`, which stays empty. */
export async function encodeRows(
  work: Workspace,
  table: string,
  select: string,
): Promise<RowImages> {
  const { file, size } = await trimBinaryLogs(work);
  await work.scratch.query(
    `SET sql_log_bin = 1; INSERT INTO ${table} ${select}; SET sql_log_bin = 0; DELETE FROM ${table}`,
  );
  let layout: Buffer | undefined;
  const rows: Buffer[] = [];
  for (let rest = await buffer(createReadStream(file, { start: size })); rest.length > 0;) {
    const { length, type } = readEventHeader(rest);
    const event = rest.subarray(0, length);
    if (type === BINLOG_EVENT_TYPES.tableMap) layout = copyLayout(event);
    const whole = copyWholeRows(event);
    if (whole !== undefined) rows.push(whole);
    rest = rest.subarray(length);
  }
  if (layout === undefined || rows.length === 0) {
    throw new Error("the temporary mysqld has logged no rows");
  }
  return { layout, rows };
}
