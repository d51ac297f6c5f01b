// Runs a seed's history on a live server, and the same history without its mistakes on a reference.
// Whether the seed has a conflict follows from how it is built, and from no code of the product:
//
// - Another write commits only if it changes the same rows in the same way on both servers, and
//   none that a mistake has changed. It therefore neither reads the damage nor conflicts with it.
// - Or it updates one damaged row, in the same way on both servers, and in columns that no mistake
//   has changed. That is tried only in tables in which no mistake can have reused a key.
// - A seed with a conflict gets one more write on the live server, which is aimed at the damage.
// - A seed with counters instead raises damaged counters on both servers, often to their old values.

import type { Mysqld } from "../../../fixtures/mysqld/mod.ts";
import { COLUMNS, TABLES } from "../application-sql/schema.ts";
import { Client } from "../application-sql/stage.ts";
import type { Generator } from "./generator.ts";

type Value = string | null;
export type Row = Record<"id" | "u" | "ref", Value> & Record<"table" | "key" | "text", string> & {
  /** Those of COLUMNS. The further column is constant, generated or set by ON UPDATE. */
  values: Value[];
};
type Link = { child: string; parent: string; column: "id" | "u" };
/** A write that conflicts with the undo. Either end of a foreign key may be named for it. */
type Conflict = { kind: string; sql: string; rows: Pick<Row, "table" | "id">[] };

export type History = {
  readonly gtids: string;
  readonly conflict: Conflict | undefined;
  /** What the live server has committed, as a script that reproduces the seed. */
  readonly script: string;
  readonly otherWrites: number;
  /** How many of these have changed a damaged row. */
  readonly mergedWrites: number;
  /** The keys of the rows that a conflicting write has changed on the live server alone. */
  readonly conflictKeys: readonly string[];
};

const UNUSED_ID = 400;
const NAMES = COLUMNS.split(", ");
/** No other statement writes these. */
const LATER_VALUES = { u: 401, ref: "NULL", n: 53, s: "'later'", j: "'[7]'", at: "'2001-01-01'" };

const minus = (rows: Row[], others: Row[]): Row[] =>
  rows.filter(({ text }) => !others.some((other) => other.text === text));
const changed = (before: Row[], after: Row[]): Row[] => [
  ...minus(before, after),
  ...minus(after, before),
];

const findColumns = (one: Row | undefined, other: Row | undefined): string[] =>
  NAMES.filter((_, at) => one?.values[at] !== other?.values[at]);
const findRow = (rows: Row[], key: string) => rows.find((row) => row.key === key);

/** One server's connection, and its committed rows. */
class Side {
  rows: Row[] = [];
  readonly client: Client;
  readonly #generator: Generator;

  constructor(client: Client, generator: Generator) {
    this.client = client;
    this.#generator = generator;
  }

  /** Returns the statements that succeeded. */
  async run(statements: string[]): Promise<string[]> {
    const done = [];
    for (const sql of statements) if (await this.client.attempt(sql) === 0) done.push(sql);
    return done;
  }

  async read(): Promise<Row[]> {
    const { database, loose } = this.#generator;
    const rows: Row[] = [];
    for (const table of TABLES) {
      const column = table === "loose" && loose === "keyless" ? "my_row_id" : "id";
      const found = await this.client.query(`SELECT ${column}, t.* FROM ${database}.${table} t`)
        .catch((error) => [1049, 1146].includes(error.errno) ? [] : Promise.reject(error));
      for (const row of found) {
        const [key, id = null, u = null, ref = null] = row;
        const [text, values] = [table + JSON.stringify(row), row.slice(1, 1 + NAMES.length)];
        rows.push({ table, key: `${table} ${key}`, id, u, ref, text, values });
      }
    }
    return rows.sort((a, b) => a.text < b.text ? -1 : 1);
  }

  /** Runs the statements in a transaction, which `end` commits or rolls back. */
  async begin(statements: string[]) {
    await this.run(["BEGIN", ...statements]);
    const after = await this.read();
    const end = async (commits: boolean) => {
      await this.client.query(commits ? "COMMIT" : "ROLLBACK");
      if (commits) this.rows = after;
    };
    return { changes: changed(this.rows, after), after, end };
  }
}

export async function readRows(server: Mysqld, generator: Generator): Promise<Row[]> {
  const client = await Client.open(server, "app");
  return await new Side(client, generator).read().finally(() => client.close());
}

/** Lists writes after which the rows in `right` cannot return without harming a later write. */
function listConflicts(live: Row[], right: Row[], links: Link[]): Conflict[] {
  const [wrong, lost] = [minus(live, right), minus(right, live)]
    .map((rows) => rows.filter(({ table }) => table !== "loose")) as [Row[], Row[]];
  const find = (rows: Row[], table: string, column: "id" | "u", value: Value) =>
    rows.find((row) => row.table === table && value !== null && row[column] === value);
  const all: Conflict[] = [];
  const add = (kind: string, sql: string, ...rows: Conflict["rows"]) =>
    all.push({ kind, sql, rows });
  for (const row of wrong) {
    const { id, table } = row;
    for (const [column, value] of Object.entries(LATER_VALUES)) {
      const original = findRow(right, row.key);
      const restores = column === "ref" && original?.ref === null;
      if (restores || !findColumns(row, original).includes(column)) continue;
      add("changed row", `UPDATE ${table} SET ${column} = ${value} WHERE id = ${id}`, row);
    }
    if (find(right, table, "id", id)) {
      add("deleted row", `DELETE FROM ${table} WHERE id = ${id}`, row);
    }
    for (const { child, column } of links.filter(({ parent }) => parent === table)) {
      if (row[column] === null || find(right, table, column, row[column])) continue;
      const sql = `INSERT INTO ${child} (id, ref) VALUES (${UNUSED_ID}, ${row[column]})`;
      add("later child", sql, { table: child, id: String(UNUSED_ID) }, row);
    }
  }
  for (const row of lost) {
    const { id, ref, table, u } = row;
    add("reused primary key", `INSERT INTO ${table} (id, s) VALUES (${id}, 'later')`, row);
    if (u !== null) {
      const sql = `INSERT INTO ${table} (id, u) VALUES (${UNUSED_ID}, ${u})`;
      add("reused unique key", sql, { table, id: String(UNUSED_ID) }, row);
    }
    for (const { column, parent } of links.filter(({ child }) => child === table)) {
      const needed = find(minus(live, wrong), parent, column, ref);
      // If the link is undamaged, SET NULL is a write to another column.
      if (!needed || findRow(live, row.key)?.ref === ref) continue;
      add("missing parent", `DELETE FROM ${parent} WHERE id = ${needed.id}`, needed, row);
    }
  }
  return all;
}

export async function readLinks(client: Client): Promise<Link[]> {
  const rows = await client.query(`SELECT TABLE_NAME, REFERENCED_TABLE_NAME, REFERENCED_COLUMN_NAME
    FROM information_schema.KEY_COLUMN_USAGE WHERE REFERENCED_TABLE_SCHEMA = DATABASE() ORDER BY 1`);
  return rows.map(([child, parent, column]) => ({ child, parent, column }) as Link);
}

/** Commits one conflicting write, if the damage allows any. Each kind is equally likely. */
async function addConflict(s: Generator, live: Side, right: Side): Promise<Conflict | undefined> {
  const all = listConflicts(live.rows, right.rows, await readLinks(right.client));
  const byKind = [...Map.groupBy(s.shuffled(all), ({ kind }) => kind).values()];
  for (const conflict of s.shuffled(byKind).flat()) {
    const { changes, end } = await live.begin([conflict.sql]);
    await end(changes.length > 0);
    if (changes.length > 0) return conflict;
  }
  return undefined;
}

/** Each raised row must be wrong on the live server, even if it looks as before the mistake. */
async function raiseCounters(s: Generator, live: Side, right: Side): Promise<Conflict | undefined> {
  const counterOf = (rows: Row[], key: string) =>
    Number(findRow(rows, key)?.values[NAMES.indexOf("n")]);
  const raised: { sql: string; row: Row }[] = [];
  for (const row of minus(live.rows, right.rows).filter(({ table }) => table !== "loose")) {
    const { id, key, table } = row;
    const gap = counterOf(right.rows, key) - counterOf(live.rows, key);
    if (!gap || s.is(0.3)) continue;
    const sql = `UPDATE ${table} SET n = n + ${s.one(gap, gap, 1)} WHERE id = ${id}`;
    const [a, b] = await Promise.all([live.begin([sql]), right.begin([sql])]);
    const isAlone = [a, b].every(({ changes }) =>
      changes.length === 2 && changes.every((one) => one.key === key)
    );
    const commits = isAlone &&
      [live.rows, b.after].every((rows) => counterOf(rows, key) !== counterOf(a.after, key));
    await Promise.all([a.end(commits), b.end(commits)]);
    if (commits) raised.push({ sql, row });
  }
  if (raised.length === 0) return undefined;
  return {
    kind: "counters",
    sql: raised.map(({ sql }) => sql).join(";\n"),
    rows: raised.map(({ row }) => row),
  };
}

export async function runHistory(
  s: Generator,
  servers: readonly [live: Mysqld, reference: Mysqld],
  wantsConflict: boolean,
): Promise<History> {
  const open = async (server: Mysqld) => new Side(await Client.open(server, "app"), s);
  const sides = await Promise.all([open(servers[0]), open(servers[1])]);
  const [live, right] = sides;
  const script: string[] = [];
  const gtids: string[] = [];
  /** For each damaged row, the columns that any mistake has changed. */
  const damagedColumns = new Map<string, string[]>();
  let [otherWrites, mergedWrites, mayReuseKeys] = [0, 0, false];

  const runOnBoth = async (...statements: string[]) => {
    await Promise.all(sides.map((side) => side.run(statements)));
    script.push(...statements);
  };
  const makeMistake = async (statements: string[]) => {
    const before = await live.client.query("SELECT @@global.gtid_executed");
    script.push(...(await live.run(statements)).map((sql) => `/* mistake */ ${sql}`));
    const added = `SELECT GTID_SUBTRACT(@@global.gtid_executed, '${before}')`;
    gtids.push(...[String(await live.client.query(added))].filter(Boolean));
    const after = await live.read();
    for (const { key } of changed(live.rows, after)) {
      const columns = findColumns(findRow(live.rows, key), findRow(after, key));
      damagedColumns.set(key, [...damagedColumns.get(key) ?? [], ...columns]);
    }
    mayReuseKeys ||= /INSERT|REPLACE|(SET|,) (\w+\.)?id = /.test(String(statements));
    live.rows = after;
  };
  const tryOtherWrite = async (statements: string[]) => {
    const [a, b] = await Promise.all([live.begin(statements), right.begin(statements)]);
    const commits = a.changes.length > 0 && changed(a.changes, b.changes).length === 0 &&
      !a.changes.some(({ key }) => damagedColumns.has(key));
    await Promise.all([a.end(commits), b.end(commits)]);
    if (!commits) return;
    script.push(...statements);
    otherWrites++;
  };
  const tryWriteToDamagedRow = async () => {
    const row = s.of(
      live.rows.filter(({ key, table }) => table !== "loose" && damagedColumns.has(key)),
    );
    if (row === undefined || mayReuseKeys) return;
    const sql = `UPDATE ${row.table} SET ${s.columnAssignment()} WHERE id = ${row.id}`;
    const [a, b] = await Promise.all([live.begin([sql]), right.begin([sql])]);
    const [onLive, onRight] = [findRow(a.after, row.key), findRow(b.after, row.key)];
    const written = [
      ...findColumns(row, onLive),
      ...findColumns(findRow(right.rows, row.key), onRight),
    ];
    const isAlone = [a, b].every(({ changes }) =>
      changes.length === 2 && changes.every(({ key }) => key === row.key)
    );
    const commits = isAlone &&
      written.every((column) =>
        !damagedColumns.get(row.key)?.includes(column) &&
        !findColumns(onLive, onRight).includes(column)
      );
    await Promise.all([a.end(commits), b.end(commits)]);
    if (!commits) return;
    script.push(`/* other columns */ ${sql}`);
    mergedWrites++;
  };

  try {
    const start = [`CREATE DATABASE ${s.database}`, `USE ${s.database}`];
    await runOnBoth(...start, "SET timestamp = 1700000000.25", ...s.setup());
    for (const side of sides) side.rows = await side.read();
    const count = s.one(1, 2, 3, 5);
    for (let round = 1; round <= 20 && gtids.length < count && live.rows.length > 0; round++) {
      await runOnBoth(`SET timestamp = ${1_700_000_000 + round}.5`);
      await makeMistake(s.mistake());
      if (gtids.length === 0) continue;
      for (let left = s.one(0, 3, 6); left > 0; left--) await tryOtherWrite(s.otherWrite());
      for (let left = s.one(0, 3, 6); left > 0; left--) await tryWriteToDamagedRow();
    }
    await runOnBoth("SET timestamp = 1700000100");
    for (let left = 4; left > 0; left--) await tryOtherWrite(s.otherWrite());
    for (let left = 8; left > 0; left--) await tryWriteToDamagedRow();
    const beforeConflict = live.rows;
    let conflict: Conflict | undefined;
    if (s.isCounting) conflict = await raiseCounters(s, live, right);
    else if (wantsConflict) conflict = await addConflict(s, live, right);
    const conflictKeys = s.isCounting
      ? []
      : changed(beforeConflict, live.rows).map(({ key }) => key);
    if (conflict) script.push(`/* ${conflict.kind} */ ${conflict.sql}`);
    if (conflict && /changed row|primary key/.test(conflict.kind) && s.is(0.4)) {
      // The row then looks as the last mistake left it, although it has another write in it.
      const { id, table } = conflict.rows[0]!;
      await makeMistake([`UPDATE ${table} SET j = '[]' WHERE id = ${id}`]);
      conflict.kind += " between mistakes";
    }
    const counts = { otherWrites: otherWrites + mergedWrites, mergedWrites };
    return {
      gtids: gtids.join(),
      conflict,
      conflictKeys,
      script: `${script.join(";\n")};`,
      ...counts,
    };
  } finally {
    for (const { client } of sides) client.close();
  }
}
