// The agent's limits on real servers, with the account of an earlier release: caches and log files are sized without a
// restart, binary logs keep to their share, and the transaction size limit follows the spec.

import { writeFileSync } from "node:fs";
import t, { type Test } from "tap";
import { AGENT_PASSWORD, AGENT_USER, type Mysqld } from "../../fixtures/mysqld/mod.ts";
import { BinlogArchiver } from "../../src/agent/tasks/archive/archive.ts";
import { BinaryLogPurger } from "../../src/agent/tasks/limits/log-purger.ts";
import { VolumeGrowthObserver } from "../../src/agent/tasks/limits/volume-growth.ts";
import type { ClusterFacts } from "../../src/agent/decide/facts.ts";
import { LocalServerObserver } from "../../src/agent/observe/local.ts";
import { PeerAndArchiveGtidTracker } from "../../src/agent/tasks/limits/log-readers.ts";
import { DataVolumeFiles } from "../../src/agent/observe/volume.ts";
import type { Identity } from "../../src/agent/settings.ts";
import { VariableReconciler } from "../../src/agent/tasks/variables/reconciler.ts";
import { clusterSpecSchema } from "../../src/api/cluster/spec.ts";
import { type Clock, systemClock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { Secret } from "../../src/base/secret.ts";
import { readExecutedGtids } from "../../src/mysql/binlog/binary-logs.ts";
import { totalBytes } from "../../src/mysql/binlog/retention.ts";
import { openSession } from "../../src/mysql/session.ts";
import { FolderStore } from "../../src/objectstore/folder.ts";
import { waitFor } from "../e2e/wait.ts";
import { caughtUp } from "./caught-up.ts";
import { login as root, withSession } from "./mysql-session.ts";
import { openStage } from "./mysqlsh-stage.ts";
import { ARCHIVE_SETTINGS, pollTask } from "../unit/agent/poll-task.ts";
import { applyGroupSettings } from "./variables.ts";

t.setTimeout(400_000);
const MIB = 2 ** 20;
const signal = AbortSignal.timeout(400_000);
/** A share of 16 MiB in files of 1 MiB; needed logs stay up to 48 MiB. */
const CLAIM_BYTES = 64 * MIB;
const CACHE = "group_replication_message_cache_size";
const LIMIT = "group_replication_transaction_size_limit";
const { groupReplication } = clusterSpecSchema.parse({});
const bootstrap = { at: "2026-01-01T00:00:00Z", groupName: "aaaaaaaa-1111" };

/** Pauses between rounds pass 50 times faster. Timeouts do not. */
const clock: Clock = { ...systemClock, monotonic: () => systemClock.monotonic() * 50 };

const stage = await openStage(t, 14_360);
const options = {
  "loose-group-replication-message-cache-size": undefined,
  "relay-log": "relay-bin",
};
const servers = await Promise.all([4101, 4102].map((port) => stage.start(port, { options })));
const [first, second] = servers as [Mysqld, Mysqld];
await stage.shell(4101, "dba", "create-cluster", "c1");
await stage.shell(
  4101,
  "cluster",
  "add-instance",
  "127.0.0.1:4102",
  "--recoveryMethod=incremental",
);
await first.query("CREATE DATABASE app");
await first.query("CREATE TABLE app.t (id INT PRIMARY KEY, n INT, b LONGBLOB)");
await first.query("INSERT INTO app.t VALUES (1, 0, REPEAT('x', 530000))");

const storage = { folder: t.testdir({}), isAway: false };
const world = {
  memory: { limit: 1024 * MIB },
  claimBytes: CLAIM_BYTES,
  /** What each member's my.cnf sets. */
  options: servers.map(() => "innodb_buffer_pool_size = 64M\nmax_connections = 100"),
  cluster: { bootstrap, spec: {}, paused: false } as ClusterFacts,
  atPeerSite: undefined as string | undefined,
};
const agents = servers.map(agentOf);
const [primary, secondary] = agents as [Agent, Agent];
type Agent = ReturnType<typeof agentOf>;

function agentOf(server: Mysqld, ordinal: number) {
  const endpointOf = (n: number) => ({ host: "127.0.0.1", port: servers[n]?.port ?? 0 });
  const identity = {
    clusterName: "main",
    podName: `main-${ordinal}`,
    endpointOf,
  } as Identity;
  const login = () => Promise.resolve({ user: AGENT_USER, password: new Secret(AGENT_PASSWORD) });
  const base = { clock, log, identity, login, open: openSession };
  const local = new LocalServerObserver({
    ...base,
    server: endpointOf(ordinal),
    ping: () => Promise.reject(new Error(`${server.address} does not answer`)),
    isRunning: () => Promise.resolve(true),
    checkExpulsion: (member) => member,
  });
  const archive = new BinlogArchiver({
    archive: ARCHIVE_SETTINGS,
    clock: systemClock,
    log,
    place: () =>
      storage.isAway
        ? Promise.reject(new Error("the storage is away"))
        : Promise.resolve({ store: new FolderStore(storage.folder), root: "c", intervalMs: 200 }),
    openSession: () => local.open(),
    isRunning: () => Promise.resolve(true),
    dataDirectory: `${server.directory}/data`,
    reached: () => {},
  });
  const volume = new DataVolumeFiles(server.directory);
  const resources = {
    get current() {
      return { memory: world.memory, volumeBytes: world.claimBytes };
    },
    run: async () => 0,
  };
  const readMyCnf = () => Promise.resolve(`[mysqld]\n${world.options[ordinal]}\n`);
  const parts = { ...base, resources, archiver: archive, local, volume, readMyCnf };
  writeFileSync(`${server.directory}/sizes`, "");
  const sizes = new VariableReconciler({
    ...parts,
    pending: { current: undefined, run: async () => 0 },
    slowLogFile: "",
    runDirectory: server.directory,
  });
  const purger = new BinaryLogPurger({
    ...parts,
    readers: new PeerAndArchiveGtidTracker(base),
    readPeerSite: () =>
      world.atPeerSite === undefined
        ? Promise.reject(new Error("the peer is away"))
        : Promise.resolve(world.atPeerSite),
    rootAccount: { login: () => Promise.resolve(root) },
  });
  t.teardown(async () => {
    await archive.close();
    local.close();
  });
  const tick = async (): Promise<void> => {
    const { cluster } = world;
    const view = {
      local: await local.observe(signal),
      cluster,
      archiveRole: ordinal === 0 && !storage.isAway ? "primary" : "secondary",
    };
    for (const task of [archive, sizes, purger]) pollTask(task, view, systemClock);
  };
  const logMebibytes = async (): Promise<number> =>
    (await volume.binaryLogs()).reduce((sum, { bytes }) => sum + bytes, 0) / MIB;
  const said = (): string =>
    purger.findings.map((one) => `${one.reason}: ${one.message}`).join("\n");
  const growth = new VolumeGrowthObserver({ ...parts, purger });
  return { archive, growth, local, logMebibytes, said, tick, volume };
}

function until(what: string, holds: () => Promise<boolean> | boolean): Promise<unknown> {
  return waitFor(what, 60_000, async () => {
    await Promise.all(agents.map(({ tick }) => tick()));
    return await holds() || `${await primary.logMebibytes()} MiB of logs: ${primary.said()}`;
  });
}

async function variable(server: Mysqld, name: string): Promise<number> {
  return Number((await server.query(`SELECT @@global.${name} value`))[0]?.value);
}

async function becomes(t: Test, server: Mysqld, [name, value]: [string, number]): Promise<void> {
  await until(`${name} = ${value}`, async () => await variable(server, name) === value);
  t.pass(`${name} = ${value}`);
}

/** Each update logs a little more than 1 MiB. */
async function churn(updates: number): Promise<void> {
  for (let done = 0; done < updates; done++) {
    await first.query("UPDATE app.t SET n = n + 1");
    await Promise.all(agents.map(({ tick }) => tick()));
  }
}

const fits = ({ logMebibytes }: Agent) => async () => await logMebibytes() <= 16;
const says = ({ said }: Agent, text: RegExp) => until(String(text), () => text.test(said()));

await t.test("caches follow the memory limit, unless the user has set them", async (t) => {
  t.equal(await variable(first, CACHE), 1024 * MIB, "mysqld's default");
  await second.query(`SET PERSIST temptable_max_ram = ${5 * MIB}`);
  await second.query(`SET GLOBAL replica_pending_jobs_size_max = ${99 * MIB}`);
  for (const server of servers) {
    await becomes(t, server, [CACHE, 128 * MIB]);
    await becomes(t, server, ["max_binlog_size", MIB]);
  }
  t.equal(await variable(first, "temptable_max_ram"), 16 * MIB);
  world.memory = { limit: 2048 * MIB };
  await becomes(t, first, ["temptable_max_ram", 184 * MIB]);
  await becomes(t, second, [CACHE, 184 * MIB]);
  t.equal(await variable(second, "temptable_max_ram"), 5 * MIB, "persisted");
  t.equal(await variable(second, "replica_pending_jobs_size_max"), 99 * MIB, "set by hand");
  const { cluster } = world;
  const messageCacheSize = 200_000_000;
  world.cluster = {
    ...cluster,
    spec: { groupReplication: { ...groupReplication, messageCacheSize } } as never,
  };
  await becomes(t, first, [CACHE, messageCacheSize]);
  world.cluster = cluster;
  await becomes(t, first, [CACHE, 184 * MIB]);
});

await t.test("binary logs keep to their share", async (t) => {
  for (let lap = 0; lap < 4; lap++) {
    await churn(17);
    for (const agent of agents) await until("the share", fits(agent));
  }
  await caughtUp(stage, 4102);
  const [mine, theirs] = await Promise.all(
    servers.map((one) => withSession(one, readExecutedGtids)),
  );
  t.equal(mine, theirs, "without an errant transaction");
  t.ok(await primary.logMebibytes() > 14, "the share is kept");
  t.notMatch(primary.said() + secondary.said(), "BinaryLogsPurged");
  t.equal(primary.archive.failure, "");
});

await t.test("every member keeps the binary logs that the archive needs", async (t) => {
  storage.isAway = true;
  await churn(24);
  await caughtUp(stage, 4102);
  for (const agent of agents) {
    await says(agent, /BinaryLogsRetained: .* the archive still needs/);
    t.ok(await agent.logMebibytes() > 24);
  }
  storage.isAway = false;
  for (const agent of agents) await until("the share", fits(agent));
  await until("no finding", () => primary.said() + secondary.said() === "");
  t.equal(primary.archive.failure, "");
});

await t.test("every member keeps an application's logs while an in-place Restore fits", async (t) => {
  // The servers' own files are large, so the test gives their size: a sixteenth of the volume.
  world.claimBytes = 2 * CLAIM_BYTES;
  const share = 32;
  const contents = { data: 8 * MIB, binaryLogs: 0, relayLogs: 0, kept: 0, other: 0 };
  for (const { volume } of agents) {
    t.capture(
      volume,
      "contents",
      async () => ({ ...contents, binaryLogs: totalBytes(await volume.binaryLogs()) }),
    );
  }
  const eachHas = async (low: number, high: number): Promise<void> => {
    await caughtUp(stage, 4102);
    for (const { logMebibytes } of agents) {
      await until(`at most ${high} MiB`, async () => await logMebibytes() <= high);
      t.ok(await logMebibytes() > low, `${await logMebibytes()} MiB of logs`);
    }
  };
  await first.query("CREATE ROLE streams, reader");
  await first.query("GRANT REPLICATION SLAVE ON *.* TO streams");
  await first.query("GRANT streams TO reader");
  await churn(24);
  await eachHas(share - 4, share); // no account has these roles yet
  await first.query("CREATE USER capture DEFAULT ROLE reader");
  const has = await withSession(first, readExecutedGtids);
  await churn(40);
  await caughtUp(stage, 4102);
  for (const server of servers) {
    const sql = `SELECT GTID_SUBSET(@@global.gtid_purged, '${has}') canContinue`;
    t.equal(Number((await server.query(sql))[0]?.canContinue), 1, "a stopped reader can continue");
  }
  await churn(20);
  await eachHas(76, 80); // 128 MiB, less the data twice and the reserve
  // At 7 MiB an hour, the volume would grow if these logs counted.
  for (const data of [8, 15]) {
    contents.data = data * MIB;
    for (const { growth } of agents) await growth.run();
  }
  for (const { growth, said } of agents) {
    t.strictSame(
      [growth.report.neededVolumeBytes, said()],
      [undefined, ""],
      "no growth or warning",
    );
  }
  contents.data = 20 * MIB;
  await eachHas(52, 56);
  await first.query("ALTER USER capture ACCOUNT LOCK");
  await eachHas(share - 4, share);
  await first.query("DROP USER capture, reader, streams");
  world.claimBytes = CLAIM_BYTES;
  await eachHas(12, 16);
});

await t.test("a volume that other files have filled is reported", async (t) => {
  const { volume } = secondary;
  const space = volume.space;
  volume.space = () => Promise.resolve({ total: CLAIM_BYTES, free: CLAIM_BYTES / 10 });
  await says(secondary, /VolumeSpaceLow: .*data\.before/);
  t.equal(primary.said(), "");
  volume.space = space;
  await until("no finding", () => secondary.said() === "");
});

await t.test("a backup lock that blocks purging is reported", async (t) => {
  await withSession(first, async (session) => {
    await session.query("LOCK INSTANCE FOR BACKUP");
    await churn(3);
    await says(primary, /cannot be purged: .*LOCK INSTANCE FOR BACKUP/);
  });
  await until("the share", fits(primary));
  t.pass("purged once the lock is gone");
});

await t.test("every member keeps the logs of a disconnected peer site, or reports their purge", async (t) => {
  const withSpec = (spec: object) => ({ ...world.cluster, spec } as ClusterFacts);
  world.cluster = withSpec({ replica: { peer: true } });
  const has = world.atPeerSite = await withSession(first, readExecutedGtids);
  await churn(3);
  world.atPeerSite = undefined;
  await churn(21);
  await caughtUp(stage, 4102);
  for (const [ordinal, agent] of agents.entries()) {
    await says(agent, /BinaryLogsRetained: .* the peer site still needs/);
    const sql = `SELECT GTID_SUBSET(@@global.gtid_purged, '${has}') canReturn`;
    t.equal(Number((await servers[ordinal]?.query(sql))?.[0]?.canReturn), 1);
  }
  await churn(26);
  for (const agent of agents) await says(agent, /BinaryLogsPurged: .* the peer site may .*reclone/);
  world.cluster = withSpec({});
  for (const agent of agents) await until("the share", fits(agent));
});

await t.test("an absent member's logs stay until the volume is at risk", async (t) => {
  await caughtUp(stage, 4102);
  await second.query("STOP GROUP_REPLICATION");
  await churn(24);
  await says(primary, /BinaryLogsRetained: .* main-1 still needs/);
  const has = await withSession(second, readExecutedGtids);
  const [row] = await first.query(`SELECT GTID_SUBSET(@@global.gtid_purged, '${has}') canReturn`);
  t.equal(Number(row?.canReturn), 1, "it could return without a clone");
  await churn(26);
  await says(primary, /BinaryLogsPurged: .* main-1 rejoins by cloning/);
  await until("the share, because the rest is of no use to it", fits(primary));
  t.notMatch(primary.said(), "the archive");
});

await t.test("the user's binary log retention takes precedence, even if set without a restart", async (t) => {
  world.options[0] += "\nbinlog_expire_logs_seconds = 86400";
  await churn(36);
  await says(primary, /BinaryLogsRetained: .*binlog_expire_logs_seconds is set/);
  t.ok(await primary.logMebibytes() > 48);
});

await t.test("the transaction size limit follows the spec, and is reset when the field is removed", async (t) => {
  const set = (transactionSizeLimit?: number) =>
    applyGroupSettings(second, { ...groupReplication, transactionSizeLimit });
  await second.query(`SET PERSIST ${LIMIT} = 7000000`);
  await set();
  t.equal(await variable(second, LIMIT), 7_000_000, "without the field the user's value stays");
  t.strictSame(await set(0), ["transaction_size_limit"]);
  await second.query("SET PERSIST group_replication_start_on_boot = OFF");
  await second.stop();
  world.options[1] += "\nmax_binlog_size = 3M";
  await second.start({ options: { "max-binlog-size": "3M" } });
  t.equal(await variable(second, LIMIT), 0, "it outlasts a restart");
  t.strictSame(await set(), ["transaction_size_limit"]);
  t.equal(await variable(second, LIMIT), 150_000_000);
  t.strictSame(await set(), []);

  await becomes(t, second, [CACHE, 184 * MIB]);
  t.equal(await variable(second, "max_binlog_size"), 3 * MIB, "an option file wins");
  t.equal(await variable(second, "temptable_max_ram"), 5 * MIB, "and so does a persisted value");
});
