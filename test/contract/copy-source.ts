// A source for the copy tests: data that is hard to copy exactly, a write load, and the comparison.

import type { Test } from "tap";
import { CHECKSUMS, EVERY_KIND, WHAT_IS_THERE } from "../../fixtures/mysqld/every-kind.ts";
import { type ServerAccess, withCopySession } from "../../src/migration/context.ts";
import { quoteSql } from "../../src/mysql/accounts/accounts.ts";
import { readExecutedGtids } from "../../src/mysql/binlog/binary-logs.ts";
import { waitForExecutedGtids } from "../../src/mysql/replication/applier.ts";
import { type Row, type Session, sqlErrno } from "../../src/mysql/session.ts";
import { MOVER } from "./copy-stage.ts";

export const SOURCE_DATA: readonly string[] = [
  ...EVERY_KIND,
  `CREATE USER mover IDENTIFIED BY ${quoteSql(MOVER.password.reveal())}`,
  "GRANT REPLICATION SLAVE, REPLICATION CLIENT, SELECT, EVENT, SHOW VIEW, TRIGGER, LOCK TABLES ON *.* TO mover",
  "CREATE USER gone@nowhere ACCOUNT LOCK",
  "GRANT EXECUTE ON FUNCTION shop.gross TO gone@nowhere",
  "SET DEFAULT ROLE reader TO buyer",
  "SET sql_generate_invisible_primary_key = ON, sql_mode = 'ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO', time_zone = '+05:30'",
  "CREATE TABLESPACE shared",
  `CREATE TABLE shop.exact (f FLOAT, g FLOAT(9, 4), d DOUBLE, h DOUBLE(30, 20), n DECIMAL(65, 30), u BIGINT UNSIGNED,
    z INT(8) ZEROFILL, b BIT(64), e ENUM('', '2', '1'), y YEAR, day DATE, t TIME(6), at TIMESTAMP(6) NULL,
    latin VARCHAR(9) CHARSET latin1 DEFAULT 'é', wide CHAR(9) CHARSET utf16, \`raw?\` BINARY(3) DEFAULT 0xFF00FE, j JSON) TABLESPACE shared`,
  `INSERT INTO shop.exact VALUES
    (1.2345678, 12345.6789, -1.7976931348623157e308, 1 / 3e0, 1 / 3, ~0, 7, ~0, '', 0, '2026-02-31', '-838:59:59', '2026-03-29 02:30:00.000001', 0x81FF, '🐬', 0x00275C, '{"🐬": [1.0, 18446744073709551615, null]}'),
    (3.402823466e38, 0.0001, -2.2250738585072014e-308, 0, -1, 0, 0, 0, 'invalid', 2000, 0, 0, 0, '', '', '', 'null'),
    (-0e0, -1, -0.000012345678901234567, 1, 0, 1, 1, 1, '1', 1901, 0, 0, NULL, ' ', ' a', NULL, NULL)`,
  "INSERT INTO shop.exact (my_row_id, f) VALUES (0, 1e-45), (77, 16777215)",
  "INSERT INTO shop.exact (f, g, d) SELECT RAND(1) * POW(10, id % 70 - 35e0), RAND(2) * 9999, -RAND(3) * POW(10, id % 600 - 300e0) FROM shop.people",
  "INSERT INTO shop.exact () VALUES ()",
  "SET sql_generate_invisible_primary_key = OFF",
  "CREATE TABLE shop.ticks (id SERIAL)",
  "CREATE TABLE shop.tocks (id SERIAL)",
  "CREATE DEFINER = owner@localhost VIEW shop.a_view AS SELECT shop.gross(total) gross, 'é' letter FROM shop.totals",
  "GRANT SELECT (gross) ON shop.a_view TO buyer",
  "SET sql_mode = 'ANSI_QUOTES,NO_BACKSLASH_ESCAPES'",
  `CREATE TRIGGER shop.zeroth AFTER INSERT ON shop.texts FOR EACH ROW PRECEDES told SET @a = CONCAT('é\\', NEW."id")`,
  "SET GLOBAL event_scheduler = ON",
  "CREATE TABLE shop.origin (port INT PRIMARY KEY)",
  "INSERT INTO shop.origin VALUES (@@port)",
  // It is due at once, and changes data on any server but the source.
  "CREATE EVENT shop.eager ON SCHEDULE EVERY 1 SECOND DO IF (SELECT port FROM shop.origin) <> @@port THEN DELETE FROM shop.log; END IF",
  "ALTER DATABASE shop COLLATE utf8mb4_bin",
];

const COMPARED = [
  `${CHECKSUMS}, shop.exact, shop.ticks, shop.tocks`,
  WHAT_IS_THERE,
  "SELECT * FROM shop.a_view ORDER BY 1 LIMIT 3",
  "SHOW GRANTS FOR buyer",
  "SELECT * FROM mysql.default_roles",
  "SHOW CREATE TABLE shop.exact",
  "SHOW CREATE EVENT shop.eager",
  "SHOW CREATE EVENT shop.resting",
  "SHOW CREATE FUNCTION shop.gross",
  "SHOW CREATE DATABASE shop",
  `SELECT TRIGGER_NAME, ACTION_ORDER, ACTION_STATEMENT, SQL_MODE FROM information_schema.TRIGGERS
    WHERE TRIGGER_SCHEMA = 'shop' ORDER BY 1`,
];
const ER_LOCK_DEADLOCK = 1213;

export function inSession<T>(
  access: ServerAccess,
  work: (session: Session) => Promise<T>,
): Promise<T> {
  return withCopySession(access, work, AbortSignal.timeout(600_000));
}

/** Runs the statements in one session, and returns the last one's rows. */
export function runSql(access: ServerAccess, ...statements: string[]): Promise<Row[]> {
  return inSession(access, async (session) => {
    let rows: Row[] = [];
    for (const statement of statements) rows = await session.query(statement);
    return rows;
  });
}

/** Runs `work` while several clients write. Each transaction adds a row to ticks and to tocks. */
export async function underLoad<T>(
  source: ServerAccess,
  work: () => Promise<T>,
  beforeCommit: readonly string[] = [],
): Promise<T> {
  let isOver = false;
  const inserts = ["ticks", "tocks"].map((table) => `INSERT INTO shop.${table} VALUES ()`);
  const write = async (session: Session): Promise<void> => {
    while (!isOver) {
      try {
        for (const sql of ["BEGIN", ...inserts, ...beforeCommit, "COMMIT"]) {
          await session.query(sql);
        }
      } catch (error) {
        if (sqlErrno(error) !== ER_LOCK_DEADLOCK) throw error;
      }
    }
  };
  const writers = Promise.all(Array.from({ length: 4 }, () => inSession(source, write)));
  try {
    return await work();
  } finally {
    isOver = true;
    await writers;
  }
}

/** Lets the copy follow its source. With a wrong GTID set, a row is missing or is a duplicate. */
export async function assertFollowsExactly(
  t: Test,
  copy: Session,
  source: ServerAccess,
): Promise<void> {
  await copy.query(
    "CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1",
    [source.server.host, source.server.port],
  );
  const gtids = await inSession(source, readExecutedGtids);
  t.not(await readExecutedGtids(copy), gtids, "the source was written during the copy");
  await copy.query("START REPLICA USER = ? PASSWORD = ?", [MOVER.user, MOVER.password.reveal()]);
  t.ok(await waitForExecutedGtids(copy, gtids, 55), "the copy catches up");
  t.equal(await readExecutedGtids(copy), gtids, "it has no errant transaction");
  for (const sql of COMPARED) {
    t.strictSame(await copy.query(sql), await runSql(source, sql), sql.trim().slice(0, 40));
  }
}
