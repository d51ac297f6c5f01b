// Pure: the writes that a history draws from. Each is one transaction, with the facts that it
// changes. A write whose object does not exist yet creates one instead.

import type { Chance } from "../../model/random.ts";
import { digest, namesOf, SCHEMA } from "./contents.ts";
import type { Changes, Contents } from "./ledger.ts";

export type Write = {
  readonly sql: string;
  readonly changes: Changes;
  /** Session variables for this write only, as SQL values. */
  readonly session?: Readonly<Record<string, string>>;
};

export type WriteInput = {
  readonly contents: Contents;
  /** Unique in a history: it makes names, ids and values. */
  readonly n: number;
  readonly chance: Chance;
};

export type MakeWrite = (input: WriteInput) => Write;

/** The table that the background load writes to. No other write drops or renames it. */
const TICKS = "ticks";
/** Together more than one archive object of 8 MiB. */
const LARGE = { rows: 150, bytes: 60_000 };

export const createTicks: MakeWrite = () => newTable(TICKS);
export const tick: MakeWrite = ({ n }) => insert(TICKS, [[n, `tick${n}`]]);

const createTable: MakeWrite = ({ n }) => newTable(`t${n}`);

const insertRows: MakeWrite = (input) => {
  const { chance, n } = input;
  const rows = Array.from({ length: 1 + chance.below(5) }, (_, i): Row => [idOf(n, i), `v${n}`]);
  return insert(anyTable(input), rows);
};

const createEvent = (status: "ENABLE" | "DISABLE"): MakeWrite => ({ n }) => ({
  sql: `CREATE EVENT ${SCHEMA}.e${n} ON SCHEDULE EVERY 1 YEAR ${status} DO DO ${n}`,
  changes: { [`event e${n}`]: `${status}D` },
});

const createAccount: MakeWrite = ({ n }) => setPassword("CREATE", `app${n}`, n);

/** Applies `change` to a random object of this kind, or runs `create` if there is none. */
function onExisting(
  kind: string,
  create: MakeWrite,
  change: (name: string, input: WriteInput) => Write,
): MakeWrite {
  return (input) => {
    const name = input.chance.of(namesOf(input.contents, kind).filter((one) => one !== TICKS));
    return name === undefined ? create(input) : change(name, input);
  };
}

export const WRITES = {
  "insert": insertRows,
  "update": onExisting("row", insertRows, (row, { n }) => ({
    sql: `UPDATE ${SCHEMA}.${row.replace("/", ` SET v = 'v${n}' WHERE id = `)}`,
    changes: { [`row ${row}`]: digest(`v${n}`) },
  })),
  "delete": onExisting("row", insertRows, (row) => ({
    sql: `DELETE FROM ${SCHEMA}.${row.replace("/", " WHERE id = ")}`,
    changes: { [`row ${row}`]: null },
  })),
  "transaction of two statements": (input) => {
    const [first, second] = [insertRows(input), tick(input)];
    return {
      sql: `BEGIN; ${first.sql}; ${second.sql}; COMMIT`,
      changes: { ...first.changes, ...second.changes },
    };
  },
  "large transaction": largeInsert,
  "compressed transaction": (input) => ({
    ...largeInsert(input),
    session: { binlog_transaction_compression: "ON" },
  }),
  "tagged GTID": (input) => ({ ...insertRows(input), session: { gtid_next: "'AUTOMATIC:app'" } }),
  "create table": createTable,
  "add column": onExisting("table", createTable, (table, { contents, n }) => ({
    sql: `ALTER TABLE ${SCHEMA}.${table} ADD COLUMN c${n} INT`,
    changes: { [`table ${table}`]: `${contents.get(`table ${table}`)},c${n}` },
  })),
  "add index": onExisting("table", createTable, (table, { n }) => ({
    sql: `CREATE INDEX i${n} ON ${SCHEMA}.${table} (v(20))`,
    changes: { [`index ${table}/i${n}`]: "v" },
  })),
  "rename table": onExisting("table", createTable, (table, { contents, n }) => {
    const moved = factsOf(table, contents)
      .map(([key, value]) => [key.replace(` ${table}`, ` t${n}`), value]);
    return {
      sql: `RENAME TABLE ${SCHEMA}.${table} TO ${SCHEMA}.t${n}`,
      changes: { ...removal(table, contents), ...Object.fromEntries(moved) },
    };
  }),
  "drop table": onExisting("table", createTable, (table, { contents }) => ({
    sql: `DROP TABLE ${SCHEMA}.${table}`,
    changes: removal(table, contents),
  })),
  "create procedure": ({ n }) => ({
    sql: `CREATE PROCEDURE ${SCHEMA}.p${n} () DO ${n}`,
    changes: { [`procedure p${n}`]: `DO ${n}` },
  }),
  "create enabled event": createEvent("ENABLE"),
  "create disabled event": createEvent("DISABLE"),
  "enable or disable event": onExisting("event", createEvent("ENABLE"), (event, { contents }) => {
    const status = contents.get(`event ${event}`) === "ENABLED" ? "DISABLE" : "ENABLE";
    return {
      sql: `ALTER EVENT ${SCHEMA}.${event} ${status}`,
      changes: { [`event ${event}`]: `${status}D` },
    };
  }),
  "drop event": onExisting("event", createEvent("ENABLE"), (event) => ({
    sql: `DROP EVENT ${SCHEMA}.${event}`,
    changes: { [`event ${event}`]: null },
  })),
  "create account": createAccount,
  "alter account": onExisting(
    "account",
    createAccount,
    (account, { n }) => setPassword("ALTER", account, n),
  ),
  "grant": onExisting("account", createAccount, (account) => ({
    sql: `GRANT SELECT ON ${SCHEMA}.* TO ${account}`,
    changes: { [`grant ${account}`]: SCHEMA },
  })),
  "drop account": onExisting("account", createAccount, (account) => ({
    sql: `DROP USER ${account}`,
    changes: { [`account ${account}`]: null, [`grant ${account}`]: null },
  })),
} satisfies Record<string, MakeWrite>;

type Row = readonly [id: number, value: string];

/** Never the id of a tick, which is `n` itself. */
const idOf = (n: number, index: number): number => n * 1_000_000 + index;

const anyTable = ({ chance, contents }: WriteInput): string =>
  chance.of(namesOf(contents, "table")) ?? TICKS;

function newTable(table: string): Write {
  return {
    sql: `CREATE TABLE ${SCHEMA}.${table} (id BIGINT PRIMARY KEY, v TEXT NOT NULL)`,
    changes: { [`table ${table}`]: "id,v" },
  };
}

function insert(table: string, rows: readonly Row[]): Write {
  const values = rows.map(([id, value]) => `(${id}, '${value}')`).join(", ");
  return {
    sql: `INSERT INTO ${SCHEMA}.${table} (id, v) VALUES ${values}`,
    changes: Object.fromEntries(rows.map(([id, value]) => [`row ${table}/${id}`, digest(value)])),
  };
}

function largeInsert(input: WriteInput): Write {
  const row = (_: unknown, index: number): Row => [
    idOf(input.n, index),
    "".padEnd(LARGE.bytes, `v${input.n}.${index} `),
  ];
  return insert(anyTable(input), Array.from({ length: LARGE.rows }, row));
}

/** Gives the hash itself: the server would salt a password at random. */
function setPassword(verb: "CREATE" | "ALTER", account: string, n: number): Write {
  const hash = `$A$005$${String(n).padStart(20, "s")}${"h".repeat(43)}`;
  return {
    sql: `${verb} USER ${account} IDENTIFIED WITH caching_sha2_password AS '${hash}'`,
    changes: { [`account ${account}`]: hash },
  };
}

/** The table itself, its indexes and its rows. */
function factsOf(table: string, contents: Contents): [string, string][] {
  return [...contents].filter(([key]) => key.split(/[ /]/)[1] === table);
}

function removal(table: string, contents: Contents): Changes {
  return Object.fromEntries(factsOf(table, contents).map(([key]) => [key, null]));
}
