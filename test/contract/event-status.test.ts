// A change of a scheduled event's status keeps the rest of its definition.

import { execFileSync } from "node:child_process";
import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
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
import { openTestSession } from "./mysql-session.ts";

const timeout = 300_000;
t.setTimeout(timeout);

const DAILY = "ON SCHEDULE EVERY 1 DAY STARTS '2035-01-01' ON COMPLETION PRESERVE COMMENT 'c'";
/** Each character stands for one byte. */
const SETUP = `SET NAMES latin1 COLLATE latin1_german2_ci, sql_mode = 'ANSI', time_zone = '+05:00';
  CREATE DATABASE shop;
  CREATE DEFINER = 'jörg' EVENT shop.größe ${DAILY} DO DO 'ü';
  SET NAMES koi8r; CREATE EVENT shop.\`\xc4\xc1?\` ${DAILY} DO DO '\xc4';
  SET NAMES binary; CREATE EVENT shop.bytes ${DAILY} DO DO 0;
  SET NAMES utf8mb3; CREATE EVENT shop.old ${DAILY} DO DO 0;
  SET NAMES utf8mb4 COLLATE utf8mb4_bin; CREATE EVENT shop.exact ${DAILY} DO DO 'a' = 'A';`;

t.test(
  "events keep their character set, collation, SQL mode, time zone and definer",
  { timeout },
  async (t) => {
    const server = await startMysqld({ port: 16_860, serverId: 1 });
    t.teardown(() => server.destroy());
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
    t.equal(original.length, 5);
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
  },
);
