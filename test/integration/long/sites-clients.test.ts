// No state of a client's connection, at either site, holds up a site switchover and its cut-over.

import t from "tap";
import { safety } from "../../safety.ts";
import { startInstances } from "../agent-cluster.ts";
import { type Instance, PASSWORDS } from "../agent-instance.ts";
import { APP, CREATE_APP, siteIn, sourceAt, untilRow, writeAsApp } from "../agent-replica.ts";
import {
  type ConnectionState,
  drawStates,
  enterState,
  isPrepared,
  tableStatements,
} from "../connection-states.ts";
import { World } from "../operator-world.ts";

const STATES_PER_SITE = 40;
/** The lock's first attempt waits 3 s for a client's lock, and each site polls once a second. */
const MAX_SWITCHOVER_MS = 15_000;

t.setTimeout(600_000);

const onlyReads = (state: ConnectionState): boolean =>
  state.user === "app" && !isPrepared(state) &&
  !["written row", "LOCK TABLES"].includes(state.lock);

t.test("a site switchover among clients in drawn states", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const start = async (namespace: string, port: number, peerPort: number, enabled: boolean) => {
    const replica = { enabled, peer: true, source: sourceAt(peerPort) };
    const spec = { baseServerId: port * 10, replica };
    const instances = await startInstances(t, world, { namespace, members: 1, port, spec });
    const site = siteIn(world, namespace);
    await site.createSecret();
    return { ...site, port, server: instances[0] as Instance };
  };
  const [east, west] = await Promise.all([
    start("east", 15_651, 15_655, false),
    start("west", 15_655, 15_651, true),
  ]);
  await east.until(/Active Active/);
  await west.until(/Standby Following/);
  await east.server.session([
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT PRIMARY KEY)",
    `CREATE TABLE app.altered (PRIMARY KEY (id)) WITH RECURSIVE r AS
       (SELECT 1 id UNION ALL SELECT id + 1 FROM r WHERE id < 999) SELECT id FROM r`,
    ...Array.from({ length: 2 * STATES_PER_SITE }, (_, n) => tableStatements(n)).flat(),
    ...CREATE_APP,
  ]);
  await west.server.session(CREATE_APP);
  await writeAsApp(east.server, 1);
  await untilRow([west.server], 1);

  const active = drawStates(1).slice(0, STATES_PER_SITE);
  const standby = drawStates(2).filter(onlyReads).slice(0, STATES_PER_SITE);
  let n = 0;
  for (const [{ port, server }, states] of [[east, active], [west, standby]] as const) {
    for (const state of states) {
      const password = state.user === "root" ? PASSWORDS.root : APP.password;
      t.teardown((await enterState(state, n++, { host: server.host, port, password })).close);
    }
  }

  await west.setReplica({ enabled: false });
  const startedAt = performance.now();
  await east.setReplica({ enabled: true });
  await west.until(/Active Active/);
  await writeAsApp(west.server, 2);
  const durationMs = Math.round(performance.now() - startedAt);
  t.ok(durationMs <= MAX_SWITCHOVER_MS, `the other site took writes after ${durationMs} ms`);
  await t.rejects(writeAsApp(east.server, 3), /read-only/, safety("the former site is locked"));
  await untilRow([east.server], 2);
  t.equal(
    (await west.server.sql("XA RECOVER")).length,
    active.filter(isPrepared).length,
    safety("the prepared XA transactions remain"),
  );
});
