// Reads the row events of a binary log, and loads their rows into a table's `logged` copy.

import { TerminalError } from "../../../base/errors.ts";
import { forEachEvent } from "../../../mysql/archive/event-stream.ts";
import {
  BINLOG_EVENT_TYPES,
  decodeQueryEvent,
  readTableId,
} from "../../../mysql/archive/events.ts";
import { copyLayout, renderRowChange, type RowImages } from "../../../mysql/archive/row-events.ts";
import {
  decodeTableMap,
  type RowChange,
  rowChangeOf,
  type TableMap,
} from "../../../mysql/archive/rows.ts";
import { loggedName, type TrackedTable } from "./tables.ts";
import { WORK_SCHEMA, type Workspace } from "./workspace.ts";

export type RowEvent = {
  readonly event: Buffer;
  readonly change: RowChange;
  readonly map: TableMap;
  readonly layout: Buffer;
};

const TRANSACTION_CONTROL = /^(BEGIN|COMMIT|SAVEPOINT|ROLLBACK)\b/;

/** @throws TerminalError if the log has another kind of change */
export async function forEachRowEvent(
  log: AsyncIterable<Buffer>,
  visit: (event: RowEvent) => void | Promise<void>,
): Promise<void> {
  const maps = new Map<number, Pick<RowEvent, "layout" | "map">>();
  await forEachEvent(log, (event, type) => {
    if (type === BINLOG_EVENT_TYPES.tableMap) {
      maps.set(readTableId(event), { map: decodeTableMap(event), layout: copyLayout(event) });
    }
    // CREATE TABLE ... SELECT is logged inside a transaction.
    if (
      type === BINLOG_EVENT_TYPES.query && !TRANSACTION_CONTROL.test(decodeQueryEvent(event).text)
    ) {
      throw new TerminalError(
        "a transaction has a statement that is not a DELETE, UPDATE or INSERT",
      );
    }
    const change = rowChangeOf(type);
    if (change === undefined) return;
    const table = maps.get(readTableId(event));
    if (table === undefined) throw new Error("the archive has a row event without a table");
    return visit({ ...table, change, event });
  });
}

export async function loadRows(
  { clock, scratch }: Workspace,
  { number }: TrackedTable,
  images: RowImages,
): Promise<void> {
  const target = { schema: WORK_SCHEMA, name: loggedName(number), serverId: 0, time: clock.now() };
  // MySQL garbles its answer if another statement follows BINLOG in one request.
  const insert = renderRowChange(images, { ...target, change: "insert" });
  for (const sql of ["BEGIN", insert, "COMMIT"]) await scratch.query(sql);
}
