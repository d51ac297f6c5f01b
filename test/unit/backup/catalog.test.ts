// The catalog of stored backups: which logs pruning removes, and where the recovery window starts.

import t, { type Test } from "tap";
import { OldestUsableBackupFinder } from "../../../src/agent/tasks/archive/archive-window.ts";
import { encodeManifest, type Manifest } from "../../../src/backup/manifest.ts";
import { addBackupToCatalog } from "../../../src/backup/catalog.ts";
import { findUnusableSuccessor } from "../../../src/backup/dependents.ts";
import { inspectBackup } from "../../../src/backup/inspect.ts";
import { markBackup } from "../../../src/backup/mark.ts";
import { pruneArchivedLogs } from "../../../src/backup/archive/prune.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { listObjectKeys, toUploadBody } from "../../../src/objectstore/object-store.ts";
import { putJsonObject } from "../../../src/objectstore/records.ts";
import { deriveEncryptionKey, type EncryptionKey } from "../../../src/base/seal.ts";
import { FakeClock } from "../base/fake-clock.ts";
import { UUID } from "./binlog-builder.ts";

const signal = new AbortController().signal;
const KEY = deriveEncryptionKey("a text that has more than 32 characters");
const upTo = (last: number) => `${UUID}:1-${last}`;
const timeOf = (minute: number) => `2026-01-01T00:${minute}:00Z`;

/** Transaction N is committed at minute N. */
function storage(t: Test) {
  const store = new FolderStore(t.testdir({}));
  const put = (key: string, record: object) => putJsonObject(store, { key, record }, signal);
  return {
    put,
    store,
    remove: (at: number) => store.delete(`c/backups/${at}/manifest.json`),
    async logs(epoch: string, ends: number[]) {
      for (const end of ends) {
        const folder = `c/logs/${epoch}/${end}-aa.0000${end}`;
        await put(`${folder}/begin.json`, { format: 1, previous: upTo(end - 9) });
        await put(`${folder}/end.json`, { after: upTo(end), bytes: 0 });
      }
    },
    async backup(epoch: string, at: number, how: { key?: EncryptionKey; isOld?: boolean } = {}) {
      const manifest: Manifest = {
        ...{ format: 1, madeBy: "", cluster: "", backup: "", instance: "", serverVersion: "" },
        ...{ epoch, gtidExecuted: upTo(at), copiedAt: timeOf(at), completedAt: timeOf(at) },
        ...{ chunkBytes: 1, folders: [], files: [], chunks: [] },
      };
      const folder = `c/backups/${at}`;
      const body = toUploadBody(await encodeManifest(manifest, how.key));
      await store.put(`${folder}/manifest.json`, body, signal);
      if (how.isOld) await put(`c/logs/${epoch}/backup`, { until: timeOf(at) });
      else await addBackupToCatalog({ store, key: how.key }, { folder, manifest }, signal);
    },
    async snapshot(epoch: string, at: number, key?: EncryptionKey) {
      const manifest: Manifest = {
        ...{ format: 3, madeBy: "", cluster: "", backup: "", instance: "", serverVersion: "" },
        ...{ epoch, gtidExecuted: upTo(at), copiedAt: timeOf(at), completedAt: timeOf(at) },
        ...{ chunkBytes: 1, folders: [], files: [], chunks: [] },
        volumeSnapshot: { name: "s", serverUuid: UUID, bytes: 1, events: [], isChecked: false },
      };
      await put(`c/backups/${at}-a/donor`, {});
      const body = toUploadBody(await encodeManifest(manifest, key));
      await store.put(`c/backups/${at}-a/manifest.json`, body, signal);
    },
    catalog: async () => (await listObjectKeys(store, "c/catalog/", signal)).sort(),
    async prune() {
      await pruneArchivedLogs(
        { store, root: "c", key: undefined, clock: new FakeClock(), log },
        signal,
      );
      const keys = await listObjectKeys(store, "c/logs/", signal);
      return keys.flatMap((key) => /(\d+)-aa.*end.json/.exec(key)?.[1] ?? []).sort().join();
    },
    earliest: (epoch: string) =>
      new OldestUsableBackupFinder().findOldest({ store, root: "c", intervalMs: 1 }, epoch, signal)
        .then(({ time }) => time),
  };
}

t.test("an encrypted backup does not stop pruning", async (t) => {
  const { backup, logs, prune } = storage(t);
  await logs("a", [10, 20, 30, 40]);
  await backup("a", 25, { key: KEY });
  await backup("a", 35);
  t.equal(await prune(), "30,40");
});

t.test("a backup that is in no catalog and cannot be read keeps all logs", async (t) => {
  const { backup, logs, prune } = storage(t);
  await logs("a", [10, 20, 30, 40]);
  await backup("a", 15, { key: KEY, isOld: true });
  await backup("a", 35);
  t.equal(await prune(), "10,20,30,40");
});

t.test("the logs of a former epoch are pruned with its last backup", async (t) => {
  const { backup, logs, prune, remove } = storage(t);
  await logs("z", [10, 20]);
  await logs("b", [30, 40]);
  await backup("z", 10, { isOld: true });
  t.equal(await prune(), "20,30,40");
  await remove(10);
  t.equal(await prune(), "30,40", "the current epoch keeps its logs without a backup");
});

t.test("the window starts at the oldest stored backup that reaches the present", async (t) => {
  const { backup, earliest, logs, prune, put, remove } = storage(t);
  await logs("a", [10, 20, 30, 40, 50]);
  t.equal(await earliest("a"), undefined);
  await backup("a", 11, { isOld: true });
  t.equal(await earliest("a"), timeOf(11), "a backup made by 0.2.0");
  for (const at of [25, 35, 45]) await backup("a", at);
  t.equal(await earliest("a"), timeOf(11), "the next backup adds it to the catalog");
  t.equal(await earliest("b"), undefined, "not in another epoch");
  await remove(11);
  t.equal(await earliest("a"), timeOf(25), "a removed backup is ignored");
  await prune();
  await backup("a", 15);
  t.equal(
    await earliest("a"),
    timeOf(25),
    "a backup whose logs were pruned while it ran is ignored",
  );
  await put("c/logs/a/gap", { until: timeOf(40), gtids: upTo(30) });
  t.equal(await earliest("a"), timeOf(35), "a backup before a gap is ignored");
  await put("c/logs/a/gap", { until: timeOf(50) });
  t.equal(await earliest("a"), undefined, "a gap recorded by 0.2.0 has only a time");
});

t.test("a volume snapshot keeps logs, but releases none of the current history", async (t) => {
  const rows: [string, { upload?: number; key?: EncryptionKey; isEnded?: boolean }, string][] = [
    ["before an upload", { upload: 35 }, "30,40"],
    ["after an upload", { upload: 15 }, "20,30,40"],
    ["without its key", { upload: 35, key: KEY }, "10,20,30,40"],
    ["while the first upload may run", {}, "10,20,30,40"],
    ["in a former history", { isEnded: true }, "30,40,50"],
  ];
  for (const [name, { isEnded, key, upload }, expected] of rows) {
    await t.test(name, async (t) => {
      const { backup, logs, prune, snapshot } = storage(t);
      await logs("a", [10, 20, 30, 40]);
      if (isEnded) await logs("b", [50]);
      await snapshot("a", 25, key);
      if (upload) await backup("a", upload);
      t.equal(await prune(), expected);
    });
  }
});

t.test("a volume snapshot is in neither the catalog nor the window", async (t) => {
  const { backup, catalog, earliest, logs, prune, put, remove, snapshot } = storage(t);
  await logs("a", [10, 20, 30, 40]);
  await snapshot("a", 15);
  await backup("a", 25);
  await snapshot("a", 35);
  await prune();
  t.strictSame([await catalog(), await earliest("a")], [["c/catalog/25"], timeOf(25)]);
  await put("c/logs/a/gap", { until: timeOf(30), gtids: upTo(30) });
  t.equal(await earliest("a"), undefined, "it closes no gap");
  await remove(25);
  await prune();
  t.strictSame(await catalog(), [], "it keeps no entry of a vanished upload");
});

t.test("a volume snapshot replaces an older snapshot, but no upload", async (t) => {
  const { put, snapshot, store } = storage(t);
  const reject = (location: string) =>
    markBackup(store, { location, level: "rejected", cause: "" }, signal);
  const obstacle = (at: number) => findUnusableSuccessor(store, `c/backups/${at}`, signal);
  for (const at of [10, 30]) await put(`c/backups/${at}-a/manifest.json`, {});
  for (const at of [20, 40]) await snapshot("a", at, KEY);
  await reject("c/backups/30-a");
  t.strictSame([await obstacle(10), await obstacle(20)], ["c/backups/30-a", undefined]);
  await reject("c/backups/40-a");
  t.equal(await obstacle(20), "c/backups/40-a");
  const subject = { path: "c/backups/40-a", backupName: "", keys: [KEY] };
  t.match(await inspectBackup(store, subject, signal), {
    manifest: { completedAt: timeOf(40) },
    distrust: { level: "rejected" },
  });
});
