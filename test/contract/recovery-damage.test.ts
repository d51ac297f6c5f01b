// A restore is either exact or refused, whatever has happened to the archive: an object deleted,
// truncated or swapped with another, a gap after a cloned member became primary, other keys, or an
// ended history.

import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import t from "tap";
import { prepareRecovery } from "../../src/backup/archive/open-recovery.ts";
import { restoreBackup } from "../../src/backup/restore.ts";
import { describeError } from "../../src/base/errors.ts";
import { sha256 } from "../../src/base/hash.ts";
import { deriveEncryptionKey } from "../../src/base/seal.ts";
import { safety } from "../safety.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { HISTORY, Recovery, releasedPrograms, ROOT, write } from "./recovery-stage.ts";

t.setTimeout(1_200_000);
const signal = AbortSignal.timeout(1_100_000);
const ARCHIVE_KEY = "the key of the archive, 32 characters or more";
const LIMIT = /The last restorable time with this backup is (\S+)/;

function filesBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile()).map(({ name, parentPath }) => `${parentPath}/${name}`)
    .sort();
}

/** Calls `check` under each single damage, and repairs it afterwards. */
async function withEachDamage(files: string[], check: (damage: string) => Promise<void>) {
  const original = new Map(files.map((file) => [file, readFileSync(file)]));
  const bytesOf = (file: string) => original.get(file)!;
  for (const [index, file] of files.entries()) {
    rmSync(file);
    await check(`${file} deleted`);
    for (const length of [0, bytesOf(file).length >> 1, bytesOf(file).length - 1]) {
      writeFileSync(file, bytesOf(file).subarray(0, length));
      await check(`${file} truncated to ${length}`);
    }
    for (const other of files.slice(index + 1)) {
      writeFileSync(file, bytesOf(other));
      writeFileSync(other, bytesOf(file));
      await check(`${file} swapped with ${other}`);
      writeFileSync(other, bytesOf(other));
    }
    writeFileSync(file, bytesOf(file));
  }
}

t.test("a restore from a damaged archive is exact or refused", async (t) => {
  const stage = await openStage(t, 14_420);
  await stage.formCluster([4101]);
  const first = stage.server(4101);
  const folder = t.testdir({ relay: {} });
  const recovery = new Recovery(`${folder}/current`, 14_430);
  const released = new Recovery(
    `${folder}/old`,
    14_430,
    await releasedPrograms(`${folder}/source`),
  );
  const store = `${recovery.place.backupsDirectory}/${ROOT}`;
  await first.query("CREATE DATABASE shop");
  await first.query("CREATE TABLE shop.t (id INT PRIMARY KEY)");
  await first.query("FLUSH BINARY LOGS");
  await Promise.all([recovery.archive(first), released.archive(first)]);
  const path = await recovery.backUp(first);
  cpSync(`${store}/backups`, `${released.place.backupsDirectory}/${ROOT}/backups`, {
    recursive: true,
  });
  await write(first, "DO 0");
  // The same writes in each log give chunks with the same names, which only their content tells apart.
  const rows = [];
  for (let id = 1; id <= 6; id++) {
    if (id % 2 === 1) await first.query("FLUSH BINARY LOGS");
    rows.push(await write(first, `INSERT INTO shop.t VALUES (${id})`));
    await Promise.all([recovery.archive(first), released.archive(first)]);
  }
  const [one, , three, four, , six] = rows;

  /** The server gets nothing but these: the logs' bytes, and the set that it must reach. */
  const prepare = async (until: string, more = {}) => {
    const fileOf = (number: number) => `${folder}/relay/${number}`;
    const options = { ...recovery.place, path, until, fileOf, ...more };
    const { count, target, time } = await prepareRecovery(options, signal);
    const logs = Array.from({ length: count }, (_, at) => sha256(readFileSync(fileOf(at + 1))));
    return { result: JSON.stringify({ target: String(target), logs }), time };
  };
  const outcome = (until: string, more = {}) =>
    prepare(until, more).then(
      ({ result }) => result,
      (error) => `refused: ${describeError(error)}`,
    );

  await t.test(
    safety("deleting, truncating or swapping archive objects never gives a wrong restore"),
    async (t) => {
      const targets = [one!.after, three!.after, four!.gtid, six!.after, "latest"];
      const exact = new Map<string, string>();
      for (const until of targets) exact.set(until, (await prepare(until)).result);
      t.equal(new Set(exact.values()).size, 3, "the targets are after rows 1, 3 and 6");
      const wrong: string[] = [];
      const counts = { exact: 0, refused: 0 };
      const limits = new Map<string, string>();
      const files = filesBelow(store).filter((file) => !/\/backups\/.*\/data\//.test(file));
      await withEachDamage(files, async (damage) => {
        for (const until of targets) {
          const seen = await outcome(until);
          const isRefused = seen.startsWith("refused: ");
          counts[isRefused ? "refused" : "exact"]++;
          if (!isRefused && seen !== exact.get(until)) wrong.push(`${damage}, until ${until}`);
          const limit = until === "latest" ? LIMIT.exec(seen)?.[1] : undefined;
          if (limit === undefined) continue;
          const atLimit = await outcome(limit);
          if (atLimit !== (limits.get(limit) ?? atLimit)) wrong.push(`${damage}, until ${limit}`);
          limits.set(limit, atLimit);
        }
      });
      t.strictSame(wrong, [], `${files.length} objects: ${JSON.stringify(counts)}`);
      t.ok(counts.refused > 100 && counts.exact > 100, "both outcomes occur");
      t.ok(limits.size >= 6, "refusals name the last restorable time");
      for (const [limit, seen] of limits) t.equal(seen, await outcome(limit), `${limit} is exact`);
    },
  );

  await t.test(
    safety("a backup with a deleted, truncated or swapped chunk is refused"),
    async (t) => {
      const volumeDirectory = `${folder}/volume`;
      const accepted: string[] = [];
      const chunks = filesBelow(`${store}/backups`).filter((file) => /\/data\/\d+$/.test(file));
      // The first and the last, which is shorter: each try unpacks the whole backup.
      await withEachDamage([chunks[0]!, chunks.at(-1)!], async (damage) => {
        rmSync(volumeDirectory, { recursive: true, force: true });
        await restoreBackup({ ...recovery.place, path, volumeDirectory, until: "" }, signal)
          .then(() => accepted.push(damage), () => {});
      });
      t.strictSame(accepted, []);
    },
  );

  await t.test(safety("an archive of 0.2.0 with a missing chunk is refused"), async (t) => {
    const chunks = filesBelow(released.place.backupsDirectory).filter((f) => /\d{12}$/.test(f));
    const exact = await outcome("latest");
    t.equal(await outcome("latest", released.place), exact);
    // Nothing in that format records the last chunk of an open log. The first log is all in the backup.
    for (
      const file of chunks.filter((file) => !file.includes(chunks[0]!.slice(0, -26))).slice(0, -1)
    ) {
      const bytes = readFileSync(file);
      rmSync(file);
      t.match(await outcome("latest", released.place), /^refused: .* lacks its bytes/, file);
      writeFileSync(file, bytes);
    }
  });

  await t.test("an archive can be encrypted with another key than its backup", async (t) => {
    const seven = await write(first, "INSERT INTO shop.t VALUES (7)");
    await recovery.archive(first, { key: deriveEncryptionKey(ARCHIVE_KEY) });
    t.match(await outcome(seven.after), /^refused: .*until.encryptionKeySecret/);
    const archiveKeyDirectory = `${folder}/archive-key`;
    mkdirSync(archiveKeyDirectory);
    writeFileSync(`${archiveKeyDirectory}/key`, "a newer key, also of 32 characters or more");
    writeFileSync(`${archiveKeyDirectory}/former`, `${ARCHIVE_KEY}\n`);
    const end = seven.gtid.split(":")[1];
    t.match(await outcome(seven.after, { archiveKeyDirectory }), `:1-${end}`);
    // As the backup's key: it must not be taken for that of the unencrypted logs.
    cpSync(archiveKeyDirectory, recovery.place.encryptionDirectory, { recursive: true });
    t.match(await outcome(seven.after), `:1-${end}`);
  });

  await t.test(
    safety("the target latest is refused if a Restore has ended the backup's history"),
    async (t) => {
      const { result, time } = await prepare("latest");
      const history = { bootstrap: { ...HISTORY.bootstrap, groupName: "bbbbbbbb-1111" } };
      await write(first, "DO 0");
      await recovery.archive(first, { history });
      const refusal = await outcome("latest");
      t.match(refusal, /^refused: .*a Restore, .* ended this backup's history/);
      const limit = LIMIT.exec(refusal)?.[1] ?? "";
      t.equal(Date.parse(limit), time);
      t.equal(await outcome(limit), result, "the time that it names gives all of that history");
      rmSync(`${store}/logs/bbbbbbbb-0`, { recursive: true });
    },
  );

  await t.test(
    safety("the target latest is refused if the Cluster was recreated after the backup"),
    async (t) => {
      const { result } = await prepare("latest");
      await write(first, "DO 0");
      await recovery.archive(first, { root: "db.main.99999999" });
      const refusal = await outcome("latest");
      t.match(refusal, /^refused: .*the re-creation of the Cluster ended this backup's history/);
      t.equal(await outcome(LIMIT.exec(refusal)?.[1] ?? ""), result);
      rmSync(`${recovery.place.backupsDirectory}/db.main.99999999`, { recursive: true });
    },
  );

  await t.test(
    safety("targets after an archive gap caused by a cloned primary are refused"),
    async (t) => {
      const idle = await write(first, "DO 0");
      await Promise.all([recovery.archive(first), released.archive(first)]);
      const before = await outcome(idle.after);
      // The storage is away from here until the clone is the primary.
      await first.query("INSERT INTO shop.t VALUES (8)");
      const second = await stage.start(4102);
      await stage.shell(
        4101,
        "cluster",
        "add-instance",
        "127.0.0.1:4102",
        "--recoveryMethod=clone",
      );
      await stage.shell(4101, "cluster", "set-primary-instance", "127.0.0.1:4102");
      const nine = await write(second, "INSERT INTO shop.t VALUES (9)");
      const [reported] = await Promise.all([recovery.archive(second), released.archive(second)]);
      t.match(
        reported,
        { lacksBackup: true, window: { earliest: undefined } },
        "the agent reports the gap",
      );
      for (const until of [nine.after, nine.gtid, "latest"]) {
        t.match(await outcome(until), /^refused: .*the archive has a gap.*last restorable time/);
        t.match(await outcome(until, released.place), /^refused: .*gap/, "in the old format too");
      }
      t.notMatch(before, /^refused/);
      t.equal(await outcome(idle.after), before, "a time before the gap is still restored");
    },
  );
});
