// Finds a mistake in a real archive, chooses the backup before it, and replays more logs than fit
// on the volume.

import { execFileSync } from "node:child_process";
import { cpSync, globSync, mkdtempSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import process from "node:process";
import { findChanges } from "../../src/backup/archive/changes.ts";
import { chooseBackup } from "../../src/backup/archive/choose-backup.ts";
import { checkRecoveryTarget } from "../../src/backup/archive/open-recovery.ts";
import t from "tap";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { safety } from "../safety.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { EPOCH, Recovery, ROOT, write } from "./recovery-stage.ts";

const LIMIT = { timeout: 600_000 };
const FREE_BYTES = 64 << 20;
t.setTimeout(LIMIT.timeout);
const signal = AbortSignal.timeout(LIMIT.timeout);

t.test("a mistake is found and undone", LIMIT, async (t) => {
  const stage = await openStage(t, 15_310);
  await stage.formCluster([4101]);
  const member = stage.server(4101);
  // The restored server gets a file system of its own, whose size the test can change.
  const volume = process.env["TMPDIR"] = mkdtempSync(`${tmpdir()}/undo-`);
  execFileSync("mount", ["-t", "tmpfs", "tmpfs", volume]);
  process.once("exit", () => {
    execFileSync("umount", ["--lazy", volume]);
    rmSync(volume, { recursive: true });
  });
  const recovery = new Recovery(volume, 15_320);
  const { place } = recovery;
  const stored = (key: string) => `${place.backupsDirectory}/${key}`;
  const choose = (until: string) => chooseBackup({ ...place, path: ROOT, until }, signal);
  const search = (match = "", since = "1h") =>
    findChanges({
      ...place,
      store: new FolderStore(stored("")),
      keys: [],
      root: ROOT,
      match,
      since,
    }, signal);

  await member.query("CREATE DATABASE shop");
  await member.query("CREATE TABLE shop.wide (id SERIAL, n INT, pad VARCHAR(4000))");
  const early = await write(
    member,
    "INSERT shop.wide (n, pad) SELECT 0, REPEAT('x', 4000) FROM information_schema.COLUMNS LIMIT 500",
  );
  await recovery.archive(member);
  const older = await recovery.backUp(member);
  for (let round = 0; round < 55; round++) {
    await member.query("UPDATE shop.wide SET n = n + 1");
    await member.query("FLUSH LOCAL BINARY LOGS");
  }
  await member.query("CREATE USER app");
  await member.query("ALTER USER app IDENTIFIED BY 'x'");
  const deleted = await write(member, "DELETE FROM shop.wide");
  const newer = await recovery.backUp(member);
  await write(member, "RENAME TABLE shop.wide TO shop.`größe`");
  const dropped = await write(member, "DROP DATABASE shop");
  await recovery.archive(member);

  await t.test("the search lists the statements, transactions and runs", async (t) => {
    const { changes, omitted, problems } = await search();
    t.strictSame(problems, []);
    const updates = changes.slice(0, -3).reduce((sum, { rows }) => sum + rows, 0);
    t.equal(updates, (55 - omitted) * 500);
    t.match(changes.slice(-3), [
      { kind: "DELETE", rows: 500, gtids: deleted.gtid, tables: ["shop.wide"] },
      { tables: ["shop.wide", "shop.größe"] },
      { gtid: dropped.gtid, statement: "DROP DATABASE shop" },
    ]);
    t.equal((await search("SHOP.größe")).changes.length, 2);
    t.equal((await search("", deleted.after)).changes.length, 2);
    t.equal((await search()).beginsLater, true, "the archive is not an hour old");
    t.equal((await search("", deleted.after)).beginsLater, false);
    const args = ["src/main.ts", "backup", "changes", "--folder", stored(""), "--location", older];
    t.match(
      String(execFileSync(process.execPath, args, LIMIT)),
      RegExp(`${deleted.gtid} +shop.wide +DELETE`),
    );
  });

  await t.test(safety("logs of three times the free space are replayed"), LIMIT, async (t) => {
    const { logBytes } = await checkRecoveryTarget(
      { ...place, path: older, until: deleted.gtid },
      signal,
    );
    t.ok(logBytes > 3 * FREE_BYTES, `${logBytes} bytes of logs`);
    const { replay, server } = await recovery.unpack(t, older);
    const { bfree, blocks, bsize } = statfsSync(volume);
    execFileSync("mount", ["-o", `remount,size=${(blocks - bfree) * bsize + FREE_BYTES}`, volume]);
    await replay(deleted.gtid);
    t.equal(Number((await server.query("SELECT SUM(n) n FROM shop.wide"))[0]?.n), 500 * 55);
    t.match(await server.query("SHOW STATUS LIKE 'Innodb_redo_log_enabled'"), [{ Value: "ON" }]);
  });

  await t.test(safety("the newest usable backup before the target is chosen"), async (t) => {
    for (const until of [deleted.gtid, deleted.after]) t.equal(await choose(until), older);
    for (const until of [dropped.gtid, dropped.after, "latest"]) {
      t.equal(await choose(until), newer);
    }
    const both = `${dropped.gtid},${deleted.gtid}`;
    t.equal(
      await chooseBackup({ ...place, path: ROOT, until: dropped.gtid, gtids: both }, signal),
      older,
      "an undo needs a backup from before all of its transactions",
    );
    await t.rejects(choose(early.after), { message: /the oldest backup is from/ });
    await t.rejects(choose("2050-01-01T00:00:00Z"), { message: /archive ends before/ });
    await t.rejects(choose(`${deleted.gtid}999`), { message: /has no transaction/ });
    rmSync(stored(`${newer}/data/000000`));
    t.equal(await choose("latest"), older, "the newer one is damaged");
  });

  await t.test(safety("lost logs and a GTID of two histories are reported"), async (t) => {
    rmSync(globSync(stored(`${ROOT}/logs/${EPOCH}/*.000010/0*`))[0]!);
    t.match((await search()).problems, [/lacks/]);
    await t.rejects(choose(deleted.gtid), { message: /lacks its bytes/ });
    cpSync(stored(`${ROOT}/logs/${EPOCH}`), stored(`${ROOT}/logs/aaaaaaaa-1`), { recursive: true });
    await t.rejects(choose(deleted.gtid), { message: /each have a transaction/ });
  });
});
