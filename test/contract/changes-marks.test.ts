// What a search says about a real undo's writes, a loaded mysqldump file, and changes that
// `undo --apply` refuses.

import { execFile } from "node:child_process";
import { once } from "node:events";
import { promisify } from "node:util";
import t from "tap";
import { ROOT_PASSWORD } from "../../fixtures/mysqld/mod.ts";
import { findServerRoot, programCommand } from "../../fixtures/mysqld/server-root.ts";
import { formatChanges, summarizeSearch } from "../../src/backup/archive/change-table.ts";
import { findChanges } from "../../src/backup/archive/changes.ts";
import { GtidSet } from "../../src/mysql/replication/gtid.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { Recovery, ROOT } from "./recovery-stage.ts";
import { UndoStage } from "./undo-apply/stage.ts";

const timeout = 400_000;
t.setTimeout(timeout);

t.test("the marks of a search", { timeout }, async (t) => {
  const stage = await UndoStage.start(t, 17_960);
  const { primary } = stage;
  const recovery = new Recovery(t.testdir({}), 17_969);
  const store = new FolderStore(recovery.place.backupsDirectory);
  const search = async (match: string, all = false) => {
    await recovery.archive(primary);
    const options = { ...recovery.place, store, keys: [], root: ROOT, since: "1h" };
    return await findChanges({ ...options, match, all }, AbortSignal.timeout(timeout));
  };
  const start = (name: string, ...args: string[]) => {
    const [program = "", ...rest] = programCommand(findServerRoot(), `usr/bin/${name}`);
    const login = ["--no-defaults", "-uroot", `-h${primary.host}`, `-P${primary.port}`];
    const env = { MYSQL_PWD: ROOT_PASSWORD };
    return promisify(execFile)(program, [...rest, ...login, ...args], { timeout, env });
  };
  await stage.clear();
  await recovery.archive(primary);
  await stage.write(
    "CREATE DATABASE shop",
    "USE shop",
    "CREATE TABLE item (id SERIAL, n INT)",
    "CREATE TRIGGER counted BEFORE INSERT ON item FOR EACH ROW SET NEW.n = 1",
    "INSERT item (n) VALUES (1), (2), (3)",
    "CREATE TABLE note (id INT PRIMARY KEY, n INT)",
    "CREATE VIEW names AS TABLE note",
  );

  await t.test("an undo's own writes", { timeout }, async (t) => {
    const inserted = await stage.write("INSERT shop.note VALUES (1, 1), (2, 2)");
    const dropped = await stage.write("DROP TABLE shop.item");
    t.equal((await stage.undo(`${inserted},${dropped}`)).outcome, "Applied");
    const found = await search("", true);
    const text = formatChanges(found);
    t.match(text, /shop.note +DELETE, 2 rows.* \[undo\]\n/);
    t.match(text, /RENAME TABLE .* \[undo\]\n/);
    const mistakes = found.changes.filter(({ isUndo }) => !isUndo).slice(1);
    t.strictSame(mistakes.map(({ gtids }) => gtids), [inserted, dropped]);
    t.notMatch(text, "[copy only]");
    t.strictSame(found.loads, []);
  });

  await t.test(
    "a mysqldump file is one set, without other sessions' writes",
    { timeout },
    async (t) => {
      const { stdout: dump } = await start("mysqldump", "--set-gtid-purged=OFF", "shop");
      await stage.write("CREATE DATABASE app", "CREATE TABLE app.other (id SERIAL)");
      const before = new GtidSet(await stage.executed());
      const load = start("mysql", "--unbuffered", "shop");
      const middle = dump.lastIndexOf("DROP TABLE");
      load.child.stdin?.write(`${dump.slice(0, middle)}SELECT 'halfway';\n`);
      await once(load.child.stdout!, "data");
      const other = new GtidSet(await stage.write("INSERT app.other VALUES ()"));
      load.child.stdin?.end(dump.slice(middle));
      await load;
      const loaded = new GtidSet(await stage.executed()).minus(before).minus(other);
      const found = await search("");
      t.strictSame(found.loads?.map(({ gtids }) => gtids), [String(loaded)]);
      t.match(formatChanges(found), `its ${loaded.size} transactions: ${loaded}`);
      t.notMatch(formatChanges(found), "KEYS");
      t.equal((await search("shop.item")).loads?.length, 1);
      t.strictSame((await search("app.other")).loads, []);
      const { message, outcome } = await stage.undo(String(loaded));
      t.equal(outcome, "Applied", message);
    },
  );

  await t.test("changes that need a copy", { timeout }, async (t) => {
    await stage.write(
      "CREATE TABLE app.t (id INT PRIMARY KEY, a INT, b INT)",
      "INSERT app.t VALUES (1, 1, 1), (2, 2, 2)",
      "ALTER TABLE app.t DROP COLUMN b",
      "XA START 'x'",
      "UPDATE app.t SET a = 3",
      "XA END 'x'",
      "XA PREPARE 'x'",
      "XA COMMIT 'x'",
    );
    t.match(summarizeSearch(await search("app.t")), { canApply: false, needsCopy: true });
    await stage.write("DELETE FROM app.t", "ALTER TABLE app.t ADD INDEX (a)");
    const found = await search("app.t");
    t.strictSame(
      found.changes.map(({ kind, needsCopy }) => `${kind} ${needsCopy}`),
      ["INSERT AlteredLater", "DDL AltersTable", "UPDATE XA", "DELETE undefined"],
    );
    t.match(formatChanges(found), "DROP COLUMN b [copy only]");
    const { archiveEnd, canApply } = summarizeSearch(found);
    t.ok(canApply);
    t.equal(String(new GtidSet(archiveEnd?.gtids)), String(new GtidSet(await stage.executed())));
  });
});

t.test("a secondary's log, whose connection IDs are its appliers'", { timeout }, async (t) => {
  const stage = await UndoStage.start(t, 17_960, { size: 2 });
  const recovery = new Recovery(t.testdir({}), 17_969);
  await stage.clear();
  await stage.write("CREATE DATABASE app", "CREATE TABLE app.t (id SERIAL)");
  await stage.write("DROP TABLE IF EXISTS app.t", "CREATE TABLE app.t (id SERIAL)");
  const before = new GtidSet(await stage.executed());
  const loop = () => stage.write(...Array(100).fill("INSERT app.t VALUES ()"));
  await Promise.all([loop(), loop()]);
  const inserted = new GtidSet(await stage.executed()).minus(before);
  await stage.catchUp();
  await recovery.archive(stage.group.members[1]!);
  const store = new FolderStore(recovery.place.backupsDirectory);
  const options = { ...recovery.place, store, keys: [], root: ROOT, since: "1h" };
  const found = await findChanges({ ...options, match: "app.t" }, AbortSignal.timeout(timeout));
  t.strictSame(
    found.changes.filter(({ kind }) => kind === "INSERT")
      .map(({ gtids, hasSeveralSessions }) => ({ gtids, hasSeveralSessions })),
    [{ gtids: String(inserted), hasSeveralSessions: true }],
  );
  t.strictSame(found.loads, []);
});

t.test("a load whose end was archived from the next primary's log", { timeout }, async (t) => {
  const stage = await UndoStage.start(t, 17_960, { size: 2 });
  const recovery = new Recovery(t.testdir({}), 17_969);
  const store = new FolderStore(recovery.place.backupsDirectory);
  const options = { ...recovery.place, store, keys: [], root: ROOT, since: "1h" };
  const search = (changes = {}) =>
    findChanges({ ...options, match: "app.t", ...changes }, AbortSignal.timeout(timeout));
  await stage.clear();
  await stage.write("CREATE DATABASE app", "CREATE TABLE app.t (id SERIAL)");
  const head = await stage.write("DROP TABLE IF EXISTS app.t", "CREATE TABLE app.t (id SERIAL)");
  await recovery.archive(stage.primary);
  t.notMatch(formatChanges(await search()), "may lack the end");

  const tail = await stage.write("INSERT app.t VALUES ()");
  await stage.catchUp();
  await recovery.archive(stage.group.members[1]!);
  const found = await search();
  t.match(found.loads, [{ gtids: head, mayContinue: true }]);
  const [, since] = /may lack the end.* --since (\S+) --each/.exec(formatChanges(found)) ?? [];
  const rest = await search({ since, each: true });
  t.equal(rest.changes.at(-1)?.gtids, tail, "the advice finds it");
  t.notMatch(
    formatChanges(rest),
    "To revert that",
    "a part of the load is not offered as the whole",
  );
});
