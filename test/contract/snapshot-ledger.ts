// Writes to a primary, and records the GTID and the effect of each transaction. From that record it
// derives what a server with any GTID set must have.

import { setTimeout as pause } from "node:timers/promises";
import { type Connection, createConnection } from "mysql2/promise";
import { ROOT_PASSWORD } from "../../fixtures/mysqld/mod.ts";
import { GtidSet } from "../../src/mysql/replication/gtid.ts";
import type { Session } from "../../src/mysql/session.ts";
import type { Endpoint } from "../../src/mysql/shell/request.ts";

/** Rows, columns, databases, accounts and prepared XA transactions. */
export type Facts = Record<string, string>;
/** `undefined` removes a fact. */
type Effect = Record<string, string | undefined>;
/** The last statement commits, or prepares. */
type Transaction = readonly [statements: readonly string[], effect: Effect];
type Writer = "commits0" | "commits1" | "ddl" | "accounts" | "xa" | "alter";

const BIG_ROWS = 20_000;

function* commits(owner: number): Generator<Transaction> {
  for (let n = 1;; n++) {
    const id = owner * 1e6 + n;
    const statements = [`INSERT INTO app.log VALUES (${id}, ${n})`];
    const effect: Effect = { [`row app.log ${id}`]: `${n}`, [`row app.count ${owner}`]: `${n}` };
    if (n % 3 === 0) {
      statements.push(`DELETE FROM app.log WHERE id = ${id - 1}`);
      effect[`row app.log ${id - 1}`] = undefined;
    }
    const count = `INSERT INTO app.count VALUES (${owner}, 1) ON DUPLICATE KEY UPDATE v = v + 1`;
    yield [["BEGIN", ...statements, count, "COMMIT"], effect];
  }
}

function* ddl(): Generator<Transaction> {
  for (let n = 1;; n++) {
    const [db, a, b] = [`app${n}`, `app${n}.a`, `app${n}.b`];
    yield [[`CREATE DATABASE ${db}`], { [`database ${db}`]: "" }];
    yield [[`CREATE TABLE ${a} (id INT KEY, v INT)`], { [`table ${a}`]: "id,v" }];
    yield [[`INSERT INTO ${a} VALUES (1, ${n})`], { [`row ${a} 1`]: `${n}` }];
    yield [[`ALTER TABLE ${a} ADD w INT, ALGORITHM = COPY`], { [`table ${a}`]: "id,v,w" }];
    yield [[`RENAME TABLE ${a} TO ${b}`], {
      ...{ [`table ${a}`]: undefined, [`row ${a} 1`]: undefined },
      ...{ [`table ${b}`]: "id,v,w", [`row ${b} 1`]: `${n}` },
    }];
    yield [[`TRUNCATE ${b}`], { [`row ${b} 1`]: undefined }];
    yield [[`DROP TABLE ${b}`], { [`table ${b}`]: undefined }];
    yield [[`DROP DATABASE ${db}`], { [`database ${db}`]: undefined }];
  }
}

function* accounts(): Generator<Transaction> {
  for (let n = 1;; n++) {
    const [user, key] = [`app${n}`, `account app${n}`];
    yield [[`CREATE USER ${user}`], { [key]: "NN" }];
    yield [[`GRANT SELECT ON *.* TO ${user}`], { [key]: "YN" }];
    yield [[`ALTER USER ${user} ACCOUNT LOCK`], { [key]: "YY" }];
    if (n % 2 === 0) yield [[`DROP USER ${user}`], { [key]: undefined }];
  }
}

/** Every seventh transaction stays prepared. */
function* xa(): Generator<Transaction> {
  for (let n = 1;; n++) {
    const [id, key, row] = [`'x${n}'`, `prepared x${n}`, { [`row app.xa ${n}`]: `${n}` }];
    const work = [`XA START ${id}`, `INSERT INTO app.xa VALUES (${n}, ${n})`, `XA END ${id}`];
    if (n % 7 === 5) {
      yield [[...work, `XA COMMIT ${id} ONE PHASE`], row];
      continue;
    }
    yield [[...work, `XA PREPARE ${id}`], { [key]: "" }];
    if (n % 7 === 3) yield [[`XA ROLLBACK ${id}`], { [key]: undefined }];
    else if (n % 7 !== 1) yield [[`XA COMMIT ${id}`], { [key]: undefined, ...row }];
  }
}

function* longAlters(): Generator<Transaction> {
  for (;;) {
    yield [["ALTER TABLE app.big ADD w INT, ALGORITHM = COPY"], { "table app.big": "id,v,w" }];
    yield [["ALTER TABLE app.big DROP w, ALGORITHM = INPLACE"], { "table app.big": "id,v" }];
  }
}

export class Ledger {
  readonly #entries: { gtid: GtidSet; effect: Effect }[] = [];
  readonly #connections = new Map<Writer, Connection>();
  readonly #scripts: Record<Writer, Generator<Transaction>> = {
    ...{ commits0: commits(0), commits1: commits(1), ddl: ddl() },
    ...{ accounts: accounts(), xa: xa(), alter: longAlters() },
  };

  static async open({ host, port }: Endpoint): Promise<Ledger> {
    const ledger = new Ledger();
    for (const writer of Object.keys(ledger.#scripts) as Writer[]) {
      const login = { user: "root", password: ROOT_PASSWORD, ssl: { rejectUnauthorized: false } };
      const connection = await createConnection({ host, port, ...login });
      await connection.query(
        `SET session_track_gtids = OWN_GTID, cte_max_recursion_depth = ${BIG_ROWS}`,
      );
      ledger.#connections.set(writer, connection);
    }
    await ledger.#commit("ddl", [["CREATE DATABASE app"], { "database app": "" }]);
    for (const name of ["log", "count", "xa", "big"]) {
      const create = `CREATE TABLE app.${name} (id INT KEY, v INT)`;
      await ledger.#commit("ddl", [[create], { [`table app.${name}`]: "id,v" }]);
    }
    const fill = `INSERT INTO app.big WITH RECURSIVE n (i) AS
      (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ${BIG_ROWS}) SELECT i, 2 FROM n`;
    await ledger.#commit("ddl", [[fill], { "sum app.big": `${2 * BIG_ROWS}` }]);
    return ledger;
  }

  get size(): number {
    return this.#entries.length;
  }

  /** The GTIDs of all acknowledged transactions. */
  get acknowledged(): GtidSet {
    const all = new GtidSet();
    for (const { gtid } of this.#entries) all.addAll(gtid);
    return all;
  }

  async write(writer: Writer, count = 1): Promise<void> {
    for (let n = 0; n < count; n++) await this.#commit(writer, this.#scripts[writer].next().value);
  }

  /** The writers run concurrently until `work` has ended. `pauseMs` limits the archive's size. */
  async during<T>(writers: Writer[], pauseMs: number, work: () => Promise<T>): Promise<T> {
    let isDone = false;
    const writing = writers.map(async (writer) => {
      while (!isDone) await this.write(writer).then(() => pause(pauseMs));
    });
    const [result] = await Promise.all([work().finally(() => isDone = true), ...writing]);
    return result;
  }

  factsAt(gtids: string): Facts {
    const set = new GtidSet(gtids);
    const effects = this.#entries.filter(({ gtid }) => set.contains(gtid)).map((one) => one.effect);
    const facts = Object.entries(Object.assign({}, ...effects) as Effect);
    return Object.fromEntries(facts.filter(([, value]) => value !== undefined)) as Facts;
  }

  get finalFacts(): Facts {
    return this.factsAt(String(this.acknowledged));
  }

  close(): void {
    for (const connection of this.#connections.values()) connection.destroy();
  }

  async #commit(writer: Writer, [statements, effect]: Transaction): Promise<void> {
    let result: unknown;
    for (const sql of statements) [result] = await this.#connections.get(writer)!.query(sql);
    const gtid = new GtidSet(
      (result as { stateChanges?: { gtids: string[] } }).stateChanges?.gtids[0],
    );
    if (gtid.size !== 1) throw new Error(`the server reports no GTID for ${statements.at(-1)}`);
    this.#entries.push({ gtid, effect });
  }
}

export async function readFacts(session: Session): Promise<Facts> {
  const facts: Facts = {};
  const add = async (sql: string): Promise<void> => {
    for (const { name, value } of await session.query(sql)) facts[String(name)] = String(value);
  };
  await add(`SELECT CONCAT('database ', SCHEMA_NAME) name, '' value
    FROM information_schema.SCHEMATA WHERE SCHEMA_NAME LIKE 'app%'`);
  await add(`SELECT CONCAT('table ', TABLE_SCHEMA, '.', TABLE_NAME) name,
      GROUP_CONCAT(COLUMN_NAME ORDER BY ORDINAL_POSITION) value
    FROM information_schema.COLUMNS WHERE TABLE_SCHEMA LIKE 'app%' GROUP BY name`);
  for (const key of Object.keys(facts).filter((one) => one.startsWith("table "))) {
    const table = key.slice("table ".length);
    await add(
      table === "app.big"
        ? "SELECT 'sum app.big' name, SUM(v) value FROM app.big"
        : `SELECT CONCAT('row ${table} ', id) name, v value FROM ${table}`,
    );
  }
  await add(`SELECT CONCAT('account ', user) name, CONCAT(Select_priv, account_locked) value
    FROM mysql.user WHERE user LIKE 'app%'`);
  for (const { data } of await session.query("XA RECOVER")) facts[`prepared ${data}`] = "";
  return facts;
}
