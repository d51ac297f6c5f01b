// Reads values from the images of planned rows, and finds the rows of any table that have them.
// The servers compare all values, because only they know the collations.

import { toBinaryText } from "../../mysql/binary-text.ts";
import { isNumberedType } from "../../mysql/dump/exact-value.ts";
import type { Session } from "../../mysql/session.ts";
import { type Key, keyColumnsSql, literalSql, parseKey } from "../../mysql/verify/table-sql.ts";
import type { Group, PlannedRow } from "./plan.ts";
import { ID, type Part, SEQ, type TrackedTable } from "./tables.ts";
import { ORPHANS, PLAN } from "./workspace.ts";

/** Each row's values. A row with a NULL is left out, because it matches nothing. */
export type Values = { readonly parts: readonly Part[]; readonly rows: Map<PlannedRow, Key> };

export type Search = {
  /** A table with the alias `t`. */
  readonly from: string;
  /** The expressions that must equal the values. */
  readonly columns: readonly string[];
  readonly select?: string;
  readonly suffix?: string;
};

export type Match = { readonly row: PlannedRow; readonly found: readonly string[] };

/** `any` also finds a row that has neither image, because the mistake has inserted and deleted it. */
export async function readValues(
  scratch: Session,
  { rows, table }: Group,
  parts: readonly Part[],
  image: "old" | "new" | "any",
): Promise<Values> {
  const values = { parts, rows: new Map<PlannedRow, Key>() };
  if (rows.length === 0) return values;
  const byPosition = new Map(rows.map((row) => [row.position, row]));
  const renamed = { ...table, key: parts.map((part, at) => ({ ...part, name: `part${at}` })) };
  const names = renamed.key.map(({ name }) => name);
  const sources = parts.map(({ isExpression, sql }) => isExpression ? `CONCAT(${sql})` : sql);
  const found = await scratch.query(`SELECT position, ${keyColumnsSql(renamed)} FROM ${PLAN}
    STRAIGHT_JOIN (SELECT ${SEQ}, ${sources} FROM ${table.images}) i (seq, ${names}) ON seq = ${
      image === "any" ? "first" : image
    }
    WHERE position BETWEEN ${rows[0]?.position} AND ${rows.at(-1)?.position}`);
  for (const one of found) {
    const row = byPosition.get(Number(one.position));
    if (row && parts.every((_, at) => one[at] !== null)) {
      values.rows.set(row, parseKey(renamed, one));
    }
  }
  return values;
}

/** Yields the matches in portions, because one parent can have any number of children. */
export async function* search(
  session: Session,
  { parts, rows }: Values,
  { columns, from, select = "''", suffix = "" }: Search,
): AsyncGenerator<Match[]> {
  if (rows.size === 0) return;
  const distinct = [
    ...Map.groupBy(rows, ([, key]) => parts.map((part, at) => literalSql(part, key[at])).join()),
  ];
  const names = parts.map((_, at) => `\`undo ${at}\``);
  // MySQL would copy a bare column into an ENUM's key as a label.
  const equalities = parts.map(({ type }, at) =>
    `${columns[at]} = ${names[at]}${isNumberedType(type) ? " + 0" : ""}`
  );
  const sql = `SELECT \`undo row\`, ${select}
    FROM (VALUES ${
      distinct.map(([literals], at) => `ROW(${at},${literals})`)
    }) given (\`undo row\`, ${names})
    STRAIGHT_JOIN ${from} ON ${equalities.join(" AND ")} ${suffix}`;
  for await (const batch of session.stream(toBinaryText(sql))) {
    yield batch.rows.flatMap((raw) => {
      const [at, ...found] = raw.map(String);
      return distinct[Number(at)]?.[1].map(([row]) => ({ row, found })) ?? [];
    });
  }
}

/**
 * Returns the rows whose values are in an old image of `table`. It searches the plan from the
 * position `start` on, or its skipped rows.
 */
export async function searchOldImages(
  scratch: Session,
  values: Values,
  { columns, start, table }: {
    table: TrackedTable;
    columns: readonly string[];
    start: number | "skipped";
  },
): Promise<Set<PlannedRow>> {
  const positions = start === "skipped" ? "< 0" : `>= ${start}`;
  const suffix = `WHERE (SELECT p.old FROM ${PLAN} p
    WHERE p.tbl = ${table.number} AND p.id = t.${ID} AND p.position ${positions}) = t.${SEQ}`;
  const rows = new Set<PlannedRow>();
  for await (
    const matches of search(scratch, values, { from: `${table.images} t`, columns, suffix })
  ) {
    for (const { row } of matches) rows.add(row);
  }
  return rows;
}

/** Returns the numbers of the old images that lacked this parent even before the mistake. */
export async function findOrphans(
  scratch: Session,
  { rows, table }: Group,
  foreignKey: string,
): Promise<Set<unknown>> {
  if (rows.length === 0) return new Set();
  const images = rows.map(({ old }) => old);
  const sql =
    `SELECT image FROM ${ORPHANS} WHERE tbl = ? AND image IN (${images}) AND foreignKey = ?`;
  return new Set((await scratch.query(sql, [table.number, foreignKey])).map(({ image }) => image));
}

/** Returns those of the row IDs that the plan has from the position `start` on. */
export async function findPlanned(
  scratch: Session,
  table: TrackedTable,
  ids: ReadonlySet<string | undefined>,
  start: number,
): Promise<Set<unknown>> {
  if (ids.size === 0) return new Set();
  const rows = await scratch.query(`SELECT HEX(id) id FROM ${PLAN} FORCE INDEX (tbl)
    WHERE tbl = ${table.number} AND id IN (${
      [...ids].map((id) => `x'${id}'`)
    }) AND position >= ${start}`);
  return new Set(rows.map(({ id }) => id));
}
