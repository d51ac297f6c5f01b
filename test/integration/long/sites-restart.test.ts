// A forced restart at the active site loses transactions that its peer and a plain standby have.

import t from "tap";
import { silentLogger } from "../../../src/base/log.ts";
import { quoteSql } from "../../../src/mysql/accounts/accounts.ts";
import { safety } from "../../safety.ts";
import {
  FORM_MS,
  HEAL_MS,
  rowsOf,
  startInstances,
  untilHealthy,
  untilIdle,
} from "../agent-cluster.ts";
import { type Instance, PASSWORDS } from "../agent-instance.ts";
import { approve, isProven, untilPlan } from "../agent-plans.ts";
import { CREATE_APP, MOVER, siteIn, sourceAt, untilRow, writeAsApp } from "../agent-replica.ts";
import { waitFor, World } from "../operator-world.ts";

const PORTS = { east: 15271, west: 15275, copy: 15278 };

t.setTimeout(1_500_000);

// Guarantee: standby-never-skips
t.test("reused GTIDs hold the active site, and stay reported at its standbys", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const start = async (namespace: keyof typeof PORTS, members: number, replica: object) => {
    const port = PORTS[namespace];
    const spec = { baseServerId: port * 10, replica };
    const servers = await startInstances(t, world, { namespace, members, port, spec });
    const site = siteIn(world, namespace);
    await site.createSecret();
    await untilHealthy(world, namespace, 2 * FORM_MS);
    return { ...site, servers: servers as [Instance, Instance] };
  };
  const [east, west, copy] = await Promise.all([
    start("east", 2, { enabled: false, peer: true, source: sourceAt(PORTS.west) }),
    start("west", 1, { enabled: true, peer: true, source: sourceAt(PORTS.east) }),
    start("copy", 1, { enabled: true, source: sourceAt(PORTS.east) }),
  ]);
  const [lost, stale] = east.servers;
  const standbys = [west.servers[0], copy.servers[0]];
  await east.until(/main-0 Active Active/);
  await lost.session([
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT PRIMARY KEY)",
    ...CREATE_APP,
    `CREATE USER mover IDENTIFIED BY ${quoteSql(MOVER.password)}`,
    "GRANT REPLICATION SLAVE, REPLICATION CLIENT, SELECT, SHOW VIEW, TRIGGER, EVENT ON *.* TO mover",
  ]);
  await writeAsApp(lost, 1);
  await Promise.all([west, copy].map((site) => site.until(/Standby Following/)));
  await untilRow([stale, ...standbys], 1);

  const untilEastFinds = (expected: RegExp | undefined) =>
    waitFor(`the active site finds ${expected}`, HEAL_MS, async () => {
      const { findings = [] } = await east.until(/ Active /);
      const message = findings.find(({ reason }) => reason === "PeerNotFollowing")?.message;
      return (expected?.test(message ?? "") ?? message === undefined) || String(message);
    });
  const locker = await west.servers[0].connection({ user: "root", password: PASSWORDS.root });
  t.teardown(() => locker.end());
  await locker.query("LOCK TABLES app.t READ");
  await writeAsApp(lost, 2);
  await untilEastFinds(/is over 30 s behind/);
  await locker.query("UNLOCK TABLES");
  await untilEastFinds(undefined);

  await untilIdle(world, "east");
  await stale.stopAgent();
  await stale.sql("STOP GROUP_REPLICATION");
  // One transaction, so that the restart's own ones reuse every lost GTID.
  await writeAsApp(lost, 3);
  await untilRow(standbys, 3);
  await lost.stopAgent();
  await lost.stopServer();
  await lost.loseVolume();
  await lost.initialise(silentLogger);
  await lost.startAgent();
  lost.startServer();
  await stale.startAgent();
  const restart = await untilPlan(
    world,
    "east",
    (plan) => isProven(plan) && plan.seed === stale.pod,
  );
  await approve(world, "east", restart);
  await east.until(/main-1 Standby/);
  await untilHealthy(world, "east", 2 * HEAL_MS);
  const toNewPrimary = { source: sourceAt(PORTS.east + 1) };
  await west.setReplica(toNewPrimary);

  const { plan } = await east.until(/Standby ReplicationStopped: This site has lost.*anyway/);
  const diverged = await west.until(/Standby ReplicaDiverged: The source has lost/);
  t.match(plan?.promotion?.cost, /has lost its transactions \S+:\d+, which the peer has/);
  await t.rejects(writeAsApp(stale, 4), /read-only/, safety("the site does not reopen"));
  await approve(world, "east", plan!);
  await east.until(/Active Active/);
  for (let id = 10; id < 40; id++) await writeAsApp(stale, id);
  await untilEastFinds(/has diverged/);

  await copy.setReplica(toNewPrimary);
  await copy.until(/Standby ReplicaDiverged: The source has lost/);
  const { replica } = await west.until(/Standby/);
  const { errant, state } = diverged.replica ?? {};
  t.has(replica, { errant, state }, safety("the divergence outlasts the reuse"));
  for (const standby of standbys) {
    t.strictSame([...await rowsOf(standby)], [1, 2, 3], safety("it keeps the lost row"));
  }
});
