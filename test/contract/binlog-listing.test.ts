// Every reader of SHOW BINLOG EVENTS copes with events above max_allowed_packet, and with
// compressed transactions that span its pages.

import { readFileSync } from "node:fs";
import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { saveErrantTransactions } from "../../src/agent/act/save-errant.ts";
import { systemClock } from "../../src/base/clock.ts";
import { BinlogScanner, type BinlogTransaction } from "../../src/mysql/archive/file.ts";
import { readExecutedGtids } from "../../src/mysql/binlog/binary-logs.ts";
import { readBinaryLogEvents } from "../../src/mysql/binlog/listing.ts";
import { GtidSet } from "../../src/mysql/replication/gtid.ts";
import { sqlErrno } from "../../src/mysql/session.ts";
import {
  findInternalTransactions,
  readScanStart,
} from "../../src/mysql/standby/extra-transactions.ts";
import { openTestSession } from "./mysql-session.ts";

t.setTimeout(300_000);
const server = await startMysqld({ port: 18_910, serverId: 77 });
t.teardown(() => server.destroy());
await server.query("SET GLOBAL max_allowed_packet = 1048576");
const session = await openTestSession(server, systemClock);
t.teardown(() => session.close());
const dataDirectory = `${server.directory}/data`;

const executed = async () => new GtidSet(await readExecutedGtids(session));

async function write(...statements: string[]): Promise<GtidSet> {
  const before = await executed();
  for (const sql of statements) await session.query(sql, [], 60_000);
  return (await executed()).minus(before);
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

async function startLog(compression: "ON" | "OFF"): Promise<string> {
  await write("FLUSH BINARY LOGS", `SET binlog_transaction_compression = ${compression}`);
  return (await readScanStart(session)).file;
}

function transactionsOf(log: string): BinlogTransaction[] {
  const found: BinlogTransaction[] = [];
  new BinlogScanner((one) => found.push(one)).push(readFileSync(`${dataDirectory}/${log}`));
  return found;
}

const RANDOM = `(SELECT GROUP_CONCAT(RANDOM_BYTES(1000) SEPARATOR '') FROM
  (WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 800) SELECT n FROM s) s)`;
await write(
  "CREATE DATABASE app",
  "CREATE TABLE app.t (id INT PRIMARY KEY, n INT, data LONGBLOB)",
  "CREATE TABLE mysql.heartbeat (id INT PRIMARY KEY)",
  `INSERT INTO app.t VALUES (1, 0, ${RANDOM}), (2, 0, REPEAT('a', 800000))`,
);

const LARGE = [
  ["a large row", "OFF", "UPDATE app.t SET n = n + 1 WHERE id = 1"],
  ["a large compressed transaction", "ON", `UPDATE app.t SET data = ${RANDOM} WHERE id = 1`],
] as const;
for (const [title, compression, update] of LARGE) {
  await t.test(`${title} hides no later transaction`, async (t) => {
    const log = await startLog(compression);
    const first = await write(`CREATE USER before_${compression}`);
    const large = await write(update);
    const last = await write(`CREATE USER after_${compression}`);
    t.equal(await session.query("SHOW BINLOG EVENTS IN ?", [log]).catch(sqlErrno), 1220);
    const all = new GtidSet([first, large, last].join());

    const internal = await findInternalTransactions(session, all, {
      dataDirectory,
      hint: undefined,
    });
    t.equal(String(internal), String(all.minus(large)));

    const folder = await saveErrantTransactions({
      ...{ session, dataDirectory, volumeDirectory: t.testdir({}) },
      ...{ errant: String(all), conflict: "" },
    });
    t.match(
      readFileSync(`${folder}/transactions.txt`, "utf8"),
      new RegExp(`before_[^]*\n${large}\n[^]*Unlisted  larger than[^]*\n${last}\n.*after_`),
    );
    t.equal(transactionsOf(log)[0]?.origin, 77);
  });
}

await t.test("a large row inside a small compressed transaction counts as a write", async (t) => {
  await startLog("ON");
  const large = await write("UPDATE app.t SET n = n + 1 WHERE id = 2");
  const last = await write("CREATE USER after_small");
  const all = new GtidSet([large, last].join());
  t.equal(String(await findInternalTransactions(session, all, { hint: undefined })), String(last));
});

await t.test("no page ends the listing of a compressed transaction", async (t) => {
  const log = await startLog("ON");
  const beats = Array.from(
    { length: 5_100 },
    (_, id) => `INSERT INTO mysql.heartbeat VALUES (${id})`,
  );
  const mixed = await write("BEGIN", ...beats, "INSERT INTO app.t VALUES (3, 0, '')", "COMMIT");
  const last = await write("DELETE FROM mysql.heartbeat WHERE id = 1");
  const whole = await session.query("SHOW BINLOG EVENTS IN ?", [log]);
  const paged = await collect(readBinaryLogEvents(session, log));
  t.ok(whole.length > 10_000);
  t.equal(paged.map(({ info }) => info).join(), whole.map(({ Info }) => Info).join());
  const all = new GtidSet([mixed, last].join());
  t.equal(String(await findInternalTransactions(session, all, { hint: undefined })), String(last));
});
