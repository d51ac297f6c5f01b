// A member that joins while clients write. If the last transaction that it lacks has a tagged GTID,
// as MySQL Shell's have, the server applies later transactions twice
// (src/agent/act/join-heartbeat.ts). A repeated INSERT puts the member into ERROR. A repeated
// UPDATE leaves it ONLINE with errant GTIDs.

import t, { type Test } from "tap";
import type { Row } from "../../fixtures/mysqld/client.ts";
import { withNoOpWritesDuringJoin } from "../../src/agent/act/join-heartbeat.ts";
import { ErrantTransactionObserver } from "../../src/agent/tasks/drift/errant-transactions.ts";
import { GtidMisnumberingMarkerFile } from "../../src/agent/observe/misnumbering.ts";
import { GtidMismatchDetector } from "../../src/agent/tasks/drift/gtid-numbering.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { readMemberFacts } from "../../src/mysql/queries.ts";
import { openSession } from "../../src/mysql/session.ts";
import { waitFor } from "../e2e/wait.ts";
import { up } from "../unit/agent/builders.ts";
import { findingsOf, pollTask } from "../unit/agent/poll-task.ts";
import { openTestSession } from "./mysql-session.ts";
import { openStage, type Stage } from "./mysqlsh-stage.ts";

t.setTimeout(800_000);

const login = { user: "root", password: new Secret("rootpw") };

/** The state that the joiner comes to, and what it has then beyond the primary. */
async function joins(stage: Stage, pulsing: boolean, write = "INSERT INTO app.rows_ () VALUES ()") {
  const [primary, joiner] = [stage.server(4101), stage.server(4102)];
  await joiner.query("STOP GROUP_REPLICATION");
  const tagged = "SET SESSION gtid_next = 'AUTOMATIC:mysqlsh'";
  (await primary.hold(tagged, `CREATE TABLE app.after_${pulsing} (id INT PRIMARY KEY)`))();
  // So that applying it takes until the next transaction is there.
  const release = await joiner.hold("LOCK INSTANCE FOR BACKUP");
  const start = () => joiner.query("START GROUP_REPLICATION");
  const server = { host: primary.host, port: primary.port };
  const options = { open: openSession, login: () => Promise.resolve(login), clock };
  await (pulsing ? withNoOpWritesDuringJoin(options, server, start) : start());
  for (let n = 0; n < 5; n++) await primary.query(write);
  const [{ executed } = {}] = await primary.query("SELECT @@global.gtid_executed executed");
  await stage.eventuallySome(
    4102,
    `performance_schema.replication_connection_status WHERE CHANNEL_NAME = 'group_replication_recovery'
       AND GTID_SUBSET('${executed}', CONCAT_WS(',', RECEIVED_TRANSACTION_SET, @@global.gtid_executed))`,
  );
  release();
  const own = "performance_schema.replication_group_members WHERE MEMBER_ID = @@server_uuid";
  // A server that enters ERROR closes connections, so the result is read inside the wait.
  let row: Row | undefined;
  await stage.until("the joining member is ONLINE or in ERROR", async () => {
    [row] = await joiner.query(
      `SELECT MEMBER_STATE state, GTID_SUBTRACT(@@global.gtid_executed, '${executed}') beyond
         FROM ${own} AND MEMBER_STATE IN ('ONLINE', 'ERROR')`,
    );
    return row !== undefined;
  });
  return { state: row?.state, beyond: row?.beyond };
}

async function formGroup(t: Test): Promise<Stage> {
  const stage = await openStage(t, 12_210);
  await stage.formCluster([4101, 4102]);
  for (const port of [4101, 4102]) await stage.manualStart(port);
  await stage.server(4101).query("CREATE DATABASE app");
  await stage.server(4101).query(
    "CREATE TABLE app.rows_ (id INT AUTO_INCREMENT PRIMARY KEY, n INT)",
  );
  await stage.eventuallySome(4102, "information_schema.TABLES WHERE TABLE_NAME = 'rows_'");
  await stage.server(4101).query("INSERT INTO app.rows_ (n) VALUES (0)");
  await stage.eventuallySome(4102, "app.rows_");
  return stage;
}

// Guarantee: join-applies-once
await t.test("heartbeat writes keep a member that joins under load from applying a transaction twice", async (t) => {
  const stage = await formGroup(t);
  t.strictSame(await joins(stage, true), { state: "ONLINE", beyond: "" });
  const { state } = await joins(stage, false);
  t.equal(state, "ERROR", "without heartbeat writes the join fails");
});

/** Polls the numbering check on one member, which records its result in a temporary folder. */
function numberingCheck(t: Test, stage: Stage, port = 4102) {
  const record = new GtidMisnumberingMarkerFile(t.testdir());
  const warnings: string[] = [];
  const task = new GtidMismatchDetector({
    clock,
    log: { ...silentLogger, warn: (message: string) => void warnings.push(message) },
    login: () => Promise.resolve(login),
    open: openSession,
    misnumbering: record,
    local: {
      invalidateData() {},
      noteDrift() {},
      async withSession(work) {
        const session = await openTestSession(stage.server(port), clock);
        return await work(session).finally(() => session.close());
      },
    },
  });
  return { record, task, warnings };
}

/** Keeps updating a row on the primary until the test ends. */
function keepWriting(t: Test, stage: Stage): void {
  let isStopped = false;
  const writer = (async () => {
    const session = await openTestSession(stage.server(4101), clock);
    while (!isStopped) await session.query("UPDATE app.rows_ SET n = n + 1 WHERE id = 1");
    session.close();
  })();
  t.teardown(() => {
    isStopped = true;
    return writer;
  });
}

const probesOn = async (stage: Stage, port: number): Promise<number> => {
  const [log] = (await stage.server(port).query("SHOW BINARY LOGS")).slice(-1);
  const events = await stage.server(port).query(`SHOW BINLOG EVENTS IN '${log?.Log_name}'`);
  return events.filter(({ Info }) => String(Info).includes("GTID probe")).length;
};

await t.test("a member that stays ONLINE after applying updates twice", async (t) => {
  const stage = await formGroup(t);
  const session = await openTestSession(stage.server(4102), clock);
  t.teardown(() => session.close());
  let now = 0;
  const fastClock = { ...clock, monotonic: () => now += 1_000 };
  const view = async () => ({ isSteady: true, local: up(await readMemberFacts(session)) });

  await t.test("a correct member passes the probe under load", async (t) => {
    const { record, task, warnings } = numberingCheck(t, stage);
    keepWriting(t, stage);
    await waitFor("a probe", 60_000, async () => {
      pollTask(task, await view(), fastClock);
      return await probesOn(stage, 4102) > 0 || "none";
    }, 20);
    await waitFor("no further round", 60_000, async () => {
      pollTask(task, await view(), fastClock);
      return !task.isNeeded() || "the check is not finished";
    }, 20);
    t.strictSame([await record.read(session), findingsOf(task), warnings], ["", [], []]);
  });

  const { beyond, state } = await joins(stage, false, "UPDATE app.rows_ SET n = n + 1");
  t.equal(state, "ONLINE");

  await t.test("is reported by its GTID set while no client writes", async (t) => {
    const task = new ErrantTransactionObserver({
      clock,
      log: silentLogger,
      login: () => Promise.resolve(login),
      open: openSession,
      local: { session, noteDrift() {} },
    });
    await waitFor("a finding", 60_000, async () => {
      pollTask(task, await view(), fastClock);
      return task.findings.length > 0 || `none; on joining it was ahead by "${beyond}"`;
    }, 20);
    t.match(task.findings, [{ reason: "ErrantTransactions", message: /Approve its plan/ }]);
  });

  await t.test("does not get the healthy primary marked", async (t) => {
    const { record, task } = numberingCheck(t, stage, 4101);
    const own = await openTestSession(stage.server(4101), clock);
    t.teardown(() => own.close());
    const input = { isSteady: true, local: up(await readMemberFacts(own)) };
    await waitFor("a conclusive check", 60_000, async () => {
      pollTask(task, input, fastClock);
      return !task.isNeeded() || "the check is not finished";
    }, 20);
    t.equal(await record.read(own), "");
  });

  await t.test("is recorded as misnumbered under load, until it is cloned", async (t) => {
    const { record, task } = numberingCheck(t, stage);
    keepWriting(t, stage);
    await waitFor("a record", 60_000, async () => {
      pollTask(task, await view(), fastClock);
      return await record.read(session) !== "" || "none";
    }, 20);
    const [theirs, own] = (await record.read(session)).match(/(?<=:)\d+/g) ?? [];
    t.equal(Number(own) - Number(theirs), 1, "the first update was applied twice");
  });
});
