// Rejected, doubtful and changed backups in a folder, against every reader of the storage.

import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import t, { type Test } from "tap";
import { OldestUsableBackupFinder } from "../../../src/agent/tasks/archive/archive-window.ts";
import { RESTORED_BACKUP_INFO_FILE } from "../../../src/api/agent/pod-paths.ts";
import { classifyBackups, readStoredState } from "../../../src/archive/check.ts";
import { readDistrust } from "../../../src/archive/distrust.ts";
import { addBackupToCatalog } from "../../../src/backup/catalog.ts";
import { loadDump } from "../../../src/backup/dump/load-dump.ts";
import { encodeManifest, type Manifest } from "../../../src/backup/manifest.ts";
import { markBackup } from "../../../src/backup/mark.ts";
import { uploadDataDirectory } from "../../../src/backup/pack.ts";
import { chooseBackup } from "../../../src/backup/archive/choose-backup.ts";
import { prepareRecovery } from "../../../src/backup/archive/open-recovery.ts";
import { pruneArchivedLogs } from "../../../src/backup/archive/prune.ts";
import { removeBackup } from "../../../src/backup/remove.ts";
import { restoreBackup } from "../../../src/backup/restore.ts";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { Secret } from "../../../src/base/secret.ts";
import { runOfflineBackupCommand } from "../../../src/commands/backup/offline.ts";
import { type OfflineBackupCommand, parseCommandLine } from "../../../src/commands/config.ts";
import { backupCatalogKey } from "../../../src/api/backup/log-archive.ts";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { listObjectKeys, toUploadBody } from "../../../src/objectstore/object-store.ts";
import { putJsonObject } from "../../../src/objectstore/records.ts";
import { UUID } from "./binlog-builder.ts";

const signal = new AbortController().signal;
const root = "db.main.0a1b2c3d";
const epoch = "e-0";
const [OLD, NEW] = [`${root}/backups/old-a`, `${root}/backups/new-a`];
const DUMP = "main-shop.20260104050607.sql.gz";
const cause = "main-1 differs";
const DOUBT = "the backup is doubtful, because main-1 differs";
const REFUSAL = { message: /the backup is rejected, because main-1 differs\. Use another backup/ };
const timeOf = (day: number) => `2026-01-0${day}T00:00:00Z`;

/** Two backups and a dump. The archive ends at transaction 10, and has lost the content of its logs. */
async function stage(t: Test, lastOfOld = 10) {
  const home = t.testdir({ store: {}, source: { "a.ibd": "rows" }, volume: {} });
  const store = new FolderStore(`${home}/store`);
  for (const [folder, day, last] of [[OLD, 1, lastOfOld], [NEW, 2, 10]] as const) {
    const manifest: Manifest = {
      ...{ format: 1, madeBy: "", cluster: "", backup: "", instance: "", serverVersion: "9.7.4" },
      ...{ epoch, donorChecked: true, gtidExecuted: `${UUID}:1-${last}` },
      ...{ copiedAt: timeOf(day), completedAt: timeOf(day) },
      ...await uploadDataDirectory(`${home}/source`, { store, folder }, signal),
    };
    await store.put(
      `${folder}/manifest.json`,
      toUploadBody(await encodeManifest(manifest)),
      signal,
    );
    await addBackupToCatalog({ store, key: undefined }, { folder, manifest }, signal);
  }
  await store.put(DUMP, toUploadBody(gzipSync("DO 1;\n-- Dump completed on 2026-01-04\n")), signal);
  const put = (key: string, record: object) =>
    putJsonObject(store, { key: `${root}/logs/${key}`, record }, signal);
  for (const last of [9, 10]) {
    const id = `${epoch}/${10 + last}-aa.${last}`;
    const gtids = `${UUID}:1-${last}`;
    await put(`${id}/begin.json`, { format: 1, previous: `${UUID}:1-${last - 1}`, log: id });
    await put(`${id}/end.json`, { after: gtids, bytes: 500 });
    await put(`${epoch}/alive`, { until: timeOf(3), gtids, log: id, bytes: 500 });
  }
  const options = {
    storage: { persistentVolumeClaim: { claimName: "backups" } },
    keysDirectory: `${home}/none`,
    encryptionDirectory: `${home}/none`,
    backupsDirectory: `${home}/store`,
    volumeDirectory: `${home}/volume`,
    env: {},
    clock,
    log,
  };
  const run = (...given: string[]) => {
    const args = ["backup", ...given, `--folder=${home}/store`];
    const command = parseCommandLine({ args, env: {}, readFile: () => undefined });
    return runOfflineBackupCommand(command as OfflineBackupCommand, { clock, log }, signal);
  };
  let outputs = 0;
  return {
    home,
    options,
    run,
    store,
    mark: (location: string, level: "rejected" | "doubtful") =>
      markBackup(store, { cause, level, location }, signal),
    choose: () => chooseBackup({ ...options, path: root, until: "latest" }, signal),
    extract: (location: string) =>
      run("extract", `--location=${location}`, `--output=${home}/out-${outputs++}`),
  };
}

t.test("an undo gets a trusted backup that has none of its transactions", async (t) => {
  const { mark, options, store } = await stage(t);
  // An earlier primary wrote the higher numbers.
  const [early, late] = [`${UUID}:1000001`, `${UUID}:1000002`];
  const backups = [[OLD, 1, early], [NEW, 2, `${early}-1000002`]] as const;
  for (const [folder, day, gtids] of backups) {
    const record = { epoch, until: timeOf(day), gtids: `${UUID}:1-9,${gtids}` };
    await putJsonObject(store, { key: backupCatalogKey(folder), record }, signal);
  }
  const until = `${UUID}:10`;
  const choose = (...more: string[]): Promise<string> =>
    chooseBackup({ ...options, path: root, until, gtids: [until, ...more].join() }, signal);
  await t.rejects(choose(early, late), {
    message: `no backup precedes ${early}; the oldest backup is from ${timeOf(1)}. Leave those`,
  });
  await mark(OLD, "doubtful");
  await t.rejects(choose(late), { message: /no backup .* is usable.*old-a: .* is doubtful/ });
});

const CHOICES = [
  // the older backup, the newer one, whether the older reaches the target, the choice, the window's first day
  ["trusted", "trusted", true, NEW, 1],
  ["trusted", "rejected", true, OLD, 1],
  ["trusted", "doubtful", true, OLD, 1],
  ["trusted", "doubtful", false, NEW, 1],
  ["trusted", "rejected", false, /lacks its bytes/, 1],
  ["doubtful", "doubtful", true, NEW, 1],
  ["doubtful", "rejected", true, OLD, 1],
  ["rejected", "doubtful", true, NEW, 2],
  ["rejected", "rejected", true, /no backup .* is usable.* is rejected/, undefined],
] as const;

for (const [older, newer, reaches, chosen, day] of CHOICES) {
  t.test(`a ${older} backup, ${reaches ? "no" : "a"} gap, then a ${newer} backup`, async (t) => {
    const { choose, mark, store } = await stage(t, reaches ? 10 : 8);
    if (older !== "trusted") await mark(OLD, older);
    if (newer !== "trusted") await mark(NEW, newer);
    if (typeof chosen === "string") t.equal(await choose(), chosen);
    else await t.rejects(choose(), { message: chosen });
    const start = await new OldestUsableBackupFinder().findOldest(
      { store, root, intervalMs: 1 },
      epoch,
      signal,
    );
    t.equal(start.time, day && timeOf(day));
    const pruned = await pruneArchivedLogs({ store, root, key: undefined, clock, log }, signal);
    t.equal(pruned, reaches ? 1 : 0, "the logs that the older backup needs are kept");
  });
}

t.test("no reader uses a rejected backup or dump", async (t) => {
  const { extract, home, mark, options, run, store } = await stage(t);
  for (const location of [NEW, DUMP]) {
    await mark(location, "rejected");
    await t.rejects(extract(location), REFUSAL);
  }
  const request = { ...options, path: NEW, until: "" };
  await t.rejects(restoreBackup(request, signal), { ...REFUSAL, code: "TERMINAL" });
  t.strictSame(readdirSync(`${home}/volume`), []);
  await t.rejects(prepareRecovery(request, signal), REFUSAL);
  const login = { user: "root", password: new Secret("") };
  await t.rejects(loadDump({ ...options, path: DUMP, login, members: [] }, signal), REFUSAL);
  const { backups } = await readStoredState({ store, root, epoch }, signal);
  t.strictSame(backups.map(({ folder }) => folder), [OLD]);
  t.match(
    await run("list"),
    /new-a .* rejected +- +\[1\]\n\[1\] the backup is rejected[^]*\.gz .* is rejected/,
  );
  renameSync(`${home}/store/${NEW}/rejected`, `${home}/store/${NEW}/doubtful`);
  t.match(await extract(NEW), DOUBT, "the advice in the refusal works");
});

t.test("every reader reports a doubt", async (t) => {
  const { extract, home, mark, options, run } = await stage(t);
  for (const location of [NEW, DUMP]) {
    await mark(location, "doubtful");
    t.match(await extract(location), `Warning:  ${DOUBT}`);
  }
  await restoreBackup({ ...options, path: NEW, until: "" }, signal);
  t.match(readFileSync(`${home}/volume/${RESTORED_BACKUP_INFO_FILE}`, "utf8"), DOUBT);
  for (const until of ["", "latest"]) {
    t.equal((await prepareRecovery({ ...options, path: NEW, until }, signal)).warning, DOUBT);
  }
  t.match(
    await run("list"),
    /old-a .* complete .*\n.*new-a .* doubtful +2026-01-03[^]*\.gz .* is doubtful/,
  );
});

t.test("a mark is never overwritten, counts without content, and is removed with its backup", async (t) => {
  const { home, mark, options, store } = await stage(t);
  writeFileSync(`${home}/store/${NEW}/rejected`, "");
  await mark(NEW, "rejected");
  await mark(NEW, "doubtful");
  t.strictSame(await readDistrust(store, NEW, signal), {
    level: "rejected",
    cause: "the storage has that mark",
  });
  await mark(DUMP, "rejected");
  for (const [path, location] of [[DUMP, DUMP], [`${root}/backups/new`, NEW]] as const) {
    await removeBackup({ ...options, path }, signal);
    await mark(location, "rejected");
    t.strictSame(await listObjectKeys(store, path, signal), []);
  }
  t.ok(existsSync(`${home}/store/${OLD}/manifest.json`));
});

t.test("a mark that the storage does not keep is an error", async (t) => {
  const { mark, store } = await stage(t);
  store.put = () => Promise.resolve();
  await t.rejects(mark(NEW, "rejected"), { message: /accepted .* but does not have it/ });
});

const CHANGED = /new-a\/data\/000000 is damaged: its SHA-256 differs/;

/** Changes a byte of the backup's chunk, and returns a function that puts it back. */
function changeChunk(home: string, folder: string): () => void {
  const file = `${home}/store/${folder}/data/000000`;
  const original = readFileSync(file);
  writeFileSync(file, Buffer.from(original).fill(original[12]! ^ 1, 12, 13));
  return () => writeFileSync(file, original);
}

t.test("every reader avoids a chunk that a restore has found changed", async (t) => {
  const { choose, home, options, run, store } = await stage(t);
  const causes = async () => {
    const state = await readStoredState({ store, root, epoch }, signal);
    return classifyBackups({ ...state, keys: [], knownGaps: [] }).causes;
  };
  const key = `${root}/logs/${epoch}/check`;
  const check = { next: timeOf(9), inputs: "same", usable: [OLD, NEW], damaged: {}, absent: [] };
  await putJsonObject(store, { key, record: check }, signal);
  const putBack = changeChunk(home, NEW);
  t.equal(await choose(), NEW, "the sizes do not show the change");

  const request = { ...options, path: root, until: "latest" };
  await t.rejects(restoreBackup(request, signal), { message: CHANGED });
  t.equal(await choose(), OLD);
  t.match((await causes()).get(NEW), CHANGED);
  t.strictSame(JSON.parse(readFileSync(`${home}/store/${key}`, "utf8")), { ...check, inputs: "" });
  t.match(await run("list"), /old-a .* complete .*\n.*new-a .* incomplete [^]* is damaged/);
  await restoreBackup(request, signal);
  t.match(readFileSync(`${home}/volume/${RESTORED_BACKUP_INFO_FILE}`, "utf8"), OLD);

  const putBackOld = changeChunk(home, OLD);
  await t.rejects(restoreBackup({ ...request, path: OLD }, signal), { message: /is damaged/ });
  await t.rejects(choose(), { message: /no backup before the target is usable.* is damaged/ });

  putBack();
  putBackOld();
  t.equal(await choose(), NEW, "the marks do not count once the chunks are right");
  t.strictSame([...await causes()], []);
  await removeBackup({ ...options, path: `${root}/backups/new` }, signal);
  t.strictSame(await listObjectKeys(store, NEW, signal), []);
});

t.test("a restore that cannot write the mark still reports the changed chunk", async (t) => {
  const { home, options } = await stage(t);
  changeChunk(home, NEW);
  writeFileSync(`${home}/store/${NEW}/changed`, "a file in place of the marks' folder");
  await t.rejects(restoreBackup({ ...options, path: NEW, until: "" }, signal), {
    message: CHANGED,
  });
});
