// bench.sh large: the agents' peak memory, and the time until a new primary archives, with many
// tables and an old archive on slow storage. Two members run without Pods. Each agent is a process
// with the image's flags and a filled compile cache.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import process from "node:process";
import { parseArgs } from "node:util";
import { buildManyTables } from "../../fixtures/mysqld/many-tables.ts";
import { startFaultProxy } from "../../fixtures/objectstore/fault-proxy.ts";
import { type MemoryS3, startMemoryS3 } from "../../fixtures/objectstore/memory-s3.ts";
import { buildSyntheticArchive } from "../../fixtures/objectstore/synthetic-archive.ts";
import { parseArchiveCheckpoint } from "../../src/api/backup/log-archive.ts";
import { clusters } from "../../src/api/group.ts";
import { pods } from "../../src/api/kinds.ts";
import { AGENT_REPORT_ANNOTATION, SET_PRIMARY_ANNOTATION } from "../../src/api/labels.ts";
import { GtidSet } from "../../src/mysql/replication/gtid.ts";
import {
  FORM_MS,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
  untilWritable,
} from "../../test/integration/agent-cluster.ts";
import type { Instance } from "../../test/integration/agent-instance.ts";
import { LIMIT, waitFor, World } from "../../test/integration/operator-world.ts";
import { NODE } from "./clients.ts";
import { table } from "./report.ts";
import { dayAndMachine, residentMb } from "./usage.ts";

const NAMESPACE = "large";
const FIRST_PORT = 15_971;
const STORAGE_PORT = 15_979;
const TARGET_SECONDS = 30;
/** The default memory request of the agent's container. */
const TARGET_MIB = 128;
const MAX_ARCHIVE_WAIT_MS = 600_000;
const MAX_SCAN_WAIT_MS = 1_800_000;
const STATEMENTS_PER_BATCH = 100;
const AGENT_PROCESS = new URL("agent-process.ts", import.meta.url).pathname;

const { values: flags } = parseArgs({
  options: {
    tables: { type: "string", default: "20000" },
    objects: { type: "string", default: "650000" },
    "chunks-per-log": { type: "string", default: "21600" },
    "delay-ms": { type: "string", default: "50" },
    runs: { type: "string", default: "3" },
  },
});
for (const [name, value] of Object.entries(flags)) {
  if (!/^[1-9]\d*$/.test(value)) {
    throw new Error(`--${name} must be a positive number, not ${value}`);
  }
}

const teardowns: (() => Promise<void>)[] = [];
const teardown = (run: () => Promise<void>): void => void teardowns.push(run);
try {
  const s3 = await startMemoryS3();
  teardown(s3.destroy);
  const world = await World.start({ teardown });
  world.operator({ teardown });
  const instances = await startMembers(world, s3);
  const pids = await restartAgentsAsProcesses(instances);
  let primary = await findPrimary(world, instances);
  await createTables(primary, instances);
  const aliveKey = await loadOldArchive(s3);
  await writeAndAwaitArchive(primary, s3, aliveKey);
  s3.takeUsage();
  const seconds: number[] = [];
  while (seconds.length < Number(flags.runs)) {
    await untilIdle(world, NAMESPACE);
    primary = instances.find((one) => one !== primary) ?? primary;
    const requestedAt = performance.now();
    await requestSwitchover(world, primary);
    await writeAndAwaitArchive(primary, s3, aliveKey);
    seconds.push((performance.now() - requestedAt) / 1_000);
    console.error(`${primary.pod} archived after ${seconds.at(-1)?.toFixed(1)} s`);
  }
  const listedKb = s3.takeUsage().listedBytes / 1_000 / seconds.length;
  await awaitDictionaryScans(world, primary);
  const worst = Math.max(...seconds);
  const peak = Math.max(...pids.map((pid) => residentMb(pid).most));
  const verdict = (isMet: boolean): string => isMet ? "met" : "MISSED";
  console.log(`${dayAndMachine()}\n\n${
    table([
      [`${flags.tables} tables, ${s3.keys().length} objects`, "measured", "target", ""],
      [
        "switchover request to archived write, worst",
        `${worst.toFixed(1)} s`,
        `≤ ${TARGET_SECONDS} s`,
        verdict(worst <= TARGET_SECONDS),
      ],
      ["listings received per switchover", `${listedKb.toFixed(1)} kB`, "", ""],
      [
        "peak resident memory of an agent",
        `${peak.toFixed(1)} MiB`,
        `≤ ${TARGET_MIB} MiB`,
        verdict(peak <= TARGET_MIB),
      ],
    ])
  }`);
  process.exitCode = worst <= TARGET_SECONDS && peak <= TARGET_MIB ? 0 : 1;
} finally {
  for (const run of teardowns.toReversed()) await run();
}

async function startMembers(world: World, s3: MemoryS3): Promise<Instance[]> {
  const delayMs = Number(flags["delay-ms"]);
  const proxy = await startFaultProxy({ upstream: s3.endpoint, port: STORAGE_PORT, delayMs });
  teardown(proxy.close);
  const bucket = { bucket: "archive", endpoint: proxy.endpoint, forcePathStyle: true };
  const spec = { archive: { storageProvider: { s3: bucket } } };
  const place = { namespace: NAMESPACE, members: 2, port: FIRST_PORT, spec };
  const instances = await startInstances({ teardown }, world, place);
  await untilHealthy(world, NAMESPACE, FORM_MS);
  await untilIdle(world, NAMESPACE);
  return instances;
}

/** Gives out S3 credentials like a cloud's Pod identity, because no Secret is mounted here. */
async function serveCredentials(): Promise<string> {
  const Expiration = new Date(Date.now() + 86_400_000).toISOString();
  const keys = { AccessKeyId: "unused", SecretAccessKey: "unused", Token: "unused", Expiration };
  const server = createServer((_, response) => response.end(JSON.stringify(keys)));
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Returns the agents' PIDs. */
async function restartAgentsAsProcesses(instances: readonly Instance[]): Promise<number[]> {
  const cache = await mkdtemp(`${tmpdir()}/compile-cache-`);
  teardown(() => rm(cache, { recursive: true, force: true }));
  const env = { PATH: process.env.PATH, NODE_COMPILE_CACHE: cache };
  const [program, ...options] = NODE;
  execFileSync(program, [...options, AGENT_PROCESS], { env, timeout: 120_000 });
  const credentials = { AWS_CONTAINER_CREDENTIALS_FULL_URI: await serveCredentials() };
  const pids: number[] = [];
  for (const instance of instances) {
    await instance.stopAgent();
    const { config, ...launch } = await instance.describeAgent();
    const argument = { ...launch, config: { ...config, env: { ...config.env, ...credentials } } };
    const command = ["--pdeathsig", "KILL", ...NODE, AGENT_PROCESS, JSON.stringify(argument)];
    const child = spawn("setpriv", command, { env, stdio: ["ignore", "ignore", "inherit"] });
    const ended = once(child, "exit");
    teardown(async () => {
      child.kill("SIGKILL");
      await ended;
    });
    pids.push(child.pid ?? 0);
  }
  return pids;
}

async function findPrimary(world: World, instances: readonly Instance[]): Promise<Instance> {
  const pod = await untilHealthy(world, NAMESPACE, FORM_MS);
  const primary = instances.find((one) => one.pod === pod);
  if (primary === undefined) throw new Error(`${pod} is not a member`);
  await untilWritable(primary);
  return primary;
}

/** The schema zz sorts last, so a scan reaches it only after all other tables. */
async function createTables(primary: Instance, instances: readonly Instance[]): Promise<void> {
  const statements = [
    ...buildManyTables(Number(flags.tables)),
    "CREATE DATABASE zz",
    "CREATE TABLE zz.written (id SERIAL PRIMARY KEY)",
    "SET sql_require_primary_key = OFF, sql_generate_invisible_primary_key = OFF",
    "CREATE TABLE zz.keyless (id INT)",
  ];
  console.error(`creating ${flags.tables} tables`);
  while (statements.length > 0) {
    const isLast = statements.length < 2 * STATEMENTS_PER_BATCH;
    await primary.session(statements.splice(0, isLast ? Infinity : STATEMENTS_PER_BATCH));
    await untilApplied(primary, instances);
  }
}

/** Adds old logs before the real ones, and returns the key of the archive's checkpoint. */
async function loadOldArchive(s3: MemoryS3): Promise<string> {
  const findKey = () => s3.keys().find((key) => key.endsWith("/alive"));
  await waitFor("the first checkpoint", FORM_MS, () => Promise.resolve(!!findKey() || "none yet"));
  const aliveKey = findKey() ?? "";
  const chunksPerLog = Math.min(Number(flags["chunks-per-log"]), Number(flags.objects));
  s3.load(buildSyntheticArchive({
    epochFolder: aliveKey.replace(/\/alive$/, ""),
    server: "00000000",
    logs: Math.ceil(Number(flags.objects) / (chunksPerLog + 2)),
    chunksPerLog,
    endsAt: Date.now() - process.uptime() * 1_000,
    gtidsAfter: () => "",
  }));
  return aliveKey;
}

async function requestSwitchover(world: World, target: Instance): Promise<void> {
  const body = { metadata: { annotations: { [SET_PRIMARY_ANNOTATION]: target.pod } } };
  await world.client.of(clusters).patch({ namespace: NAMESPACE, name: "main" }, { body }, LIMIT);
  await untilWritable(target);
}

async function writeAndAwaitArchive(primary: Instance, s3: MemoryS3, key: string): Promise<void> {
  await waitFor("a write", FORM_MS, async () => {
    await primary.sql("INSERT INTO zz.written VALUES ()");
    return true;
  });
  const [row] = await primary.sql("SELECT REPLACE(@@gtid_executed, '\\n', '') gtids");
  await waitFor("a checkpoint with the write", MAX_ARCHIVE_WAIT_MS, () => {
    const archived = new GtidSet(parseArchiveCheckpoint(s3.read(key)?.toString())?.gtids);
    return Promise.resolve(archived.contains(new GtidSet(String(row?.gtids))) || String(archived));
  });
}

/** The peak memory counts only if both scans have run to their ends. */
async function awaitDictionaryScans(world: World, primary: Instance): Promise<void> {
  await primary.session(["SET sql_log_bin = 0", "CREATE TABLE zz.unlogged (id INT PRIMARY KEY)"]);
  console.error("waiting for the schema comparison and the check for primary keys");
  await waitFor("the primary reports both tables", MAX_SCAN_WAIT_MS, async () => {
    const pod = await world.client.of(pods).get({ namespace: NAMESPACE, name: primary.pod }, LIMIT);
    const report = pod?.metadata.annotations?.[AGENT_REPORT_ANNOTATION] ?? "";
    return ["zz.unlogged", "zz.keyless"].every((name) => report.includes(name)) || report;
  });
}
