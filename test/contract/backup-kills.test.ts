// Kills the backup process, its temporary server or the donor at a random moment, or stops the
// storage (for a minute from the fourth seed on). A later attempt must store a restorable backup,
// and leave no other objects. BACKUP_SEEDS sets the number of seeds.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { rename, rm, writeFile } from "node:fs/promises";
import process from "node:process";
import t from "tap";
import { createMysqld, type Mysqld, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { ACCESS_KEY, SECRET_KEY, startS3Server } from "../../fixtures/objectstore/s3-server.ts";
import type { BackupResult } from "../../src/api/backup/backup.ts";
import { cloneMember } from "../../src/backup/create/clone.ts";
import { openBackupStore } from "../../src/backup/storage.ts";
import { restoreBackup } from "../../src/backup/restore.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { GtidSet } from "../../src/mysql/replication/gtid.ts";
import { waitFor } from "../e2e/wait.ts";
import { Chance } from "../model/random.ts";
import { login } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { executed } from "./recovery-stage.ts";

const SEEDS = Number(process.env["BACKUP_SEEDS"] ?? 3);
const FIRST = Number(process.env["BACKUP_FIRST_SEED"] ?? 1);
t.setTimeout(120_000 + SEEDS * 120_000);
const signal = new AbortController().signal;
const TRY = new URL("./backup-process.ts", import.meta.url).pathname;
const MOST_TRIES = 5; // as a Job has them
const SCRATCH = {
  "plugin-load-add": "mysql_clone.so",
  "event-scheduler": "OFF",
  "skip-log-bin": "",
};
const LOOK = "SELECT SUM(CRC32(said)) rows_sum FROM shop.t";

const STATES =
  "SELECT GROUP_CONCAT(MEMBER_STATE) states FROM performance_schema.replication_group_members";

// Guarantee: backup-crashes
t.test("a backup completes after any of its processes is killed", async (t) => {
  const s3 = await startS3Server({ port: 13_794, buckets: ["backups"] });
  t.teardown(() => s3.destroy());
  const stage = await openStage(t, 13_795);
  await stage.formCluster([4101, 4102, 4103]);
  const members = [4101, 4102, 4103].map((port) => stage.server(port));
  for (const port of [4101, 4102, 4103]) await stage.manualStart(port);
  const [primary] = members as [Mysqld, Mysqld, Mysqld];
  await primary.query("CREATE DATABASE shop");
  await primary.query("CREATE TABLE shop.t (id INT AUTO_INCREMENT PRIMARY KEY, said TEXT)");
  const folder = t.testdir({ keys: { accessKey: ACCESS_KEY, secretKey: SECRET_KEY } });
  const s3Place = {
    bucket: "backups",
    region: "us-east-1",
    endpoint: s3.endpoint,
    forcePathStyle: true,
  };
  const place = {
    storage: { s3: { ...s3Place, credentialsSecret: { name: "keys" } } },
    ...{ keysDirectory: `${folder}/keys`, backupsDirectory: "", encryptionDirectory: "/nowhere" },
  };
  /** Rejoins a restarted member. The group refuses it until its killed process has been expelled. */
  const allOnline = () =>
    waitFor("three members", 120_000, async () => {
      const views = await Promise.all(members.map((one) => one.query(STATES)));
      const seen = views.map(([row]) => String(row?.states));
      const away = members.find((_, index) => /^(OFFLINE|ERROR)$/.test(seen[index]!));
      const isExpelled = seen.filter((states) => states === "ONLINE,ONLINE").length === 2;
      if (isExpelled) await away?.query("START GROUP_REPLICATION");
      return seen.every((states) => states === "ONLINE,ONLINE,ONLINE") || seen.join("; ");
    });

  let awayMs = 2_000;
  /** Undefined if it was not stored. */
  async function tryOnce(
    path: string,
    attempt: number,
    chance: Chance,
    tries: string[],
  ): Promise<BackupResult | undefined> {
    const last = attempt === MOST_TRIES - 1;
    const name = last
      ? "nobody"
      : chance.pick({ program: 3, server: 2, donor: 2, storage: 2, nobody: 1 });
    if (name === "donor") await allOnline();
    const scratch = await startMysqld({ port: 13_799, serverId: 99, options: SCRATCH });
    const ended = `${folder}/ended`;
    await rm(ended, { force: true });
    const options = {
      ...{
        ...place,
        ended,
        path,
        attempt: `try${attempt}`,
        madeBy: "0.1.0",
        epoch: "",
        checkTables: true,
      },
      ...{
        namespace: "db",
        clusterName: "main",
        backupName: "b",
        dataDirectory: `${scratch.directory}/data`,
      },
      server: { host: scratch.host, port: scratch.port },
      members: members.map(({ host, port }) => ({ host, port })),
    };
    const child = spawn(process.execPath, [TRY, "create", JSON.stringify(options)], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    let text = "";
    let said = "";
    child.stdout.on("data", (chunk) => text += chunk);
    child.stderr.on("data", (chunk) => said += chunk);
    const end = once(child, "close");
    const victims: Record<string, () => Promise<unknown>> = {
      program: () => Promise.resolve(child.kill("SIGKILL")),
      server: () => scratch.kill(),
      donor: () => members[2]!.kill(),
      storage: async () => {
        await s3.stop();
        await new Promise((resolve) => setTimeout(resolve, awayMs));
        await s3.start();
      },
      nobody: () => Promise.resolve(),
    };
    const killAt = performance.now() + chance.below(7_000);
    let isDone = false;
    end.then(() => isDone = true);
    await waitFor("the end of a try", 200_000, async () => {
      if (performance.now() > killAt && victims[name]) {
        const kill = victims[name];
        delete victims[name];
        if (!isDone) await kill();
      }
      if (scratch.pid === undefined) await writeFile(ended, "0");
      return isDone || `try ${attempt}, ${name}`;
    });
    await scratch.destroy();
    if (members[2]!.pid === undefined) await members[2]!.start();
    const [why = "killed"] = /^\w*Error\b.*/m.exec(said) ?? [];
    tries.push(`try ${attempt}, killed: ${name}, ${text === "" ? why : "stored"}`);
    return text === "" ? undefined : JSON.parse(text).result;
  }

  await t.test("a clone fails promptly when its donor is killed", async (t) => {
    const slow = (mibPerSecond: number) =>
      Promise.all(
        members.map((one) => one.query(`SET GLOBAL clone_max_data_bandwidth = ${mibPerSecond}`)),
      );
    await slow(1);
    const scratch = await startMysqld({ port: 13_799, serverId: 99, options: SCRATCH });
    t.teardown(() => scratch.destroy());
    const copying = cloneMember({
      ...{ clock, log, login, checkTables: false, exitCode: () => Promise.resolve(undefined) },
      dataDirectory: `${scratch.directory}/data`,
      server: { host: scratch.host, port: scratch.port },
      members: members.map(({ host, port }) => ({ host, port })),
    }, signal);
    // The copying server sees it at once or, while it connects, only after minutes.
    const refused = t.rejects(copying, {
      message: /the clone of \S+ was interrupted/,
    });
    let donor: Mysqld | undefined;
    await waitFor("the copy to begin", 30_000, async () => {
      const [row] = await scratch.query(
        "SELECT SOURCE source FROM performance_schema.clone_status",
      );
      donor = members.find(({ port }) => String(row?.source).endsWith(`:${port}`));
      return donor !== undefined || String(row?.source);
    });
    await donor?.kill();
    await refused;
    await donor?.start();
    await slow(0);
  });

  for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
    await t.test(`seed ${seed}`, async (t) => {
      const chance = new Chance(seed);
      if (seed > 3) awayMs = 60_000;
      const path = `db.main.1/backups/${seed}`;
      await allOnline();
      await primary.query(
        "INSERT INTO shop.t (said) SELECT SHA2(RAND(), 512) FROM information_schema.COLLATIONS",
      );
      const before = await executed(primary);
      const tries: string[] = [];
      let result: BackupResult | undefined;
      for (let attempt = 0; result === undefined && attempt < MOST_TRIES; attempt++) {
        result = await tryOnce(path, attempt, chance, tries);
      }
      for (const one of tries) t.comment(one);
      if (result === undefined) throw new Error(`no attempt stored a backup:\n${tries.join("\n")}`);
      const volume = `${folder}/volume-${seed}`;
      const options = { ...place, clock, log, env: {}, until: "" };
      await restoreBackup({ ...options, path: result.location, volumeDirectory: volume }, signal);
      const server = await createMysqld({ port: 13_799, serverId: 5 });
      t.teardown(() => server.destroy());
      await rm(`${server.directory}/data`, { recursive: true });
      await rename(`${volume}/data.restored`, `${server.directory}/data`);
      await server.start();
      t.strictSame(
        await server.query(LOOK),
        await primary.query(LOOK),
        "the restored server has all rows",
      );
      // The primary may also have a probe from after the copy.
      const restored = new GtidSet(await executed(server));
      t.ok(restored.contains(new GtidSet(before)), "and their GTIDs");
      t.ok(new GtidSet(await executed(primary)).contains(restored), "and none of its own");
      const store = openBackupStore({ ...place, clock, env: {} }, 10_000);
      const others: string[] = [];
      for await (const { key } of store.list(`${path}-`, signal)) {
        if (!key.startsWith(`${result.location}/`)) others.push(key);
      }
      await store.close();
      t.strictSame(others, [], "no object of a failed attempt is left");
    });
  }
});
