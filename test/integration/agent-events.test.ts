// An event is disabled 0 to 20 s before the primary changes. It never runs again, and the events that
// stayed enabled do. EVENT_ROUNDS sets the number of rounds; the default has each kind of change once.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import t from "tap";
import { parseInstanceReport } from "../../src/api/agent/instance-report.ts";
import { clusters } from "../../src/api/group.ts";
import { pods } from "../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION, SET_PRIMARY_ANNOTATION } from "../../src/api/labels.ts";
import { unpackReleasedSource } from "../releases.ts";
import { safety } from "../safety.ts";
import {
  FORM_MS,
  groupStart,
  HEAL_MS,
  startInstances,
  untilHealthy,
  untilIdle,
  untilRestarted,
  untilWritable,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const CHANGES = ["upgrade", "crash", "switchover", "outage"] as const;
const ROUNDS = Number(process.env.EVENT_ROUNDS ?? CHANGES.length);
/** One for each five rounds of a kind. The first is the hardest: no agent has seen the change. */
const DELAYS_MS = [0, 1_000, 7_000, 14_000, 20_000];
const METADATA = "mysql_innodb_cluster_metadata.clusters";
const namespace = "events";

t.setTimeout(300_000 + ROUNDS * 240_000);
const released = await mkdtemp(join(tmpdir(), "released-"));
t.teardown(() => rm(released, { recursive: true, force: true }));
unpackReleasedSource("0.6.0", released);
const world = await World.start(t);
world.operator(t);
const instances = await startInstances(t, world, { namespace, members: 3, port: 15_411 });
for (const instance of instances) instance.restartContainerAfterKills();

async function settle(limitMs = HEAL_MS): Promise<Instance> {
  await untilHealthy(world, namespace, limitMs);
  await untilIdle(world, namespace);
  const name = await untilHealthy(world, namespace, limitMs);
  const primary = instances.find(({ pod }) => pod === name) as Instance;
  await untilWritable(primary);
  return primary;
}

const create = (
  name: string,
  status = "",
): string => `CREATE EVENT app.${name} ON SCHEDULE EVERY 1 SECOND ${status}
     DO INSERT INTO app.runs (name, server) VALUES ('${name}', @@server_id)`;

async function untilRun(primary: Instance, names: readonly string[]): Promise<void> {
  const [{ last } = {}] = await primary.sql("SELECT IFNULL(MAX(id), 0) last FROM app.runs");
  await waitFor(`${names} run on ${primary.pod}`, HEAL_MS, async () => {
    const rows = await primary.sql(
      `SELECT name FROM app.runs WHERE id > ${last} GROUP BY name HAVING COUNT(*) > 1`,
    );
    const missing = names.filter((name) => !rows.some((row) => row.name === name));
    return missing.length === 0 || missing.join();
  });
}

/** Without running Pods, the operator does not withdraw a request. */
async function requestPrimary(pod: string | null): Promise<void> {
  const body = { metadata: { annotations: { [SET_PRIMARY_ANNOTATION]: pod } } };
  await world.client.of(clusters).patch({ namespace, name: "main" }, { body }, LIMIT);
}

async function changePrimary(change: typeof CHANGES[number], old: Instance): Promise<void> {
  if (change === "outage") {
    const before = await groupStart(old);
    await Promise.all(instances.map((instance) => instance.killServer()));
    return await untilRestarted(world, { namespace, instances, before }, FORM_MS);
  }
  const next = instances[(instances.indexOf(old) + 1) % 3] as Instance;
  await (change === "crash" ? old.killServer() : requestPrimary(next.pod));
  await waitFor("another primary", FORM_MS, async () => {
    return await untilHealthy(world, namespace, FORM_MS) !== old.pod || "the same";
  });
  await requestPrimary(null);
}

let primary = await settle(FORM_MS);
const victims = Array.from({ length: ROUNDS }, (_, round) => `victim${round}`);
await primary.session([
  "CREATE DATABASE app",
  `CREATE TABLE app.runs (id SERIAL PRIMARY KEY, name VARCHAR(20), server INT,
     at DOUBLE DEFAULT (UNIX_TIMESTAMP(NOW(6))))`,
  ...["kept", "edited", ...victims].map((name) => create(name)),
]);
await waitFor("the agent's record", HEAL_MS, async () => {
  const rows = await primary.sql(`SELECT 1 FROM ${METADATA} WHERE attributes LIKE '%kept%'`);
  return rows.length > 0 || "none";
});

/** Only a run that had begun on the old primary may end after the event was disabled. */
const lateRuns: string[] = [];
for (const [round, victim] of victims.entries()) {
  const change = CHANGES[round % CHANGES.length] ?? "crash";
  const delayMs = DELAYS_MS[Math.floor(round / CHANGES.length) % DELAYS_MS.length] ?? 0;
  await t.test(`round ${round}: disabled ${delayMs} ms before the ${change}`, async (t) => {
    const old = primary;
    if (change === "upgrade") {
      await old.stopAgent();
      await old.sql(
        `UPDATE ${METADATA} SET attributes = JSON_REMOVE(attributes, '$.tags.operator_events')`,
      );
      await old.startAgent(released);
      await settle();
    }
    await untilRun(old, [victim]);
    await old.sql(`ALTER EVENT app.${victim} DISABLE`);
    const [{ at, server } = {}] = await old.sql(
      "SELECT UNIX_TIMESTAMP(NOW(6)) at, @@server_id server",
    );
    lateRuns.push(`name = '${victim}' AND at > ${at} + IF(server = ${server}, 1, 0)`);
    await pause(delayMs);
    await old.session([
      `ALTER EVENT app.edited COMMENT '${round}'`,
      create(`born${round}`),
      create(`unborn${round}`, "DISABLE"),
    ]);
    await changePrimary(change, old);
    if (change === "upgrade") {
      await old.stopAgent();
      await old.startAgent();
    }
    primary = await settle();
    const enabled = ["kept", "edited", `born${round}`, ...victims.slice(round + 1)];
    await untilRun(primary, enabled);
    const rows = await primary.sql(
      "SELECT EVENT_NAME name FROM information_schema.EVENTS WHERE STATUS = 'ENABLED'",
    );
    t.strictSame(rows.map(({ name }) => name).sort(), enabled.sort(), "the enabled events run");
    t.strictSame(
      await primary.sql(
        `SELECT * FROM app.runs WHERE name LIKE 'unborn%' OR ${lateRuns.join(" OR ")}`,
      ),
      [],
      safety("no disabled event has run"),
    );
    const reasons = (await world.list(pods, namespace)).flatMap(({ metadata }) =>
      parseInstanceReport(metadata.annotations?.[AGENT_REPORT_ANNOTATION])?.findings ?? []
    ).map(({ reason }) => reason);
    t.notOk(reasons.includes("EventsInDoubt"), "no event is in doubt");
    await primary.sql(`DROP EVENT app.born${round}`);
  });
}
