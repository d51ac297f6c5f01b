// Compares the row counts and runs of a search with what a real server has executed.

import { execFileSync } from "node:child_process";
import { createReadStream } from "node:fs";
import process from "node:process";
import { createConnection, type ResultSetHeader, type RowDataPacket } from "mysql2/promise";
import t from "tap";
import { formatChanges } from "../../src/backup/archive/change-table.ts";
import { type ChangeSearch, findChanges } from "../../src/backup/archive/changes.ts";
import { scanChanges } from "../../src/mysql/archive/changes.ts";
import { subtractGtidSets, unionGtidSets } from "../../src/mysql/replication/gtid.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { Chance } from "../model/random.ts";
import { safety } from "../safety.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { Recovery, ROOT } from "./recovery-stage.ts";

const LIMIT = { timeout: 400_000 };
t.setTimeout(LIMIT.timeout);

const labels = (count: number): string => Array.from({ length: count }, (_, n) => `'v${n}'`).join();
const each = (types: string, value: string) => types.split(" ").map((type) => [type, value]);
/** Column types, each with a value. */
const COLUMNS = [
  ...each("TINYINT SMALLINT MEDIUMINT INT BIGINT FLOAT DOUBLE YEAR BIT(1) BIT(9) BIT(64)", "1"),
  ...each("DECIMAL(1,1) DECIMAL(10,2) DECIMAL(18,9) DECIMAL(12,5) DECIMAL(65,30)", "0.5"),
  ...each("DATE DATETIME DATETIME(1) DATETIME(6) TIMESTAMP TIMESTAMP(3)", "'2026-01-02'"),
  ...each("TIME TIME(2) TIME(5)", "'-1:02:03'"),
  ...each("CHAR(63) CHAR(64) CHAR(255) BINARY(255) VARCHAR(63) VARCHAR(64)", "REPEAT('é', i % 60)"),
  ...each("VARBINARY(255) VARBINARY(256) TINYBLOB TEXT MEDIUMBLOB LONGTEXT", "REPEAT('x', i)"),
  ...each(`ENUM(${labels(2)}) ENUM(${labels(300)}) SET(${labels(9)}) SET(${labels(40)})`, "'v1'"),
  ...each("GEOMETRY POINT", "POINT(i, 2)"),
  ["CHAR(0)", "''"],
  ["JSON", "JSON_ARRAY(i)"],
  ["/*!90000 VECTOR(2), unused */ BLOB", "_binary'abcdefgh'"],
];
const numbers = (count: number): string =>
  `(WITH RECURSIVE s AS (SELECT 1 i UNION ALL SELECT i + 1 FROM s WHERE i < ${count}) TABLE s) s`;

t.test("a search of real binary logs", LIMIT, async (t) => {
  const stage = await openStage(t, 16_830);
  await stage.formCluster([4101]);
  const member = stage.server(4101);
  await member.query("CREATE DATABASE shop");
  const connect = async () => {
    const { host, port } = member;
    const client = await createConnection({
      host,
      port,
      user: "root",
      password: "rootpw",
      database: "shop",
      allowPublicKeyRetrieval: true,
    });
    client.on("error", () => {}); // the server may stop first
    t.teardown(() => client.destroy());
    return client;
  };
  const [script, application] = [await connect(), await connect()];
  const select = async (sql: string) => (await script.query<RowDataPacket[]>(sql))[0];
  const executed = async () => String((await select("SELECT @@gtid_executed s"))[0]?.s);
  const commit = async (sql: string): Promise<string> => {
    const before = await executed();
    await script.query(sql);
    return subtractGtidSets(await executed(), before);
  };

  await t.test(safety("a mistake is listed whole, and alone"), LIMIT, async (t) => {
    for (const table of ["addresses", "carts", "coupons", "orders"]) {
      await commit(`CREATE TABLE ${table} (id INT PRIMARY KEY)`);
      await commit(`INSERT ${table} SELECT i FROM ${numbers(300)}`);
    }
    await commit("CREATE TABLE payments (id INT PRIMARY KEY, paid INT)");
    await commit(`INSERT payments SELECT i, i FROM ${numbers(7)}`);
    await commit(
      "CREATE TRIGGER unlink AFTER DELETE ON orders FOR EACH ROW UPDATE payments SET paid = NULL WHERE id = OLD.id",
    );
    for (let n = 0; n < 12; n++) await commit("DELETE FROM carts LIMIT 15");
    const mistake = [];
    for (let id = 1; id <= 200; id++) {
      mistake.push(await commit(`DELETE FROM addresses WHERE id = ${id}`));
      if (id % 4 === 0) await application.query("DELETE FROM addresses ORDER BY id DESC LIMIT 1");
    }
    for (let id = 1; id <= 20; id++) await commit(`DELETE FROM orders WHERE id = ${id}`);
    await commit("SET binlog_transaction_compression = ON");
    const compressed = await commit("DELETE FROM coupons");
    for (let n = 0; n < 12; n++) await commit(`INSERT carts VALUES (${n})`);

    const recovery = new Recovery(t.testdir({}), 16_839);
    await recovery.archive(member);
    const store = new FolderStore(recovery.place.backupsDirectory);
    const search = (flags: object): Promise<ChangeSearch> =>
      findChanges(
        {
          ...recovery.place,
          store,
          keys: [],
          root: ROOT,
          since: "1h30m",
          match: "",
          ...flags,
        },
        AbortSignal.timeout(LIMIT.timeout),
      );
    const gtids = unionGtidSets(...mistake);
    const change = "shop.addresses +DELETE, 200 rows in 200 transactions over \\w+\n";
    const lines = String(gtids).length > 60
      ? `\\(below\\) +${change}  GTIDS: ${gtids}\n`
      : ` ${gtids} +${change}`;
    for (const match of ["", "addresses"]) {
      t.match(formatChanges(await search({ match })), RegExp(lines));
    }
    for (const match of ["orders", "payments"]) {
      t.match(
        formatChanges(await search({ match })),
        /shop.orders,shop.payments +DELETE, 20 rows; UPDATE, 7 rows in 20 transactions/,
        "a match shows all tables, and the trigger's changes do not split the run",
      );
    }
    const { changes, problems } = await search({ match: "coupons" });
    t.strictSame(changes.map(({ kind, rows }) => `${kind} ${rows}`), ["INSERT 300", "DELETE 300"]);
    t.strictSame([changes[1]?.gtids, problems], [compressed, []]);

    const args = [
      "backup",
      "changes",
      "--folder",
      recovery.place.backupsDirectory,
      "--location",
      ROOT,
    ];
    const expected = (await search({ match: "payments" })).changes;
    for (const flags of [[], ["--runs"]]) {
      const command = ["src/main.ts", ...args, ...flags, "--match=payments", "--json"];
      const printed = JSON.parse(String(execFileSync(process.execPath, command, LIMIT)));
      t.strictSame(printed.changes, JSON.parse(JSON.stringify(expected)), command.join(" "));
    }

    const single = (await search({ match: "addresses", each: true })).changes;
    t.equal(single.length, 251);
    const until = single[100]?.time ?? "";
    const part = await search({ match: "addresses", until });
    t.equal(
      unionGtidSets(...part.changes.map(({ gtids }) => gtids ?? "")),
      unionGtidSets(...single.filter(({ time }) => time <= until).map(({ gtid }) => gtid)),
    );
    t.match(formatChanges(part), /transactions over \w+ \(partial\)/);
  });

  await t.test("rows are counted for every column type and log format", LIMIT, async (t) => {
    await script.query("FLUSH LOCAL BINARY LOGS");
    const log = (await select("SHOW BINARY LOGS")).at(-1)?.Log_name;
    const expected: string[] = [];
    const change = async (sql: string): Promise<void> => {
      const [{ affectedRows }] = await script.query<ResultSetHeader>(sql);
      expected.push(`${sql.slice(0, 6)} ${affectedRows}`);
    };
    for (let seed = 0; seed < 24; seed++) {
      const chance = new Chance(seed);
      const columns = chance.shuffled(COLUMNS).slice(seed < 12 ? 0 : chance.below(COLUMNS.length));
      await script.query(`SET binlog_transaction_compression = ${seed & 1},
        binlog_row_value_options = '${seed & 2 ? "PARTIAL_JSON" : ""}',
        binlog_row_image = ${["FULL", "MINIMAL", "NOBLOB"][seed % 3]}`);
      const element = chance.of([
        "UNSIGNED",
        "CHAR(9)",
        "DECIMAL(5,2)",
        "DATE",
        "TIME",
        "DATETIME",
      ]);
      await script.query(
        `CREATE TABLE t${seed} (id INT PRIMARY KEY, doc JSON, tags JSON DEFAULT ('[]'),
        ${columns.map(([type], n) => `c${n} ${type}`)}, twice INT AS (id * 2) INVISIBLE,
        KEY ((CAST(tags AS ${element} ARRAY))), KEY ((CAST(id AS CHAR(99)))))`,
      );
      await change(`INSERT t${seed} (id, doc, ${columns.map((_, n) => `c${n}`)})
        SELECT i, JSON_OBJECT('n', 0, 'text', REPEAT('x', i)),
        ${columns.map(([, value]) => `IF(i % ${2 + chance.below(5)}, ${value}, NULL)`)}
        FROM ${numbers(2 + chance.below(250))}`);
      await change(`UPDATE t${seed} SET doc = JSON_SET(doc, '$.n', 1), c0 = NULL WHERE id % 5`);
      await change(`DELETE FROM t${seed} WHERE id % 3`);
    }
    await script.query(
      "CREATE TABLE files (id INT PRIMARY KEY, body LONGBLOB, n INT) PARTITION BY KEY () PARTITIONS 2",
    );
    for (const compression of [0, 1]) {
      await script.query(
        `SET binlog_transaction_compression = ${compression}, binlog_row_image = FULL`,
      );
      await change(
        `INSERT files SELECT i + ${compression}000, REPEAT(RANDOM_BYTES(1000), IF(i = 5, 17000, 1)), 1 FROM ${
          numbers(900)
        }`,
      );
    }
    const counted: string[] = [];
    await scanChanges(
      createReadStream(`${member.directory}/data/${log}`, { highWaterMark: 4099 }),
      (_, found) => found && counted.push(`${found.change.kind} ${found.change.rows}`),
    );
    t.strictSame(counted, expected);
  });
});
