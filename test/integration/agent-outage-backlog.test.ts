// Complete outages while secondaries have received transactions that they have not applied. The
// Cluster heals by itself and loses no acknowledged row. OUTAGE_ROUNDS sets how many outages follow
// each other; with REAL_MYSQLSH the agents run that program instead of the stand-in.

import { writeFile } from "node:fs/promises";
import t from "tap";
import { DAMAGE_MARK_FILE } from "../../src/agent/init/wrapper-script.ts";
import { safety } from "../safety.ts";
import {
  actionsSince,
  FORM_MS,
  groupStart,
  HEAL_MS,
  rowsOf,
  startInstances,
  untilHealthy,
  untilIdle,
  untilReady,
  untilRestarted,
} from "./agent-cluster.ts";
import { type Instance, PASSWORDS } from "./agent-instance.ts";
import { waitFor, World } from "./operator-world.ts";

type Scenario = {
  readonly primary: number;
  /** The secondaries whose applier is blocked. */
  readonly lagging: readonly number[];
  /** Writes end just before the outage, so that main-0 has received everything. */
  readonly tie?: boolean;
  /** The primary gets the damage mark in the outage, so that a member with a backlog is the seed. */
  readonly damaged?: boolean;
  /** The other members purge binary logs that the lagging ones have not applied. */
  readonly purge?: boolean;
};

/** Each member as the primary, with one or both secondaries behind. CI runs the first three. */
const SCENARIOS: readonly Scenario[] = [
  { primary: 1, lagging: [0], tie: true },
  { primary: 1, lagging: [0, 2], tie: true, damaged: true },
  { primary: 0, lagging: [2], purge: true },
  { primary: 1, lagging: [0, 2] },
  { primary: 2, lagging: [0] },
  { primary: 0, lagging: [1, 2] },
  { primary: 1, lagging: [2] },
  { primary: 2, lagging: [1] },
  { primary: 0, lagging: [1] },
  { primary: 2, lagging: [0, 1] },
];
const ROUNDS = Number(process.env.OUTAGE_ROUNDS ?? 3);
const WRITERS = 4;
const BACKLOG_ROWS = 50;
const ROOT = { user: "root", password: PASSWORDS.root };
const NAMESPACE = "backlog";

t.setTimeout(300_000 + ROUNDS * 200_000);

const acknowledged: number[] = [];
const writeErrors = new Set<string>();
let lastId = 0;

/**
 * Inserts rows on several connections until the result is called. Like an application, a writer
 * reconnects after an error, such as a new primary that is still read-only.
 */
function startWriters(primary: Instance): () => Promise<void> {
  let stopped = false;
  const write = async (): Promise<void> => {
    const connection = await primary.connection(ROOT);
    try {
      while (!stopped) {
        const id = ++lastId;
        await connection.query(`INSERT INTO app.t VALUES (${id})`);
        acknowledged.push(id);
      }
    } finally {
      connection.end();
    }
  };
  const ended = Promise.all(Array.from({ length: WRITERS }, async () => {
    while (!stopped) await write().catch((error: unknown) => writeErrors.add(String(error)));
  }));
  return async () => {
    stopped = true;
    await ended;
  };
}

async function switchOver(world: World, to: Instance): Promise<void> {
  if (await untilHealthy(world, NAMESPACE, HEAL_MS) === to.pod) return;
  const [own] = await to.sql("SELECT @@server_uuid uuid");
  await to.sql(`SELECT group_replication_set_as_primary('${own?.uuid}')`);
  await waitFor(`${to.pod} is the primary`, HEAL_MS, async () => {
    const primary = await untilHealthy(world, NAMESPACE, HEAL_MS);
    return primary === to.pod || primary;
  });
}

/** Waits until each member has received what the primary has executed by now, and not applied it. */
async function untilReceived(primary: Instance, lagging: readonly Instance[]): Promise<void> {
  const [source] = await primary.sql("SELECT @@gtid_executed gtids");
  for (const member of lagging) {
    await waitFor(`${member.pod} has a backlog`, HEAL_MS, async () => {
      const [row] = await member.sql(
        `SELECT GTID_SUBSET('${source?.gtids}', CONCAT(@@gtid_executed, ',', RECEIVED_TRANSACTION_SET)) received,
                GTID_SUBSET('${source?.gtids}', @@gtid_executed) applied
           FROM performance_schema.replication_connection_status
          WHERE CHANNEL_NAME = 'group_replication_applier'`,
      );
      return (row?.received === 1 && row.applied === 0) || JSON.stringify(row);
    });
  }
}

async function purgeBinaryLogs(instance: Instance): Promise<void> {
  await instance.sql("FLUSH BINARY LOGS");
  const logs = await instance.sql("SHOW BINARY LOGS");
  await instance.sql(`PURGE BINARY LOGS TO '${logs.at(-1)?.Log_name}'`);
}

async function crashWithBacklog(instances: readonly Instance[], scenario: Scenario): Promise<void> {
  const primary = instances[scenario.primary] as Instance;
  const lagging = instances.filter((_, ordinal) => scenario.lagging.includes(ordinal));
  const locks = await Promise.all(lagging.map((member) => member.connection(ROOT)));
  await Promise.all(locks.map((lock) => lock.query("LOCK TABLES app.t READ")));
  writeErrors.clear();
  const enough = acknowledged.length + BACKLOG_ROWS;
  const stopWriters = startWriters(primary);
  try {
    await waitFor("rows are acknowledged", HEAL_MS, () => {
      const seen = `${acknowledged.length} rows; errors: ${[...writeErrors].join("; ")}`;
      return Promise.resolve(acknowledged.length >= enough || seen);
    });
    if (writeErrors.size > 0) t.comment(`before the outage: ${[...writeErrors].join("; ")}`);
    if (scenario.tie) await stopWriters();
    await untilReceived(primary, lagging);
    const ahead = instances.filter((instance) => !lagging.includes(instance));
    if (scenario.purge) await Promise.all(ahead.map(purgeBinaryLogs));
    await Promise.all(instances.map((instance) => instance.killServer()));
    if (scenario.damaged) {
      await writeFile(`${primary.volumeDirectory}/data/${DAMAGE_MARK_FILE}`, "");
    }
  } finally {
    await stopWriters();
    for (const lock of locks) lock.end();
  }
}

t.test("a complete outage with unapplied backlogs loses no acknowledged row", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const namespace = NAMESPACE;
  const instances = await startInstances(t, world, { namespace, members: 3, port: 15_271 });
  for (const instance of instances) instance.restartContainerAfterKills();
  const first = instances[0] as Instance;
  await untilHealthy(world, namespace, FORM_MS);
  await first.session(["CREATE DATABASE app", "CREATE TABLE app.t (id INT PRIMARY KEY)"]);
  await waitFor("every member has the table", HEAL_MS, async () => {
    const found = await Promise.all(instances.map((one) => rowsOf(one).catch(() => undefined)));
    return !found.includes(undefined) || "not yet";
  });

  for (let round = 0; round < ROUNDS && t.passing(); round++) {
    const scenario = SCENARIOS[round % SCENARIOS.length] as Scenario;
    await t.test(`outage ${round + 1}: ${JSON.stringify(scenario)}`, async (t) => {
      await untilIdle(world, namespace);
      await switchOver(world, instances[scenario.primary] as Instance);
      const before = await groupStart(first);
      const logged = instances.map(({ lines }) => lines.length);
      await crashWithBacklog(instances, scenario);
      await untilRestarted(world, { namespace, instances, before });
      const actions = instances.map((one, n) => actionsSince(one, logged[n] ?? 0));
      t.comment(`${acknowledged.length} rows so far; actions: ${JSON.stringify(actions)}`);
      const ofSeed = actions[scenario.lagging[0] ?? 0]?.filter((action) => action !== "set-label");
      if (scenario.damaged) {
        t.same(ofSeed, ["apply-received", "reboot-cluster"], "an intact member is the seed");
        t.match(actions[scenario.primary], ["stop-copy", "clone"], "the damaged member stays out");
      } else if (scenario.tie) {
        t.notOk(actions.flat().includes("apply-received"), "the seed has nothing left to apply");
      }
      for (const instance of instances) {
        await untilReady(instance);
        const rows = await rowsOf(instance);
        const lost = acknowledged.filter((id) => !rows.has(id));
        t.same(lost, [], safety(`${instance.pod} has every acknowledged row`));
      }
    });
  }
});
