// Reads the row events of a binary log, and loads their rows into a table's `logged` copy.

import { forEachEvent } from "../../mysql/archive/event-stream.ts";
import { BINLOG_EVENT_TYPES, decodeQueryEvent, readTableId } from "../../mysql/archive/events.ts";
import { copyLayout, renderRowChange, type RowImages } from "../../mysql/archive/row-events.ts";
import {
  decodeTableMap,
  type RowChange,
  rowChangeOf,
  type TableMap,
  toPlainUpdate,
  walkRows,
} from "../../mysql/archive/rows.ts";
import { loggedName, type TrackedTable } from "./tables.ts";
import { WORK_SCHEMA, type Workspace } from "./workspace.ts";

export type RowEvent = {
  readonly event: Buffer;
  readonly change: RowChange;
  readonly map: TableMap;
  readonly layout: Buffer;
};

const LOAD_BYTES = 1 << 19;

export async function forEachRowEvent(
  log: AsyncIterable<Buffer>,
  visit: (event: RowEvent) => void | Promise<void>,
  onStatement?: (text: string) => void,
): Promise<void> {
  const maps = new Map<number, Pick<RowEvent, "layout" | "map">>();
  await forEachEvent(log, (event, type) => {
    if (type === BINLOG_EVENT_TYPES.tableMap) {
      maps.set(readTableId(event), { map: decodeTableMap(event), layout: copyLayout(event) });
    }
    if (type === BINLOG_EVENT_TYPES.query) onStatement?.(decodeQueryEvent(event).text);
    const change = rowChangeOf(type);
    if (change === undefined) return;
    const table = maps.get(readTableId(event));
    if (table === undefined) throw new Error("the archive has a row event without a table");
    return visit({ ...table, change, event: toPlainUpdate(event, table.map) });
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

/** Collects the rows of many events for each call of loadRows(). */
export class RowLoader {
  readonly #work: Workspace;
  readonly #onLoaded: ((table: TrackedTable) => Promise<unknown>) | undefined;
  readonly #waiting = new Map<TrackedTable, { layout: Buffer; rows: Buffer[] }>();
  #bytes = 0;

  constructor(work: Workspace, onLoaded?: (table: TrackedTable) => Promise<unknown>) {
    this.#work = work;
    this.#onLoaded = onLoaded;
  }

  async add(table: TrackedTable, layout: Buffer, rows: Buffer): Promise<void> {
    if (!this.#waiting.has(table)) this.#waiting.set(table, { layout, rows: [] });
    this.#waiting.get(table)?.rows.push(rows);
    if ((this.#bytes += rows.length) >= LOAD_BYTES) await this.flush();
  }

  async flush(): Promise<void> {
    for (const [table, images] of this.#waiting) {
      await loadRows(this.#work, table, images);
      await this.#onLoaded?.(table);
    }
    this.#waiting.clear();
    this.#bytes = 0;
  }
}

/** Returns the positions of the columns that an UPDATE event with whole rows changes. */
export function findChangedColumns(event: Buffer, map: TableMap): Set<number> {
  const changed = new Set<number>();
  const before: (Buffer | null)[] = [];
  walkRows(event, map, (_row, image, column, bytes) => {
    const old = before[column];
    if (image === "before") before[column] = bytes;
    else if (old && bytes ? !old.equals(bytes) : old !== bytes) changed.add(column);
  });
  return changed;
}
