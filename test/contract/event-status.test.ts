// A change of a scheduled event's status keeps the rest of its definition.

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { eventually } from "../../fixtures/mysqld/server.ts";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import type { PointInTimeRecoveryPlan } from "../../src/backup/archive/recovery-chain.ts";
import {
  renderLogReplaySqlFiles,
  REPLAY_SQL_FILE,
  SCHEDULED_EVENTS_SQL_FILE,
} from "../../src/backup/archive/replay-sql.ts";
import { systemClock } from "../../src/base/clock.ts";
import {
  readScheduledEventStates,
  restoreScheduledEventStates,
} from "../../src/mysql/archive/event-states.ts";
import { BINLOG_EVENT_TYPES, decodeQueryEvent } from "../../src/mysql/archive/events.ts";
import { type ClientCharset, runInCharset } from "../../src/mysql/client-charset.ts";
import { openTestSession, withSession } from "./mysql-session.ts";

const timeout = 300_000;
t.setTimeout(timeout);

const DAILY = "ON SCHEDULE EVERY 1 DAY STARTS '2035-01-01' ON COMPLETION PRESERVE COMMENT 'c'";
/** Each character stands for one byte. */
const SETUP = `SET NAMES latin1 COLLATE latin1_german2_ci, sql_mode = 'ANSI', time_zone = '+05:00';
  CREATE DATABASE shop;
  CREATE DEFINER = 'jörg' EVENT shop.größe ${DAILY} DO DO 'ü';
  SET NAMES koi8r; CREATE EVENT shop.\`\xc4\xc1?\` ${DAILY} DO DO '\xc4';
  SET NAMES hp8; CREATE EVENT shop.\`rare\xcf\` ${DAILY} DO DO 0;
  SET NAMES binary; CREATE EVENT shop.bytes ${DAILY} DO DO 0;
  SET NAMES utf8mb3; CREATE EVENT shop.old ${DAILY} DO DO 0;
  SET NAMES utf8mb4 COLLATE utf8mb4_bin; CREATE EVENT shop.exact ${DAILY} DO DO 'a' = 'A';`;

const CHARSETS_BY_NAME = {
  "€": "latin1,cp1250,cp1256,cp1257,macroman",
  "š": "latin2,latin7",
  "ğ": "latin5",
  "Ã¼": "latin1", // These bytes are also valid UTF-8.
  "да": "cp866,cp1251,koi8r,koi8u",
  "λ": "greek",
  "א": "hebrew",
  "ก": "tis620",
  "表": "big5,ujis,eucjpms,euckr,gb2312,gbk,gb18030,sjis,cp932,binary",
};

function readStatements(log: Buffer): string[] {
  const statements: string[] = [];
  for (let at = 4; at < log.length; at += log.readUInt32LE(at + 9)) {
    const event = log.subarray(at, at + log.readUInt32LE(at + 9) - 4);
    if (event[4] === BINLOG_EVENT_TYPES.query) statements.push(decodeQueryEvent(event).text);
  }
  return statements;
}

t.test(
  "events keep their character set, collation, SQL mode, time zone and definer",
  { timeout },
  async (t) => {
    const server = await startMysqld({ port: 16_860, serverId: 1 });
    t.teardown(() => server.destroy());
    await withSession(server, (one) => one.query("SET GLOBAL session_track_system_variables = ''"));
    const session = await openTestSession(server, systemClock);
    t.teardown(() => session.close());
    const [program = "", ...args] = programCommand(findServerRoot(), "usr/bin/mysql");
    args.push(
      "--no-defaults",
      `-h${server.host}`,
      `-P${server.port}`,
      "-uroot",
      "--default-character-set=utf8mb4",
      "--binary-mode",
      "--raw",
      "-N",
    );
    const client = (input: Buffer | string = ""): Buffer =>
      execFileSync(program, args, { input, timeout, env: { MYSQL_PWD: "rootpw" } });
    const read = async (): Promise<object[]> =>
      (await session.query(
        "SELECT *, 'ü' probe, @@collation_connection FROM information_schema.EVENTS ORDER BY EVENT_NAME",
      )).map((row) => ({ ...row, LAST_ALTERED: "" }));

    client(Buffer.from(SETUP, "latin1"));
    const original = await read();
    t.equal(original.length, 6);
    const history = { eventChanges: [], time: 0 };
    const plan = { ...history, skipped: [], target: "" } as unknown as PointInTimeRecoveryPlan;
    const files = renderLogReplaySqlFiles(plan);
    const recordStates = (): Buffer => client(files[REPLAY_SQL_FILE]?.split("DELIMITER")[0]);
    recordStates();

    const before = (await readScheduledEventStates(session)).map((one) => ({
      ...one,
      enabled: false,
    }));
    await restoreScheduledEventStates(session, { ...history, before });
    t.strictSame(
      await read(),
      original.map((row) => ({ ...row, STATUS: "DISABLED" })),
      "in a restore",
    );

    client(client(files[SCHEDULED_EVENTS_SQL_FILE]));
    t.strictSame(await read(), original, "in the SQL of backup extract");
    recordStates();
    t.match(
      String(client(files[SCHEDULED_EVENTS_SQL_FILE])),
      /^DROP SCHEMA/,
      "nothing is left to alter",
    );

    await session.query("ALTER EVENT shop.größe DISABLE");
    t.match(
      (await read())[2],
      { EVENT_NAME: "größe", CHARACTER_SET_CLIENT: "utf8mb4" },
      "a plain ALTER EVENT replaces them",
    );

    const latin1 = { charset: "latin1", collation: "latin1_bin" };
    await t.rejects(runInCharset(session, "DROP EVENT shop.gone", latin1), /Unknown event/);
    t.match((await read())[0], { probe: "ü" }, "a failure restores the session");

    const restore = async (): Promise<void> => {
      await restoreScheduledEventStates(session, {
        ...history,
        before: (await readScheduledEventStates(session)).map((one) => ({ ...one, enabled: true })),
      });
    };
    const extract = (): void => {
      client("DROP SCHEMA mysql_extract_replay");
      recordStates();
      client("UPDATE mysql_extract_replay.states SET enabled = TRUE");
      client(client(files[SCHEDULED_EVENTS_SQL_FILE]));
    };
    // latin1 cannot spell the last two schemas.
    for (
      const [schema, enable] of Object.entries({ shop: restore, "да": restore, "нет": extract })
    ) {
      await session.query(`CREATE DATABASE IF NOT EXISTS ${schema}`);
      await session.query(`USE ${schema}`);
      await session.query("CREATE TABLE results (text CHAR(1) PRIMARY KEY, equal INT)");
      await runInCharset(
        session,
        `CREATE EVENT computes ON SCHEDULE EVERY 1 SECOND DISABLE
        DO REPLACE results VALUES ('ü', 'a' = 'A')`,
        latin1,
      );
      await enable();
      await session.query("SET GLOBAL event_scheduler = ON");
      const results = () => session.query("TABLE results");
      await eventually(
        30_000,
        async () => (await results()).length > 0,
        () => Promise.resolve("the event has written no row"),
      );
      t.strictSame(await results(), [{ text: "ü", equal: 0 }], `the body's values in ${schema}`);
    }

    await session.query("SET GLOBAL event_scheduler = OFF, SESSION auto_increment_increment = 7");
    const expected = ["`jörg`@`%` EVENT `shop`.`größe` DISABLE", "`да?` DISABLE"];
    for (const [name, charsets] of Object.entries(CHARSETS_BY_NAME)) {
      const collations = await session.query(
        `SELECT CHARACTER_SET_NAME charset, COLLATION_NAME collation
          FROM information_schema.COLLATIONS WHERE FIND_IN_SET(CHARACTER_SET_NAME, ?)`,
        [charsets],
      );
      for (const one of collations as ClientCharset[]) {
        const statement = `DROP EVENT IF EXISTS \`${name}_${one.collation}\``;
        await runInCharset(session, statement, one);
        expected.push(statement);
      }
    }
    await runInCharset(session, "CREATE TABLE tür (id INT PRIMARY KEY) SELECT 1 id", latin1);
    await runInCharset(session, "DROP TABLE tür", latin1);
    expected.push("DROP TABLE `tür`", "CREATE TABLE `tür`");
    const [{ base } = {}] = await session.query("SELECT @@log_bin_basename base");
    const logged = readStatements(readFileSync(`${base}.000001`)).join("\n");
    t.strictSame(expected.filter((text) => !logged.includes(text)), [], "the log is decoded");
  },
);
