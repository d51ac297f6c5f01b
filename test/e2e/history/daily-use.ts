// What applications and administrators do to a Cluster on an ordinary day. These operations leave the
// generator's model as it is, so plan.ts can put them between any steps while the storage works.

import type { Connection } from "mysql2/promise";
import { POD_PATHS, previousDataDirectory } from "../../../src/api/agent/pod-paths.ts";
import type { ClusterStatus } from "../../../src/api/cluster/status.ts";
import type { Chance } from "../../model/random.ts";
import { getCluster, primaryOf, secondariesOf, sql, uids, waitUntilRight } from "../database.ts";
import { deletePod } from "../faults.ts";
import { kubectl, patchSpec } from "../kubectl.ts";
import { actionsOf } from "../large.ts";
import { requestPrimary } from "../pools.ts";
import { waitFor } from "../wait.ts";
import { APPLICATIONS } from "./applications.ts";
import { connectToPrimary, type History, STEP_TIMEOUT_MS } from "./history.ts";
import type { Operation } from "./operations.ts";
import { requestSwitchover, waitForPrimary } from "./switchover.ts";
import { TUNING, volumeGibibytes } from "./tuning.ts";

/** A second application, with a schema that the ledger does not cover. */
const OTHER = { user: "other", password: "only-for-this-test" };

/** For root, before the first write. */
export const DAILY_USE_SETUP: readonly string[] = [
  "CREATE DATABASE other",
  "CREATE TABLE other.t (id INT PRIMARY KEY, n INT, b LONGBLOB)",
  "INSERT INTO other.t VALUES (1, 0, REPEAT('x', 2000000))",
  "CREATE TABLE other.missed (id SERIAL)",
  `CREATE USER ${OTHER.user} IDENTIFIED BY '${OTHER.password}'`,
  `GRANT ALL ON other.* TO ${OTHER.user}`,
];

const BLOCKERS = [
  "UPDATE other.t SET n = n + 1 WHERE SLEEP(900)",
  "DELETE FROM other.t WHERE SLEEP(900)",
  "LOCK TABLES other.t WRITE; DO SLEEP(900)",
];
const FEW_CONNECTIONS = 40;
/** Of 4 MB each, for each GiB of the volume. The logs' share of it is 256 MiB. */
const CHURN_UPDATES = 75;
/** Enough for a catch-up outside the group. */
const MISSED_TRANSACTIONS = 300;

const needsSecondary: Operation["weight"] = ({ members }) => members > 1 ? 3 : 0;

export const DAILY_USE = {
  "switchover behind a long statement": {
    weight: needsSecondary,
    seconds: 10,
    run: (history, chance) =>
      withBlocker(history, chance, async (blocker) => {
        const { database } = history;
        const primary = await primaryOf(database);
        const candidate = await requestSwitchover(history, chance);
        await waitForWarning(history, "SwitchoverBlocked");
        await sql(database, primary, `KILL ${blocker.threadId}`);
        await waitForPrimary(history, candidate);
      }),
  },
  "primary deleted during a long statement": {
    weight: needsSecondary,
    seconds: 30,
    run: (history, chance) =>
      withBlocker(history, chance, async () => {
        const { database } = history;
        await history.waitForEventRecord();
        const primary = await primaryOf(database);
        const before = (await uids(database)).get(primary);
        await deletePod(database, primary);
        await waitFor(`a new Pod ${primary}`, STEP_TIMEOUT_MS, async () => {
          return (await uids(database)).get(primary) !== before || "the old Pod is still there";
        });
      }),
  },
  "connections used up": { weight: () => 2, seconds: 15, run: useUpConnections },
  "transaction size limit": {
    weight: () => 1,
    seconds: 5,
    run: async ({ database, pods }, chance) => {
      const transactionSizeLimit = 200_000_000 + chance.below(1000) * 1000;
      await patchSpec(database, { groupReplication: { transactionSizeLimit } });
      for (const pod of pods) {
        await waitFor(`the limit on ${pod}`, STEP_TIMEOUT_MS, async () => {
          const [is] = await sql(
            database,
            pod,
            "SELECT @@group_replication_transaction_size_limit",
          );
          return Number(is) === transactionSizeLimit || `it is ${is}`;
        });
      }
    },
  },
  "agents' account dropped": {
    weight: () => 2,
    seconds: 25,
    run: async ({ database }) => {
      const primary = await primaryOf(database);
      await sql(database, primary, "DROP USER mysqlagent");
      await waitFor("the repair of the account", STEP_TIMEOUT_MS, async () => {
        const query = "SELECT user FROM mysql.user WHERE user = 'mysqlagent'";
        return (await sql(database, primary, query)).length === 1 || "it is missing";
      });
    },
  },
  "binary logs outgrow their share": { weight: () => 1, seconds: 40, run: outgrowLogShare },
  "a member catches up and becomes the primary": {
    weight: ({ members }) => members > 1 ? 1 : 0,
    seconds: 35,
    run: catchUpAndSwitchOver,
  },
  ...TUNING,
  ...APPLICATIONS,
} satisfies Record<string, Operation>;

async function waitForWarning({ database }: History, wanted: string): Promise<void> {
  await waitFor(`the warning ${wanted}`, STEP_TIMEOUT_MS, async () => {
    const { warnings = [] } = (await getCluster(database)).status as ClusterStatus;
    return warnings.some(({ reason }) => reason === wanted) || JSON.stringify(warnings);
  });
}

async function withBlocker(
  { database }: History,
  chance: Chance,
  work: (blocker: Connection) => Promise<void>,
): Promise<void> {
  const blocker = await connectToPrimary(database, OTHER);
  blocker.on("error", () => {}); // it is there to be killed
  blocker.query(chance.of(BLOCKERS) ?? "").catch(() => {});
  try {
    const query = `SELECT time FROM performance_schema.processlist WHERE id = ${blocker.threadId}`;
    await waitFor("a long statement", STEP_TIMEOUT_MS, async () => {
      const [seconds] = await sql(database, await primaryOf(database), query);
      return Number(seconds) >= 3 || `it has run for ${seconds} s`;
    });
    await work(blocker);
  } finally {
    blocker.destroy();
  }
}

async function useUpConnections(history: History, chance: Chance): Promise<void> {
  const { database, members } = history;
  const primary = await primaryOf(database);
  await sql(database, primary, `SET GLOBAL max_connections = ${FEW_CONNECTIONS}`);
  const pool: Connection[] = [];
  try {
    // Until the server, or the reserve that its agent opens, refuses one.
    for (let isRefused = false; !isRefused;) {
      try {
        pool.push((await connectToPrimary(database, OTHER)).on("error", () => {}));
      } catch (error) {
        if (![1040, 1203].includes((error as { errno: number }).errno)) throw error;
        isRefused = true;
      }
    }
    await waitForWarning(history, "ConnectionsExhausted");
    if (members > 1) await waitForPrimary(history, await requestSwitchover(history, chance));
  } finally {
    for (const connection of pool) connection.destroy();
  }
  await waitFor("the end of the reserve", STEP_TIMEOUT_MS, async () => {
    const [limit] = await sql(database, primary, "SELECT @@max_connections");
    return Number(limit) === FEW_CONNECTIONS || `max_connections is ${limit}`;
  });
  await sql(database, primary, "SET GLOBAL max_connections = DEFAULT");
}

async function outgrowLogShare({ database, pods, wasRestored }: History): Promise<void> {
  // Beside a Restore's previous data, the volume has no room for the logs' whole share.
  const removal = `rm -rf ${previousDataDirectory(POD_PATHS.volume, "*")}`;
  for (const pod of wasRestored ? pods : []) {
    await kubectl([
      "-n",
      database.namespace,
      "exec",
      pod,
      "-c",
      "mysql",
      "--",
      "/bin/sh",
      "-c",
      removal,
    ]);
  }
  const oldestLog = async (pod: string) =>
    (await sql(database, pod, "SHOW BINARY LOGS"))[0]?.split("\t")[0];
  const before = await Promise.all(pods.map(oldestLog));
  const primary = await primaryOf(database);
  for (let left = CHURN_UPDATES * await volumeGibibytes(database); left > 0; left--) {
    await sql(database, primary, "UPDATE other.t SET n = n + 1");
  }
  for (const [index, pod] of pods.entries()) {
    await waitFor(`a purge on ${pod}`, STEP_TIMEOUT_MS, async () => {
      return await oldestLog(pod) !== before[index] || `${before[index]} is still there`;
    });
  }
}

/** The archive then continues from binary logs that the catch-up has written. */
async function catchUpAndSwitchOver(history: History, chance: Chance): Promise<void> {
  const { database, members } = history;
  const pod = chance.of(await secondariesOf(database)) ?? "";
  const connection = await connectToPrimary(database, OTHER);
  try {
    await deletePod(database, pod);
    const sql = "INSERT INTO other.missed VALUES ();".repeat(MISSED_TRANSACTIONS);
    await connection.query({ sql, timeout: STEP_TIMEOUT_MS });
  } finally {
    connection.destroy();
  }
  await waitUntilRight(database, members, STEP_TIMEOUT_MS);
  const actions = await actionsOf(database, pod);
  if (!actions.includes("catch-up")) throw new Error(`${pod} returned by ${actions.join(", ")}`);
  await history.waitForEventRecord();
  await requestPrimary(database, pod);
  await waitForPrimary(history, pod);
}
