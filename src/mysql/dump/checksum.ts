// Pure: a table's checksums, which the dumper writes as a comment after the rows, and the query with
// which a load verifies them. Stored dumps depend on these expressions, so they must not change.

import { z } from "zod";
import { exactValueSql, jsonTypesSql } from "./exact-value.ts";
import { DumpError } from "./error.ts";
import { quoteName } from "./sql-text.ts";

const checksumSchema = z.object({
  table: z.string(),
  rows: z.number(),
  /** The size of the largest value that the dump assembles from parts. */
  largest: z.number(),
  /** Each column's name, type and sum. The sum is null if the dump cannot keep the values. */
  columns: z.array(z.tuple([z.string(), z.string(), z.number().nullable()])),
});

export type TableChecksum = z.infer<typeof checksumSchema>;

/** Some rows pass this temporary table before they reach the one that is verified. */
export const STAGING_TABLE = "dump rows";

const PREFIX = "-- Checksum ";
export const CHECKSUM_MODULUS: number = 2 ** 32;
/** What a NULL adds to a sum. The CRC of an empty value is 0. */
export const NULL_CHECKSUM = 1;

export const renderChecksum = (checksum: TableChecksum): string =>
  `${PREFIX}${JSON.stringify(checksum)}\n`;

/** Returns undefined for any other comment. @throws DumpError */
export function parseChecksum(comment: string, place: string): TableChecksum | undefined {
  if (!comment.startsWith(`${PREFIX}{"table":`)) return undefined;
  try {
    return checksumSchema.parse(JSON.parse(comment.slice(PREFIX.length)));
  } catch {
    throw new DumpError("this checksum is damaged", place);
  }
}

/**
 * The expressions that together identify a column's value. A column's
 * sum is that of their CRCs. The second has the label of an ENUM or SET, or the types of the scalars
 * in a JSON value, in the order of its text and without nulls.
 */
export function buildValueExpressions(table: string, name: string, type: string): string[] {
  const column = quoteName(table, name);
  const value = exactValueSql(column, type);
  if (type !== "json") return type === "enum" || type === "set" ? [value, column] : [value];
  return [value, jsonTypesSql(column)];
}

/** Selects the number of rows, and then each column's sum. */
export function buildChecksumQuery({ columns, table }: TableChecksum): string {
  const sums = columns.map(([name, type]) => {
    const terms = buildValueExpressions(table, name, type)
      .map((expression) => `IFNULL(CRC32(${expression}), ${NULL_CHECKSUM})`);
    return `, IFNULL(SUM(${terms.join(" + ")}), 0) % ${CHECKSUM_MODULUS}`;
  });
  const hint = "/*+ SET_VAR(group_concat_max_len = 4294967295) */";
  return `SELECT ${hint} COUNT(*)${sums.join("")} FROM ${quoteName(table)}`;
}
