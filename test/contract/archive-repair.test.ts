// The recovery window shrinks with each loss, and grows again when a member has filled the hole.

import { globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import t from "tap";
import { startMemoryS3 } from "../../fixtures/objectstore/memory-s3.ts";
import { checkRecoveryTarget } from "../../src/backup/archive/open-recovery.ts";
import { checkBackupStorageAccess } from "../../src/backup/create/create.ts";
import { removeBackup } from "../../src/backup/remove.ts";
import { deriveEncryptionKey, type EncryptionKey } from "../../src/base/seal.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { executed, Recovery, ROOT, write } from "./recovery-stage.ts";
import { safety } from "../safety.ts";

t.setTimeout(900_000);

t.test("the archive is checked and repaired", async (t) => {
  const stage = await openStage(t, 16_700);
  await stage.formCluster([4101]);
  const first = stage.server(4101);
  const recovery = new Recovery(t.testdir({}), 16_710);
  const stored = (pattern: string) =>
    globSync(`${recovery.place.backupsDirectory}/*/${pattern}`).sort();
  const [lostKey, key] = ["a", "b"].map((letter) => deriveEncryptionKey(letter.repeat(32))) as [
    EncryptionKey,
    EncryptionKey,
  ];
  let primary = first;
  const insert = (id: number) => write(primary, `INSERT INTO shop.t VALUES (${id})`);
  const window = async () => {
    await recovery.archive(primary, { key });
    await recovery.check(primary, "primary", key);
    return (await recovery.archive(primary, { key })).window;
  };
  /** The first round may only close a log. */
  const repair = async () => {
    for (const _ of [1, 2]) {
      await window();
      await recovery.check(first, "secondary", key);
    }
    return await window();
  };
  await first.query("CREATE DATABASE shop");
  await first.query("CREATE TABLE shop.t (id INT PRIMARY KEY)");
  await recovery.archive(first, { key: lostKey });
  const backup = await recovery.backUp(first);
  await insert(1);
  await write(first, "FLUSH LOCAL BINARY LOGS");
  const { window: { earliest = "" } = {} } = await recovery.archive(first, { key: lostKey });
  const whole = { earliest, gap: undefined };
  const lost = (cause: RegExp) => ({ earliest: undefined, gap: { cause } });

  await insert(2);
  t.match(await window(), lost(/logs after .* need a key/));
  t.match(await repair(), whole, "the logs are uploaded again with the new key");

  await insert(3);
  await window();
  await first.query("FLUSH LOCAL BINARY LOGS");
  await insert(4);
  await window();
  rmSync(stored("logs/*/*/end.json").at(-1)!.replace("/end.json", ""), { recursive: true });
  t.match(await window(), lost(/logs after .* have lost objects/));
  t.match(await repair(), whole, "a deleted log is uploaded again");

  await t.test("a checkpoint that is being overwritten condemns no backup", async (t) => {
    const [alive = ""] = stored("logs/*/alive");
    const original = readFileSync(alive);
    writeFileSync(alive, "");
    await t.rejects(recovery.check(primary, "primary", key), /alive is missing or unreadable/);
    writeFileSync(alive, original);
    t.match((await recovery.archive(primary, { key })).window, whole);
  });

  await t.test(safety("a changed log counts as lost once a restore has read it"), async (t) => {
    await insert(50);
    await window();
    const chunk = stored("logs/*/*/0*").at(-1)!;
    const original = readFileSync(chunk);
    const changed = original.map((byte, at) => at === 20 ? byte ^ 1 : byte);
    const check = () =>
      checkRecoveryTarget(
        { ...recovery.place, path: backup, until: "latest" },
        AbortSignal.timeout(60_000),
      );
    await t.rejects(check(), /encrypted with a key that was not given/);
    t.same(stored("logs/*/*/*.changed.*"), [], "a missing key marks nothing");

    mkdirSync(recovery.place.encryptionDirectory);
    writeFileSync(`${recovery.place.encryptionDirectory}/key`, "b".repeat(32));
    writeFileSync(chunk, changed);
    await t.rejects(check(), /\d is damaged\. /);
    t.match(await window(), lost(/logs after .* have lost objects/));
    writeFileSync(chunk, original);
    t.match(await window(), whole, "the mark is void once the chunk is put back");
    writeFileSync(chunk, changed);
    t.match(await repair(), whole, "the log is uploaded again");
  });

  await insert(5);
  primary = await stage.start(4102);
  await stage.shell(4101, "cluster", "add-instance", "127.0.0.1:4102", "--recoveryMethod=clone");
  await stage.shell(4101, "cluster", "set-primary-instance", "127.0.0.1:4102");
  await insert(6);
  t.match(await window(), lost(/not in the primary's binary logs/));
  t.match(await repair(), whole, "the former primary fills the gap of a cloned one");

  await t.test(safety("the repaired archive restores every row with the new key"), async (t) => {
    const { replay, server } = await recovery.unpack(t, backup);
    t.equal((await replay("latest")).point.gtidExecuted, await executed(primary));
    t.same(await server.query("SELECT GROUP_CONCAT(id) ids FROM shop.t"), [{
      ids: "1,2,3,4,5,6,50",
    }]);
  });

  await t.test(safety("a log with an errant transaction fills nothing"), async (t) => {
    await insert(7);
    (await first.hold(
      "STOP GROUP_REPLICATION",
      "SET GLOBAL super_read_only = OFF",
      "INSERT INTO shop.t VALUES (-1)",
    ))();
    await primary.query("FLUSH LOCAL BINARY LOGS");
    await window();
    rmSync(stored("logs/*/*/end.json").at(-1)!.replace("/end.json", ""), { recursive: true });
    t.equal((await repair())?.earliest, undefined);
  });

  rmSync(stored("backups/*/data/*")[0]!);
  t.match(await window(), { ...lost(/the backup .* has lost objects/), damagedBackups: [backup] });

  await t.test(safety("a vanished backup is reported until its Backup is removed"), async (t) => {
    const vanished = await recovery.backUp(primary);
    rmSync(`${recovery.place.backupsDirectory}/${vanished}`, { recursive: true });
    await recovery.backUp(primary);
    t.strictSame((await window())?.damagedBackups, [vanished, backup]);
    await removeBackup(
      { ...recovery.place, path: vanished.replace(/-[^-]*$/, "") },
      AbortSignal.timeout(60_000),
    );
    t.strictSame((await window())?.damagedBackups, [backup]);
  });

  await t.test("a bucket with a retention policy takes one backup after another", async (t) => {
    const s3 = await startMemoryS3({ hasRetentionPolicy: true });
    t.teardown(() => s3.destroy());
    recovery.useS3(s3.endpoint);
    await checkBackupStorageAccess(
      { ...recovery.place, path: `${ROOT}/backups/2`, attempt: "a" },
      AbortSignal.timeout(60_000),
    );
    for (const _ of [1, 2]) t.ok(s3.read(`${await recovery.backUp(primary)}/manifest.json`));
  });
});
