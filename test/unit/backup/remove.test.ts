// Removing a Backup deletes its objects, including those of failed attempts, and nothing else.

import t from "tap";
import { withHold } from "../../../src/backup/holds.ts";
import { removeBackup } from "../../../src/backup/remove.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { listObjectKeys, StoreError, toUploadBody } from "../../../src/objectstore/object-store.ts";
import { FakeClock } from "../base/fake-clock.ts";

const signal = new AbortController().signal;

t.test("removeBackup() deletes all attempts of one backup, and nothing else", async (t) => {
  const root = t.testdir({});
  const store = new FolderStore(root);
  const other = "c/backups/2026-11111112-a/manifest.json";
  const keys = ["a/begun", "b/data/000000", "b/manifest.json"]
    .map((name) => `c/backups/2026-11111111-${name}`);
  const dump = "main-b.20260102030405.sql.gz";
  for (const key of [...keys, other, dump]) {
    await store.put(key, toUploadBody(Buffer.from("x")), signal);
  }
  const options = {
    ...{ log, clock: new FakeClock(), env: {}, path: "c/backups/2026-11111111" },
    storage: { persistentVolumeClaim: { claimName: "backups" } },
    ...{ backupsDirectory: root, keysDirectory: "", encryptionDirectory: "" },
  };
  await removeBackup(options, signal);
  await removeBackup(options, signal); // nothing is left to do
  await removeBackup({ ...options, path: dump }, signal);
  const left: string[] = [];
  for await (const { key } of store.list("")) left.push(key);
  t.strictSame(left, [other]);
});

t.test("a prefix that contains backups/ is not taken for a Cluster's folder", async (t) => {
  const root = t.testdir({});
  const store = new FolderStore(root);
  const cluster = "mysql/backups/db.main.0a1b2c3d";
  const dump = "mysql/backups/main-b.20260102030405.sql.gz";
  const own = [dump, `${cluster}/backups/2026-1-a/manifest.json`, `${cluster}/catalog/2026-1-a`];
  const foreign = "mysql/catalog/of-the-user";
  for (const key of [...own, foreign]) await store.put(key, toUploadBody(Buffer.from("x")), signal);
  const options = {
    ...{ log, clock: new FakeClock(), env: {} },
    storage: { persistentVolumeClaim: { claimName: "backups" } },
    ...{ backupsDirectory: root, keysDirectory: "", encryptionDirectory: "" },
  };
  for (const path of [dump, `${cluster}/backups/2026-1`]) {
    await removeBackup({ ...options, path }, signal);
  }
  t.strictSame(await listObjectKeys(store, "", signal), [foreign]);
});

t.test("a backup is kept while a restore holds it, and until a dead restore's hold expires", async (t) => {
  const clock = new FakeClock();
  const path = "db.main.0a1b2c3d/backups/1";
  const options = {
    log,
    clock,
    env: {},
    path,
    storage: { persistentVolumeClaim: { claimName: "backups" } },
    backupsDirectory: t.testdir({}),
    keysDirectory: "",
    encryptionDirectory: "",
  };
  const remove = () => removeBackup(options, signal).then(() => "removed", String);
  const holding = (path: string, isContinued = false) =>
    withHold({ ...options, path, podUid: "pod" }, remove, { isContinued });
  t.match(
    await holding("db.main.0a1b2c3d"),
    /kept until a restore or a differential backup has ended/,
  );
  t.equal(await remove(), "removed");
  t.equal(await holding(`${path}2-a`), "removed");
  await holding(`${path}-a`, true);
  t.match(await remove(), /kept until/);
  await clock.advance(901_000);
  t.equal(await remove(), "removed");
});

t.test("a hold is renewed and expires under a retention policy", async (t) => {
  const clock = new FakeClock();
  const path = "db.main.0a1b2c3d/backups/1";
  const options = {
    ...{ log, clock, env: {}, path, keysDirectory: "", encryptionDirectory: "" },
    storage: { persistentVolumeClaim: { claimName: "backups" } },
    backupsDirectory: t.testdir({}),
  };
  const store = new FolderStore(options.backupsDirectory);
  const [put, erase] = [store.put.bind(store), store.delete.bind(store)];
  await put(`${path}-a/manifest.json`, toUploadBody(Buffer.from("x")), signal);
  const young = new Map<string, Promise<void>>();
  const refuse = () => Promise.reject(new StoreError("retained"));
  t.capture(
    FolderStore.prototype,
    "put",
    (...args: Parameters<typeof put>) =>
      young.has(args[0]) ? refuse() : young.set(args[0], put(...args)).get(args[0]),
  );
  t.capture(
    FolderStore.prototype,
    "delete",
    (...args: Parameters<typeof erase>) => young.has(args[0]) ? refuse() : erase(...args),
  );
  await withHold({ ...options, path: `${path}-a`, podUid: "pod" }, async () => {
    await clock.advance(1_300_000);
    await Promise.all(young.values());
    await t.rejects(
      removeBackup(options, signal),
      /kept until a restore or a differential backup has ended/,
    );
  });
  await clock.advance(901_000);
  await removeBackup(options, signal);
  t.strictSame(await listObjectKeys(store, path, signal), []);
});
