// Carries later updates into the images of a row that the mistake has only updated. Both images get
// the later values of the columns that the mistake left alone. So while nothing else has happened to
// the row, its new image equals the live row, and its old image is that row without the mistake.

import { quoteName, SqlText } from "../../mysql/dump/sql-text.ts";
import { generationOf, parseTable } from "../../mysql/dump/syntax.ts";
import { planZones, UTC } from "../../mysql/dump/write/zones.ts";
import { isRejection, sqlErrno } from "../../mysql/session.ts";
import { rowHashSql } from "../../mysql/verify/table-sql.ts";
import { decideMerge, type Digest, listColumnsOfSetter } from "./merge-decision.ts";
import { HASH, listSql, type Part, SEQ, type TrackedTable } from "./tables.ts";
import { readTriggers } from "./triggers.ts";
import { CHANGES, WORK_SCHEMA, type Workspace } from "./workspace.ts";

/** One image in the table's `logged` copy, with the images of its changed row. */
type LoggedImage = Record<"seq" | "old" | "new", number> & Record<"id" | "digest", string> & {
  readonly oldDigest: string | null;
  readonly newDigest: string | null;
};

/** A table's columns, by who sets their values. */
type Shape = {
  /** Columns with ON UPDATE CURRENT_TIMESTAMP. */
  readonly automatic: readonly Part[];
  readonly generated: readonly Part[];
  readonly plain: readonly Part[];
  /** The plain columns that a generated column or a CHECK constraint reads. */
  readonly inputs: readonly Part[];
  readonly dependsOnZone: boolean;
};

const STRICT_MODE = "STRICT_ALL_TABLES,ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO";

/** False if the mistake may have given a key to another row, whose values then only look updated. */
export const canMerge = ({ mistakes }: TrackedTable): boolean =>
  !mistakes.has("move") && !(mistakes.has("delete") && mistakes.has("insert"));

export const selectChanges = ({ number }: TrackedTable, ids: readonly string[]): string =>
  `tbl = ${number} AND id IN (${["NULL", ...ids.map((id) => `x'${id}'`)]})`;

function parseShape({ columns, definition }: TrackedTable): Shape {
  const elements = parseTable(new SqlText(definition.statement))?.elements ?? [];
  const isGenerated = (element: SqlText | undefined): boolean =>
    element !== undefined && generationOf(element) !== undefined;
  const generated = columns.filter((_, at) => isGenerated(elements[at]));
  const automatic = columns.filter((_, at) => elements[at]?.has(/ ON UPDATE /));
  const plain = columns.filter((one) => !generated.includes(one) && !automatic.includes(one));
  const expressions = elements.filter((one) => isGenerated(one) || one.has(/ CHECK /))
    .map(({ text }) => text).join().toLowerCase();
  const inputs = plain.filter(({ name }) => expressions.includes(quoteName(name).toLowerCase()));
  const dependsOnZone = planZones(elements, UTC) !== undefined;
  return { automatic, generated, plain, inputs, dependsOnZone };
}

/**
 * Merges the updates in the table's `logged` copy, none of which may change a key. Returns the IDs of
 * the rows in which they changed only other columns than the mistake.
 */
export async function mergeUpdates(work: Workspace, table: TrackedTable): Promise<string[]> {
  const shape = parseShape(table);
  const opaque = await findOpaqueColumns(work, table, shape);
  const [rewritten, unaffected]: [string[], string[]] = [[], []];
  const merges: { last: LoggedImage; reverted: readonly Part[] }[] = [];
  const split = (digest: string | null): Digest | undefined => digest?.split(",");
  const logged = await readLoggedImages(work, table, shape);
  for (const [id, images] of Map.groupBy(logged, ({ id }) => id)) {
    const last = images.at(-1) as LoggedImage;
    const later = images.map(({ digest }) => digest.split(","));
    const merge = decideMerge(split(last.oldDigest), split(last.newDigest), later);
    const reverted = shape.plain.filter((_, at) => merge?.reverted.includes(at));
    const isMerged = merge !== undefined && !reverted.some((one) => opaque.includes(one));
    if (isMerged) merges.push({ last, reverted });
    if (!isMerged || merge.isRewritten) rewritten.push(id);
    if (isMerged && merge.isUnaffected) unaffected.push(id);
  }
  for (const group of Map.groupBy(merges, ({ reverted }) => listSql(reverted)).values()) {
    await writeImages(
      work,
      { ...table, shape },
      group[0]?.reverted ?? [],
      group.map(({ last }) => last),
    );
  }
  await work.scratch.query(
    `UPDATE ${CHANGES} SET isRewritten = TRUE WHERE ${selectChanges(table, rewritten)}`,
  );
  return unaffected;
}

/**
 * Returns the columns whose effect on the rest of a row cannot be computed again: those in a trigger
 * that sets values, and the inputs of expressions that depend on the writer's time zone.
 */
async function findOpaqueColumns(
  { scratch }: Workspace,
  table: TrackedTable,
  { dependsOnZone, inputs, plain }: Shape,
): Promise<Part[]> {
  const triggers = (await readTriggers(scratch, table))
    .filter(({ event, timing }) => timing === "BEFORE" && event === "UPDATE");
  const named = new Set(triggers.flatMap(({ body }) => listColumnsOfSetter(body)));
  return plain.filter((one) =>
    named.has(one.name.toLowerCase()) || dependsOnZone && inputs.includes(one)
  );
}

async function readLoggedImages(
  { scratch }: Workspace,
  table: TrackedTable,
  { plain }: Shape,
): Promise<LoggedImage[]> {
  const { hashSql, idSql, images, logged, number } = table;
  const hashes = plain.map((column) => rowHashSql({ ...table, id: "t", columns: [column] }));
  const digest = `CONCAT_WS(',', ${hashes})`;
  // An inexact copy is not merged, so that writePlan() still finds it.
  const digestOf = (image: string): string =>
    `(SELECT ${digest} FROM ${images} t WHERE ${SEQ} = c.${image} AND ${hashSql} = ${HASH})`;
  const rows = await scratch.query(
    `SELECT seq, HEX(id) id, old, new, digest, ${digestOf("old")} oldDigest, ${
      digestOf("new")
    } newDigest
    FROM (SELECT ${SEQ}, ${idSql}, ${digest} FROM ${logged} t) written (seq, rowId, digest)
    STRAIGHT_JOIN ${CHANGES} c ON tbl = ${number} AND id = rowId WHERE new IS NOT NULL ORDER BY seq`,
  );
  return rows as LoggedImage[];
}

type ShapedTable = TrackedTable & { readonly shape: Shape };

/** A column with ON UPDATE keeps its value only if the statement assigns it. */
const keepTimes = ({ automatic }: Shape): string =>
  automatic.map(({ sql }) => `, t.${sql} = t.${sql}`).join("");

async function writeImages(
  work: Workspace,
  table: ShapedTable,
  reverted: readonly Part[],
  rows: readonly LoggedImage[],
): Promise<void> {
  const { columns, hashSql, images, logged, shape, sizeSql } = table;
  const pairs = rows.flatMap((
    row,
  ) => [`ROW(${row.seq}, ${row.old})`, `ROW(${row.seq}, ${row.new})`]);
  const kept = columns.filter((column) => !reverted.includes(column));
  await work.scratch.query(`UPDATE (VALUES ${pairs}) given
    STRAIGHT_JOIN ${logged} later ON later.${SEQ} = given.column_0
    STRAIGHT_JOIN ${images} t ON t.${SEQ} = given.column_1
    SET ${kept.map(({ sql }) => `t.${sql} = later.${sql}`)}`);
  const changes = selectChanges(table, rows.map(({ id }) => id));
  await work.scratch.query(`UPDATE ${CHANGES} SET rejection = NULL WHERE ${changes}`);
  if (reverted.some((column) => shape.inputs.includes(column))) await compute(work, table, rows);
  const read = (sql: string, image: string): string =>
    `(SELECT ${sql} FROM ${images} t WHERE ${SEQ} = c.${image})`;
  await work.scratch.query(`UPDATE ${images} t SET ${HASH} = ${hashSql}${keepTimes(shape)}
      WHERE ${SEQ} IN (${rows.flatMap((row) => [row.old, row.new])});
    UPDATE ${CHANGES} c SET oldHash = ${read(HASH, "old")}, newHash = ${read(HASH, "new")},
      bytes = ${read(sizeSql, "old")} + ${
        read(sizeSql, "new")
      }, merges = merges + 1 WHERE ${changes}`);
}

/** Passes the old images through a table with the real definition, and notes those that it rejects. */
async function compute(
  work: Workspace,
  table: ShapedTable,
  rows: readonly LoggedImage[],
): Promise<void> {
  const { scratch } = work;
  const { id, images, key, number, shape } = table;
  const trial = `${WORK_SCHEMA}.trial_${number}`;
  const given = listSql([...shape.plain, ...shape.automatic]);
  const isOld = `t.${SEQ} IN (${rows.map(({ old }) => old)})`;
  await scratch.query(`CREATE TABLE IF NOT EXISTS ${trial} LIKE ${id}; DELETE FROM ${trial}`);
  try {
    await scratch.query(`INSERT /*+ SET_VAR(sql_mode = '${STRICT_MODE}') */ INTO ${trial} (${given})
      SELECT ${given} FROM ${images} t WHERE ${isOld}`);
  } catch (error) {
    if (!isRejection(error)) throw error;
    if (rows.length === 1) {
      const changes = selectChanges(table, rows.map(({ id }) => id));
      await scratch.query(`UPDATE ${CHANGES} SET rejection = ${sqlErrno(error)} WHERE ${changes}`);
      return;
    }
    await compute(work, table, rows.slice(0, rows.length >> 1));
    await compute(work, table, rows.slice(rows.length >> 1));
    return;
  }
  if (shape.generated.length === 0) return;
  const copy = (parts: readonly Part[]): string[] =>
    parts.map(({ sql }) => `t.${sql} = computed.${sql}`);
  await scratch.query(
    `UPDATE ${images} t STRAIGHT_JOIN ${trial} computed ON ${copy(key).join(" AND ")}
    SET ${copy(shape.generated)}${keepTimes(shape)} WHERE ${isOld}`,
  );
}
