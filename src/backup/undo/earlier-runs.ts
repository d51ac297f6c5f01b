// Finds the rows that an earlier run has reverted. They belong to the applications again, which may
// have changed or deleted them since, so their values do not tell. Instead, each batch ends with a
// savepoint, which every member logs as part of the transaction.

import { createReadStream } from "node:fs";
import { TerminalError } from "../../base/errors.ts";
import { forEachEvent } from "../../mysql/archive/event-stream.ts";
import {
  BINLOG_EVENT_TYPES,
  decodeQueryEvent,
  isGtidEvent,
  readGtidEvent,
} from "../../mysql/archive/events.ts";
import { copyWholeRows } from "../../mysql/archive/row-events.ts";
import { type Gtid, GtidSet } from "../../mysql/replication/gtid.ts";
import type { TableName } from "../../mysql/verify/tables.ts";
import { forEachRowEvent, loadRows, type RowEvent } from "./logged-rows.ts";
import { canMerge, mergeUpdates, selectChanges } from "./merge.ts";
import { SEQ, type TrackedTable } from "./tables.ts";
import { CHANGES, type Workspace } from "./workspace.ts";

/** Archives keep this text, so it must not change. */
export const BATCH_MARK = "SAVEPOINT undo_of_mysql_operator";
/** Enough for a Query event's status variables. */
const MAX_EVENT_BYTES = 1 << 17;

type Statement = RowEvent & { readonly table: TrackedTable; readonly rows: Buffer[] };

/** Each member quotes the name according to its own settings. */
const isBatchMark = (statement: string): boolean => statement.replace(/[`"]/g, "") === BATCH_MARK;

/** Returns the transactions of a binary log that an undo has written. */
export async function findBatches(file: string): Promise<GtidSet> {
  const batches = new GtidSet();
  let gtid: Gtid | undefined;
  await forEachEvent(createReadStream(file), (event, type) => {
    if (isGtidEvent(type)) gtid = readGtidEvent(event).gtid;
    if (type !== BINLOG_EVENT_TYPES.query || gtid === undefined) return;
    if (isBatchMark(decodeQueryEvent(event).text)) batches.add(gtid);
  }, MAX_EVENT_BYTES);
  return batches;
}

/**
 * Notes for each changed row in the batch whether it got its value from before the mistake. The batch
 * may instead undo a later mistake, which then no longer counts as a later write, or a mistake in other
 * columns, which does not affect this one. Returns whether it wrote to a changed table.
 */
export async function recordBatch(
  work: Workspace,
  batch: AsyncIterable<Buffer>,
  find: (name: TableName) => TrackedTable | undefined,
): Promise<boolean> {
  const statements: Statement[] = [];
  await forEachRowEvent(batch, (one) => {
    const table = find({ schema: one.map.schema, name: one.map.table });
    if (table === undefined) return;
    const rows = copyWholeRows(one.event);
    if (rows === undefined) {
      throw new TerminalError(
        `an earlier undo in ${table.label} was archived without binlog_row_image = FULL`,
      );
    }
    const last = statements.at(-1);
    if (last?.table === table && last.change === one.change) last.rows.push(rows);
    else statements.push({ ...one, table, rows: [rows] });
  });
  for (const { change, table, ...images } of statements) {
    const { hashSql, idSql, logged, number } = table;
    await loadRows(work, table, images);
    const isMergeable = change === "UPDATE" && canMerge(table);
    const unaffected = selectChanges(table, isMergeable ? await mergeUpdates(work, table) : []);
    // An update logs two images of a row, of which the second counts.
    await work.scratch.query(`UPDATE (SELECT ${idSql}, ${change === "DELETE" ? "NULL" : hashSql},
        ROW_NUMBER() OVER (PARTITION BY ${idSql} ORDER BY ${SEQ} DESC)
        FROM ${logged} t) written (rowId, hash, age)
      STRAIGHT_JOIN ${CHANGES} ON tbl = ${number} AND id = rowId AND age = 1
      SET isReverted = (hash <=> oldHash AND conflict IS NULL), isRewritten = FALSE
      WHERE (${unaffected}) IS NOT TRUE;
      DELETE FROM ${logged}`);
  }
  return statements.length > 0;
}

/** Takes the reverted rows out of the changes, and returns their count for each table's number. */
export async function removeReverted({ scratch }: Workspace): Promise<Map<number, number>> {
  const reverted = `FROM ${CHANGES} WHERE isReverted`;
  const counts = await scratch.query(`SELECT tbl, COUNT(*) count ${reverted} GROUP BY tbl`);
  await scratch.query(`DELETE ${reverted}`);
  return new Map(counts.map(({ count, tbl }) => [Number(tbl), Number(count)]));
}
