// A lagging member serves no applications and loses elections, also without the operator or the API
// server. Blocking clients are closed, and the operator's own copies finish.
// LAG_ELECTIONS sets the number of elections.

import process from "node:process";
import t from "tap";
import { listLaggingPods } from "../../src/api/agent/lag.ts";
import { clusters } from "../../src/api/group.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { Secret } from "../../src/base/secret.ts";
import { dumpSessionsOn } from "../../src/backup/group.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { dumpDatabases } from "../../src/mysql/dump/dump.ts";
import {
  readMemberQueue,
  readOldestTransaction,
} from "../../src/mysql/replication/member-queue.ts";
import type { Session } from "../../src/mysql/session.ts";
import { MARGIN_MS } from "../e2e/careless/fresh-reads.ts";
import {
  FORM_MS,
  HEAL_MS,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
  untilReady,
  untilWritable,
} from "./agent-cluster.ts";
import { type Instance, PASSWORDS } from "./agent-instance.ts";
import { readServices } from "./agent-read-services.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const ELECTIONS = Number(process.env["LAG_ELECTIONS"] ?? 1);
t.setTimeout(900_000 + ELECTIONS * 200_000);

const LOCKS = [
  ["FLUSH TABLES WITH READ LOCK"],
  ["LOCK TABLES app.t READ"],
  ["BEGIN", "SELECT * FROM app.t"],
] as const;
const [GLOBAL_LOCK, , IDLE_READER] = LOCKS;

const namespace = "lag";
const ref = { namespace, name: "main" };
const world = await World.start(t);
const operator = world.operator(t);
const { endpointsOf, setReady, untilEndpoints } = readServices(world, namespace);
const PORT = 15_561;
const APP = { user: "app", password: "p" };
const BOUND_MS = 10_000 + MARGIN_MS;
const spec = { replicationLag: { maxSeconds: 10 } };
const instances = await startInstances(t, world, { namespace, members: 3, port: PORT, spec });
const [first, second, third] = instances as [Instance, Instance, Instance];
await untilHealthy(world, namespace, FORM_MS);
await untilIdle(world, namespace);
await first.session([
  "CREATE DATABASE app",
  "CREATE TABLE app.t (id INT AUTO_INCREMENT PRIMARY KEY)",
  "CREATE USER app IDENTIFIED BY 'p'",
  "GRANT SELECT, LOCK TABLES, RELOAD ON *.* TO app",
]);
await untilApplied(first, instances);
for (const instance of instances) await setReady(instance, true);
await untilEndpoints("1,2", "1,2");

/** Returns the function that releases the lock. */
async function lock(
  instance: Instance,
  statements: readonly string[],
): Promise<() => Promise<unknown>> {
  await untilReady(instance);
  const client = await instance.connection(APP);
  for (const statement of statements) await client.query(statement);
  return () => Promise.allSettled([client.end()]);
}

const untilWeight = (instance: Instance, wanted: number): Promise<void> =>
  waitFor(`${instance.pod} has the weight ${wanted}`, HEAL_MS, async () => {
    const [row] = await instance.sql("SELECT @@group_replication_member_weight weight");
    return row?.weight === wanted || String(row?.weight);
  });

/** Waits for these endpoints of main-readable, and returns all that it had meanwhile. */
async function followReadable(wanted: string): Promise<string[]> {
  const seen = new Set<string>();
  await waitFor(`main-readable has [${wanted}]`, 2 * HEAL_MS, async () => {
    seen.add(await endpointsOf("main-readable"));
    return seen.has(wanted) || JSON.stringify([...seen]);
  });
  return [...seen];
}

/** Starts a real dump, and stalls it while it has app.t open. Returns the function that finishes it. */
async function stallDump(instance: Instance): Promise<() => Promise<string>> {
  const login = { user: "root", password: new Secret(PASSWORDS.root) };
  const server = { host: instance.host, port: PORT + instances.indexOf(instance) };
  const [stalled, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  let text = "";
  const dump = dumpDatabases(dumpSessionsOn({ clock, log, login, members: [] }, server), {
    databases: ["app"],
    allowsInexact: false,
    async store(chunks) {
      for await (const chunk of chunks) {
        text += chunk;
        if (!text.includes("INSERT")) continue;
        stalled.resolve();
        await resumed.promise;
      }
    },
  }, new AbortController().signal);
  await Promise.race([stalled.promise, dump]);
  return async () => {
    resumed.resolve();
    await dump;
    return text;
  };
}

async function admitsClients(instance: Instance): Promise<boolean> {
  const client = await instance.connection(APP).catch(() => undefined);
  const isOpen = await client?.query("DO 0").then(() => true, () => false);
  client?.end();
  return isOpen === true;
}

const untilAdmits = (instance: Instance, wanted: boolean): Promise<void> =>
  waitFor(
    `${instance.pod} admits clients: ${wanted}`,
    HEAL_MS,
    async () => await admitsClients(instance) === wanted || "not yet",
  );

const setPaused = (paused: boolean) =>
  world.client.of(clusters).patch(ref, { body: { spec: { paused } } }, LIMIT);

await t.test("a reader that idles in a migration's way is closed at the limit", async (t) => {
  const client = await second.connection(APP);
  for (const statement of IDLE_READER) await client.query(statement);
  await first.sql("ALTER TABLE app.t ADD price INT");
  const start = Date.now();
  await client.ended;
  const tookMs = Date.now() - start;
  t.ok(tookMs > 7_000 && tookMs < 15_000, `closed after ${tookMs} ms`);
  await first.sql("INSERT app.t (price) VALUES (4711)");
  await untilApplied(first, instances);
  await untilEndpoints("1,2", "1,2");
});

await t.test("behind a dump, members lose their clients, and the dump finishes", async (t) => {
  const dumps = [await stallDump(second), await stallDump(third)];
  const pooled = await second.connection(APP);
  await first.sql("ALTER TABLE app.t ADD note INT");
  const start = Date.now();
  const closedAt = pooled.ended.then(() => Date.now());
  t.notOk(
    (await followReadable("0")).includes(""),
    "the primary enters before the last one leaves",
  );
  t.equal(await endpointsOf("main-replicas"), "");
  const tookMs = await closedAt - start;
  t.ok(tookMs < BOUND_MS, `a pooled connection is closed after ${tookMs} ms`);
  t.notOk(await admitsClients(second), "and cannot return");
  t.ok(await admitsClients(first));
  await untilWeight(second, 2);
  await waitFor("the warning", HEAL_MS, async () => {
    const warnings = (await world.client.of(clusters).get(ref, LIMIT))?.status?.warnings;
    const text = warnings?.map(({ message }) => message).join() ?? "";
    return /10 s behind.*connection \d+ \(user "root"\)/.test(text) &&
        listLaggingPods(warnings).length === 2 || text;
  });
  await untilReady(second);
  const session = { query: (sql: string) => third.sql(sql) } as Session;
  t.match(await readOldestTransaction(session), /^ALTER TABLE \(\S+:\d+\)$/);
  const { committedMs } = await readMemberQueue(session);
  t.ok(Math.abs(committedMs - (Date.now() - start)) < 5_000, `committed ${committedMs} ms ago`);

  // The operator stays down for the rest of the file.
  await operator.stop();
  await second.stopAgent();
  const since = second.lines.length;
  await second.startAgent();
  await setPaused(true);
  await t.resolves(untilAdmits(third, true), "a paused Cluster admits clients");
  t.equal(await endpointsOf("main-readable"), "0");
  await setPaused(false);
  for (const instance of [second, third]) await untilAdmits(instance, false);
  t.strictSame(
    second.lines.slice(since).filter(({ msg }) => msg === "read labels written"),
    [],
    "a restarted agent keeps its member out",
  );

  for (const finish of dumps) t.match(await finish(), /4711[^]*-- Dump completed/);
  t.notOk(
    (await followReadable("1,2")).includes(""),
    "a secondary enters before the primary leaves",
  );
  for (const instance of [second, third]) await untilAdmits(instance, true);
});

await t.test("the bound holds without the API server", async (t) => {
  const finish = await stallDump(second);
  const pooled = await second.connection(APP);
  world.server.freeze();
  try {
    await first.sql("ALTER TABLE app.t DROP note");
    const start = Date.now();
    await pooled.ended;
    const tookMs = Date.now() - start;
    t.ok(tookMs < BOUND_MS, `a pooled connection is closed after ${tookMs} ms`);
    t.notOk(await admitsClients(second));
    await finish();
    await untilAdmits(second, true);
  } finally {
    world.server.thaw();
  }
  await untilEndpoints("1,2", "1,2");
});

// The elections need clients that may block for longer. A restarted agent reads the spec at once.
await t.test("the limit returns to its default", async () => {
  await world.client.of(clusters).patch(ref, { body: { spec: { replicationLag: null } } }, LIMIT);
  for (const instance of instances) {
    await instance.stopAgent();
    await instance.startAgent();
  }
  await untilEndpoints("1,2", "1,2");
});

for (let round = 0; round < ELECTIONS; round++) {
  const statements = LOCKS[round % LOCKS.length] ?? GLOBAL_LOCK;
  await t.test(`election ${round + 1} passes over a member with ${statements[0]}`, async (t) => {
    const name = await untilHealthy(world, namespace, 2 * HEAL_MS);
    const primary = instances.find(({ pod }) => pod === name) as Instance;
    await untilIdle(world, namespace);
    await untilApplied(primary, instances);
    const byUuid = new Map<string, Instance>();
    for (const instance of instances.filter((one) => one !== primary)) {
      await untilWeight(instance, 50);
      byUuid.set(String((await instance.sql("SELECT @@server_uuid uuid"))[0]?.uuid), instance);
    }
    // Of equal weights, the lowest UUID wins.
    const [blocked, current] = [...byUuid.keys()].sort().map((uuid) => byUuid.get(uuid)) as [
      Instance,
      Instance,
    ];
    const release = await lock(blocked, statements);
    await primary.sql(`ALTER TABLE app.t ADD c${round} INT`);
    await untilApplied(primary, [current]);
    await untilWeight(blocked, 3);
    await untilWeight(current, 50);
    await primary.killServer();
    await t.resolves(untilWritable(current), "the current member is the new primary");
    await release();
    await waitFor(
      "the new primary has its role",
      2 * HEAL_MS,
      async () => await untilHealthy(world, namespace, HEAL_MS) === current.pod || "not yet",
    );
  });
}
