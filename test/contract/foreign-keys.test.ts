// What innodb_native_foreign_keys changes, and that every reader of binary logs accepts both kinds.
// If the first test fails for OFF, MySQL has fixed its bug, and the operator's default can go.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import t from "tap";
import { type Mysqld, startMysqld } from "../../fixtures/mysqld/mod.ts";
import { instanceIdentityOf } from "../../src/agent/settings.ts";
import { ForeignKeyObserver } from "../../src/agent/tasks/settings/foreign-keys.ts";
import { formatChanges } from "../../src/backup/archive/change-table.ts";
import { findChanges } from "../../src/backup/archive/changes.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { openCatchUpChannel } from "../../src/mysql/replication/catch-up-channel.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { PARENT_WRITES, RIGHT_CHILDREN, SELECT_CHILDREN } from "../foreign-keys.ts";
import { safety } from "../safety.ts";
import { login, openTestSession, withSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { executed, Recovery, ROOT } from "./recovery-stage.ts";

const timeout = 600_000;
t.setTimeout(timeout);
const VALUES = ["OFF", "ON"];
const optionsFor = (value: string) => ({ "innodb-native-foreign-keys": value });

async function run(server: Mysqld, ...statements: string[]): Promise<void> {
  (await server.hold(...statements))();
}

async function childrenOn(server: Mysqld): Promise<unknown> {
  return (await server.query(SELECT_CHILDREN))[0]?.children;
}

async function follow(replica: Mysqld, { host, port }: Mysqld): Promise<void> {
  await withSession(
    replica,
    (session) =>
      openCatchUpChannel(session, { host, port, caFile: "", verifyIdentity: false }, login),
  );
}

async function catchUp(replica: Mysqld, source: Mysqld): Promise<void> {
  const gtids = await executed(source);
  await withSession(replica, async (session) => {
    const [row] = await session.query(
      "SELECT WAIT_FOR_EXECUTED_GTID_SET(?, 60) late",
      [gtids],
      70_000,
    );
    if (Number(row?.late) !== 0) throw new Error(await replica.errorLog());
  });
}

/** Runs the agent's task with an account that, like the agents', can only read the tables. */
async function observe(server: Mysqld): Promise<[warnings: string[], mayTurnOn: boolean]> {
  await run(
    server,
    "CREATE USER IF NOT EXISTS reader IDENTIFIED BY 'rootpw'",
    "GRANT SELECT ON *.* TO reader",
  );
  const session = await openTestSession(server, clock, { ...login, user: "reader" });
  const names = { clusterName: "main", podName: "main-0", podNamespace: "db", podUid: "1" };
  const identity = instanceIdentityOf({ ...names, clusterDomain: "test", port: server.port });
  const task = new ForeignKeyObserver({
    clock,
    identity,
    local: { withSession: (use) => use(session) },
  });
  await task.run().finally(() => session.close());
  return [task.findings.map(({ reason }) => reason), task.report.mayUseNativeKeys === true];
}

for (const value of VALUES) {
  t.test(`REPLACE and IGNORE on a server with ${value}`, { timeout }, async (t) => {
    const isNative = value === "ON";
    const source = await startMysqld({ port: 15_781, serverId: 1, options: optionsFor(value) });
    t.teardown(() => source.destroy());
    const replica = await startMysqld({
      port: 15_782,
      serverId: 2,
      options: optionsFor(isNative ? "OFF" : "ON"),
    });
    t.teardown(() => replica.destroy());
    await follow(replica, source);
    await run(source, ...PARENT_WRITES);
    await catchUp(replica, source);
    t.strictSame(
      [await childrenOn(source), await childrenOn(replica)],
      isNative ? [RIGHT_CHILDREN, RIGHT_CHILDREN] : ["10:1,20:2,30:1", "10:1,30:1"],
      "only the writer's value decides",
    );
    t.strictSame(await observe(source), [[], false], "a value that is set causes no warning");
  });
}

t.test("the default may change unless an application can read the log", { timeout }, async (t) => {
  const server = await startMysqld({ port: 15_781, serverId: 1 });
  t.teardown(() => server.destroy());
  const warned = ["ForeignKeysUnsafe"];
  await run(server, ...PARENT_WRITES);
  t.strictSame(await observe(server), [warned, true]);
  await run(server, "CREATE USER capture", "GRANT REPLICATION SLAVE ON *.* TO capture");
  t.strictSame(await observe(server), [warned, false]);
  await run(server, "DROP DATABASE family");
  t.strictSame(await observe(server), [warned, false], "the user must choose before a key exists");
  await run(server, "DROP USER capture");
  t.strictSame(await observe(server), [[], true]);
});

t.test("the operator's own line counts as a value that is set", { timeout }, async (t) => {
  const options = { loose_innodb_native_foreign_keys: "ON" };
  const server = await startMysqld({ port: 15_781, serverId: 1, options });
  t.teardown(() => server.destroy());
  await run(server, ...PARENT_WRITES);
  t.strictSame(await observe(server), [[], false]);
});

t.test("a history with logs of both kinds", { timeout }, async (t) => {
  const stage = await openStage(t, 15_780);
  await stage.start(4101);
  await stage.start(4102, { options: optionsFor("ON") });
  await stage.shell(4101, "dba", "create-cluster", "c1");
  await stage.shell(
    4101,
    "cluster",
    "add-instance",
    "127.0.0.1:4102",
    "--recoveryMethod=incremental",
  );
  const [first, second] = [stage.server(4101), stage.server(4102)];
  t.strictSame(await observe(first), [[], true], "the metadata's foreign keys cause no warning");
  const folder = mkdtempSync(`${tmpdir()}/foreign-keys-`);
  t.teardown(() => rmSync(folder, { recursive: true }));
  const recovery = new Recovery(folder, 15_783);
  await run(first, ...PARENT_WRITES.filter((sql) => sql.startsWith("CREATE")));
  await recovery.archive(first);
  const backup = await recovery.backUp(first);

  // Each step needs the cascade before it, which a parallel applier must not overtake.
  const cascade = (server: Mysqld, id: number) =>
    run(
      server,
      ...Array.from({ length: 50 }, () => [
        `DELETE FROM family.parents WHERE id = ${id + 1}`,
        `INSERT family.parents VALUES (${id})`,
        `INSERT family.children VALUES (${id}, ${id})`,
        `UPDATE family.parents SET id = id + 1 WHERE id = ${id}`,
      ]).flat(),
    );
  await cascade(first, 1);
  await recovery.archive(first);
  await stage.shell(4101, "cluster", "set-primary-instance", "127.0.0.1:4102");
  await cascade(second, 3);
  await recovery.archive(second);
  await catchUp(first, second);
  const expected = "1:2,3:4";
  for (const member of [first, second]) t.equal(await childrenOn(member), expected);

  for (const [value, source] of [["ON", first], ["OFF", second]] as const) {
    await t.test(
      safety(`a server with ${value} replays it and catches up`),
      { timeout },
      async (t) => {
        const { replay, server } = await recovery.unpack(t, backup, {}, optionsFor(value));
        await replay("latest");
        t.equal(await childrenOn(server), expected);
        const replica = await startMysqld({
          port: 15_782,
          serverId: 2,
          options: optionsFor(value),
        });
        t.teardown(() => replica.destroy());
        await follow(replica, source);
        await catchUp(replica, source);
        t.equal(await childrenOn(replica), expected);
      },
    );
  }

  const found = await findChanges({
    ...recovery.place,
    store: new FolderStore(recovery.place.backupsDirectory),
    keys: [],
    root: ROOT,
    match: "children",
    since: "1h",
  }, AbortSignal.timeout(timeout));
  const deletions = found.changes.filter(({ kind }) => kind === "DELETE");
  t.strictSame(
    [
      ...new Set(
        deletions.map(({ isOtherTable = false, mayCascade = false, tables }) =>
          `${tables} ${mayCascade} ${isOtherTable}`
        ),
      ),
    ],
    ["family.children,family.parents false false", "family.parents true true"],
    "a search for the child table finds the deletions of both kinds",
  );
  t.match(
    formatChanges(found),
    /family.parents +DELETE, \d+ rows in \d+ transactions .*, plus any cascades \[other table\]/,
  );
});
