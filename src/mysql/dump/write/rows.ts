// Writes one table's rows as INSERT statements, and then their checksums.

import { crc32 } from "node:zlib";
import { quoteSql } from "../../accounts/accounts.ts";
import { toBinaryText } from "../../binary-text.ts";
import type { RawRow } from "../../result-stream.ts";
import type { Session } from "../../session.ts";
import {
  buildValueExpressions,
  CHECKSUM_MODULUS,
  NULL_CHECKSUM,
  renderChecksum,
  STAGING_TABLE,
} from "../checksum.ts";
import { quoteName, SqlText } from "../sql-text.ts";
import { columnOf, generationOf, parseTable } from "../syntax.ts";
import type { Definition } from "./definitions.ts";
import { decideJsonForm } from "./json.ts";
import { type AddLiteral, chooseLiteral, LiteralBuffer, toHex } from "./literals.ts";
import type { OnInexact } from "./repair.ts";
import { planZones, UTC } from "./zones.ts";

export type RowSource = {
  /** The session that holds the snapshot. It does not convert its results. */
  readonly reader: Session;
  /** A session that sees the current definitions. */
  readonly inspector: Session;
  /** The time zone of the applications' sessions. */
  readonly timeZone: string;
  readonly maxAllowedPacket: number;
  readonly onInexact: OnInexact;
  readonly onRows?: (table: Definition, rows: number) => void;
};

type Column = {
  readonly name: string;
  readonly type: string;
  readonly isGenerated: boolean;
  readonly addLiteral: AddLiteral;
  /** The range of the column's expressions in a row. */
  readonly at: number;
  readonly end: number;
};

/** With this mode, a server accepts whatever another one has stored. */
export const LOAD_MODE =
  "NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION,NO_DIR_IN_CREATE";
const MAX_BATCH_BYTES = 2 ** 19;
/** The server needs about 200 bytes of memory for each scalar of an expression. */
const MAX_EXPRESSION_BYTES = 2 ** 23;
const MAX_INLINE_BYTES = 1024;
const STAGE = quoteName(STAGING_TABLE);
const COLUMNS_SQL = `SELECT COLUMN_NAME name, DATA_TYPE type, CHARACTER_SET_NAME encoding,
    NUMERIC_SCALE scale, GENERATION_EXPRESSION <> '' isGenerated
  FROM information_schema.COLUMNS
  WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND EXTRA NOT LIKE '%VIRTUAL GENERATED%'
  ORDER BY ORDINAL_POSITION`;

/** Yields binary text for a session whose database is the table's. @throws SqlError */
export async function* writeRows(source: RowSource, table: Definition): AsyncGenerator<string> {
  const { schema, name } = table;
  const expressions: string[] = [];
  const columns = (await source.inspector.query(COLUMNS_SQL, [schema, name])).map((row): Column => {
    const [name, type, at] = [String(row.name), String(row.type), expressions.length];
    const end = expressions.push(...buildValueExpressions(table.name, name, type));
    const addLiteral = chooseLiteral(type, String(row.encoding), Number(row.scale));
    return { name, type, at, end, addLiteral, isGenerated: Number(row.isGenerated) === 1 };
  });
  const elements = parseTable(new SqlText(table.statement))?.elements ?? [];
  const inexact = new Set<string>();
  const markInexact = (column: string, reason: string): void => {
    if (inexact.has(column)) return;
    inexact.add(column);
    source.onInexact([schema, name, column], reason);
    for (const element of elements) {
      if (!generationOf(element)?.text.includes(quoteName(column))) continue;
      markInexact(columnOf(element)?.name ?? "", `it is computed from ${column}`);
    }
  };
  const zones = planZones(elements, source.timeZone);
  const inserts = new InsertWriter(
    { name, columns, elements },
    source.maxAllowedPacket,
    markInexact,
  );
  const sums = new Uint32Array(expressions.length);
  let count = 0;
  // The lock keeps an application's writes out of the checksum.
  yield `LOCK TABLES ${quoteName(name)} WRITE;\n`;
  const list = [...expressions, zones?.select ?? "NULL"].join();
  for await (
    const { rows } of source.reader.stream(`SELECT ${list} FROM ${quoteName(schema, name)}`)
  ) {
    for (const row of rows) {
      const zone = row.at(-1)?.toString();
      for (const column of zone === undefined ? zones?.columns ?? [] : []) {
        markInexact(column, "its expression gives the stored values in no time zone");
      }
      inserts.add(row, addToChecksums(sums, row), zone ?? UTC);
    }
    count += rows.length;
    source.onRows?.(table, count);
    yield* inserts.statements.splice(0);
  }
  inserts.flush();
  yield* inserts.statements;
  const sumOf = ({ at, end, name }: Column): number | null =>
    inexact.has(name) ? null : sums.slice(at, end).reduce((a, b) => a + b) % CHECKSUM_MODULUS;
  yield toBinaryText(renderChecksum({
    table: name,
    rows: count,
    largest: inserts.largest,
    columns: columns.map((column) => [column.name, column.type, sumOf(column)]),
  }));
  yield "UNLOCK TABLES;\n";
}

/** Returns the row's size. */
function addToChecksums(sums: Uint32Array, row: RawRow): number {
  let bytes = 0;
  for (let at = 0; at < sums.length; at++) {
    const value = row[at];
    sums[at] = (sums[at] ?? 0) + (value ? crc32(value) : NULL_CHECKSUM);
    bytes += value?.length ?? 0;
  }
  return bytes;
}

type Table = {
  readonly name: string;
  readonly columns: readonly Column[];
  readonly elements: readonly SqlText[];
};
type MarkInexact = (column: string, reason: string) => void;

class InsertWriter {
  readonly statements: string[] = [];
  largest = 0;
  readonly #table: string;
  readonly #columns: readonly Column[];
  /** A copied default may name a generated column. */
  readonly #placeholders: string;
  readonly #batchBytes: number;
  readonly #expressionBytes: number;
  readonly #markInexact: MarkInexact;
  /** The waiting rows, by their time zone. */
  readonly #batches = new Map<string, LiteralBuffer>();
  #bytes = 0;
  #parts = 0;

  constructor({ columns, elements, name }: Table, packetBytes: number, mark: MarkInexact) {
    this.#table = quoteName(name);
    this.#placeholders = elements.filter(generationOf).map((one) => `, NULL ${columnOf(one)?.text}`)
      .join("");
    this.#columns = columns.filter(({ isGenerated }) => !isGenerated);
    this.#batchBytes = Math.min(MAX_BATCH_BYTES, packetBytes >> 3);
    this.#expressionBytes = Math.min(MAX_EXPRESSION_BYTES, packetBytes >> 2);
    this.#markInexact = mark;
  }

  add(row: RawRow, bytes: number, zone: string): void {
    const isLarge = bytes > this.#batchBytes;
    const batch = this.#batches.get(zone) ?? new LiteralBuffer();
    const start = batch.length;
    if (start === 0) this.#batches.set(zone, batch);
    batch.addText(start === 0 ? "(" : ",(");
    for (const column of this.#columns) {
      if (column !== this.#columns[0]) batch.addText(",");
      const expression = this.#renderExpression(row, column, isLarge);
      if (expression === undefined) column.addLiteral(batch, row[column.at]!);
      else batch.addText(expression);
    }
    batch.addText(")");
    this.#bytes += batch.length - start;
    if (isLarge || this.#bytes >= this.#batchBytes) this.flush();
  }

  flush(): void {
    const names = this.#columns.map(({ name }) => quoteName(name)).join();
    const insert = `INSERT INTO ${this.#table} (${names})`;
    for (const [zone, batch] of this.#batches) {
      const rows = batch.take();
      if (rows === "") continue;
      if (zone === UTC) this.statements.push(`${insert} VALUES ${rows};\n`);
      // A local time can be ambiguous, so the rows pass a table in UTC. With ALLOW_INVALID_DATES,
      // MySQL would convert each TIMESTAMP to a local time and back.
      else {
        this.statements.push(
          `CREATE TEMPORARY TABLE ${STAGE} (\`dump row\` INT AUTO_INCREMENT PRIMARY KEY) ` +
            `SELECT ${names}${this.#placeholders} FROM ${this.#table} LIMIT 0;\n`,
          `INSERT INTO ${STAGE} (${names}) VALUES ${rows};\n`,
          `SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO', time_zone = ${quoteSql(zone)};\n`,
          `${insert} SELECT ${names} FROM ${STAGE};\n`,
          `SET sql_mode = '${LOAD_MODE}', time_zone = '${UTC}';\nDROP TEMPORARY TABLE ${STAGE};\n`,
        );
      }
    }
    this.#bytes = this.#parts = 0;
  }

  /** Returns undefined if a literal is enough. */
  #renderExpression(row: RawRow, { at, name, type }: Column, isLarge: boolean): string | undefined {
    const value = row[at];
    if (!value) return "NULL";
    const form = type === "json"
      ? decideJsonForm(value.toString("latin1"), String(row[at + 1] ?? ""))
      : "text";
    if (form === "inexact") this.#markInexact(name, "SQL cannot express a type inside its JSON");
    else if (form !== "text") {
      if (form.expression.length <= this.#expressionBytes) return form.expression;
      this.#markInexact(name, "a JSON value is too large to keep the types inside it");
    }
    if (!isLarge || value.length <= MAX_INLINE_BYTES) return undefined;
    // A literal can be twice as large as its value, and so exceed max_allowed_packet.
    const variables: string[] = [];
    for (let from = 0; from < value.length; from += this.#batchBytes) {
      variables.push(`@part${++this.#parts}`);
      const part = toHex(value.subarray(from, from + this.#batchBytes));
      this.statements.push(`SET ${variables.at(-1)} = ${part};\n`);
    }
    this.largest = Math.max(this.largest, value.length);
    const whole = `CONCAT(${variables.join()})`;
    return type === "json" ? `CONVERT(${whole} USING utf8mb4)` : whole;
  }
}
