// Streams one table's rows from the source into the temporary mysqld, and verifies them there with
// a checksum of each column. At most two batches are in memory.
//
// Generated columns are computed again. They can depend on the session's time zone, as DATE() of a
// TIMESTAMP does, so the stored ones are verified too.
//
// mysqldump is not used, because it rounds FLOAT values to six digits and cannot share a snapshot.

import { crc32 } from "node:zlib";
import { TerminalError } from "../../base/errors.ts";
import {
  exactValueSql,
  isFloatingPointType,
  isNumberedType,
  isNumberOrTimeType,
} from "../../mysql/exact-value.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import type { RawRow, Session } from "../../mysql/session.ts";
import { type CopyContext, LONG_QUERY_TIMEOUT_MS } from "./context.ts";
import type { Definition } from "./definitions.ts";

type Table = Pick<Definition, "id" | "schema" | "name" | "statement">;

type ColumnFacts = {
  readonly name: string;
  readonly type: string;
  /** The full type, with its character set. */
  readonly declaration: string;
  readonly isGenerated: boolean;
};

type Column = ColumnFacts & {
  /** The expression that reads the exact value. */
  readonly select: string;
  readonly toLiteral: (value: Buffer) => string;
};

export type RowCopy = Pick<CopyContext, "warn"> & {
  readonly reader: Session;
  readonly writer: Session;
  /** The source's default time zone, unless that is UTC. */
  readonly timeZone: string | undefined;
  /** Called with the number of rows in each batch. */
  readonly count: (rows: number) => void;
};

const BATCH_LENGTH = 1 << 20;
/** A row is written in hexadecimal, and a JavaScript string holds about 512 MiB. */
const MAX_ROW_BYTES = 250 << 20;
const COLUMNS_SQL =
  `SELECT COLUMN_NAME name, DATA_TYPE type, GENERATION_EXPRESSION <> '' isGenerated,
    CONCAT_WS(' CHARACTER SET ', COLUMN_TYPE, CHARACTER_SET_NAME) declaration
  FROM information_schema.COLUMNS
  WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ? AND EXTRA NOT LIKE '%VIRTUAL GENERATED%'
  ORDER BY ORDINAL_POSITION`;
/** A generated column, a functional index or a CHECK constraint in SHOW CREATE TABLE. */
const HAS_EXPRESSION =
  / GENERATED ALWAYS AS |^ {2}(UNIQUE )?KEY .*[(,]\(|^ {2}CONSTRAINT .* CHECK /m;
const STAGING_TABLE = "sys.staged_rows";

const toHex = (value: Buffer): string => `x'${value.toString("hex")}'`;
/** MySQL would read a plain hexadecimal literal as an integer, if the column is numeric. */
const toText = (value: Buffer): string => `_utf8mb4 ${toHex(value)}`;
const toInteger = (value: Buffer): string => String(BigInt(value.toString("latin1")));

function describeColumn(facts: ColumnFacts): Column {
  const { name, type } = facts;
  const column = { ...facts, select: exactValueSql(name, type) };
  if (isNumberedType(type)) return { ...column, toLiteral: toInteger };
  const isText = type === "json" || isFloatingPointType(type) || isNumberOrTimeType(type);
  return { ...column, toLiteral: isText ? toText : toHex };
}

/** The table must exist, empty, in `writer`. `reader` must not convert its results' encoding. */
export async function copyRows(copy: RowCopy, table: Table): Promise<void> {
  const { warn, writer } = copy;
  const columns = (await writer.query(COLUMNS_SQL, [table.schema, table.name])).map((row) =>
    describeColumn({
      name: quoteIdentifier(row.name),
      type: String(row.type),
      declaration: String(row.declaration),
      isGenerated: Number(row.isGenerated) === 1,
    })
  );
  const timeZone = HAS_EXPRESSION.test(table.statement) ? copy.timeZone : undefined;
  let changed = await loadRows({ ...copy, timeZone }, table, columns);
  // Many drivers put their sessions into UTC, whatever the server's default is.
  if (
    timeZone !== undefined &&
    changed.some(({ isGenerated, type }) => isGenerated && type !== "json")
  ) {
    await writer.query(`TRUNCATE TABLE ${table.id}`);
    changed = await loadRows({ ...copy, timeZone: undefined }, table, columns);
  }
  for (const { isGenerated, name, type } of changed) {
    const column = `${table.id}.${name}`;
    if (type !== "json") {
      const reason = isGenerated
        ? ", which its expression gives neither in the source's time zone nor in UTC"
        : "";
      throw new TerminalError(
        `a dump changes the values of ${column}${reason}: use the method Clone`,
      );
    }
    // SQL can read JSON only as text, which does not tell DECIMAL from DOUBLE.
    warn(
      `Numbers in the JSON column ${column} were rounded to DOUBLE, such as 1.50 to 1.5.`,
      column,
    );
  }
}

/**
 * Returns the function that inserts a list of rows. Their TIMESTAMP values are in UTC, because a
 * local time can be ambiguous. To evaluate expressions in another zone, they pass a staging table.
 */
async function prepareInserts(
  { timeZone, writer }: RowCopy,
  { id }: Table,
  columns: readonly Column[],
): Promise<(rows: string) => Promise<unknown>> {
  const names = columns.map(({ name }) => name).join();
  if (timeZone === undefined) {
    return (rows) => writer.query(`INSERT INTO ${id} (${names}) VALUES ${rows}`);
  }
  const declarations = columns.map(({ declaration, name }) => `${name} ${declaration}`).join();
  await writer.query(`DROP TEMPORARY TABLE IF EXISTS ${STAGING_TABLE}`);
  await writer.query(`CREATE TEMPORARY TABLE ${STAGING_TABLE} (${declarations})`);
  return async (rows) => {
    await writer.query(`INSERT INTO ${STAGING_TABLE} VALUES ${rows}`);
    // With ALLOW_INVALID_DATES, MySQL would convert each TIMESTAMP to a local time and back.
    const mode = "@mode = @@sql_mode, sql_mode = 'NO_AUTO_VALUE_ON_ZERO'";
    await writer.query(`SET ${mode}, time_zone = ?`, [timeZone]);
    await writer.query(`INSERT INTO ${id} (${names}) SELECT * FROM ${STAGING_TABLE}`);
    await writer.query("SET sql_mode = @mode, time_zone = '+00:00'");
    await writer.query(`TRUNCATE TABLE ${STAGING_TABLE}`);
  };
}

/** Returns the columns whose values differ from the source's afterwards. */
async function loadRows(copy: RowCopy, table: Table, all: readonly Column[]): Promise<Column[]> {
  const { count, reader, writer } = copy;
  const columns = all.filter(({ isGenerated }) => !isGenerated);
  // Also verify the labels, because SHOW CREATE TABLE replaces four-byte characters in them.
  const labels = columns.filter(({ type }) => type === "enum" || type === "set");
  const checked = [
    ...columns,
    ...all.filter(({ isGenerated }) => isGenerated),
    ...labels.map((column) => ({ ...column, select: column.name })),
  ];
  const sums = new Uint32Array(checked.length);
  const insert = await prepareInserts(copy, table, columns);
  let batch: string[] = [];
  let length = 0;
  let inserting: Promise<unknown> = Promise.resolve();
  const flush = async (): Promise<void> => {
    await inserting;
    if (batch.length === 0) return;
    inserting = insert(batch.join());
    inserting.catch(() => {}); // the error is thrown where the promise is awaited
    count(batch.length);
    [batch, length] = [[], 0];
  };
  const select = `SELECT ${checked.map(({ select }) => select).join()} FROM ${table.id}`;
  await reader.stream(select, (row) => {
    if (addToChecksums(sums, row) > MAX_ROW_BYTES) {
      throw new TerminalError(`${table.id} has a row of more than 250 MiB: use the method Clone`);
    }
    const values = columns.map(({ toLiteral }, at) => row[at] ? toLiteral(row[at]) : "NULL").join();
    batch.push(`(${values})`);
    length += values.length;
    return length < BATCH_LENGTH ? undefined : flush();
  });
  await flush();
  await inserting;
  return await findChangedColumns(writer, table, { columns: checked, sums });
}

/** Returns the row's size. A NULL counts 1, because the CRC of an empty value is 0. */
function addToChecksums(sums: Uint32Array, row: RawRow): number {
  let bytes = 0;
  row.forEach((value, at) => {
    sums[at] = (sums[at] ?? 0) + (value === null ? 1 : crc32(value));
    bytes += value?.length ?? 0;
  });
  return bytes;
}

async function findChangedColumns(
  writer: Session,
  { id }: Table,
  { columns, sums }: { readonly columns: readonly Column[]; readonly sums: Uint32Array },
): Promise<Column[]> {
  const list = columns.map(({ select }, at) =>
    `SUM(IFNULL(CRC32(${select}), 1)) % ${2 ** 32} c${at}`
  );
  const [stored] = await writer.query(
    `SELECT ${list.join()} FROM ${id}`,
    [],
    LONG_QUERY_TIMEOUT_MS,
  );
  return columns.filter((_, at) => Number(stored?.[`c${at}`]) !== sums[at]);
}
