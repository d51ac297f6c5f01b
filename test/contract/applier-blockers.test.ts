// For each kind of lock, the query names the clients that block a replica's applier and no others,
// and closing them frees the applier.

import t from "tap";
import { keep, type KeptConnection } from "../../fixtures/mysqld/client.ts";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import { readApplierBlockers, readLockHolders } from "../../src/mysql/clients/applier-blockers.ts";
import { killConnection } from "../../src/mysql/clients/connections.ts";
import { openSession } from "../../src/mysql/session.ts";
import { waitFor } from "../e2e/wait.ts";
import { safety } from "../safety.ts";

t.setTimeout(600_000);

const LIMIT_MS = 30_000;
const UPDATE = "UPDATE app.t SET n = n + 1";
const ALTER = "ALTER TABLE app.t COMMENT 'changed'";
const READ = ["BEGIN", "SELECT * FROM app.t"];
const LONG_READ = "SELECT SLEEP(1000) FROM app.t";

/** A client runs `done`, and is then left in `running`. */
type Script = { done?: string[]; running?: string; user?: string; isInnocent?: boolean };
const READER: Script = { done: READ, isInnocent: true };

const CASES: Record<string, [replicated: string, ...Script[]]> = {
  "idle transactions": [ALTER, { done: READ }, { done: READ }],
  "LOCK TABLES READ": [UPDATE, READER, { done: ["LOCK TABLES app.t READ"] }],
  "LOCK TABLES WRITE": [UPDATE, { done: ["LOCK TABLES app.t WRITE"] }],
  "the global read lock": [UPDATE, READER, { done: ["FLUSH TABLES WITH READ LOCK"] }],
  "FOR EXPORT": [UPDATE, READER, { done: ["FLUSH LOCAL TABLES app.t FOR EXPORT"] }],
  "the backup lock": [ALTER, { done: ["LOCK INSTANCE FOR BACKUP"] }],
  "a row lock": [UPDATE, READER, { done: ["BEGIN", "SELECT * FROM app.t FOR SHARE"] }],
  "an uncommitted row": ["INSERT app.t VALUES (2, 0)", {
    done: ["BEGIN", "INSERT app.t VALUES (2, 0)"],
  }],
  HANDLER: [ALTER, { done: ["HANDLER app.t OPEN"] }],
  "a long SELECT": [ALTER, { running: LONG_READ }],
  "a stored function": ["DROP FUNCTION app.f", { done: ["BEGIN", "SELECT app.f()"] }],
  "a waiting lock request": [UPDATE, READER, { running: "LOCK TABLES app.t WRITE" }],
  "a chain through the agent": [
    UPDATE,
    { done: READ },
    { user: "agent", running: "LOCK TABLES app.t WRITE", isInnocent: true },
  ],
  "a flush behind a long SELECT": [
    UPDATE,
    READER,
    { running: LONG_READ },
    { running: "FLUSH LOCAL TABLES app.t", isInnocent: true },
    { running: "SELECT SLEEP(1000) FROM app.other", isInnocent: true },
  ],
  "a replicated flush": ["FLUSH TABLES", READER, { running: LONG_READ }],
};

t.test("the clients that block an applier", async (t) => {
  const [source, replica] = await Promise.all([
    startMysqld({ port: 15_621, serverId: 1 }),
    startMysqld({ port: 15_622, serverId: 2 }),
  ]);
  t.teardown(() => Promise.all([source.destroy(), replica.destroy()]));
  for (const server of [source, replica]) {
    await server.query("SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF");
  }
  for (
    const sql of [
      "CREATE USER app IDENTIFIED BY 'pw', agent IDENTIFIED BY 'pw'",
      "GRANT ALL ON *.* TO app, agent",
      "CREATE DATABASE app",
      "CREATE TABLE app.t (id INT PRIMARY KEY, n INT)",
      "CREATE TABLE app.other LIKE app.t",
      "CREATE FUNCTION app.f() RETURNS INT DETERMINISTIC RETURN 1",
      "INSERT app.t VALUES (1, 0)",
      "INSERT app.other VALUES (1, 0)",
    ]
  ) await source.query(sql);
  await replica.query(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${source.host}', SOURCE_PORT = ${source.port},
       SOURCE_USER = 'agent', SOURCE_PASSWORD = 'pw', SOURCE_SSL = 1, SOURCE_AUTO_POSITION = 1`,
  );
  await replica.query("START REPLICA");
  const hasCaughtUp = async (): Promise<boolean> => {
    const [{ gtids } = {}] = await source.query("SELECT @@gtid_executed gtids");
    const [row] = await replica.query(`SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids}', 30) late`);
    return row?.late === 0;
  };
  t.ok(await hasCaughtUp());

  const server = { host: replica.host, port: replica.port };
  const session = await openSession({
    server,
    login: { user: "agent", password: new Secret("pw") },
    connectTimeoutMs: LIMIT_MS,
    queryTimeoutMs: LIMIT_MS,
    clock,
  });
  t.teardown(() => session.close());
  const open = new Map<number, KeptConnection>();
  const untilThreads = (condition: string, count: number) =>
    waitFor(`${count} threads with ${condition}`, LIMIT_MS, async () => {
      const rows = await session.query(
        `SELECT 1 FROM performance_schema.threads WHERE ${condition}`,
      );
      return rows.length === count || `${rows.length}`;
    });
  const start = async ({ done = [], running, user = "app" }: Script): Promise<number> => {
    const client = await keep({ ...server, user, password: "pw" });
    const id = Number((await client.query("SELECT CONNECTION_ID() id"))[0]?.id);
    open.set(id, client);
    for (const sql of done) await client.query(sql);
    if (running === undefined) return id;
    client.query(running).catch(() => {}).finally(() => client.end()); // most are killed
    await untilThreads(`PROCESSLIST_ID = ${id} AND PROCESSLIST_STATE RLIKE 'Waiting|sleep'`, 1);
    return id;
  };
  const closeBlockers = async (expected: number[], options = {}): Promise<void> => {
    await waitFor(`the blockers are ${expected}`, LIMIT_MS, async () => {
      const found = (await readApplierBlockers(session, "agent", options)).map(({ id }) => id);
      return found.join() === expected.join() || `[${found}]`;
    });
    for (const id of expected) await killConnection(session, id);
  };
  t.afterEach(async () => {
    for (const id of open.keys()) await killConnection(session, id);
    await untilThreads(`PROCESSLIST_ID IN (${[...open.keys()]})`, 0);
    open.clear();
  });

  for (const [name, [replicated, ...scripts]] of Object.entries(CASES)) {
    await t.test(name, async (t) => {
      const expected: number[] = [];
      for (const script of scripts) {
        const id = await start(script);
        if (!script.isInnocent) expected.push(id);
      }
      t.strictSame(await readApplierBlockers(session, "agent"), [], "an idle applier has none");
      await source.query(replicated);
      await closeBlockers(expected);
      t.ok(await hasCaughtUp());
    });
  }

  await t.test("a prepared XA transaction outlives its connection", async (t) => {
    const prepare = ["XA START 'x'", UPDATE, "XA END 'x'", "XA PREPARE 'x'"];
    const id = await start({ done: ["SET xa_detach_on_prepare = OFF", ...prepare] });
    await source.query(UPDATE);
    await closeBlockers([id]);
    await untilThreads(`PROCESSLIST_ID = ${id}`, 0);
    t.strictSame(await readApplierBlockers(session, "agent"), []);
    t.equal((await session.query("XA RECOVER")).length, 1, safety("it is still prepared"));
    await session.query("XA ROLLBACK 'x'");
    t.ok(await hasCaughtUp());
  });

  await t.test("a flush by a worker that has prepared an XA transaction", async (t) => {
    const xa = await keep({ host: source.host, port: source.port, user: "app", password: "pw" });
    t.teardown(() => xa.end());
    const prepare = ["XA START 'y'", "UPDATE app.other SET n = 1", "XA END 'y'", "XA PREPARE 'y'"];
    for (const sql of prepare) await xa.query(sql);
    t.ok(await hasCaughtUp());
    const id = await start({ running: LONG_READ });
    await source.query("FLUSH TABLES");
    await closeBlockers([id]);
    await xa.query("XA COMMIT 'y'");
    t.ok(await hasCaughtUp());
  });

  await t.test("the idle transaction that another client waits for", async (t) => {
    const holder = await start({ done: ["BEGIN", UPDATE] });
    const waiter = await start({ done: ["BEGIN"] });
    open.get(waiter)?.query(UPDATE).catch(() => {}); // it is killed
    await waitFor("the holder", LIMIT_MS, async () => {
      const found = (await readLockHolders(session, waiter)).join();
      return found === String(holder) || `[${found}]`;
    });
    t.strictSame(await readLockHolders(session, holder), []);
  });

  await t.test("a lock that blocks SET super_read_only", async (t) => {
    const id = await start({ done: ["LOCK TABLES app.t WRITE"] });
    const setter = await start({ user: "agent", running: "SET GLOBAL super_read_only = ON" });
    t.strictSame(await readApplierBlockers(session, "agent"), []);
    await closeBlockers([id], { includesAdministration: true });
    await untilThreads(`PROCESSLIST_ID = ${setter}`, 0);
    t.same(await session.query("SELECT @@super_read_only isOn"), [{ isOn: 1 }]);
  });

  await t.test("a server that records no metadata locks", async (t) => {
    await session.query(
      "UPDATE performance_schema.setup_instruments SET ENABLED = 'NO' WHERE NAME LIKE '%/sql/mdl'",
    );
    const id = await start({ done: READ });
    await source.query(ALTER);
    await closeBlockers([id], { includesAdministration: true });
    t.ok(await hasCaughtUp());
  });
});
