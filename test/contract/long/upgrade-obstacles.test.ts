// Upgrade obstacles that only MySQL 8.0 can have. The check finds them, a real 8.4 rejects the data
// because of them, and 8.4 accepts the data once they are removed.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import t from "tap";
import { eventually } from "../../../fixtures/mysqld/server.ts";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { Secret } from "../../../src/base/secret.ts";
import { openSession } from "../../../src/mysql/session.ts";
import { readUpgradeObstacles } from "../../../src/mysql/upgrade-check.ts";

t.setTimeout(800_000);

const run = promisify(execFile);
const GET = new URL("../../../fixtures/get-package.sh", import.meta.url).pathname;
const PORT = 10_471;
const LIMIT = { timeout: 300_000 };

async function mysqldOf(version: string): Promise<string> {
  return `${(await run(GET, ["mysql-server", version], LIMIT)).stdout.trim()}/bin/mysqld`;
}

t.test("the upgrade check on 8.0 finds the tables that 8.4 rejects", async (t) => {
  const [old, next] = [await mysqldOf("8.0.33"), await mysqldOf("8.4.2")];
  const folder = await mkdtemp(join(tmpdir(), "obstacles-"));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  const optionsFor = (data: string) => [
    "--no-defaults",
    "--user=root",
    `--datadir=${folder}/${data}`,
    `--socket=${folder}/socket`,
    "--bind-address=127.0.0.1",
    `--port=${PORT}`,
    "--mysqlx=OFF",
  ];
  await run(old, [...optionsFor("data"), "--initialize-insecure"], LIMIT);
  const connect = () =>
    openSession({
      server: { host: "127.0.0.1", port: PORT },
      login: { user: "root", password: new Secret("") },
      connectTimeoutMs: 20_000,
      queryTimeoutMs: 60_000,
      clock,
    });
  /** Starts a server, runs the statements and stops it. Returns the obstacles, or its log if it did not start. */
  const obstaclesAfter = async (mysqld: string, data: string, statements: string[]) => {
    const server = spawn(mysqld, optionsFor(data), { stdio: ["ignore", "ignore", "pipe"] });
    const closed = once(server, "close");
    let log = "";
    server.stderr.on("data", (chunk) => log += chunk);
    try {
      const hasDecided = () =>
        Promise.resolve(server.exitCode !== null || log.includes("ready for connections"));
      await eventually(LIMIT.timeout, hasDecided, () => Promise.resolve(log));
      if (server.exitCode !== null) return log;
      const session = await connect();
      for (const statement of statements) await session.query(statement);
      return await readUpgradeObstacles(session);
    } finally {
      server.kill();
      await closed;
    }
  };

  const found = await obstaclesAfter(old, "data", [
    "CREATE DATABASE app",
    "CREATE TABLE app.floats (id DOUBLE(10, 0) UNSIGNED AUTO_INCREMENT PRIMARY KEY)",
    "CREATE TABLE app.implied (a VARCHAR(50), b INT, PRIMARY KEY (a(5), b)) PARTITION BY LINEAR KEY () PARTITIONS 2",
    "CREATE TABLE app.fine (a VARCHAR(50), b INT, f FLOAT, PRIMARY KEY (a(5), b)) PARTITION BY KEY (b) PARTITIONS 2",
    "CREATE TABLE app.other (id INT PRIMARY KEY, a VARCHAR(50), KEY (a(5))) PARTITION BY KEY () PARTITIONS 2",
    "CREATE TABLE app.indexed (a VARCHAR(50) PRIMARY KEY, KEY (a(5))) PARTITION BY KEY (a) PARTITIONS 2",
  ]);
  t.match(found, [
    /AUTO_INCREMENT.*: app\.floats\.id\. /,
    /prefix index.*: app\.implied, app\.indexed, app\.other\. /,
  ]);
  await cp(`${folder}/data`, `${folder}/copy`, { recursive: true });
  t.match(
    await obstaclesAfter(next, "copy", []),
    /\[ERROR\].*(floats|implied|indexed|other)/,
    "8.4 refuses them",
  );

  const repaired = await obstaclesAfter(old, "data", [
    "ALTER TABLE app.floats MODIFY id BIGINT AUTO_INCREMENT",
    "ALTER TABLE app.indexed REMOVE PARTITIONING",
    "ALTER TABLE app.other PARTITION BY KEY (id) PARTITIONS 2",
    "ALTER TABLE app.implied REMOVE PARTITIONING",
  ]);
  t.strictSame(repaired, []);
  t.strictSame(await obstaclesAfter(next, "data", []), [], "8.4 accepts the repaired data");
});
