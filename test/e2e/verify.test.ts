// `kubectl mysql verify` on a running Cluster: no false difference under the write checker and in
// switchovers, and the way from a planted difference to its repair. VERIFY_RUNS sets the number of
// comparisons under load.

import process from "node:process";
import t from "tap";
import { verificationOf } from "../../src/api/cluster/verification.ts";
import { safety } from "../safety.ts";
import {
  condition,
  type Database,
  getCluster,
  primaryOf,
  secondariesOf,
  sql,
  waitUntilRight,
} from "./database.ts";
import { kubectl, type Result } from "./kubectl.ts";
import { writeUnlogged } from "./out-of-band.ts";
import { runPlugin } from "./run-plugin.ts";
import { standingCluster } from "./shared-cluster.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere, startWriter } from "./writer.ts";

const RUNS = Number(process.env["VERIFY_RUNS"] ?? 3);
const LIMIT_MS = 600_000;
const timeout = (RUNS + 5) * LIMIT_MS;
t.setTimeout(timeout);

async function verification(database: Database) {
  return verificationOf((await getCluster(database)).status as { verification?: unknown });
}

function verify({ name, namespace }: Database, load: number): Promise<Result> {
  return runPlugin(namespace, ["verify", name, `--load=${load}`], { limitMs: LIMIT_MS });
}

/** Waits until a Job reads the tables. */
function untilReading(database: Database): Promise<void> {
  return waitFor("a comparison that reads", LIMIT_MS, async () => {
    const now = await verification(database);
    return now?.state === "Running" && now.report !== undefined || JSON.stringify(now);
  }, 200);
}

t.test("kubectl mysql verify", { timeout }, async (t) => {
  const database = await standingCluster(t);
  const { name, namespace } = database;
  const writer = await startWriter(t, database, {
    hosts: [`${name}-primary`],
    clients: 4,
    pauseMs: 20,
  });
  const first = await primaryOf(database);
  await sql(database, first, "CREATE TABLE app.stock (id INT PRIMARY KEY, n INT)");
  await sql(
    database,
    first,
    `INSERT INTO app.stock WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 199)
       SELECT 200 * a.i + b.i, 200 * a.i + b.i FROM n a, n b`,
  );

  for (let run = 0; run < RUNS; run++) {
    const hasSwitchover = run % 3 === 1;
    // With a low load, the comparison outlasts the switchover.
    const running = verify(database, hasSwitchover ? 2 : 20);
    let during = "";
    if (hasSwitchover) {
      const [next = ""] = await secondariesOf(database);
      await untilReading(database);
      await runPlugin(namespace, ["primary", next]);
      await waitFor(`${next} as the primary`, LIMIT_MS, async () => {
        return await primaryOf(database) === next || "another member";
      });
      during = `, switched over while ${(await verification(database))?.state}`;
    }
    const { status, stderr, stdout } = await running;
    t.notMatch(stdout, /Different/, safety(`run ${run + 1} finds no false difference${during}`));
    t.equal(stdout, "Equal: The data is equal on main-0, main-1, main-2\n", "its result");
    t.equal(status, 0, "its exit code", { stderr });
    await waitUntilRight(database, 3);
  }
  await everyRowIsEverywhere(t, database, await writer.stop());

  const cancelled = verify(database, 1);
  await untilReading(database);
  await kubectl(["-n", namespace, "delete", "job", (await verification(database))?.job ?? ""]);
  t.match(await cancelled, { status: 3, stdout: /^Undecided: .* was deleted/ });

  const [odd = ""] = await secondariesOf(database);
  await writeUnlogged(database, odd, "UPDATE app.stock SET n = 0 WHERE id IN (17, 4711)");
  const line = new RegExp(`^table app.stock +${odd} +\\S+ +rows differ: id from 17 to 4711$`, "m");
  t.match(await verify(database, 100), { status: 1, stdout: line });
  const jobLog = await kubectl([
    "-n",
    namespace,
    "logs",
    `job/${(await verification(database))?.job}`,
  ]);
  t.notMatch(
    JSON.stringify([await verification(database), jobLog]),
    /from 17 to 4711/,
    "only root sees keys",
  );
  let hash = "";
  await waitFor("DataDiffers and a plan", LIMIT_MS, async () => {
    const cluster = await getCluster(database);
    hash = cluster.status?.plans?.[0]?.hash ?? "";
    const reason = condition(cluster, "Degraded")?.reason;
    return reason === "DataDiffers" && hash !== "" || `${reason}, plan "${hash}"`;
  });
  t.match((await runPlugin(namespace, ["status", name])).stdout, /^Last comparison: Different/m);

  t.equal((await runPlugin(namespace, ["plan", "approve", name, hash, "-y"])).status, 0);
  await waitFor("the comparison after the clone", LIMIT_MS, async () => {
    const degraded = condition(await getCluster(database), "Degraded");
    const now = await verification(database);
    return now?.state === "Equal" && degraded?.status === "False" || JSON.stringify(now);
  });
  t.strictSame(await sql(database, odd, "SELECT n FROM app.stock WHERE id = 17"), ["17"]);
});
