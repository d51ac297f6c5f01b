// A member of a large and busy Cluster joins at its first attempt, and costs the group nothing.
//
// LARGE_CLONE_SECONDS (300) is the least duration of a clone, and LARGE_BEHIND (1000000) the number
// of transactions that a member misses. LARGE_ONLY is a regular expression that selects tests.

import process from "node:process";
import t, { type Test } from "tap";
import { hasShortPause } from "../client-guarantees.ts";
import { type Database, primaryOf, secondariesOf, sql, waitUntilRight } from "../database.ts";
import { deletePod, killServer, nodeOf } from "../faults.ts";
import { kubectl, patchSpec } from "../kubectl.ts";
import {
  actionsOf,
  changeRowsSteadily,
  createLargeCluster,
  purgeLogs,
  replaceVolume,
  reportOf,
  slowDownDisk,
  STEP_TIMEOUT_MS,
  unthrottle,
  untilDoing,
} from "../large.ts";
import { restrictedNamespace } from "../namespace.ts";
import { requestPrimary } from "../pools.ts";
import { installSysbench, sysbench } from "../sysbench.ts";
import { waitFor } from "../wait.ts";
import { everyRowIsEverywhere, startWriter } from "../writer.ts";

const CLONE_SECONDS = Number(process.env["LARGE_CLONE_SECONDS"] ?? 300);
const BEHIND = Number(process.env["LARGE_BEHIND"] ?? 1_000_000);
const ONLY = new RegExp(process.env["LARGE_ONLY"] ?? "");
const JOIN_TIMEOUT_MS = 3_000_000;
const SLOW_DISK_IOPS = 3_000;
const COPYING = /clone: FILE COPY/;

t.setTimeout(0);
const database: Database = { namespace: await restrictedNamespace(t, "large"), name: "main" };
await createLargeCluster(database, { cloneSeconds: CLONE_SECONDS, members: 1 });
const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 2 });
await changeRowsSteadily(database, 4);
await purgeLogs(database);

/** Runs a selected test, after growing the Cluster at full speed to the size that it starts with. */
async function test(name: string, members: number, run: (t: Test) => Promise<void>): Promise<void> {
  if (!ONLY.test(name)) return;
  await t.test(name, { timeout: 0 }, async (t) => {
    for (let size = 1 + (await secondariesOf(database)).length; size < members; size++) {
      await patchSpec(database, { members: size + 1 });
      await untilDoing(database, `main-${size}`, COPYING);
      await unthrottle(database, `main-${size}`);
      await waitUntilRight(database, size + 1, JOIN_TIMEOUT_MS);
    }
    await run(t);
    await everyRowIsEverywhere(t, database, await writer.report());
  });
}

/** Returns the seconds from the deletion of a Pod until its successor is ONLINE. */
async function restart(pod: string): Promise<number> {
  const start = Date.now();
  await deletePod(database, pod);
  await untilDoing(database, pod, /^Online/);
  return Math.round((Date.now() - start) / 1000);
}

/** The throttle is below the write rate, so the copy of the redo log would take several times as long. */
async function unthrottleAfterLeastDuration(pod: string): Promise<void> {
  const age =
    "SELECT TIMESTAMPDIFF(SECOND, BEGIN_TIME, NOW()) FROM performance_schema.clone_status";
  await waitFor(`a clone of ${CLONE_SECONDS} s`, JOIN_TIMEOUT_MS, async () => {
    const seconds = Number(await sql(database, pod, age));
    return seconds >= CLONE_SECONDS || `${seconds} s`;
  }, 2_000);
  await unthrottle(database, pod);
}

async function joinsAtFirstAttempt(t: Test, pod: string, clones: number): Promise<void> {
  if (clones > 0) await unthrottleAfterLeastDuration(pod);
  await waitUntilRight(database, 3, JOIN_TIMEOUT_MS);
  const actions = await actionsOf(database, pod);
  t.equal(actions.filter((action) => action === "clone").length, clones, actions.join(", "));
  const { mysqldRestarts } = await reportOf(database, pod) ?? {};
  t.equal(mysqldRestarts, clones, "mysqld restarted only to finish a clone");
  const counts = "jsonpath={.status.containerStatuses[*].restartCount}";
  t.match(await kubectl(["-n", database.namespace, "get", "pod", pod, "-o", counts]), /^[0 ]+$/);
  if (clones === 0) return;
  const duration =
    "SELECT TIMESTAMPDIFF(SECOND, BEGIN_TIME, END_TIME) FROM performance_schema.clone_status";
  const seconds = Number(await sql(database, pod, duration));
  t.ok(seconds >= CLONE_SECONDS, `the clone took ${seconds} s`);
}

await test("killing the joiner costs no write when one member grows to two", 1, async (t) => {
  await patchSpec(database, { members: 2 });
  await untilDoing(database, "main-1", COPYING);
  const before = await writer.lap();
  await killServer(database, "main-1");
  await untilDoing(database, "main-1", /^(?!.*FILE COPY)/);
  await untilDoing(database, "main-1", COPYING);
  const after = await writer.lap();
  t.equal(after.failed - before.failed, 0, "no write failed");
  hasShortPause(t, "the kill", after, 3_000);
  await unthrottle(database, "main-1");
  await waitUntilRight(database, 2, JOIN_TIMEOUT_MS);
});

await test("a new member joins, while another restarts and the primary changes", 2, async (t) => {
  const primary = await primaryOf(database);
  const [donor = ""] = await secondariesOf(database);
  const usual = await restart(donor);
  await waitUntilRight(database, 2, STEP_TIMEOUT_MS);
  await patchSpec(database, { members: 3 });
  await untilDoing(database, "main-2", COPYING);
  await requestPrimary(database, donor);
  await waitFor(
    "the switchover",
    STEP_TIMEOUT_MS,
    async () => await primaryOf(database) === donor || "pending",
  );
  const seconds = await restart(primary);
  t.ok(seconds <= 2 * usual, `the restart took ${seconds} s, and ${usual} s without a clone`);
  t.match((await reportOf(database, "main-2"))?.progress, /^clone/, "the clone is still running");
  await joinsAtFirstAttempt(t, "main-2", 1);
});

await test("a replaced volume joins on a slow disk", 3, async (t) => {
  const [pod = ""] = await secondariesOf(database);
  await replaceVolume(database, pod);
  await untilDoing(database, pod, COPYING);
  await slowDownDisk(database, pod, SLOW_DISK_IOPS);
  await joinsAtFirstAttempt(t, pod, 1);
  await slowDownDisk(database, pod, 0);
});

await test("a member that is far behind joins", 3, async (t) => {
  await installSysbench();
  await changeRowsSteadily(database, 0);
  await sql(database, await primaryOf(database), "CREATE DATABASE sbtest");
  await sysbench(database, { workload: "oltp_insert", command: "prepare", options: {} });
  const [pod = ""] = await secondariesOf(database);
  const node = await nodeOf(database, pod);
  await kubectl(["cordon", node]);
  try {
    await deletePod(database, pod);
    const options = { events: BEHIND, threads: 32, time: JOIN_TIMEOUT_MS / 1000 };
    const { transactions } = await sysbench(database, { workload: "oltp_insert", options });
    t.ok(transactions >= BEHIND, `it has missed ${transactions} transactions`);
  } finally {
    await kubectl(["uncordon", node]);
  }
  // Only the writer continues. With 4 MiB a second, two cores need more than an hour.
  const start = Date.now();
  await untilDoing(database, pod, /catch-up: about/);
  await joinsAtFirstAttempt(t, pod, 0);
  t.comment(`it joined after ${Math.round((Date.now() - start) / 1000)} s`);
});
