// Pure: generates one connection's statements from a seed. Many fail on purpose, for example on a
// duplicate key. No result depends on the query plan or the clock, so every correct server gives
// the same rows. left-out.ts lists the forms that are never generated.

import { COLUMNS, Schema, TABLES } from "./schema.ts";

type Form = (schema: Schema) => string | string[];
export type Statement = { readonly form: string; readonly sql: string };

const ignore = (s: Schema): string => s.one("", "IGNORE");
const order = (s: Schema): string => `ORDER BY id ${s.one("ASC", "DESC")}, u, ref, n`;
const write = (s: Schema): string[] => [s.one(...Object.values(WRITES))(s)].flat();
const writes = (s: Schema): string[] => [...write(s), ...write(s)];

const WRITES: Record<string, Form> = {
  insert: (s) => `INSERT ${ignore(s)} INTO ${s.table()} (${COLUMNS}) VALUES ${s.rows()}`,
  replace: (s) => `REPLACE INTO ${s.table()} (${COLUMNS}) VALUES ${s.rows()}`,
  upsert: (s) => `INSERT ${ignore(s)} INTO ${s.table()} (${COLUMNS}) VALUES ${s.rows()}
     ON DUPLICATE KEY UPDATE ${s.one(s.assignment(), "u = VALUES(u), j = VALUES(j)")}`,
  "insert from a query": (s) => `${s.one("INSERT IGNORE", "REPLACE")} INTO ${s.table()} (${COLUMNS})
     SELECT ${COLUMNS} FROM ${s.one("parent", "child")} WHERE id = ${s.key()}`,
  update: (s) => `UPDATE ${s.table()} SET ${s.assignment()} WHERE ${s.condition()} ${order(s)}`,
  "update ignore": (s) =>
    `UPDATE IGNORE ${s.table()} SET ${s.assignment()} WHERE ${s.condition()} ${order(s)}`,
  delete: (s) => `DELETE ${ignore(s)} FROM ${s.table()} WHERE ${s.condition()} ${order(s)}`,
  "joined update": (s) =>
    `UPDATE ${ignore(s)} parent p JOIN child c ON c.ref = p.id SET ${
      s.one("p.n = p.n + 1, c.s = 'joined'", "c.n = p.n", `p.u = ${s.key()}`, `p.id = ${s.key()}`)
    } WHERE c.id = ${s.key()}`,
  "joined delete": (s) =>
    s.one(
      `DELETE ${ignore(s)} ${s.one("p", "c")} FROM parent p JOIN child c ON c.ref = p.id
       WHERE c.id = ${s.key()}`,
      `DELETE c, l FROM child c LEFT JOIN loose l ON l.ref = c.id WHERE c.id = ${s.key()}`,
    ),
  "JSON update": (s) =>
    `UPDATE ${s.table()} SET j = ${
      s.one(
        `JSON_SET(j, '$.a', ${s.one("n", "s", "at", "n * 1.25")})`,
        "JSON_REPLACE(j, '$.b[2]', 'short')",
        "JSON_REMOVE(j, '$.b[0]')",
        `JSON_MERGE_PATCH(j, ${s.json()})`,
      )
    } WHERE id <= ${s.key()}`,
};

const SESSIONS: Record<string, Form> = {
  transaction: (s) => ["BEGIN", ...writes(s), s.one("COMMIT", "COMMIT", "ROLLBACK")],
  savepoint: (s) => [
    "SET autocommit = 0",
    ...write(s),
    "SAVEPOINT a",
    ...writes(s),
    s.one("ROLLBACK TO a", "ROLLBACK TO a", "RELEASE SAVEPOINT a"),
    ...write(s),
    "SET autocommit = 1",
  ],
  XA: (s) => {
    const id = `'${s.below(2 ** 32)}'`;
    const end = s.one(
      [`XA COMMIT ${id} ONE PHASE`],
      [`XA PREPARE ${id}`, `XA ${s.one("COMMIT", "COMMIT", "ROLLBACK")} ${id}`],
    );
    return [`XA START ${id}`, ...writes(s), `XA END ${id}`, ...end];
  },
  "unchecked foreign keys": (s) => [
    "SET foreign_key_checks = 0",
    ...write(s),
    "SET foreign_key_checks = 1",
  ],
  "temporary table": (s) => [
    `CREATE TEMPORARY TABLE staging SELECT ${COLUMNS} FROM parent WHERE ${s.condition()}`,
    `REPLACE INTO ${s.table()} (${COLUMNS}) SELECT ${COLUMNS} FROM staging ORDER BY id`,
    "DROP TEMPORARY TABLE staging",
  ],
  setting: (s) =>
    `SET ${
      s.one(
        `NAMES ${s.one("latin1", "utf8mb3", "utf8mb4", "utf8mb4 COLLATE utf8mb4_unicode_ci")}`,
        `sql_mode = '${s.one("", "ANSI", "TRADITIONAL", "NO_BACKSLASH_ESCAPES")}'`,
        `time_zone = '${s.one("+05:30", "-08:00")}'`,
        `transaction_isolation = '${s.one("READ-COMMITTED", "SERIALIZABLE")}'`,
        `div_precision_increment = ${s.key()}`,
        "explicit_defaults_for_timestamp = OFF",
      )
    }`,
};

const DDL: Record<string, Form> = {
  trigger: (s) => {
    const event = s.one("INSERT", "UPDATE", "DELETE");
    const row = event === "DELETE" ? "OLD" : "NEW";
    const [time, body] = s.one(
      ["AFTER", `INSERT IGNORE INTO loose (id, ref, n) VALUES (${row}.id + 20, ${row}.ref, 0)`],
      ["BEFORE", `IF ${row}.id = ${s.key()} THEN SIGNAL SQLSTATE '45000'; END IF`],
      ["BEFORE", row === "NEW" ? "SET NEW.n = NEW.id" : "DELETE FROM leaf WHERE id = OLD.id"],
      [s.one("BEFORE", "AFTER"), `UPDATE leaf SET n = 1 + n % 40 WHERE ref = ${row}.id`],
    );
    const table = s.one("parent", "child");
    return `CREATE TRIGGER ${s.name("t")} ${time} ${event} ON ${table} FOR EACH ROW ${body}`;
  },
  procedure: (s) => {
    const name = s.name("p");
    const body = ["DECLARE CONTINUE HANDLER FOR SQLSTATE '23000' DO 0", ...writes(s)].join("; ");
    return [`CREATE PROCEDURE ${name} () BEGIN ${body}; END`, `CALL ${name}()`];
  },
  view: (s) => [
    `CREATE OR REPLACE VIEW v AS SELECT ${COLUMNS} FROM ${s.table()} WHERE n < 45 WITH CHECK OPTION`,
    `UPDATE ${ignore(s)} v SET ${s.assignment()} WHERE id = ${s.key()}`,
  ],
  "add a column": (s) => `ALTER TABLE ${s.table()} ADD ${s.name("c")} ${s.columnType()}`,
  "change a table": (s) =>
    `ALTER TABLE ${s.table()} ${
      s.one(
        "DROP x",
        "MODIFY n BIGINT NOT NULL AFTER at",
        "MODIFY at DATETIME(3)",
        `MODIFY s VARCHAR(${s.one(3, 300)}) COLLATE ${s.collation()}`,
        "CONVERT TO CHARACTER SET utf8mb4",
        `ADD INDEX (${s.one("s(2)", "n DESC, at", "(n % 3)")})`,
        "FORCE, ALGORITHM = COPY",
      )
    }`,
  "change a foreign key": (s) => {
    const table = s.one("child", "leaf");
    return [`DROP FOREIGN KEY ${table}_ref`, `ADD ${s.foreignKey(table)}`]
      .map((change) => `ALTER TABLE ${table} ${change}`);
  },
  "change partitions": (s) =>
    `ALTER TABLE loose ${
      s.one(
        "TRUNCATE PARTITION p0",
        s.loose === "hash" ? "COALESCE PARTITION 1" : "DROP PARTITION p0",
      )
    }`,
  "create from a query": (s) => [
    "SET sql_mode = DEFAULT",
    `CREATE TABLE ${s.name("copy")} ${s.one("", "(k SERIAL PRIMARY KEY)")}
     SELECT ${COLUMNS} FROM ${s.one("parent", "child")} ORDER BY id`,
  ],
  "swap tables": (s) => [
    "CREATE TABLE fresh LIKE loose",
    `INSERT INTO fresh (${COLUMNS}) SELECT ${COLUMNS} FROM loose WHERE id <> ${s.key()}`,
    "RENAME TABLE loose TO stale, fresh TO loose",
    "DROP TABLE stale",
  ],
  truncate: (s) => `TRUNCATE ${s.one("leaf", "loose")}`,
};

export const LOAD = "large load without checks";

/** As a fixture loader does. The cascade that follows is much quicker to apply than the load. */
function load(s: Schema): string[] {
  const [owners, items] = [s.name("owners"), s.name("items")];
  const action = () => s.one("CASCADE", "SET NULL");
  const cascade = () =>
    `${
      s.one(`DELETE FROM ${owners}`, `UPDATE ${owners} SET id = id + 1000`)
    } WHERE id = ${s.key()}`;
  const numbers = `WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 99)`;
  return [
    `CREATE TABLE ${owners} (id INT PRIMARY KEY)`,
    `CREATE TABLE ${items} (id INT PRIMARY KEY, owner INT,
     FOREIGN KEY (owner) REFERENCES ${owners} (id) ON DELETE ${action()} ON UPDATE ${action()})`,
    `INSERT INTO ${owners} ${numbers} SELECT i FROM n`,
    "SET foreign_key_checks = 0",
    `INSERT INTO ${items} ${numbers}
     SELECT a.i * 100 + b.i, a.i FROM n a, n b WHERE b.i < ${s.one(20, 50)} ORDER BY 1 DESC`,
    "SET foreign_key_checks = 1",
    cascade(),
    cascade(),
  ];
}

export const FORMS: Record<string, Form> = { ...WRITES, ...SESSIONS, ...DDL, [LOAD]: load };
const [ROUNDS, FORMS_PER_ROUND] = [3, 14];

/** Servers are compared after each round, because later statements can erase a difference. */
export function generateRounds(seed: number): Statement[][] {
  const s = new Schema(seed);
  const named = (form: string, sql: string | string[]) =>
    [sql].flat().map((sql) => ({ form, sql }));
  const draw = (forms: Record<string, Form>): Statement[] => {
    const [name, form] = s.one(...Object.entries(forms));
    return named(name, form(s));
  };
  return Array.from({ length: ROUNDS }, (_, round) => [
    ...named("setup", [
      `SET timestamp = ${1_700_000_000 + round * 86_400}.25`,
      ...round === 0 ? TABLES.map((table) => s.create(table)) : [],
      ...TABLES.map((table) => s.fill(table)),
    ]),
    ...round === 0 && s.is(0.5) ? draw({ trigger: DDL["trigger"] as Form }) : [],
    ...draw(DDL),
    ...Array.from({ length: FORMS_PER_ROUND }, () => draw(s.is(0.65) ? WRITES : SESSIONS)).flat(),
    ...round === ROUNDS - 1 && s.is(0.5) ? named(LOAD, load(s)) : [],
  ]);
}
