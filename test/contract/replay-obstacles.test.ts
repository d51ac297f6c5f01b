// A transaction that a replay cannot apply ends the recovery window, and the next backup starts a
// new one. The rules that recognise such transactions are compared with a real applier.

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import t from "tap";
import { AGENT_PASSWORD, AGENT_USER, type Mysqld } from "../../fixtures/mysqld/mod.ts";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { addChunksToIndex, readArchiveIndex } from "../../src/archive/archive-index.ts";
import { prepareRecovery } from "../../src/backup/archive/open-recovery.ts";
import { deriveRecoveryWindow } from "../../src/archive/recovery-window.ts";
import { BinlogScanner, type BinlogTransaction } from "../../src/mysql/archive/file.ts";
import { classifyStatementForReplay } from "../../src/mysql/archive/logged-statements.ts";
import {
  findReplayObstacle,
  readViewsOnMetadata,
} from "../../src/mysql/archive/replay-obstacles.ts";
import { formatGtid } from "../../src/mysql/replication/gtid.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { waitFor } from "../e2e/wait.ts";
import { safety } from "../safety.ts";
import { withSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { EPOCH, executed, Recovery, ROOT, write } from "./recovery-stage.ts";

t.setTimeout(900_000);
const signal = AbortSignal.timeout(800_000);
const META = "mysql_innodb_cluster_metadata";
const OWN = "mysql_innodb_cluster_3001";

const SETUP = [
  "CREATE DATABASE shop",
  "CREATE USER app, app2, mysql_innodb_cluster_7, mysql_innodb_cluster_8",
  "CREATE ROLE reader",
  ...[1, 2, 3, 4, 5, 6, 7].flatMap((n) => [
    `CREATE TABLE shop.t${n} (id INT KEY)`,
    `CREATE TABLE ${META}.x${n} (id INT KEY)`,
  ]),
  `CREATE VIEW shop.inner_view AS SELECT cluster_id FROM ${META}.clusters`,
  "CREATE VIEW shop.outer_view AS SELECT * FROM shop.inner_view",
  "CREATE VIEW shop.plain AS SELECT 1 one",
  `CREATE VIEW ${META}.w AS SELECT 1 one`,
];

/** Statements, separated by "; ", and the obstacle in the last one. */
const CASES: [string, string?][] = [
  [`CREATE VIEW shop.v1 AS SELECT 1 one FROM ${META}.clusters`, "metadata"],
  [`USE ${META}; CREATE VIEW shop.v2 AS SELECT 1 one FROM clusters`, "metadata"],
  ["CREATE VIEW shop.v3 AS SELECT * FROM shop.outer_view", "metadata"],
  ["GRANT SELECT (cluster_id) ON shop.inner_view TO app", "metadata"],
  [`CREATE TABLE shop.copy LIKE ${META}.x1`, "metadata"],
  [`CREATE TABLE shop.child (id INT KEY, FOREIGN KEY (id) REFERENCES ${META}.x1 (id))`, "metadata"],
  [`CREATE EVENT ${META}.e ON SCHEDULE EVERY 1 DAY DISABLE DO DO 0`, "metadata"],
  [`DROP VIEW shop.plain, ${META}.w`, "filtered"],
  [`DROP TABLE shop.t2, ${META}.x2`, "filtered"],
  [`RENAME TABLE ${META}.x3 TO shop.x3`, "filtered"],
  [`RENAME TABLE shop.t3 TO ${META}.t3`, "filtered"],
  [`USE shop; ALTER TABLE ${META}.x4 RENAME x4`, "filtered"],
  [`ALTER TABLE shop.t4 RENAME TO ${META}.t4`, "filtered"],
  ["DROP USER app2, mysql_innodb_cluster_7", "recoveryAccount"],
  ["RENAME USER mysql_innodb_cluster_8 TO mine", "recoveryAccount"],
  [`GRANT reader TO app, ${OWN}`, "recoveryAccount"],
  [`SET DEFAULT ROLE ALL TO ${OWN}`, "recoveryAccount"],
  [`UPDATE mysql.user SET max_questions = 100000 WHERE user = '${OWN}'`, "recoveryAccount"],
  ["UPDATE mysql.user SET max_questions = 100000 WHERE user = 'app'"],
  [`CREATE VIEW shop.v4 AS SELECT '${META}' name`],
  ["GRANT SELECT ON shop.inner_view TO app"],
  [`GRANT SELECT ON ${META}.clusters TO app`],
  [`GRANT reader TO ${OWN}`],
  [`SET PASSWORD FOR ${OWN} = 'x'`],
  [`CREATE PROCEDURE shop.p () SELECT * FROM ${META}.clusters`],
  [`CREATE TABLE shop.filled (PRIMARY KEY (id)) SELECT id FROM ${META}.x1`],
  [`USE ${META}; CREATE TABLE shop.other (id INT KEY)`],
  [`USE ${META}; ALTER TABLE x5 RENAME COLUMN id TO n, RENAME TO x55`],
  [`CREATE TRIGGER ${META}.tr BEFORE INSERT ON ${META}.x1 FOR EACH ROW DO 0`],
  [`CREATE VIEW ${META}.w2 AS SELECT 1 one FROM ${META}.clusters`],
  ["TRUNCATE mysql.time_zone"],
  ["DROP TABLE IF EXISTS mysql.undo_of_mysql_operator"],
  ["OPTIMIZE TABLE mysql.db"],
  ["DROP VIEW shop.outer_view"],
];

function transactionsOf({ directory }: Mysqld): BinlogTransaction[] {
  const all: BinlogTransaction[] = [];
  new BinlogScanner((one) => all.push(one)).push(readFileSync(`${directory}/data/binlog.000001`));
  return all;
}

async function tablesOf(server: Mysqld): Promise<Set<unknown>> {
  const rows = await server.query("SHOW TABLES FROM shop");
  return new Set(rows.flatMap((row) => Object.values(row)));
}

async function skip(server: Mysqld, gtid: string): Promise<void> {
  (await server.hold(`SET gtid_next = '${gtid}'`, "BEGIN", "COMMIT"))();
}

/** Applies the primary's new transactions, and skips one that fails. Returns whether one failed. */
async function applyFails(replica: Mysqld, gtids: string): Promise<boolean> {
  await replica.query("START REPLICA SQL_THREAD");
  let error: unknown;
  await waitFor("the applier", 60_000, async () => {
    const [row] = await replica.query(
      `SELECT GTID_SUBSET('${gtids}', @@gtid_executed) done, MAX(LAST_ERROR_MESSAGE) error
         FROM performance_schema.replication_applier_status_by_worker
        WHERE LAST_ERROR_NUMBER NOT IN (0, 3030)`,
    );
    error = row?.error;
    return Number(row?.done) === 1 || Boolean(error) || "not yet";
  }, 20);
  await replica.query("STOP REPLICA SQL_THREAD");
  if (error) await skip(replica, /transaction '([^']+)'/.exec(String(error))?.[1] ?? "");
  return Boolean(error);
}

t.test("transactions that a replay cannot apply", async (t) => {
  const stage = await openStage(t, 14_560);
  await stage.formCluster([4101]);
  const primary = stage.server(4101);
  for (const sql of SETUP) await primary.query(sql);
  const recovery = new Recovery(t.testdir({}), 14_570);
  await recovery.archive(primary);
  const first = await recovery.backUp(primary);
  const prepare = (path: string, until: string) =>
    prepareRecovery({ ...recovery.place, path, until }, signal);

  await t.test(
    safety("are exactly those that fail or get lost on a restored backup"),
    async (t) => {
      const { server: replica } = await recovery.unpack(t, first);
      await replica.query(
        `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${primary.host}', SOURCE_PORT = ${primary.port},
        SOURCE_USER = '${AGENT_USER}', SOURCE_PASSWORD = '${AGENT_PASSWORD}', SOURCE_SSL = 1,
        SOURCE_AUTO_POSITION = 1`,
      );
      await replica.query("START REPLICA IO_THREAD");
      const countDifferences = async () => {
        const [a, b] = [await tablesOf(primary), await tablesOf(replica)];
        return [...a, ...b].filter((name) => a.has(name) !== b.has(name)).length;
      };
      for (const [sql, expected] of CASES) {
        const before = await countDifferences();
        (await primary.hold(...sql.split("; ")))();
        const transaction = transactionsOf(primary).at(-1)!;
        const { gtid, statement } = transaction;
        const isSkipped = classifyStatementForReplay(statement!)?.type === "ofOldGroup";
        if (isSkipped) await skip(replica, formatGtid(gtid));
        const fails = await applyFails(replica, await executed(primary));
        const isLost = !fails && await countDifferences() > before;
        const found = findReplayObstacle(
          transaction,
          await withSession(primary, readViewsOnMetadata),
        );
        t.strictSame(
          { found, isReplayed: !fails && !isLost, isSilent: isLost && found !== "filtered" },
          { found: expected, isReplayed: expected === undefined, isSilent: false },
          sql,
        );
      }
      await primary.query("DROP TABLE shop.child");
    },
  );

  await t.test(safety("a restore refuses a statement that the applier would skip"), async (t) => {
    await recovery.archive(primary);
    const drop = transactionsOf(primary).find((one) => findReplayObstacle(one) === "filtered")!;
    const gtid = formatGtid(drop.gtid);
    const message = RegExp(`transaction ${gtid} cannot be replayed.*last restorable time`);
    await t.rejects(prepare(first, "latest"), { code: "TERMINAL", message });
    t.notOk((await prepare(first, gtid)).target.has(drop.gtid), "it can stop just before");
  });

  const store = new FolderStore(recovery.place.backupsDirectory);
  const listedWindow = async (path: string) =>
    deriveRecoveryWindow(
      await addChunksToIndex(
        store,
        await readArchiveIndex({ store, root: ROOT, epoch: EPOCH }, signal),
        signal,
      ),
      (await prepare(path, "")).backup,
    );

  await t.test(safety("the load of the mysql schema ends the recovery window"), async (t) => {
    t.match(await recovery.archive(primary), {
      lacksBackup: true,
      window: { earliest: undefined, gap: { cause: /needs the schema mysql_innodb_cluster_meta/ } },
    });
    const second = await recovery.backUp(primary);
    const before = await write(primary, "INSERT INTO shop.t1 VALUES (1)");
    t.match(await recovery.archive(primary), {
      lacksBackup: false,
      window: { earliest: String, gap: undefined },
    });

    const login =
      `[client]\nuser=root\npassword=rootpw\nhost=${primary.host}\nport=${primary.port}`;
    const file = await stage.file("client.cnf", login);
    const run = (name: string, args: string[], input?: Buffer) => {
      const [program = "", ...rest] = programCommand(findServerRoot(), `usr/bin/${name}`);
      const all = [...rest, `--defaults-file=${file}`, ...args];
      return execFileSync(program, all, { maxBuffer: 2 ** 28, ...(input && { input }) });
    };
    run("mysql", [], run("mysqldump", ["--set-gtid-purged=OFF", "--databases", "mysql"]));
    const loadedAt = Date.now();
    t.match(await recovery.archive(primary), {
      lacksBackup: true,
      window: { earliest: undefined, gap: { cause: /replaces a table of the schema mysql/ } },
    });
    const { latest = "", limit } = await listedWindow(second);
    t.equal(limit, "unreplayable");
    t.ok(Date.parse(before.after) <= Date.parse(latest) && Date.parse(latest) < loadedAt, latest);
    await t.test("the replay on the earlier backup fails", async (t) => {
      const { replay } = await recovery.unpack(t, second);
      await t.rejects(replay("latest"), { message: /the archived logs cannot be applied/ });
    });

    const third = await recovery.backUp(primary);
    await primary.query("INSERT INTO shop.t1 VALUES (2)");
    t.equal((await recovery.archive(primary)).lacksBackup, false);
    t.equal((await listedWindow(third)).limit, undefined);
    const { replay, server } = await recovery.unpack(t, third);
    t.equal((await replay("latest")).point.warning, undefined);
    t.equal((await server.query("SELECT id FROM shop.t1")).length, 2);
  });
});
