// Orders the changed rows, and divides them into batches.
//
// Rows return to parent tables first, and leave child tables first. A row that needs a unique value
// back follows the row that holds it, or shares a batch with it.

import type { UndoConflict } from "../../api/backup/undo-report.ts";
import { TerminalError } from "../../base/errors.ts";
import type { RowChange } from "../../mysql/archive/row-events.ts";
import type { Session } from "../../mysql/session.ts";
import type { Mistake } from "./mistake.ts";
import { columnsOf, type ForeignKey, HASH, ID, listSql, SEQ, type TrackedTable } from "./tables.ts";
import { BLOCKED, CHANGES, PLAN, type Workspace } from "./workspace.ts";

export type PlannedRow = {
  readonly position: number;
  readonly tbl: number;
  /** In hexadecimal. */
  readonly id: string;
  readonly old: number | null;
  readonly new: number | null;
  readonly oldHash: string | null;
  readonly newHash: string | null;
  readonly bytes: number;
  /** The last position that holds a unique value of this row's old image, or 0. */
  readonly needs: number;
  readonly conflict: UndoConflict["kind"] | null;
  /** 1 if a later write to the row could not be merged. */
  readonly isRewritten: number;
  readonly merges: number;
  readonly rejection: number | null;
};

/** Adjacent rows of the plan that one statement reverts. */
export type Group = {
  readonly table: TrackedTable;
  readonly change: RowChange;
  readonly rows: PlannedRow[];
};

export type BatchLimits = {
  readonly rows: number;
  readonly bytes: number;
  /** The limit for rows that cannot be divided. */
  readonly maxBytes: number;
};

const PAGE_ROWS = 1_000;

/** Returns the number of rows. @throws TerminalError */
export async function writePlan(
  work: Workspace,
  mistake: Mistake,
  foreignKeys: readonly ForeignKey[],
): Promise<number> {
  const { scratch } = work;
  await scratch.query(`DELETE FROM ${CHANGES} WHERE oldHash <=> newHash AND conflict IS NULL`);
  const tables = sortParentsFirst(mistake, foreignKeys);
  for (const table of tables) {
    const [inexact] = await scratch.query(
      `SELECT 1 FROM ${table.images} t WHERE ${table.hashSql} <> ${HASH} LIMIT 1`,
    );
    if (inexact) {
      throw new TerminalError(`${table.label} has a value that MySQL cannot copy exactly`);
    }
    await findBlockedRows(work, table);
  }
  // searchOldImages() needs these indexes.
  const indexes = foreignKeys.flatMap(({ parent, referenced }) => {
    const table = mistake.find(parent);
    return table
      ? [`ALTER TABLE ${table.images} ADD KEY (${listSql(columnsOf(table, referenced))})`]
      : [];
  });
  for (const sql of new Set(indexes)) await scratch.query(sql);
  const rank = `FIELD(tbl, ${[-1, ...tables.map(({ number }) => number)]})`;
  const blocks = `EXISTS (SELECT 1 FROM ${BLOCKED} b WHERE b.tbl = c.tbl AND b.blocker = c.id)`;
  // Images are numbered in the order of the log, whose reverse also undoes a shift of unique values.
  await scratch.query(`INSERT INTO ${PLAN} SELECT tbl, id, old, new, first, conflict,
    ROW_NUMBER() OVER (ORDER BY
      IF(old IS NULL, IF(${blocks}, 0, 2), 1), IF(old IS NULL, -${rank}, ${rank}), new DESC, old), 0
    FROM ${CHANGES} c`);
  await scratch.query(`UPDATE (SELECT b.tbl, b.id, MAX(position) last, MAX(claims) claims
      FROM ${BLOCKED} b LEFT JOIN ${PLAN} p ON p.tbl = b.tbl AND p.id = b.blocker GROUP BY 1, 2) b
    STRAIGHT_JOIN ${PLAN} p ON p.tbl = b.tbl AND p.id = b.id
    SET needs = IFNULL(last, 0), conflict = IF(claims > 1, 'KeyReused', conflict)`);
  // With the statistics of the empty tables, each batch could scan them.
  await scratch.query(`ANALYZE TABLE ${[PLAN, ...tables.map(({ images }) => images)]}`);
  return Number((await scratch.query(`SELECT MAX(position) count FROM ${PLAN}`))[0]?.count);
}

/** A cycle is cut anywhere. */
function sortParentsFirst(mistake: Mistake, foreignKeys: readonly ForeignKey[]): TrackedTable[] {
  const keysOf = Map.groupBy(foreignKeys, ({ child }) => mistake.find(child));
  const waiting = new Set(mistake.tables.values());
  const sorted: TrackedTable[] = [];
  const visit = (table: TrackedTable | undefined): void => {
    if (table === undefined || !waiting.delete(table)) return;
    for (const { parent } of keysOf.get(table) ?? []) visit(mistake.find(parent));
    sorted.push(table);
  };
  waiting.forEach(visit);
  return sorted;
}

/** Several old images claim one value if another write has reused it between two steps. */
async function findBlockedRows({ scratch }: Workspace, table: TrackedTable): Promise<void> {
  for (const [index, parts] of table.uniqueIndexes) {
    if (index === table.index && hasExactKey(table)) continue;
    const names = parts.map((_, at) => `part${at}`);
    await scratch.query(`INSERT INTO ${BLOCKED}
      SELECT SQL_BIG_RESULT ${table.number}, MAX(IF(seq = old, id, NULL)) claimant, MAX(IF(seq = new, id, NULL)) holder, SUM(seq = old) claims
      FROM (SELECT ${SEQ}, ${ID}, ${
        parts.map(({ sql }) => sql)
      } FROM ${table.images}) i (seq, rowId, ${names})
        STRAIGHT_JOIN ${CHANGES} ON tbl = ${table.number} AND id = rowId AND seq IN (old, new)
      WHERE ${names.map((name) => `${name} IS NOT NULL`).join(" AND ")}
      GROUP BY ${names} HAVING claimant <> holder OR claims > 1`);
  }
}

/** True if two keys collide only when their bytes are equal. */
export const hasExactKey = ({ key }: TrackedTable): boolean =>
  key.every(({ type }) => /^(tiny|small|medium|big)?int$/.test(type));

async function readRows(scratch: Session, positions: string): Promise<PlannedRow[]> {
  const rows = await scratch.query(`SELECT position, p.tbl, HEX(p.id) id, p.old, p.new, needs,
      p.conflict, oldHash, newHash, bytes, isRewritten, merges, rejection
    FROM ${PLAN} p STRAIGHT_JOIN ${CHANGES} c ON c.tbl = p.tbl AND c.id = p.id WHERE position ${positions}`);
  return rows as PlannedRow[];
}

const listPositions = (rows: Iterable<PlannedRow>): string =>
  `IN (${[...rows].map(({ position }) => position)})`;

/** Updates the rows with what later writes have changed since they were read. */
export async function refreshRows(scratch: Session, rows: readonly PlannedRow[]): Promise<void> {
  const byPosition = new Map(rows.map((row) => [row.position, row]));
  for (const current of await readRows(scratch, listPositions(rows))) {
    Object.assign(byPosition.get(current.position) ?? {}, current);
  }
}

export async function skipRows(scratch: Session, rows: Iterable<PlannedRow>): Promise<void> {
  await scratch.query(
    `UPDATE ${PLAN} SET position = -position WHERE position ${listPositions(rows)}`,
  );
}

/** Yields the groups of each transaction. @throws TerminalError if one would be too large */
export async function* readBatches(
  { scratch }: Workspace,
  mistake: Mistake,
  limits: BatchLimits,
): AsyncGenerator<Group[]> {
  const tables = new Map(mistake.tables.values().map((table) => [table.number, table]));
  let batch: Group[] = [];
  let [position, needs, count, bytes] = [0, 0, 0, 0];
  for (;;) {
    const page = await readRows(scratch, `> ${position} ORDER BY position LIMIT ${PAGE_ROWS}`);
    if (page.length === 0) break;
    for (const row of page) {
      const table = tables.get(row.tbl) as TrackedTable;
      const change = row.oldHash === null ? "delete" : row.newHash === null ? "insert" : "update";
      const last = batch.at(-1);
      const isSameGroup = last?.table === table && last.change === change;
      // The secondaries learn a transaction's time zone only from its first statement.
      const mustBeFirst = table.timeZone !== undefined && !isSameGroup;
      const isFull = count >= limits.rows || bytes + row.bytes > limits.bytes;
      if (count > 0 && needs <= position && (isFull || mustBeFirst)) {
        yield batch;
        [batch, count, bytes] = [[], 0, 0];
      }
      if (count > 0 && isSameGroup) last.rows.push(row);
      else batch.push({ table, change, rows: [row] });
      [position, needs, count, bytes] = [
        row.position,
        Math.max(needs, row.needs),
        count + 1,
        bytes + row.bytes,
      ];
      if (bytes <= limits.maxBytes) continue;
      throw new TerminalError(
        `${table.label} has ${
          count === 1 ? "a row" : "rows with exchanged unique values"
        } too large for one transaction: ` +
          "raise max_allowed_packet and group_replication_transaction_size_limit",
      );
    }
  }
  if (count > 0) yield batch;
}
