// Finds stored generated columns whose value depends on the session's time zone. An applier computes
// them again, but the binary log has a transaction's zone only if its first statement used it. For
// other transactions, the applier keeps the zone of an earlier one.

import {
  DICTIONARY_TIMEOUT_MS,
  readDictionarySlices,
  renderSliceFilter,
} from "./dictionary/slices.ts";
import { quoteIdentifier } from "./quote.ts";
import type { Row, Session } from "./session.ts";

const COLUMNS_SQL = `SELECT /*+ MAX_EXECUTION_TIME(${DICTIONARY_TIMEOUT_MS}) */
    CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) tbl, COLUMN_NAME name, EXTRA extra,
    CONVERT(GENERATION_EXPRESSION USING utf8mb4) expression FROM information_schema.COLUMNS
  WHERE TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')
    AND (DATA_TYPE = 'timestamp' OR GENERATION_EXPRESSION <> '')`;
/** These uses of a TIMESTAMP give the same result in every zone. */
const INDEPENDENT = /` (is (not )?null|at time zone)/gi;

/** Returns at most `limit` names of the form database.table.column. @throws SqlError */
export async function findZonedColumns(session: Session, limit: number): Promise<string[]> {
  const names: string[] = [];
  for (const slice of await readDictionarySlices(session)) {
    const { sql, values } = renderSliceFilter(slice, {
      schema: "TABLE_SCHEMA",
      table: "TABLE_NAME",
    });
    const rows = await session.query(
      `${COLUMNS_SQL}${sql} ORDER BY ORDINAL_POSITION`,
      values,
      DICTIONARY_TIMEOUT_MS,
    );
    for (const [table, columns] of Map.groupBy(rows, ({ tbl }) => tbl)) {
      names.push(...selectZoned(columns).map((name) => `${table}.${name}`));
    }
    if (names.length >= limit) break;
  }
  return names.sort().slice(0, limit);
}

/** A generated column can refer only to the generated columns before it. */
function selectZoned(columns: readonly Row[]): string[] {
  const zoned = columns.filter(({ expression }) => expression === "");
  for (const column of columns) {
    const expression = String(column.expression).replace(INDEPENDENT, "");
    const isUsed = ({ name }: Row): boolean => {
      const quoted = quoteIdentifier(name);
      // The dictionary shows each byte of a non-ASCII name as one character.
      return [quoted, Buffer.from(quoted).toString("latin1")].some((one) =>
        expression.includes(one)
      );
    };
    if (expression.includes("from_unixtime(") || zoned.some(isUsed)) zoned.push(column);
  }
  return zoned.filter(({ extra }) => String(extra).startsWith("STORED")).map(({ name }) =>
    String(name)
  );
}
