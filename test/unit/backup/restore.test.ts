// `backup restore` on a real folder: what it refuses, and when it deletes the previous data.

import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import fs from "node:fs/promises";
import t, { type Test } from "tap";
import { parseDamageError } from "../../../src/api/backup/damage.ts";
import { manifestObjectKey } from "../../../src/api/backup/log-archive.ts";
import { encodeManifest, type Manifest } from "../../../src/backup/manifest.ts";
import { uploadDataDirectory } from "../../../src/backup/pack.ts";
import { describeWhyServerCannotOpenBackup } from "../../../src/backup/preflight.ts";
import { restoreBackup, type RestoreOptions } from "../../../src/backup/restore.ts";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { describeError } from "../../../src/base/errors.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { toUploadBody } from "../../../src/objectstore/object-store.ts";
import { deriveEncryptionKey } from "../../../src/base/seal.ts";

const signal = new AbortController().signal;
const PATH = "db.main.0a1b2c3d/backups/x";
const TIME = "2026-01-02T03:04:05Z";
const MIB = 1 << 20;
const TARGET = { version: "9.7.4", optionFile: "[mysqld]\n" };
const DELETE = { beside: "uid", previousData: "Delete", target: TARGET } as const;

/** A stored backup, and a volume with 1 MiB of previous data. */
async function stage(t: Test) {
  const root = t.testdir({
    source: { "new.ibd": "rows" },
    storage: {},
    volume: { data: { "old.ibd": "x".repeat(MIB) } },
  });
  const store = new FolderStore(`${root}/storage`);
  const manifest: Manifest = {
    format: 1,
    madeBy: "0.1.0",
    cluster: "db/main",
    backup: "nightly",
    instance: "main-1",
    serverVersion: "9.7.4",
    lowerCaseTableNames: 0,
    innodbPageSize: 16_384,
    gtidExecuted: "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-5",
    copiedAt: TIME,
    completedAt: TIME,
    ...await uploadDataDirectory(`${root}/source`, { store, folder: PATH }, signal),
  };
  await store.put(manifestObjectKey(PATH), toUploadBody(await encodeManifest(manifest)), signal);
  const reports: boolean[] = [];
  let free = (): number => Infinity;
  const limitFreeSpace = (limit: () => number) => free = limit;
  const has = (path: string): boolean => existsSync(`${root}/volume/${path}`);
  const restore = (more: Partial<RestoreOptions> = {}): Promise<void> =>
    restoreBackup({
      storage: { persistentVolumeClaim: { claimName: "backups" } },
      keysDirectory: `${root}/none`,
      backupsDirectory: `${root}/storage`,
      encryptionDirectory: `${root}/none`,
      volumeDirectory: `${root}/volume`,
      path: PATH,
      until: "",
      env: {},
      clock,
      log,
      reportDeletion: async () => void reports.push(has("data/old.ibd")),
      freeSpace: async () => free(),
      ...more,
    }, signal);
  return { has, limitFreeSpace, reports, restore, root };
}

/** A restore needs 128 MiB beside the backup, so this is enough only without the previous data. */
const TIGHT = 127.5 * MIB;

t.test("with space for both copies, the previous data stays and the backup is staged beside it", async (t) => {
  const { has, reports, restore } = await stage(t);
  await restore(DELETE);
  const paths = ["data/old.ibd", "data.replaying/new.ibd", "data.restored"];
  t.strictSame(paths.map(has), [true, true, false]);
  t.strictSame(reports, []);
});

t.test("without space for both copies, the deletion is reported first, and again by every retry", async (t) => {
  const { limitFreeSpace, has, reports, restore } = await stage(t);
  limitFreeSpace(() => TIGHT);
  await restore(DELETE);
  const paths = ["data", "data.replaying/previous", "data.replaying/new.ibd"];
  t.strictSame(paths.map(has), [false, false, true]);
  await restore(DELETE);
  t.strictSame(reports, [true, false]);
});

t.test("leftovers of a failed attempt do not cause the previous data to be deleted", async (t) => {
  const { limitFreeSpace, has, restore, root } = await stage(t);
  mkdirSync(`${root}/volume/data.replaying`);
  limitFreeSpace(() => has("data.replaying") ? TIGHT : 2 * TIGHT);
  await restore(DELETE);
  t.ok(has("data/old.ibd"));
});

type Fault = {
  readonly name: string;
  readonly error: RegExp;
  readonly options?: Partial<RestoreOptions>;
  readonly damage?: (chunk: string) => void;
  readonly free?: number;
};

const FAULTS: readonly Fault[] = [
  { name: "a missing chunk", damage: (chunk) => rmSync(chunk), error: /000000 is missing/ },
  { name: "a damaged chunk", damage: (chunk) => writeFileSync(chunk, "x"), error: /is damaged/ },
  {
    name: "an older server",
    options: { target: { ...TARGET, version: "8.4" } },
    error: /downgrade/,
  },
  {
    name: "another lower_case_table_names",
    options: { target: { ...TARGET, optionFile: "[mysqld]\nlower_case_table_names = 1\n" } },
    error: /lower_case_table_names=0 and the Cluster has 1/,
  },
  {
    name: "a target that is not archived",
    options: { until: "2099-01-01T00:00:00Z" },
    error: /archive/,
  },
  { name: "a volume that is too small anyway", free: MIB, error: /even without its previous data/ },
];

for (const { name, error, options, damage, free = TIGHT } of FAULTS) {
  t.test(`without space for both copies, ${name} is found before anything is deleted`, async (t) => {
    const { limitFreeSpace, has, reports, restore, root } = await stage(t);
    limitFreeSpace(() => free);
    damage?.(`${root}/storage/${PATH}/data/000000`);
    await t.rejects(restore({ ...DELETE, ...options }), { message: error });
    t.ok(has("data/old.ibd"));
    t.strictSame(reports, []);
  });
}

t.test("the operator recognises the error for each lost or changed object", async (t) => {
  for (const object of ["data/000000", "manifest.json"]) {
    for (const damage of [rmSync, (file: string) => writeFileSync(file, "x")]) {
      for (const free of [TIGHT, Infinity]) {
        const { limitFreeSpace, restore, root } = await stage(t);
        limitFreeSpace(() => free);
        damage(`${root}/storage/${PATH}/${object}`);
        const message = await restore(DELETE).then(() => "", describeError);
        t.equal(parseDamageError(message)?.location, PATH, message);
      }
    }
  }
});

t.test("a member that has started meanwhile keeps its data", async (t) => {
  const { limitFreeSpace, has, restore, root } = await stage(t);
  limitFreeSpace(() => TIGHT);
  const reportDeletion = () => fs.rm(`${root}/volume/data.restoring`, { recursive: true });
  await t.rejects(restore({ ...DELETE, reportDeletion }), { message: /cannot remove/ });
  t.ok(has("data/old.ibd"));
});

t.test("a new Cluster uses only data that was restored for the same request", async (t) => {
  const { has, restore, root } = await stage(t);
  const volume = `${root}/volume`;
  await t.rejects(restore(), { message: /To keep that data, remove spec\.initFrom/ });
  await fs.rename(`${volume}/data`, `${root}/aside`);
  await restore();
  t.match(JSON.parse(readFileSync(`${volume}/restored.json`, "utf8")), { time: TIME });
  await restore({ until: TIME });
  t.strictSame(["data.restored", "data.replaying"].map(has), [false, true], "another target");
  await fs.rename(`${volume}/data.replaying`, `${volume}/data`);
  await t.resolves(restore({ until: TIME }), "the member already has this data");
  await t.rejects(restore(), { message: /not from this restore/ });
});

t.test("describeWhyServerCannotOpenBackup() names an incompatible version or setting", async (t) => {
  const known = { lowerCaseTableNames: 0, innodbPageSize: 16_384 };
  const rows: [from: string, to: string, settings: object, options: string, said?: RegExp][] = [
    ["9.7.5", "9.7.4", known, ""],
    ["8.4.6-commercial", "9.7", known, ""],
    ["9.7.4", "8.4.6", known, "", /downgrade .* spec\.version to 9\.7/],
    ["8.0.45", "9.7.4", known, "", /cannot skip .* runs MySQL 8\.4/],
    ["9.7.4", "9.7.4", known, "innodb_page_size = 16K\nlower_case_table_names = 2"],
    ["9.7.4", "9.7.4", known, 'loose_innodb_page_size = "8k"', /page_size=16384 .* 8192/],
    ["9.7.4", "9.7.4", known, "lower_case_table_names", /names=0 .* has 1/],
    ["9.7.4", "9.7.4", known, "lower_case_table_names = 1\nlower_case_table_names = 0"],
    ["9.7.4", "9.7.4", { lowerCaseTableNames: 1 }, "", /names=1 .* has 0/],
    ["9.7.4", "9.7.4", {}, "lower_case_table_names = 1"],
  ];
  for (const [serverVersion, version, settings, options, said] of rows) {
    const target = { version, optionFile: `[mysqld]\n${options}\n` };
    const seen = describeWhyServerCannotOpenBackup({ serverVersion, ...settings }, target);
    t.match(seen ?? "fits", said ?? /^fits$/, `${serverVersion} to ${version} ${options}`);
  }
});

t.test("a backup is read with a former key of its Secret", async (t) => {
  const { has, restore, root } = await stage(t);
  const [former, current] = ["f", "c"].map((letter) => letter.repeat(32)) as [string, string];
  const key = deriveEncryptionKey(former);
  const store = new FolderStore(`${root}/storage`);
  const plain = JSON.parse(readFileSync(`${root}/storage/${manifestObjectKey(PATH)}`, "utf8"));
  const manifest = {
    ...plain,
    ...await uploadDataDirectory(`${root}/source`, { store, folder: PATH, key }, signal),
  };
  await store.put(
    manifestObjectKey(PATH),
    toUploadBody(await encodeManifest(manifest, key)),
    signal,
  );
  const encryptionDirectory = `${root}/secret`;
  mkdirSync(encryptionDirectory);
  writeFileSync(`${encryptionDirectory}/key`, current);
  await t.rejects(restore({ ...DELETE, encryptionDirectory }), {
    cause: { message: /lacks: add the key/ },
  });
  writeFileSync(`${encryptionDirectory}/former`, former);
  await restore({ ...DELETE, encryptionDirectory });
  t.ok(has("data.replaying/new.ibd"));
});
