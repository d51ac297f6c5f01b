// A seed draws a history of writes, changes and faults, which runs on a Cluster of its own while a
// ledger records every write. Then its backups are restored to random targets. Every restore must
// equal the ledger or be refused, and no target inside status.recoveryWindow may be refused.
// A volume snapshot must reach every time up to which the archive was complete. A deleted one must
// show as damaged and be refused. The careless clients run beside the ledger's, in databases of their
// own.
//
// HISTORY_SEEDS is the number of histories (default 1) and HISTORY_FIRST_SEED the first one's seed.
// HISTORY_JOBS of them run at once (default 1). HISTORY_TRACE=1 prints each step as it happens.
// HISTORY_KEEP names a directory that gets each seed's bucket and ledger.

import { cp, writeFile } from "node:fs/promises";
import process from "node:process";
import t, { type Test } from "tap";
import { IPV4 } from "../../fixtures/kubernetes/plan.ts";
import { startFaultProxy } from "../../fixtures/objectstore/fault-proxy.ts";
import { startS3Server } from "../../fixtures/objectstore/s3-server.ts";
import { Chance } from "../model/random.ts";
import { safety } from "../safety.ts";
import { secret, secretsOf, storage } from "./backups.ts";
import type { CarelessClients } from "./careless/clients.ts";
import { startCarelessClients } from "./careless/on-kubernetes.ts";
import { finishCarelessClients } from "./client-guarantees.ts";
import { manifest, primaryOf, sql, waitUntilRight } from "./database.ts";
import { restoreIntoNewCluster } from "./history/backup-objects.ts";
import { SETUP } from "./history/client.ts";
import {
  ARCHIVE_INTERVAL_SECONDS,
  controlPlaneNetwork,
  History,
  type Place,
  STEP_TIMEOUT_MS,
} from "./history/history.ts";
import { LocalRestorer } from "./history/local-restore.ts";
import { type OperationName, OPERATIONS } from "./history/operations.ts";
import { drawPlan, type Plan, type Step } from "./history/plan.ts";
import { DAILY_USE_SETUP } from "./history/daily-use.ts";
import { CI_SEED } from "./history/sequences.ts";
import { waitForDamage } from "./history/snapshots.ts";
import {
  atTime,
  describeTarget,
  drawSnapshotTargets,
  drawTarget,
  drawTargets,
  drawTime,
  edgeTargets,
  intactSnapshots,
  isPromised,
  type Target,
  windowsFromSnapshots,
} from "./history/targets.ts";
import { type Attempt, describeOutcome, judge, summarize, WrongData } from "./history/verdict.ts";
import { createTicks } from "./history/writes.ts";
import { apply } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { waitFor } from "./wait.ts";

const SEEDS = Number(process.env["HISTORY_SEEDS"] ?? 1);
const FIRST = Number(process.env["HISTORY_FIRST_SEED"] ?? CI_SEED);
const JOBS = Number(process.env["HISTORY_JOBS"] ?? 1);
const KEEP = process.env["HISTORY_KEEP"];
/** Histories that run at once share the CPU. */
const SEED_TIMEOUT_MS = 1_500_000 * JOBS;
/** The window is updated about once a minute. */
const WINDOW_TIMEOUT_MS = 180_000;
const KEYS = {
  backups: "the key with which the backups are encrypted",
  archive: "the key with which the binary logs are encrypted",
};
/** These take writes back, move them to another Cluster, or need every connection. */
const WITHOUT_CARELESS_CLIENTS: readonly OperationName[] = [
  "in-place restore",
  "site switchover and back",
  "connections used up",
];

t.setTimeout(SEEDS * SEED_TIMEOUT_MS);
t.jobs = JOBS;

for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
  t.test(`seed ${seed}: every restore after a random history is exact or rightly refused`, {
    timeout: SEED_TIMEOUT_MS,
  }, async (t) => {
    const plan = drawPlan(seed);
    const { bucket, history, restorer } = await setUp(t, plan);
    try {
      await runSteps(t, history, plan);
      await verifyRestores(t, { history, restorer, seed });
    } catch (error) {
      if (error instanceof WrongData) t.fail(safety(`seed ${seed}: ${error.message}`));
      else t.error(error, `seed ${seed} runs to its end`);
    }
    if (!t.passing()) t.comment(`HISTORY_FIRST_SEED=${seed}\n${history.trace.join("\n")}`);
    if (KEEP) await keep(`${KEEP}/${seed}`, bucket, history);
  });
}

/** The proxy listens in the control plane's network, the others on 127.0.0.1. */
function portsOf(seed: number): Record<"proxy" | "s3" | "mysqld", number> {
  const slot = seed % 40;
  return { proxy: 9100 + slot, s3: 14_910 + 2 * slot, mysqld: 14_911 + 2 * slot };
}

async function keep(directory: string, bucket: string, history: History): Promise<void> {
  const { archivedAt, backups, ledger: { entries }, outages, snapshots, trace, unbroken, windows } =
    history;
  await cp(bucket, `${directory}/backups`, { recursive: true });
  const record = { trace, backups, snapshots, windows, outages, unbroken, archivedAt, entries };
  await writeFile(`${directory}/history.json`, JSON.stringify(record, null, 1));
}

type Stage = { readonly history: History; readonly restorer: LocalRestorer };

async function setUp(t: Test, plan: Plan): Promise<Stage & { readonly bucket: string }> {
  const { encrypted, members, seed } = plan;
  const ports = portsOf(seed);
  const server = await startS3Server({ port: ports.s3, buckets: ["backups"] });
  t.teardown(() => server.destroy());
  const proxy = await startFaultProxy({
    upstream: server.endpoint,
    address: IPV4.api,
    port: ports.proxy,
    within: controlPlaneNetwork(),
  });
  t.teardown(() => proxy.close());
  const ownerOf = (what: keyof typeof KEYS) => encrypted === "both" ? what : "archive";
  const keyOf = (what: keyof typeof KEYS): string | undefined =>
    encrypted === "nothing" ? undefined : KEYS[ownerOf(what)];
  const restorer = await LocalRestorer.create({
    port: ports.mysqld,
    storage: storage(server, "keys"),
    keys: { backups: keyOf("backups"), archive: keyOf("archive") },
  });
  t.teardown(() => restorer.destroy());

  const namespace = await restrictedNamespace(t, `history-${seed}`);
  const database = { namespace, name: "main" };
  const placeOf = (what: keyof typeof KEYS): Place => ({
    storageProvider: storage({ ...server, endpoint: proxy.endpoint }, "keys"),
    ...(keyOf(what) !== undefined && (encrypted !== "archive" || what === "archive") &&
      { encryptionKeySecret: { name: `${ownerOf(what)}-key` } }),
  });
  const places = { backups: placeOf("backups"), archive: placeOf("archive") };
  const history = new History({ database, members, proxy, places });
  t.teardown(() => history.close());
  history.note(`create: ${members} members, encrypted: ${encrypted}`);
  const archive = { ...places.archive, intervalSeconds: ARCHIVE_INTERVAL_SECONDS };
  await apply(
    ...secretsOf(namespace),
    ...Object.entries(KEYS).map(([what, key]) => secret(namespace, `${what}-key`, { key })),
    manifest(database, { members, archive }),
  );
  await waitUntilRight(database, members, STEP_TIMEOUT_MS);
  for (const statement of [...SETUP, ...DAILY_USE_SETUP]) {
    await sql(database, await primaryOf(database), statement);
  }
  t.error(await history.client.write("create table", createTicks), "the Cluster takes writes");
  return { history, restorer, bucket: `${server.folder}/backups` };
}

/** @throws WrongData when the live Cluster, or an in-place restore, differs from the ledger */
async function runSteps(t: Test, history: History, { seed, steps }: Plan): Promise<void> {
  const clients = await startCarelessClients(t, history.database, seed);
  history.start();
  for (const step of steps) {
    const { name } = step;
    history.note(name);
    await runStep(history, clients, step);
    if (OPERATIONS[name].seconds === 0) continue;
    const problems = summarize(`after "${name}" the primary is wrong`, await history.settle());
    if (problems.length > 0) throw new WrongData(problems);
    for (const check of history.lastingChecks) await check();
    await history.waitForNoAlarm().catch((error: unknown) => {
      t.comment(clients.describe());
      throw error;
    });
  }
  await finishCarelessClients(t, clients, { hasSecondary: history.members > 1 });
  await history.stopLoad();
  await history.waitForArchive();
  const { client, ledger } = history;
  history.note(`${ledger.entries.length} writes; ${client.unacknowledged} got no acknowledgement`);
}

async function runStep(history: History, clients: CarelessClients, step: Step): Promise<void> {
  const { name, seed } = step;
  const run = (): Promise<void> => OPERATIONS[name].run(history, new Chance(seed));
  if (!WITHOUT_CARELESS_CLIENTS.includes(name)) return await run();
  const differences = await clients.finish();
  if (differences.length > 0) throw new WrongData(differences);
  await run();
  await waitUntilRight(history.database, history.members, STEP_TIMEOUT_MS);
  if (name === "in-place restore") clients.record.forget();
  clients.start();
}

async function verifyRestores(t: Test, stage: Stage & { readonly seed: number }): Promise<void> {
  const { history, restorer, seed } = stage;
  const { archivedAt, backups, ledger } = history;
  const chance = new Chance(seed);
  const attempts = new Map<string, Attempt>();
  const check = (attempt: Attempt, where: string): void => {
    const title = `${where}: ${describeOutcome(attempt)}`;
    history.note(title);
    t.strictSame(judge(attempt, history), [], safety(`seed ${seed}, ${title}`));
  };
  /** Repeats a target only if it was refused outside the window and a later window covers it. */
  const restoreEach = async (targets: readonly Target[]): Promise<void> => {
    for (const target of targets) {
      const wasPromised = isPromised(target, history);
      const before = attempts.get(describeTarget(target));
      if (before && (before.wasPromised === wasPromised || "contents" in before.outcome)) continue;
      const attempt = { target, wasPromised, outcome: await restorer.restore(target) };
      attempts.set(describeTarget(target), attempt);
      check(attempt, "locally");
    }
  };
  const drawn = [...drawTargets(history, chance), ...drawSnapshotTargets(history, chance)];
  const locally = async (): Promise<void> => {
    await restoreEach(drawn);
    await waitForLastWindow(history);
    await restoreEach([...edgeTargets(history), ...drawn]);
  };
  const newest = backups.at(-1);
  const onKubernetes = async (): Promise<void> => {
    if (!history.wasRestored && newest !== undefined) {
      const target = drawTarget(newest, { chance, end: archivedAt, ledger });
      check(await restoreIntoNewCluster(history, target), "initFrom");
    }
    check(await restoreWithSnapshots(history, chance), "initFrom with snapshots");
    await waitForDamage(history);
  };
  // Both must end before the namespace and the servers are removed.
  for (const result of await Promise.allSettled([locally(), onKubernetes()])) {
    if (result.status === "rejected") throw result.reason;
  }
  t.strictSame(
    windowsFromSnapshots(history),
    [],
    safety(`seed ${seed}: no window starts at a snapshot`),
  );
}

/**
 * Names a snapshot, or only a time in the last window. The product must then pass over snapshots that
 * are deleted, or that cannot reach the time.
 */
async function restoreWithSnapshots(history: History, chance: Chance): Promise<Attempt> {
  const { archivedAt, backups, ledger, snapshots } = history;
  const [snapshot, newest] = [chance.of(intactSnapshots(history)), backups.at(-1)];
  if (snapshot === undefined || newest === undefined) throw new Error("a backup is missing");
  if (snapshots.some(({ isLost }) => isLost) || chance.is(0.3)) {
    await waitForLastWindow(history);
    const window = history.windows.at(-1) ?? newest;
    const time = drawTime({ from: Math.max(window.from, newest.to), to: window.to }, chance);
    const options = { name: "chosen", isByTimeAlone: true };
    return await restoreIntoNewCluster(history, atTime(newest, time), options);
  }
  const drawn = drawTarget(snapshot, { chance, end: archivedAt, ledger });
  const target = isPromised(drawn, history) ? drawn : { backup: snapshot };
  return await restoreIntoNewCluster(history, target, { name: "named" });
}

/** Without this a Cluster that advertises nothing, or a removed backup, would pass. */
function waitForLastWindow({ backups, ledger, windows }: History): Promise<void> {
  const lastWriteAt = ledger.entries.at(-1)?.settledAt ?? 0;
  const fact = "a window from a stored backup to the last write";
  return waitFor(fact, WINDOW_TIMEOUT_MS, async () => {
    const window = windows.at(-1);
    if (window === undefined) return "no window with a backup";
    const hasBackup = backups.some(({ from, to }) => from <= window.from && window.from <= to);
    if (!hasBackup) return `no stored backup is of ${new Date(window.from).toISOString()}`;
    return window.to >= lastWriteAt || `it ends at ${new Date(window.to).toISOString()}`;
  });
}
