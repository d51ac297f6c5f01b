// No client can read from a member until it is ONLINE and has applied all earlier acknowledged
// writes, even if MySQL Shell clears its offline_mode. Clients try to read throughout. See
// src/mysql/clients/fencing.ts and src/agent/act/guard.ts.

import t from "tap";
import { query } from "../../fixtures/mysqld/client.ts";
import type { Mysqld } from "../../fixtures/mysqld/mod.ts";
import { FencingLoop } from "../../src/agent/act/guard.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { withFenceMarker } from "../../src/mysql/clients/fencing.ts";
import type { MemberFacts } from "../../src/mysql/queries.ts";
import { openSession } from "../../src/mysql/session.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

const APP = { user: "app", password: "app-pw-0815" };
const options = { "offline-mode": "ON", "init-connect": withFenceMarker("SET @mine = 1") };
const SWITCHES = "SELECT MEMBER_STATE state, @@global.offline_mode offline " +
  "FROM performance_schema.replication_group_members WHERE MEMBER_ID = @@server_uuid";

/** The guard of a server's agent, as in a Cluster that was recorded long ago. */
function guard(
  t: { teardown(run: () => void): void },
  { host, port }: Mysqld,
): () => Promise<void> {
  const login = { user: "root", password: new Secret("rootpw") };
  const limits = { connectTimeoutMs: 2_000, queryTimeoutMs: 3_000 };
  const known = { acting: false, leaving: false, recorded: true, paused: false, disk: undefined };
  const check = (member: MemberFacts): MemberFacts => member;
  const stop = new AbortController();
  const ended = new FencingLoop({
    open: () => openSession({ server: { host, port }, login, ...limits, clock }),
    context: () => known,
    expulsion: { isSuspected: false, awaitsConfirmation: false, check },
    ...{ clock, log: silentLogger },
  }).run(stop.signal);
  t.teardown(() => stop.abort());
  return () => {
    stop.abort();
    return ended;
  };
}

/** Reads from the joiner and writes on the primary, as fast as they answer, until it is told to stop. */
async function useAll(primary: Mysqld, joiner: Mysqld) {
  const [{ n } = {}] = await primary.query("SELECT COUNT(*) n FROM app.t");
  const acknowledged = Number(n);
  const seen = { acknowledged, owed: 0, refused: 0, refusedWhileOpened: 0, old: [] as object[] };
  let stopped = false;
  const each = async (step: () => Promise<void>): Promise<void> => {
    while (!stopped) await step();
  };
  const write = async (): Promise<void> => {
    await primary.query("INSERT INTO app.t VALUES ()");
    seen.acknowledged++;
  };
  // What was acknowledged before a look that finds it outside was so before it came ONLINE.
  let opened = false;
  const look = async (): Promise<void> => {
    const { acknowledged } = seen;
    const [row] = await joiner.query(SWITCHES).catch(() => []);
    if (row?.state !== "ONLINE") seen.owed = acknowledged;
    opened = row?.offline === 0 && row.state !== "ONLINE";
  };
  const read = async (): Promise<void> => {
    const { owed } = seen;
    const { host, port } = joiner;
    try {
      const [row] = await query({ host, port, ...APP }, "SELECT COUNT(*) n, @mine mine FROM app.t");
      if (Number(row?.n) < owed || row?.mine !== 1) seen.old.push({ ...row, owed });
    } catch {
      seen.refused++;
      if (opened) seen.refusedWhileOpened++;
    }
  };
  const ended = Promise.all([each(write), each(look), each(read), each(read)]);
  return { seen, stop: async () => (stopped = true, await ended, seen) };
}

async function untilRead(stage: Stage, port: number): Promise<void> {
  await stage.eventuallySome(
    port,
    "(SELECT 1) one WHERE @@global.offline_mode = 0 AND @@global.init_connect = 'SET @mine = 1'",
  );
}

await t.test("a joining member serves no stale reads", async (t) => {
  const stage = await openStage(t, 13_310);
  const primary = await stage.start(4101);
  const joiner = await stage.start(4102, { options });
  await stage.shell(4101, "dba", "create-cluster", "c1");
  await stage.manualStart(4101);
  await primary.query("CREATE DATABASE app");
  await primary.query("CREATE TABLE app.t (id INT AUTO_INCREMENT PRIMARY KEY)");
  await primary.query(`CREATE USER ${APP.user} IDENTIFIED BY '${APP.password}'`);
  await primary.query(`GRANT ALL ON app.* TO ${APP.user}`);
  const stopGuard = guard(t, joiner);
  const join = ["127.0.0.1:4102", "--recoveryMethod=incremental"];

  await t.test("during its first join", async (t) => {
    const use = await useAll(primary, joiner);
    await stage.shell(4101, "cluster", "add-instance", ...join);
    await untilRead(stage, 4102);
    const seen = await use.stop();
    t.same(seen.old, [], `${seen.acknowledged} rows, ${seen.refused} reads refused`);
    t.ok(seen.refused > 0);
  });

  await t.test("during a rejoin whose recovery continues after MySQL Shell cleared offline_mode", async (t) => {
    await stage.manualStart(4102);
    await joiner.restart({ options });
    const use = await useAll(primary, joiner);
    const release = await joiner.hold("LOCK TABLES app.t READ");
    const joined = stage.shell(4101, "cluster", "rejoin-instance", "127.0.0.1:4102");
    const own = "performance_schema.replication_group_members WHERE MEMBER_ID = @@server_uuid";
    await stage.eventuallySome(4102, `${own} AND MEMBER_STATE = 'RECOVERING'`);
    const { seen } = use;
    await stage.eventuallySome(4101, `app.t HAVING COUNT(*) > ${seen.acknowledged + 100}`);
    t.same(seen.old, []);
    t.ok(seen.refusedWhileOpened > 0, "only init_connect keeps them out");
    release();
    await joined;
    await untilRead(stage, 4102);
    t.same((await use.stop()).old, []);
  });

  await t.test("while it is ONLINE with an unapplied backlog", async (t) => {
    await stopGuard();
    await joiner.query("SET GLOBAL offline_mode = ON");
    const release = await joiner.hold("LOCK TABLES app.t READ");
    await primary.query("INSERT INTO app.t VALUES ()");
    const [{ n: all } = {}] = await primary.query("SELECT COUNT(*) n FROM app.t");
    guard(t, joiner);
    const closed = () => joiner.query("SELECT @@global.offline_mode offline");
    await stage.eventuallySome(
      4102,
      "performance_schema.processlist WHERE INFO LIKE '%metadata.clusters'",
    );
    t.same(await closed(), [{ offline: 1 }], "it waits for what it has not applied");
    release();
    await untilRead(stage, 4102);
    const { host, port } = joiner;
    t.same(await query({ host, port, ...APP }, "SELECT COUNT(*) n FROM app.t"), [{ n: all }]);
  });
});
