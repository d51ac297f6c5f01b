// What the errors of the members' appliers, and the choice of a member's data, mean for a replay.

import { readFileSync } from "node:fs";
import t from "tap";
import { ApplierGapRecorder } from "../../src/agent/tasks/archive/applier-gap.ts";
import { ChoiceRecorder } from "../../src/agent/tasks/archive/choice-recorder.ts";
import { addChunksToIndex, readArchiveIndex } from "../../src/archive/archive-index.ts";
import { deriveRecoveryWindow } from "../../src/archive/recovery-window.ts";
import { prepareRecovery } from "../../src/backup/archive/open-recovery.ts";
import { describeError } from "../../src/base/errors.ts";
import { failureCauseFromLog } from "../../src/controllers/pod-problem.ts";
import { BINLOG_EVENT_TYPES, EVENT_HEADER_BYTES } from "../../src/mysql/archive/events.ts";
import { BinlogScanner } from "../../src/mysql/archive/file.ts";
import { readGtidsAndMetadata } from "../../src/mysql/queries.ts";
import type { ApplierError } from "../../src/mysql/replication/applier.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { waitFor } from "../e2e/wait.ts";
import { ARCHIVE_SETTINGS } from "../unit/agent/poll-task.ts";
import { withSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { EPOCH, executed, HISTORY, Recovery, ROOT, write } from "./recovery-stage.ts";

const timeout = 600_000;
t.setTimeout(timeout);
const signal = AbortSignal.timeout(timeout);

t.test("applier errors and point-in-time recovery", { timeout }, async (t) => {
  const stage = await openStage(t, 16_340);
  const options = { "loose-innodb-native-foreign-keys": "ON", "replica-parallel-workers": "1" };
  for (const port of [4101, 4102]) await stage.start(port, { options });
  await stage.shell(4101, "dba", "create-cluster", "c1");
  await stage.shell(
    4101,
    "cluster",
    "add-instance",
    "127.0.0.1:4102",
    "--recoveryMethod=incremental",
  );
  const [primary, secondary] = [stage.server(4101), stage.server(4102)];
  const run = async (...statements: string[]) => (await primary.hold(...statements))();
  await run(
    "CREATE DATABASE app",
    "USE app",
    "CREATE TABLE posts (id INT KEY)",
    "CREATE TABLE comments (id INT KEY, post INT, FOREIGN KEY (post) REFERENCES posts (id) ON DELETE CASCADE)",
    "INSERT INTO posts VALUES (1), (2), (3)",
    "INSERT INTO comments VALUES (10, 1), (20, 2)",
  );

  const ordered = {
    "an insert after the cascade that freed its key": [
      "DELETE FROM app.posts WHERE id = 1",
      "INSERT INTO app.comments VALUES (10, 3)",
    ],
    "a cascade after a write without checks": [
      "INSERT INTO app.posts VALUES (4)",
      "INSERT /*+ SET_VAR(foreign_key_checks = OFF) */ INTO app.comments VALUES (40, 4)",
      "DELETE FROM app.posts WHERE id = 4",
    ],
  };
  for (const [name, statements] of Object.entries(ordered)) {
    await t.test(`each member's log orders ${name}`, async (t) => {
      await run(...statements);
      await secondary.query(`DO WAIT_FOR_EXECUTED_GTID_SET('${await executed(primary)}', 60)`);
      for (const member of [primary, secondary]) {
        const file = (await member.query("SHOW BINARY LOGS")).at(-1)?.Log_name;
        let distance;
        new BinlogScanner(() => {}, ({ type }, event) => {
          if (type !== BINLOG_EVENT_TYPES.gtid) return;
          const field = (at: number) => event.readBigInt64LE(EVENT_HEADER_BYTES + at);
          distance = Number(field(34) - field(26)); // sequence_number - last_committed
        }).push(readFileSync(`${member.directory}/data/${file}`));
        t.equal(distance, 1);
      }
    });
  }

  const recovery = new Recovery(t.testdir({}), 16_350);
  const store = new FolderStore(recovery.place.backupsDirectory);
  await recovery.archive(primary);
  const first = await recovery.backUp(primary);

  async function record(unapplied: ApplierError | undefined): Promise<void> {
    const task = new ApplierGapRecorder({
      ...recovery.place,
      archive: ARCHIVE_SETTINGS,
      place: async () => ({ store, root: ROOT, intervalMs: 200 }),
    });
    task.observe({ cluster: HISTORY, unapplied } as never);
    // A clone has already erased the member's error.
    task.observe({ cluster: HISTORY } as never);
    if (task.isNeeded()) await task.run();
  }

  await t.test(
    "a transaction that no applier gets past ends the window",
    { timeout },
    async (t) => {
      const before = await write(primary, "INSERT INTO app.posts VALUES (4)");
      const { gtid } = await write(
        primary,
        "DELETE app.posts, app.comments FROM app.posts STRAIGHT_JOIN app.comments ON post = posts.id WHERE posts.id = 2",
      );
      const readError = async () =>
        (await withSession(secondary, readGtidsAndMetadata)).applierError;
      await waitFor(
        "the error",
        60_000,
        async () => await readError() !== undefined || "none",
        100,
      );
      t.equal((await recovery.archive(primary)).lacksBackup, false, "the log does not show it");
      const { replay } = await recovery.unpack(t, first);
      t.match(
        failureCauseFromLog(await replay("latest").then(() => "", describeError)),
        RegExp(`applied: Could not .*app.comments.*until.gtid ${gtid} .*use a later backup$`),
        "the replay fails, and a condition has room for the remedy",
      );

      await record(await readError());
      t.match(await recovery.archive(primary), {
        lacksBackup: true,
        window: { earliest: undefined, gap: { cause: RegExp(`${gtid} stopped .* error 1032`) } },
      });
      const prepare = (until: string) =>
        prepareRecovery({ ...recovery.place, path: first, until }, signal);
      const index = await readArchiveIndex({ store, root: ROOT, epoch: EPOCH }, signal);
      const { latest = "", limit } = deriveRecoveryWindow(
        await addChunksToIndex(store, index, signal),
        (await prepare("")).backup,
      );
      t.equal(limit, "unreplayable");
      t.ok(Date.parse(latest) >= Date.parse(before.after), latest);
      t.equal(String((await prepare(latest)).target), String((await prepare(gtid)).target));
    },
  );

  const second = await recovery.backUp(primary);
  t.match(await recovery.archive(primary), { lacksBackup: false, window: { earliest: String } });

  await t.test("a needless gap does not prevent a restore", { timeout }, async (t) => {
    const { gtid } = await write(primary, "UPDATE app.comments SET post = 4");
    await record({ errno: 1032, transaction: gtid, message: "", at: 0 });
    t.equal((await recovery.archive(primary)).lacksBackup, true);
    const { replay, server } = await recovery.unpack(t, second);
    await replay("latest");
    t.same(await server.query("SELECT * FROM app.comments"), [{ id: 10, post: 4 }]);
  });

  await t.test(
    "a target between XA PREPARE and XA COMMIT gives a warning",
    { timeout },
    async (t) => {
      await run(
        "XA START 'x'",
        "INSERT INTO app.posts VALUES (99)",
        "XA END 'x'",
        "XA PREPARE 'x'",
      );
      const { gtid } = await write(primary, "XA COMMIT 'x'");
      await recovery.archive(primary);
      const { replay, server } = await recovery.unpack(t, second);
      t.match((await replay(gtid)).point.warning, /prepared XA transactions \(1\).*XA ROLLBACK/);
      await server.query("XA COMMIT 'x'");
      t.same(await server.query("SELECT MAX(id) id FROM app.posts"), [{ id: 99 }]);
    },
  );

  await t.test(
    "the choice of a member ends the window, and a replay past it warns",
    { timeout },
    async (t) => {
      const path = await recovery.backUp(primary);
      const earlier = await write(primary, "INSERT INTO app.posts VALUES (5)");
      const { after: since } = await write(primary, "INSERT INTO app.posts VALUES (6)");
      const task = new ChoiceRecorder({
        archive: ARCHIVE_SETTINGS,
        identity: { podName: "main-0" } as never,
        place: async () => ({ store, root: ROOT, intervalMs: 200 }),
      });
      task.observe(
        {
          cluster: { ...HISTORY, differing: [{ name: "main-1", since, kept: "main-0" }] },
        } as never,
      );
      t.ok(task.isNeeded());
      await task.run();
      t.notOk(task.isNeeded());
      await write(primary, "INSERT INTO app.posts VALUES (7)");
      const cause = /the data of main-0 was chosen to be kept/;
      t.match(await recovery.archive(primary), { lacksBackup: true, window: { gap: { cause } } });
      const warningOf = async (path: string, until: string) =>
        (await prepareRecovery({ ...recovery.place, path, until }, signal)).warning;
      t.match(await warningOf(path, "latest"), cause);
      t.equal(await warningOf(path, earlier.gtid), undefined);

      const later = await recovery.backUp(primary);
      t.equal((await recovery.archive(primary)).lacksBackup, false);
      t.equal(await warningOf(later, "latest"), undefined);
    },
  );
});
