// Backs up a group to a real S3 server and restores it to a standalone server. All data is
// restored, and the group's metadata and accounts are removed.

import { execFileSync } from "node:child_process";
import { mkdir, rename, rm } from "node:fs/promises";
import t, { type Test } from "tap";
import { CHECKSUMS, EVERY_KIND, WHAT_IS_THERE } from "../../fixtures/mysqld/every-kind.ts";
import { createMysqld, type Mysqld, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { ACCESS_KEY, SECRET_KEY, startS3Server } from "../../fixtures/objectstore/s3-server.ts";
import type { StorageProvider } from "../../src/api/backup/storage-provider.ts";
import { logCloneProgress } from "../../src/backup/create/clone-progress.ts";
import { createBackup } from "../../src/backup/create/create.ts";
import { restoreBackup } from "../../src/backup/restore.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { waitFor } from "../e2e/wait.ts";
import { Chance, ModelClock } from "../model/random.ts";
import { login } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { resumeEvents } from "./resume-events.ts";

t.setTimeout(600_000);
const signal = AbortSignal.timeout(500_000);
const PATH = "db.main.0a1b2c3d/backups/20260102T030405Z-11111111";

async function seenBy(server: Mysqld, sql: string): Promise<string> {
  const rows = await server.query(sql);
  return rows.map((row) => Object.values(row).join(" ")).join("\n");
}

/** While a throttled copy runs; then lets it finish. Returns the transactions that it must have. */
async function changeEventsDuringCopy(
  t: Test,
  { donor, primary, scratch }: Record<"donor" | "primary" | "scratch", Mysqld>,
): Promise<string> {
  await waitFor("the copy to begin", 120_000, async () => {
    const copied = await seenBy(scratch, "SELECT SUM(DATA) FROM performance_schema.clone_progress");
    return Number(copied) > 0 || "no data yet";
  });
  await primary.query(
    "CREATE EVENT shop.created ON SCHEDULE EVERY 1 DAY STARTS '2040-01-01' DO DO 1",
  );
  await primary.query("ALTER EVENT shop.stopped DISABLE");
  await primary.query("ALTER EVENT shop.woken ENABLE");
  const gtids = await seenBy(primary, "SELECT REPLACE(@@gtid_executed, '\n', '')");
  await donor.query(`DO WAIT_FOR_EXECUTED_GTID_SET('${gtids}', 20)`);

  const logged = new AbortController();
  await logCloneProgress({
    login,
    server: scratch,
    exitCode: () => Promise.resolve(undefined),
    clock: new ModelClock(new Chance(1)),
    log: { ...log, info: (_, fields) => logged.abort(fields) },
  }, AbortSignal.any([logged.signal, AbortSignal.timeout(20_000)]));
  const { bytes, total } = logged.signal.reason ?? {};
  t.ok(bytes > 0 && bytes < total, `the copy's progress is logged: ${bytes} of ${total} bytes`);
  await scratch.query("SET GLOBAL clone_max_data_bandwidth = 0");
  return gtids;
}

t.test("a physical backup is stored in S3 and restored completely", async (t) => {
  const s3 = await startS3Server({ port: 13_710, buckets: ["backups"] });
  t.teardown(() => s3.destroy());
  const stage = await openStage(t, 13_720);
  await stage.formCluster([4101, 4102]);
  const primary = stage.server(4101);
  for (const sql of EVERY_KIND) await primary.query(sql);
  // CLONE throttles only after its first 100 ms, in which a small copy can finish.
  await primary.query("CREATE TABLE shop.large (id INT PRIMARY KEY) AUTOEXTEND_SIZE = 256M");
  await resumeEvents(primary);
  await stage.eventuallySome(4102, "information_schema.VIEWS WHERE TABLE_NAME = 'totals'");

  const storage: StorageProvider = {
    s3: {
      ...{ bucket: "backups", region: "us-east-1", endpoint: s3.endpoint, forcePathStyle: true },
      credentialsSecret: { name: "keys" },
    },
  };
  const folder = t.testdir({
    keys: { accessKey: ACCESS_KEY, secretKey: SECRET_KEY },
    encryption: { key: "a text that has more than 32 characters" },
  });
  const place = {
    ...{ storage, clock, log, env: {} },
    keysDirectory: `${folder}/keys`,
    backupsDirectory: "/nowhere",
    encryptionDirectory: `${folder}/encryption`,
  };
  const scratch = await startMysqld({
    port: 14_460,
    serverId: 99,
    options: { "plugin-load-add": "mysql_clone.so", "event-scheduler": "OFF", "skip-log-bin": "" },
  });
  t.teardown(() => scratch.destroy());
  const create = {
    ...place,
    ...{ login, checkTables: true, path: PATH, attempt: "aaaaaaaa", madeBy: "0.1.0", epoch: "" },
    ...{ namespace: "db", clusterName: "main", backupName: "nightly" },
    server: { host: scratch.host, port: scratch.port },
    exitCode: () => Promise.resolve(scratch.pid === undefined ? "0" : undefined),
    // The first one that is asked does not run.
    members: [{ host: "127.0.0.1", port: 14_461 }, { host: primary.host, port: primary.port }],
    dataDirectory: `${scratch.directory}/data`,
  };
  await primary.query(
    "CREATE EVENT shop.stopped ON SCHEDULE EVERY 1 DAY STARTS '2040-01-01' DO DO 1",
  );
  await primary.query(
    "CREATE EVENT shop.woken ON SCHEDULE EVERY 1 DAY STARTS '2040-01-01' DISABLE DO DO 1",
  );
  await scratch.query("SET GLOBAL clone_max_data_bandwidth = 1");
  const [result, gtids] = await Promise.all([
    createBackup(create, signal),
    changeEventsDuringCopy(t, { primary, donor: stage.server(4102), scratch }),
  ]);
  t.match(result, { location: `${PATH}-aaaaaaaa`, version: /^9\./, gtidExecuted: gtids });
  t.ok(result.bytes > 40_000_000 && result.storedBytes < result.bytes / 5, "compressed");
  t.strictSame(
    await createBackup({ ...create, attempt: "bbbbbbbb" }, signal),
    result,
    "a second attempt finds the stored backup",
  );

  const volume = `${folder}/volume`;
  const restore = { ...place, path: result.location, volumeDirectory: volume, until: "" };
  await restoreBackup(restore, signal);
  await restoreBackup(restore, signal); // nothing more to do
  const small = `${folder}/small`;
  await mkdir(small);
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=16m", "tmpfs", small]);
  t.teardown(() => execFileSync("umount", [small]));
  await t.rejects(restoreBackup({ ...restore, volumeDirectory: small }, signal), {
    message: /^the volume has 0\.0\d GiB free, but the backup needs \d\.\d+ GiB: request a larger/,
  });
  const server = await createMysqld({ port: 14_461, serverId: 5 });
  t.teardown(() => server.destroy());
  await rm(`${server.directory}/data`, { recursive: true });
  await rename(`${volume}/data.restored`, `${server.directory}/data`);
  await server.start();
  for (const [name, sql] of Object.entries({ WHAT_IS_THERE, CHECKSUMS })) {
    t.equal(await seenBy(server, sql), await seenBy(primary, sql), name);
  }
  t.equal(await seenBy(server, "SELECT REPLACE(@@gtid_executed, '\n', '')"), gtids);
  t.equal(
    await seenBy(
      server,
      "SELECT EVENT_NAME, STATUS, DEFINER FROM information_schema.EVENTS ORDER BY 1",
    ),
    [
      "created ENABLED root@localhost",
      "nightly ENABLED owner@localhost",
      "resting REPLICA_SIDE_DISABLED root@localhost",
      "stopped REPLICA_SIDE_DISABLED root@localhost",
      "woken ENABLED root@localhost",
    ].join("\n"),
    "events have their status, also those that changed during the copy",
  );
  const ofTheGroup = "SELECT user FROM mysql.user WHERE user LIKE 'mysql_innodb%' " +
    "UNION ALL SELECT SCHEMA_NAME FROM information_schema.SCHEMATA WHERE SCHEMA_NAME LIKE 'mysql_innodb%'";
  t.equal(await seenBy(server, ofTheGroup), "", "the group's metadata and accounts are removed");
});
