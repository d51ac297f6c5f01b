// What a real source's binary logs show of lost and anonymous transactions.

import { cp, rename, rm } from "node:fs/promises";
import t from "tap";
import { startMysqld } from "../../fixtures/mysqld/mod.ts";
import { readExecutedGtids } from "../../src/mysql/binlog/binary-logs.ts";
import type { SourceSeen } from "../../src/mysql/standby/site-record.ts";
import { readSourceHistory } from "../../src/mysql/standby/source-history.ts";
import { readSourceState } from "../../src/mysql/standby/source-state.ts";
import { withSession } from "./mysql-session.ts";

t.setTimeout(300_000);

const options = { "read-only": "OFF", "super-read-only": "OFF", "offline-mode": "OFF" };
const server = await startMysqld({ port: 14_886, serverId: 1, options });
t.teardown(() => server.destroy());

async function run(...statements: string[]): Promise<void> {
  for (const statement of statements) await server.query(statement);
}

const WRITE = "INSERT INTO app.t VALUES ()";
const WRITE_WITHOUT_GTID = ["ON_PERMISSIVE", "OFF_PERMISSIVE", "", "ON_PERMISSIVE", "ON"]
  .map((mode) => mode === "" ? WRITE : `SET GLOBAL gtid_mode = ${mode}`);

/** Reads the history as a standby that has seen `seen`, or has just copied the source. */
function observe(seen?: SourceSeen) {
  return withSession(server, async (session) => {
    const source = await readSourceState(session, false);
    const { executed, uuid } = source;
    const history = await readSourceHistory(session, { source, isPeer: false, seen, executed });
    const rest = { at: "", group: "", had: "", restart: "", losses: 0 };
    return { ...history, ...rest, server: uuid, gtids: executed };
  });
}

await run("CREATE DATABASE app", "CREATE TABLE app.t (id SERIAL PRIMARY KEY)");

await t.test("writes, rotations and a restart lose nothing", async (t) => {
  const seen = await observe();
  await run(WRITE);
  t.has(await observe(seen), { keptInLogs: undefined, hasAnonymous: false });
  const ended = await withSession(server, readExecutedGtids);
  await run("FLUSH BINARY LOGS", WRITE);
  await server.restart();
  t.has(await observe(seen), { keptInLogs: ended, hasAnonymous: false });
});

await t.test("an anonymous transaction counts unless a copied GTID follows it", async (t) => {
  const seen = await observe();
  await run(...WRITE_WITHOUT_GTID);
  t.equal((await observe(seen)).hasAnonymous, true);
  t.equal((await observe()).hasAnonymous, true, "it may be newer than the copy");
  await run(WRITE);
  t.equal((await observe(seen)).hasAnonymous, true);
  t.equal((await observe()).hasAnonymous, false);
});

await t.test("a restored snapshot shows what was kept, although the lost GTIDs are reused", async (t) => {
  const [data, snapshot] = [`${server.directory}/data`, `${server.directory}/snapshot`];
  const kept = await observe();
  await server.freeze();
  await cp(data, snapshot, { recursive: true });
  server.thaw();
  await run(WRITE);
  const seen = await observe(kept);
  await server.kill();
  await rm(data, { recursive: true });
  await rename(snapshot, data);
  await server.start();
  await run(WRITE, WRITE);
  t.equal((await observe(seen)).keptInLogs, kept.gtids);
});

await t.test("a reset keeps only what gtid_purged is set to", async (t) => {
  const seen = await observe();
  await run("RESET BINARY LOGS AND GTIDS");
  t.equal((await observe(seen)).keptInLogs, "");
  await run(`SET GLOBAL gtid_purged = '${seen.gtids}'`);
  t.equal((await observe(seen)).keptInLogs, seen.gtids);
});
