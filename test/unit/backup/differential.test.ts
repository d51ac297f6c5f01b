// Differential backups of plain files: their round trip, and every reader's view of a lost base.

import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { randomBytes } from "node:crypto";
import t, { type Test } from "tap";
import { parseDamageError } from "../../../src/api/backup/damage.ts";
import { classifyBackups, readStoredState } from "../../../src/archive/check.ts";
import { syncBackupCatalog } from "../../../src/backup/catalog.ts";
import { admitBackup, readDistrust } from "../../../src/archive/distrust.ts";
import { describeLostData } from "../../../src/backup/chunks.ts";
import { type Base, findDoubtAboutBase, openBase } from "../../../src/backup/create/choose-base.ts";
import { hashBlocks } from "../../../src/backup/differential.ts";
import { downloadDataDirectory } from "../../../src/backup/download.ts";
import { withHold } from "../../../src/backup/holds.ts";
import { inspectBackup } from "../../../src/backup/inspect.ts";
import { sumBytes } from "../../../src/backup/manifest.ts";
import { markBackup } from "../../../src/backup/mark.ts";
import { extractBackup } from "../../../src/backup/offline/extract.ts";
import { readBackupInventory } from "../../../src/backup/offline/inventory.ts";
import { formatBackupInventory } from "../../../src/backup/offline/inventory-table.ts";
import { removeBackup } from "../../../src/backup/remove.ts";
import { restoreBackup } from "../../../src/backup/restore.ts";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { describeError } from "../../../src/base/errors.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { decryptAndDecompress, deriveEncryptionKey } from "../../../src/base/seal.ts";
import { Chance } from "../../model/random.ts";
import { BackupFixture, contentOf, ROOT } from "./backup-fixture.ts";

const signal = new AbortController().signal;
const KEY = "a text that has more than 32 characters";
const PAGE = 16 << 10;

/** A base with 9 MiB of data, and a differential in which one page has changed. */
async function stage(t: Test, keyText?: string) {
  const root = t.testdir({ volume: {} });
  const fixture = new BackupFixture(root, keyText);
  const { access, key, objects: store, source } = fixture;
  const data = randomBytes(576 * PAGE);
  writeFileSync(`${source}/t.ibd`, data);
  const base = await fixture.store("a");
  writeFileSync(`${source}/t.ibd`, data.fill("changed", PAGE, 2 * PAGE));
  const differential = await fixture.store("b", base);
  const job = { ...access, env: {}, clock, log };
  const reader = { store, keys: key ? [key] : [], clock, log, prefix: "" };
  return {
    ...{ root, fixture, store, base, differential, job, reader },
    fileOf: ({ folder }: Base, name: string) => `${access.backupsDirectory}/${folder}/${name}`,
    restore: (more = {}) =>
      restoreBackup({
        ...job,
        ...{ path: differential.folder, until: "", volumeDirectory: `${root}/volume` },
        ...more,
      }, signal),
    list: async () => (await readBackupInventory(reader, signal)).clusters[0]?.backups ?? [],
  };
}

t.test("a differential restores exactly, whatever has happened to the files", async (t) => {
  for (let seed = 1; seed <= 12; seed++) {
    await t.test(`seed ${seed}`, async (t) => {
      const chance = new Chance(seed);
      const root = t.testdir();
      const fixture = new BackupFixture(root, chance.is(0.5) ? KEY : undefined);
      const { key, objects: store, source, spaces } = fixture;
      const drawSize = () =>
        chance.of([1, 1024, 4096, PAGE, PAGE, PAGE])! * chance.below(chance.is(0.3) ? 500 : 20);
      const drawBytes = (length: number) => Buffer.alloc(length, String(chance.next()));
      let made = 0;
      const create = (): void => {
        const name = `${chance.below(100)}-${made++}`;
        writeFileSync(`${source}/${name}`, drawBytes(drawSize()));
        // Some files have no tablespace, and some share one.
        if (chance.is(0.7)) spaces.set(name, 1 + chance.below(20));
      };
      for (let left = 12; left > 0; left--) create();
      const base = await fixture.store("a");
      for (const name of readdirSync(source)) {
        const path = `${source}/${name}`;
        const data = readFileSync(path);
        const changes = {
          keep() {},
          create,
          drop: () => rmSync(path),
          shorten: () => writeFileSync(path, data.subarray(0, drawSize())),
          extend: () => writeFileSync(path, Buffer.concat([data, drawBytes(drawSize())])),
          change: () => writeFileSync(path, data.fill(7, chance.below(data.length))),
          rename() {
            renameSync(path, `${source}/${made}`);
            spaces.set(String(made++), spaces.get(name) ?? 99);
          },
        };
        chance.of(Object.values(changes))?.();
      }
      const { folder, manifest } = await fixture.store("b", base);
      await downloadDataDirectory(`${root}/restored`, manifest, { store, folder, key }, signal);
      t.strictSame(contentOf(`${root}/restored`), contentOf(source));
    });
  }
});

t.test("a differential stores the changed pages, also of a renamed table", async (t) => {
  const { base, differential, fixture } = await stage(t);
  t.ok(sumBytes(differential.manifest.chunks) < 1_000, "one page of repeated text");
  fixture.spaces.set("t.ibd", 7).set("u.ibd", 7);
  const known = await fixture.store("c");
  renameSync(`${fixture.source}/t.ibd`, `${fixture.source}/u.ibd`);
  t.ok(sumBytes((await fixture.store("d", known)).manifest.chunks) < 1_000);
  t.ok(
    sumBytes((await fixture.store("e", base)).manifest.chunks) > 9e6,
    "unless its ID is unknown",
  );
});

t.test("the page hashes are encrypted", async (t) => {
  const { base, fileOf, fixture } = await stage(t, KEY);
  const stored = readFileSync(fileOf(base, "hashes/000000"));
  const first = hashBlocks(readFileSync(`${fixture.source}/t.ibd`).subarray(0, PAGE));
  t.notOk(stored.includes(first));
  t.strictSame(
    (await decryptAndDecompress(stored, "hashes/000000", fixture.key)).subarray(0, 16),
    first,
  );
});

t.test("a restore notices a wrong page on its volume, and starts over", async (t) => {
  const { differential, fileOf, fixture, restore, root } = await stage(t);
  const chunk = fileOf(differential, "data/000000");
  renameSync(chunk, `${root}/aside`);
  await t.rejects(restore(), { message: /000000 is missing/ });
  renameSync(`${root}/aside`, chunk);
  writeFileSync(`${root}/volume/data.restoring/t.ibd`, "not the base's bytes", { flag: "r+" });
  await t.rejects(restore(), { message: /rebuilt data near byte 0 of t\.ibd differs/ });
  await restore();
  t.strictSame(contentOf(`${root}/volume/data.restored`), contentOf(fixture.source));
});

t.test("only an intact, unopened download of the same backup resumes", async (t) => {
  const spoil = (directory: string) =>
    writeFileSync(`${directory}/t.ibd`, "spoilt", { flag: "r+" });
  const cases: Record<string, (staged: Awaited<ReturnType<typeof stage>>) => Promise<void>> = {
    "a file is gone": async ({ root }) => rmSync(`${root}/volume/data.restoring/t.ibd`),
    "mysqld has opened the files": async ({ restore, root }) => {
      await restore({ until: "latest" });
      spoil(`${root}/volume/data.replaying`);
    },
    "it is of another backup": async ({ fixture, root }) => {
      spoil(`${root}/volume/data.restoring`);
      writeFileSync(`${fixture.source}/t.ibd`, "other", { flag: "r+" });
      await fixture.store("b");
    },
  };
  for (const [name, change] of Object.entries(cases)) {
    await t.test(name, async (t) => {
      const staged = await stage(t);
      const { differential, fileOf, fixture, restore, root } = staged;
      const chunk = fileOf(differential, "data/000001");
      renameSync(chunk, `${root}/aside`);
      await t.rejects(restore(), { message: /000001 is missing/ });
      renameSync(`${root}/aside`, chunk);
      await change(staged);
      await restore();
      t.strictSame(contentOf(`${root}/volume/data.restored`), contentOf(fixture.source));
    });
  }
});

t.test("every reader notices what the base has lost", async (t) => {
  const overwrite = (file: string) => writeFileSync(file, readFileSync(file).reverse());
  for (const object of ["manifest.json", "data/000001"]) {
    for (const damage of [rmSync, overwrite]) {
      await t.test(`${damage.name} ${object}`, async (t) => {
        const { base, differential, fileOf, fixture, list, reader, restore, store } = await stage(
          t,
          KEY,
        );
        damage(fileOf(base, object));
        const error = await restore().then(() => "", describeError);
        t.equal(parseDamageError(error)?.location, base.folder, error);
        const location = { store, folder: differential.folder, key: fixture.key };
        t.match(await describeLostData(differential.manifest, location, signal), base.folder);
        t.match((await list()).find(({ name }) => name === "b"), {
          state: "incomplete",
          problem: base.folder,
        });
        const subject = { path: differential.folder, backupName: "b", keys: reader.keys };
        t.match(await inspectBackup(store, subject, signal), { problem: base.folder });
        const opened = await openBase(base.folder, location, signal);
        const cause = "because" in opened
          ? opened
          : await findDoubtAboutBase(opened, { ...location, copy: base.manifest }, signal);
        t.match(cause, { isBaseDamaged: true });
      });
    }
  }
});

t.test("a lost or rejected base is noticed before the previous data is deleted", async (t) => {
  const { base, differential, fileOf, restore, root } = await stage(t);
  renameSync(`${root}/source`, `${root}/volume/data`);
  rmSync(fileOf(base, "data/000000"));
  const tight = { beside: "uid", previousData: "Delete", freeSpace: async () => 135 << 20 };
  await t.rejects(restore(tight), { message: /a-1\/data\/000000 is missing/ });
  rmSync(fileOf(differential, "base"));
  writeFileSync(fileOf(base, "rejected"), "");
  await t.rejects(restore(tight), { message: /is rejected/ });
  t.ok(existsSync(`${root}/volume/data/t.ibd`));
});

t.test("a mark of the base applies to the differential", async (t) => {
  const { base, differential, list, store } = await stage(t);
  await markBackup(store, { location: base.folder, level: "doubtful", cause: "X" }, signal);
  t.strictSame(await admitBackup(store, differential.folder, signal), {
    level: "doubtful",
    cause: "its base is doubtful: X",
  });
  await markBackup(store, { location: differential.folder, level: "doubtful", cause: "Y" }, signal);
  await markBackup(store, { location: base.folder, level: "rejected", cause: "Z" }, signal);
  t.match(await readDistrust(store, differential.folder, signal), { level: "rejected" });
  await t.rejects(admitBackup(store, differential.folder, signal), {
    message: `rename ${base.folder}/rejected to`,
  });
  t.strictSame((await list()).map(({ state }) => state), ["rejected", "rejected"]);
});

t.test("a lost link to the base is listed, and does not hide the base's rejection", async (t) => {
  const { base, differential, fileOf, list, restore } = await stage(t);
  rmSync(fileOf(differential, "base"));
  t.match((await list()).at(-1), { state: "incomplete", problem: '{"name":"a-1"}' });
  writeFileSync(fileOf(base, "rejected"), "");
  await t.rejects(restore(), { message: /is rejected/ });
});

t.test("backup list needs no key to see that a base is gone", async (t) => {
  const { base, fileOf, reader } = await stage(t, KEY);
  rmSync(fileOf(base, ""), { recursive: true });
  const { clusters } = await readBackupInventory({ ...reader, keys: [] }, signal);
  t.match(clusters[0]?.backups, [{ state: "incomplete", window: undefined }]);
});

t.test("backup list and backup extract read a differential, also under another prefix", async (t) => {
  const { fixture, reader, root } = await stage(t, KEY);
  renameSync(`${root}/storage`, `${root}/moved`);
  await fixture.objects.put("x", { data: Buffer.of(), sha256: "" }, signal);
  renameSync(`${root}/moved`, `${root}/storage/copy`);
  for (const keys of [reader.keys, []]) {
    t.match(
      formatBackupInventory(await readBackupInventory({ ...reader, keys }, signal)),
      `a differential backup, which needs copy/${ROOT}/backups/a-1`,
    );
  }
  const request = { location: `copy/${ROOT}/backups/b-1`, until: "", replaySettings: [] };
  await extractBackup({ ...reader, ...request, output: `${root}/out` }, signal);
  t.strictSame(contentOf(`${root}/out/data`), contentOf(fixture.source));
});

t.test("backup remove keeps a base that a complete or running differential needs", async (t) => {
  const { base, differential, fileOf, job } = await stage(t, KEY);
  const withoutKey = { ...job, encryptionDirectory: "/nowhere" };
  const remove = (name: string) =>
    removeBackup({ ...withoutKey, path: `${ROOT}/backups/${name}` }, signal);
  await t.rejects(remove("a"), { message: `the differential backup ${differential.folder} needs` });
  rmSync(fileOf(differential, "manifest.json"));
  await withHold({ ...job, path: base.folder, podUid: "p" }, async () => {
    await t.rejects(remove("a"), { message: /kept until a restore or a differential/ });
  });
  t.ok(existsSync(fileOf(base, "manifest.json")));
  await remove("a");
  t.notOk(existsSync(fileOf(base, "hashes/000000")), "a dead attempt keeps nothing");
});

t.test("backup remove keeps a trusted backup while no newer one is", async (t) => {
  const faults = {
    "a mark by hand": (folder: string) => writeFileSync(`${folder}/doubtful`, ""),
    "a lost base": (folder: string) => rmSync(folder, { recursive: true }),
  };
  for (const [name, fault] of Object.entries(faults)) {
    await t.test(name, async (t) => {
      const { base, differential, fileOf, fixture, job } = await stage(t);
      const remove = (name: string) =>
        removeBackup({ ...job, path: `${ROOT}/backups/${name}` }, signal);
      const [oldest, older] = [await fixture.store("0"), await fixture.store("1")];
      fault(fileOf(base, ""));
      await remove("0");
      await t.rejects(remove("1"), { message: `such as ${differential.folder}, are rejected or` });
      t.strictSame([oldest, older].map((one) => existsSync(fileOf(one, "manifest.json"))), [
        false,
        true,
      ]);
      await fixture.store("c");
      await t.resolves(remove("1"), "after a new backup");
    });
  }
});

t.test("the archive's check reports the differentials of a rejected base", async (t) => {
  const { base, differential, fileOf, store } = await stage(t);
  await syncBackupCatalog({ store, root: ROOT, key: undefined }, signal);
  writeFileSync(fileOf(base, "rejected"), "");
  const state = await readStoredState({ store, root: ROOT, epoch: "e-0" }, signal);
  t.strictSame(
    [...classifyBackups({ ...state, keys: [], knownGaps: [] }).causes],
    [[
      differential.folder,
      `the backup ${base.folder}, which is the base of ${differential.folder}, is rejected`,
    ]],
  );
});

t.test("the archive's check reports a truncated manifest, also for the differential", async (t) => {
  const { base, differential, fileOf, store } = await stage(t);
  await syncBackupCatalog({ store, root: ROOT, key: undefined }, signal);
  writeFileSync(fileOf(base, "manifest.json"), "");
  const state = await readStoredState({ store, root: ROOT, epoch: "e-0" }, signal);
  const { causes } = classifyBackups({ ...state, keys: [], knownGaps: [] });
  t.match(causes.get(base.folder), /a-1 has lost objects/);
  t.match(causes.get(differential.folder), /base of \S+b-1, has lost objects/);
});

t.test("a Job takes a full backup whenever the base is in doubt", async (t) => {
  type Staged = Awaited<ReturnType<typeof stage>>;
  const rows: [string, (staged: Staged) => unknown, RegExp | undefined][] = [
    ["no doubt", () => {}, undefined],
    ["another member", () => ({ instance: "main-2" }), /is of main-1/],
    ["another version", () => ({ serverVersion: "9.7.5" }), /MySQL 9\.7\.4/],
    ["another history", () => ({ epoch: "e-1" }), /new transaction history/],
    ["another key", () => ({ key: deriveEncryptionKey("k".repeat(32)) }), /key has changed/],
    ["no key", () => ({ key: undefined }), /key has changed/],
    ["another Cluster", () => ({ folder: "db.main.99999999/backups/c-1" }), /another Cluster/],
    [
      "lost hashes",
      ({ base, fileOf }) => rmSync(fileOf(base, "hashes/000000")),
      /hashes are unusable/,
    ],
    [
      "changed hashes",
      ({ base, fileOf }) => writeFileSync(fileOf(base, "hashes/000000"), "x"),
      /hashes are unusable/,
    ],
    ["a mark", ({ base, fileOf }) => writeFileSync(fileOf(base, "doubtful"), ""), /is doubtful/],
    ["a large differential", async ({ base, fixture }) => {
      writeFileSync(`${fixture.source}/t.ibd`, randomBytes(300 * PAGE), { flag: "r+" });
      await fixture.store("c", base);
    }, /over half/],
  ];
  for (const [name, change, because] of rows) {
    await t.test(name, async (t) => {
      const staged = await stage(t, KEY);
      const changes = await change(staged) as object;
      const { base, fixture: { key }, store } = staged;
      const location = { store, key, folder: `${ROOT}/backups/d-1`, ...changes };
      const opened = await openBase(base.folder, location, signal);
      const copy = { ...base.manifest, ...changes };
      const cause = "because" in opened
        ? opened
        : await findDoubtAboutBase(opened, { ...location, copy }, signal);
      t.match(cause?.because, because);
      t.equal(cause?.isBaseDamaged, undefined);
    });
  }
  const { base, store } = await stage(t);
  const encrypted = { store, folder: base.folder, key: deriveEncryptionKey(KEY) };
  t.match(await openBase(base.folder, encrypted, signal), { because: /key has changed/ });
});
