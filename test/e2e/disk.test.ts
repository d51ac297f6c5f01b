// Full and frozen disks under the write checker, following the cases in deploy/docs/failover.md.
// Two Clusters run in parallel, because a server mostly waits for its next check of the free space.
// The long form sets DISK_FROZEN_SECONDS=300.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import t, { type Test } from "tap";
import { agentLeaseName } from "../../src/api/names.ts";
import { read } from "./api.ts";
import { checkedLoad } from "./client-guarantees.ts";
import {
  condition,
  type Database,
  getCluster,
  getPods,
  manifest,
  primaryOf,
  secondariesOf,
  sql,
  waitUntilRight,
} from "./database.ts";
import { type End, fillDisk, freezeDisk } from "./disk.ts";
import { wholeAt } from "./healing.ts";
import { apply, kubectl } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { standingCluster } from "./shared-cluster.ts";
import { expectWithin, waitFor } from "./wait.ts";
import { countOf, type Writer } from "./writer.ts";

/** A server that waits for room looks again once a minute, and then has all to catch up with that was written meanwhile. */
const HEAL_MS = 600_000;
/** A member becomes ONLINE only if it applies faster than the clients write, and this file shares two cores with two others. */
const PAUSE_MS = 400;
const FROZEN_SECONDS = Number(process.env["DISK_FROZEN_SECONDS"] ?? 30);

// Guarantee: disk-faults
t.test("full and frozen disks are reported and survived", { jobs: 2 }, async (t) => {
  t.test("one member's disk is full", { buffered: true }, async (t) => {
    const { database, end, writer } = await written(t, await standingCluster(t));
    await t.test("a primary with a full disk is replaced", (t) => fullPrimary(t, database, writer));
    await t.test("a primary is replaced even if the stalled commit changes an account", (t) =>
      frozenInAccountChange(t, database, writer));
    // Last: its server looks for room once a minute, and until then it must not be elected.
    await t.test("writes continue while a secondary's disk is full", (t) =>
      fullSecondary(t, database, writer));
    await end();
  });
  t.test("the primary's disk is frozen, or all disks are full", { buffered: true }, async (t) => {
    const { database, end, writer } = await written(t, await anotherCluster(t));
    await t.test("a primary whose disk freezes for 5 s stays the primary", (t) =>
      frozen(t, database, writer, 5));
    const name = `the Cluster recovers after the primary's disk freezes for ${FROZEN_SECONDS} s`;
    await t.test(name, (t) => frozen(t, database, writer, FROZEN_SECONDS));
    await t.test("the Cluster reports DiskFull when all disks are full, and recovers", (t) =>
      fullEverywhere(t, database, writer));
    const errant = (await eventsOf(database)).filter(({ reason }) =>
      reason === "ErrantTransactions"
    );
    t.strictSame(errant, [], "commits that hang on the primary are not reported as errant");
    await end();
  });
});

/** A Cluster of three under the write checker. */
async function written(t: Test, database: Database) {
  return { database, ...await checkedLoad(t, database, { pauseMs: PAUSE_MS }) };
}

async function anotherCluster(t: Test): Promise<Database> {
  const database: Database = { namespace: await restrictedNamespace(t, "frozen"), name: "main" };
  await apply(manifest(database));
  await waitUntilRight(database, 3, 240_000);
  return database;
}

async function fullSecondary(t: Test, database: Database, writer: Writer): Promise<void> {
  const [pod = ""] = await secondariesOf(database);
  const free = held(t, await fillDisk(database, pod));
  await says(database, pod, "DiskFull");
  await saysInEvent(database, pod, "DiskFull");
  await writesGoOn(writer, 30_000);
  t.equal(
    condition(await getCluster(database), "Available")?.status,
    "True",
    "the Cluster stays Available",
  );
  await free();
  await heals(t, database);
}

async function fullPrimary(t: Test, database: Database, writer: Writer): Promise<void> {
  const pod = await primaryOf(database);
  const free = held(t, await fillDisk(database, pod));
  await says(database, pod, "DiskFull");
  await anotherIsPrimary(t, { database, pod, writer });
  await free();
  await heals(t, database);
}

async function fullEverywhere(t: Test, database: Database, writer: Writer): Promise<void> {
  const pods = (await getPods(database)).map(({ metadata }) => metadata.name);
  const ends = await Promise.all(pods.map(async (pod) => held(t, await fillDisk(database, pod))));
  for (const pod of pods) await says(database, pod, "DiskFull");
  await waitFor("Available=False DiskFull", 60_000, async () => {
    const available = condition(await getCluster(database), "Available");
    return available?.status === "False" && available.reason === "DiskFull" ||
      `${available?.status} ${available?.reason}: ${available?.message}`;
  });
  await Promise.all(ends.map((end) => end()));
  await heals(t, database);
  await writesGoOn(writer, 90_000);
}

async function frozen(t: Test, database: Database, writer: Writer, seconds: number): Promise<void> {
  const pod = await primaryOf(database);
  const restarts = await restartsOf(database);
  const thaw = held(t, await freezeDisk(database, pod));
  const until = pause(seconds * 1000); // the fault itself lasts so long
  if (seconds >= 30) {
    // A joining member would hold the Lease while its MySQL Shell hangs on the frozen primary.
    await setLeaseHolder(database, "a joining member");
    await anotherIsPrimary(t, { database, pod, writer });
    await setLeaseHolder(database, "");
    await says(database, pod, "DiskStalled");
    await saysInEvent(database, pod, "DiskStalled");
  }
  await until;
  await thaw();
  await heals(t, database);
  await writesGoOn(writer, 30_000);
  if (seconds < 15) t.equal(await primaryOf(database), pod, "the primary stays");
  t.strictSame(await restartsOf(database), restarts, "nothing was restarted");
}

async function frozenInAccountChange(t: Test, database: Database, writer: Writer): Promise<void> {
  const pod = await primaryOf(database);
  const thaw = held(t, await freezeDisk(database, pod));
  const change = sql(database, pod, "CREATE USER stalled").catch(() => {}); // it never gets an answer
  await waitFor(
    `another primary than ${pod}`,
    120_000,
    async () => await primaryOf(database) !== pod || "not yet",
  );
  await writesGoOn(writer, 30_000);
  t.match(await kubectl(["-n", database.namespace, "logs", pod, "-c", "agent"]), "killing mysqld");
  await thaw();
  await change;
  await heals(t, database);
}

async function setLeaseHolder({ name, namespace }: Database, holderIdentity: string) {
  const patch = JSON.stringify({ spec: { holderIdentity, leaseDurationSeconds: 600 } });
  const lease = ["lease", agentLeaseName(name)];
  await kubectl(["-n", namespace, "patch", ...lease, "--type=merge", "-p", patch]);
}

/** Ends the fault once, by the test or after it. */
function held(t: Test, end: End): End {
  let over = false;
  const once = async () => {
    if (!over) await end();
    over = true;
  };
  t.teardown(once);
  return once;
}

/** The condition Ready names the member and the reason. */
async function says(database: Database, pod: string, reason: string): Promise<void> {
  await waitFor(`Ready says that ${pod} has ${reason}`, 90_000, async () => {
    const ready = condition(await getCluster(database), "Ready");
    const said = ready?.message.includes(`${pod} is `) &&
      ready.message.includes(`${pod}: ${reason}: `);
    return said && ready?.status === "False" && ready.reason === reason ||
      `${ready?.status} ${ready?.reason}: ${ready?.message}`;
  });
}

/** An Event names the member and the reason. */
async function saysInEvent(database: Database, pod: string, reason: string): Promise<void> {
  await waitFor(`an Event of ${pod} with ${reason}`, 30_000, async () => {
    const items = await eventsOf(database);
    const found = items.some((event) =>
      event.reason === "InstanceStuck" && event.message.startsWith(`${pod} is `) &&
      event.message.includes(`${reason}: `)
    );
    const stuck = items.filter(({ reason }) => reason === "InstanceStuck");
    return found || `only ${JSON.stringify(stuck.map(({ message }) => message.slice(0, 80)))}`;
  });
}

async function eventsOf({ namespace }: Database) {
  type Events = { items: { reason: string; message: string }[] };
  return (await read<Events>(`/api/v1/namespaces/${namespace}/events`)).items;
}

async function anotherIsPrimary(
  t: Test,
  { database, pod, writer }: { database: Database; pod: string; writer: Writer },
): Promise<void> {
  const start = Date.now();
  await expectWithin(`another primary than ${pod}`, 60_000, async () => {
    const now = await primaryOf(database);
    return now !== pod || `${now} still is`;
  });
  await writesGoOn(writer, 30_000);
  t.pass(`written to another ${((Date.now() - start) / 1000).toFixed(1)} s later`);
}

async function writesGoOn(writer: Writer, limitMs: number): Promise<void> {
  const before = countOf(await writer.report());
  await waitFor("a row acknowledged", limitMs, async () => {
    const now = countOf(await writer.report());
    return now > before || `${now} rows, as many as before`;
  });
}

async function heals(t: Test, database: Database): Promise<void> {
  const start = Date.now();
  const whole = await wholeAt(database, 3, { healed: waitUntilRight, limitMs: HEAL_MS });
  t.pass(`healthy again ${((whole - start) / 1000).toFixed(1)} s after the disk`);
}

async function restartsOf(database: Database): Promise<string[]> {
  return (await getPods(database)).map(({ metadata, status }) =>
    `${metadata.uid} ${status.containerStatuses?.map(({ restartCount }) => restartCount)}`
  );
}
