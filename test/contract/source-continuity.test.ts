// Which changes of a real source leave a standby in doubt, and which are proven harmless.

import { cp, rename, rm } from "node:fs/promises";
import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { decideFollowerRecord, deriveSourceSeen } from "../../src/agent/standby/decide/faults.ts";
import { readExecutedGtids } from "../../src/mysql/binlog/binary-logs.ts";
import type { SourceSeen } from "../../src/mysql/standby/site-record.ts";
import { readSourceHistory } from "../../src/mysql/standby/source-history.ts";
import { readSourceState } from "../../src/mysql/standby/source-state.ts";
import { waitFor } from "../e2e/wait.ts";
import { safety } from "../safety.ts";
import {
  factsWith,
  noChannel,
  record,
  set,
  source,
} from "../unit/agent/standby/decide/builders.ts";
import { withSession } from "./mysql-session.ts";

t.setTimeout(600_000);
const LIMIT = { timeout: 240_000 };

const options = { "read-only": "OFF", "super-read-only": "OFF", "offline-mode": "OFF" };
const server = await startMysqld({ port: 14_888, serverId: 1, options });
t.teardown(() => server.destroy());
const [data, snapshot] = [`${server.directory}/data`, `${server.directory}/snapshot`];

const WRITE = "INSERT INTO app.t VALUES ()";
const ROTATE = "FLUSH BINARY LOGS";
const run = async (...statements: string[]) => (await server.hold(...statements))();

/** The standby's transactions, and its last observation. */
let executed = "";
let seen: SourceSeen | undefined;

async function receive(): Promise<void> {
  executed = await withSession(server, readExecutedGtids);
}

/** Returns the standby's verdict, and then lets it start afresh with all transactions. */
function observe(): Promise<string> {
  return withSession(server, async (session) => {
    const state = await readSourceState(session, false);
    const history = await readSourceHistory(session, {
      source: state,
      isPeer: false,
      seen,
      executed,
    });
    const facts = factsWith(
      noChannel,
      source(state),
      record({ sourceSeen: seen }),
      set({ executed, history }),
    );
    const { unprovenAt, ...next } = deriveSourceSeen(facts) as SourceSeen;
    [seen, executed] = [next, state.executed];
    return decideFollowerRecord(facts)?.fault?.cause ?? (unprovenAt ? "unproven" : "proven");
  });
}

/** Two starts within a second count as one. */
async function stop(how: "stop" | "kill"): Promise<void> {
  await waitFor("the server has run for 2 s", 30_000, async () => {
    const [row] = await server.query("SHOW GLOBAL STATUS LIKE 'Uptime'");
    return Number(row?.Value) >= 2 || "not yet";
  });
  await server[how]();
}

async function takeSnapshot(): Promise<void> {
  await server.freeze();
  await cp(data, snapshot, { recursive: true });
  server.thaw();
}

async function restoreSnapshot(): Promise<void> {
  await stop("kill");
  await rm(data, { recursive: true });
  await rename(snapshot, data);
  await server.start();
}

async function purge(): Promise<void> {
  await run(ROTATE);
  const active = (await server.query("SHOW BINARY LOGS")).at(-1);
  await run(`PURGE BINARY LOGS TO '${active?.Log_name}'`);
}

await run("CREATE DATABASE app", "CREATE TABLE app.t (id SERIAL PRIMARY KEY, b LONGBLOB)");
await receive();
await observe();

await t.test("a busy source is never in doubt", LIMIT, async (t) => {
  await run("SET GLOBAL sync_binlog = 1");
  const verdicts = new Set<string>();
  let isBusy = true;
  const writers = Promise.all(["ON", "OFF", "OFF"].map((compression) =>
    run(
      `SET binlog_transaction_compression = ${compression}`,
      ...Array.from({ length: 600 }, (_, n) => n % 250 === 99 ? ROTATE : WRITE),
    )
  )).finally(() => isBusy = false);
  while (isBusy) verdicts.add(await observe());
  await writers;
  t.strictSame([...verdicts.add(await observe())], ["proven"]);
});

await t.test("an event that is too large to list causes no doubt", LIMIT, async (t) => {
  await run("SET GLOBAL max_allowed_packet = 1048576");
  await run("UPDATE app.t SET b = REPEAT('a', 1000000) LIMIT 1");
  for (const before of ["DO 0", ROTATE]) {
    await run(before, "UPDATE app.t SET b = REPEAT(UUID(), 27000) LIMIT 1");
    t.strictSame([await observe(), await observe()], ["proven", "proven"], before);
  }
});

await t.test("restarts, crashes and purges are proven harmless", LIMIT, async (t) => {
  for (const how of ["stop", "kill"] as const) {
    await run(WRITE);
    await observe();
    await run(WRITE);
    await receive();
    await stop(how);
    await server.start();
    await run(WRITE, ROTATE);
    t.equal(await observe(), "proven", `${how}, with a transaction after the last observation`);
  }
  await purge();
  t.equal(await observe(), "proven", "a purge");
  await stop("stop");
  await server.start();
  t.equal(await observe(), "proven", "a restart without a transaction in any log");
});

await t.test("a loss of what arrived after the last observation", LIMIT, async (t) => {
  await run(WRITE);
  await observe();
  await takeSnapshot();
  await run(WRITE);
  await receive();
  await restoreSnapshot();
  await run(WRITE, WRITE);
  t.equal(await observe(), "unproven", safety("the standby is in doubt"));
  t.equal(await observe(), "proven", "the doubt arises once");
});

await t.test(
  "a restored source that has passed its old log, with equal sizes",
  LIMIT,
  async (t) => {
    await takeSnapshot();
    await run(ROTATE, WRITE);
    await observe();
    await restoreSnapshot();
    await run(WRITE, ROTATE);
    t.equal(await observe(), "unproven", safety("the standby is in doubt"));
  },
);

await t.test("a restored source that has purged the evidence", LIMIT, async (t) => {
  await takeSnapshot();
  await run(WRITE);
  await observe();
  await restoreSnapshot();
  await run(WRITE);
  await purge();
  t.equal(await observe(), "unproven", safety("the standby is in doubt"));
});

await t.test("a log that is rewritten without a restart", LIMIT, async (t) => {
  await run("RESET BINARY LOGS AND GTIDS", WRITE);
  t.equal(await observe(), "Reused");
  await run(WRITE);
  await observe();
  await run("RESET BINARY LOGS AND GTIDS", "INSERT INTO app.t (b) VALUES ('longer')", WRITE, WRITE);
  t.equal(await observe(), "unproven", safety("the standby is in doubt"));
});
