// Summarises what each transaction of a binary log has changed. A change has no row values, and no
// statement about accounts or servers, which can hold passwords.

import { forEachEvent } from "./event-stream.ts";
import {
  BINLOG_EVENT_TYPES,
  cascadesInInnodb,
  decodeQueryEvent,
  type GtidEvent,
  isGtidEvent,
  mapsParentTable,
  type QueryEvent,
  readEventHeader,
  readGtidEvent,
  readServerId,
  readSession,
  readTableId,
} from "./events.ts";
import { tokenize } from "../dump/lexer.ts";
import { consumeQualifiedName, consumeStatementHead, consumeWords } from "./logged-statements.ts";
import { isSystemDatabase } from "../dump/target.ts";
import { changesNothingStored } from "./harmless-statements.ts";
import { UNDO_BARRIER_TABLE } from "./replay-obstacles.ts";
import { decodeTableMap, type RowChange, rowChangeOf, type TableMap, walkRows } from "./rows.ts";

export type RowCount = { readonly table: string; readonly kind: RowChange; readonly rows: number };

export type LoggedChange = {
  /** If rows have changed in several ways, the first of `ROW_CHANGES` among them. */
  readonly kind: "DDL" | RowChange;
  readonly tables: readonly string[];
  /** The uncompressed size of the changed rows in the log; 0 for DDL. */
  readonly bytes: number;
  readonly rows: number;
  readonly counts: readonly RowCount[];
  readonly statement?: string;
  /** Set if foreign keys may have changed further rows, which the other fields leave out. */
  readonly mayCascade?: true;
  /** Set if `undo --apply` has written it. */
  readonly isUndo?: true;
  /** Why `undo --apply` cannot revert it. */
  readonly needsCopy?: "AltersTable" | "AlteredLater" | "OtherStatement" | "SystemTable" | "XA";
};

export type TransactionOrigin = {
  /** Unknown for a transaction that the log's server received by replication. */
  readonly session: string | undefined;
  /** The first statement, which may hold a password. */
  readonly statement: string;
};

export type ChangeTransaction = Pick<GtidEvent, "gtid" | "committedAt"> & {
  readonly session: string | undefined;
  /** Equal for similar transactions, however many rows their triggers and cascades have changed. */
  readonly shape: string;
  readonly change: LoggedChange;
};

export const ROW_CHANGES: readonly RowChange[] = ["DELETE", "UPDATE", "INSERT"];
const OBJECTS = /^(TABLES?|DATABASE|SCHEMA|VIEW|TRIGGER|PROCEDURE|FUNCTION|EVENT)$/;
const INTERNAL_TABLE = /^mysql(_innodb_cluster_metadata\w*)?(\.|$)/;
/** An undo's savepoints and staging tables are named like its barrier. */
const UNDO_SAVEPOINT = RegExp(`^SAVEPOINT [\`"]?${UNDO_BARRIER_TABLE}`);
const MAX_TOKENS = 2_000;
const MAX_STATEMENT_BYTES = 128 * 1024;
/** An event above binlog_row_event_max_size, by default 8 KiB, has only one row. */
const MAX_EVENT_BYTES = 16 << 20;

/** Adds up the row changes of events or of transactions. */
export class RowTotals {
  readonly #counts = new Map<string, RowCount>();
  #bytes = 0;
  #mayCascade = false;

  add(counts: readonly RowCount[], bytes: number, mayCascade = false): void {
    for (const { kind, rows, table } of counts) {
      const key = kind + table;
      this.#counts.set(key, { table, kind, rows: rows + (this.#counts.get(key)?.rows ?? 0) });
    }
    this.#bytes += bytes;
    this.#mayCascade ||= mayCascade;
  }

  get change(): LoggedChange | undefined {
    const counts = [...this.#counts.values()];
    const kind = ROW_CHANGES.find((one) => counts.some(({ kind }) => kind === one));
    return kind && {
      kind,
      tables: [...new Set(counts.map(({ table }) => table))],
      bytes: this.#bytes,
      rows: counts.reduce((sum, { rows }) => sum + rows, 0),
      counts,
      ...this.#mayCascade && { mayCascade: true },
    };
  }
}

class TransactionSummary {
  readonly start: GtidEvent;
  /** Every table that a statement could have changed is mapped, its own table first. */
  readonly #maps = new Map<number, { name: string; map: TableMap; isParent: boolean }>();
  readonly #totals = new RowTotals();
  origin: TransactionOrigin | undefined;
  #ddl: LoggedChange | undefined;
  readonly #marks: { isUndo?: true; needsCopy?: "SystemTable" | "XA" } = {};
  readonly #writerId: number | undefined;

  constructor(start: GtidEvent, writerId: number | undefined) {
    this.start = start;
    this.#writerId = writerId;
  }

  add(event: Buffer, type: number): void {
    const kind = rowChangeOf(type);
    if (kind) this.#addRows(event, kind);
    else if (type === BINLOG_EVENT_TYPES.tableMap) {
      const map = decodeTableMap(event);
      const name = `${map.schema}.${map.table}`;
      this.#maps.set(map.id, { name, map, isParent: mapsParentTable(event) });
    } else if (type === BINLOG_EVENT_TYPES.query) {
      const query = decodeQueryEvent(event.subarray(0, MAX_STATEMENT_BYTES));
      if (UNDO_SAVEPOINT.test(query.text)) this.#marks.isUndo = true;
      if (this.origin !== undefined) return;
      this.origin = { session: readSession(event, this.#writerId), statement: query.text };
      if (query.text.startsWith("XA ")) this.#marks.needsCopy = "XA";
      this.#ddl = classifyDestructiveStatement(query);
    }
  }

  get transaction(): ChangeTransaction | undefined {
    const unmarked = this.#ddl ?? this.#totals.change;
    if (unmarked === undefined) return undefined;
    const change = { ...unmarked, ...this.#marks };
    const names = [...new Set(Array.from(this.#maps.values(), ({ name }) => name))];
    const own = change.counts.filter(({ table }) => table === names[0]);
    const kinds = new Set((own.length > 0 ? own : change.counts).map(({ kind }) => kind));
    const shape = [...[...kinds].sort(), ...names.sort(), change.isUndo, change.needsCopy].join(
      "\0",
    );
    const { committedAt, gtid } = this.start;
    return { gtid, committedAt, session: this.origin?.session, shape, change };
  }

  #addRows(event: Buffer, kind: RowChange): void {
    const table = this.#maps.get(readTableId(event));
    if (table === undefined) throw new RangeError("a row event names no table");
    if (isSystemDatabase(table.map.schema)) this.#marks.needsCopy = "SystemTable";
    if (INTERNAL_TABLE.test(table.name)) return;
    const rows = (event.length < MAX_EVENT_BYTES ? walkRows : countRowsUpToCut)(event, table.map);
    this.#totals.add(
      [{ table: table.name, kind, rows }],
      readEventHeader(event).length,
      kind !== "INSERT" && table.isParent && cascadesInInnodb(event),
    );
  }
}

function countRowsUpToCut(event: Buffer, map: TableMap): number {
  let rows = 0;
  try {
    return walkRows(event, map, (row) => rows = row + 1);
  } catch {
    return rows;
  }
}

/**
 * Calls `visit` for each complete transaction of a log. If `isWanted` accepts it, `origin` is set,
 * and also `transaction` if it has changed user data. @throws like forEachEvent
 */
export function scanChanges(
  chunks: AsyncIterable<Buffer>,
  visit: (
    start: GtidEvent,
    transaction: ChangeTransaction | undefined,
    origin?: TransactionOrigin,
  ) => void,
  isWanted: (start: GtidEvent) => boolean = () => true,
): Promise<void> {
  let summary: TransactionSummary | undefined;
  let isSkipped = false;
  let writerId: number | undefined;
  const onEvent = (event: Buffer, type: number): void => {
    if (type === BINLOG_EVENT_TYPES.formatDescription) writerId = readServerId(event);
    else if (isGtidEvent(type)) {
      summary = new TransactionSummary(readGtidEvent(event), writerId);
      isSkipped = !isWanted(summary.start);
    } else if (!isSkipped) summary?.add(event, type);
  };
  const onEnd = (): void => summary && visit(summary.start, summary.transaction, summary.origin);
  return forEachEvent(chunks, onEvent, MAX_EVENT_BYTES, onEnd);
}

export function classifyDestructiveStatement(
  { schema, text }: QueryEvent,
): LoggedChange | undefined {
  if (text === "BEGIN") return undefined;
  const tokens = tokenize(text, MAX_TOKENS);
  const verb = tokens.shift()?.word ?? "";
  if (!["ALTER", "DROP", "RENAME", "TRUNCATE"].includes(verb)) return undefined;
  consumeStatementHead(tokens);
  if (verb === "TRUNCATE") consumeWords(tokens, "TABLE");
  const object = verb === "TRUNCATE" ? "TABLE" : tokens.shift()?.word ?? "";
  // The agents alter every event after a switchover, and an event's body can hold any statement.
  if (!OBJECTS.test(object) || verb === "ALTER" && object === "EVENT") return undefined;
  if (changesNothingStored({ text })) return undefined;
  consumeWords(tokens, "IF", "EXISTS");
  const isDatabase = object === "DATABASE" || object === "SCHEMA";
  const tables = [];
  do {
    const named = consumeQualifiedName(tokens, schema);
    tables.push(isDatabase ? named.name : `${named.schema}.${named.name}`);
  } while (consumeWords(tokens, ",") || consumeWords(tokens, "TO"));
  if (tables.every((name) => INTERNAL_TABLE.test(name))) return undefined;
  const change: LoggedChange = {
    kind: "DDL",
    tables,
    bytes: 0,
    rows: 0,
    counts: [],
    statement: text.replace(" /* generated by server */", ""),
  };
  if (tables[0]?.includes(`.${UNDO_BARRIER_TABLE}_`)) return { ...change, isUndo: true };
  const isTable = object.startsWith("TABLE");
  if (verb === "DROP" || verb === "TRUNCATE") {
    const hasSystemTable = tables.some((name) => isSystemDatabase(name.split(".")[0] ?? ""));
    return hasSystemTable ? { ...change, needsCopy: "SystemTable" } : change;
  }
  return { ...change, needsCopy: isTable ? "AltersTable" : "OtherStatement" };
}
