// Changes a running Cluster under write load: an invalid setting, a switchover, a rolling restart
// for a setting and a version, a scale-down and scale-up without a clone, and a stop and start.
// During each long change the leading operator is killed at a seeded random moment. CHANGES_SEEDS
// is the number of rounds (default 1), and CHANGES_FIRST_SEED the first seed.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import t, { type Test } from "tap";
import { Chance } from "../model/random.ts";
import {
  checkedLoad,
  hasShortPause,
  PLANNED_PAUSE_MS,
  STOPPED_PAUSE_MS,
} from "./client-guarantees.ts";
import {
  condition,
  type Database,
  getCluster,
  getPods,
  sql,
  uids,
  waitUntilRight,
} from "./database.ts";
import { anotherVersion, REQUESTED, SERVER, SERVER_IMAGES } from "./day-two.ts";
import { kubectl, patchSpec } from "./kubectl.ts";
import { killOperator, leader } from "./operator.ts";
import { standingCluster } from "./shared-cluster.ts";
import { waitFor } from "./wait.ts";
import type { Writer } from "./writer.ts";

const RIGHT_MS = 420_000;
const SEEDS = Number(process.env["CHANGES_SEEDS"] ?? 1);
const FIRST = Number(process.env["CHANGES_FIRST_SEED"] ?? 1);
/** A member's restart takes about this long. */
const SOON_MS = 25_000;
const PODS = ["main-0", "main-1", "main-2"];

t.test("spec changes complete under write load although the operator is killed", async (t) => {
  const database = await standingCluster(t);
  const load = await checkedLoad(t, database);
  const { writer } = load;
  const made = await uids(database);

  const { primary } = (await getCluster(database)).status ?? {};
  const next = primary === "main-1" ? "main-2" : "main-1";
  const wish = `mysql.oracle.com/set-primary=${next}`;
  await kubectl(["-n", database.namespace, "annotate", "mysqlcluster", "main", wish]);
  await patchSpec(database, { mysqld: { no_such_variable: 1 } });
  await waitFor("the cause of a refusal", 90_000, async () => {
    const ready = condition(await getCluster(database), "Ready");
    return /unknown variable 'no_such_variable/.test(ready?.message ?? "") || ready?.message || "";
  });
  // Guarantee: invalid-setting
  t.strictSame(await uids(database), made, "an invalid setting restarts no member");
  await waitFor(`${next} as the primary, and the request cleared`, 90_000, async () => {
    const { metadata, status } = await getCluster(database);
    const { annotations = {} } = metadata as { annotations?: object };
    return status?.primary === next && !JSON.stringify(annotations).includes("set-primary") ||
      `${status?.primary}, ${JSON.stringify(annotations)}`;
  });

  for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
    t.comment(`seed ${seed}`);
    await round(t, { database, writer, chance: new Chance(seed) });
  }
  await load.end();
});

type Round = { readonly database: Database; readonly writer: Writer; readonly chance: Chance };

async function round(t: Test, { database, writer, chance }: Round): Promise<void> {
  const made = await uids(database);
  const killed = async () => {
    await pause(chance.next() * SOON_MS);
    const pod = await leader();
    if (pod !== undefined) await killOperator(pod);
  };
  const [before] = await sql(database, "main-0", "SELECT @@back_log");
  const value = before === "77" ? "78" : "77"; // an earlier try may have left it
  const version = await anotherVersion(database);
  await inTurn(t, writer, "a setting and a version reach all members", async () => {
    await patchSpec(database, {
      version,
      mysqld: { no_such_variable: null, back_log: Number(value) },
    });
    await Promise.all([
      killed(),
      waitFor("all with the setting", RIGHT_MS, async () => {
        const seen = await Promise.all(PODS.map((pod) => sql(database, pod, "SELECT @@back_log")));
        if (seen.every((rows) => rows[0] === value)) return true;
        const cluster = await getCluster(database);
        const why = ["Ready", "Progressing"].map((type) => condition(cluster, type)?.message);
        return [seen.join(), ...why].join("; ");
      }),
    ]);
    await waitUntilRight(database, 3, RIGHT_MS);
  });
  const running = await kubectl(["-n", database.namespace, "get", "pods", "-o", SERVER_IMAGES]);
  t.equal(running, Array(3).fill(`${SERVER}:${version}`).join(" "));
  const now = await uids(database);
  t.ok([...now].every(([name, uid]) => made.get(name) !== uid), "each member was restarted");

  const clones = "SELECT COUNT(*), MAX(BEGIN_TIME) FROM performance_schema.clone_status";
  const cloned = await sql(database, "main-2", clones);
  await inTurn(t, writer, "a member leaves and comes back", async () => {
    await kubectl(["-n", database.namespace, "scale", "mysqlcluster/main", "--replicas=2"]);
    await Promise.all([killed(), waitUntilRight(database, 2, RIGHT_MS)]);
    await kubectl(["-n", database.namespace, "scale", "mysqlcluster/main", "--replicas=3"]);
    await waitUntilRight(database, 3, RIGHT_MS);
  });
  const here = await uids(database);
  const cpu = `${100 + chance.below(50)}m`;
  await inTurn(t, writer, "a new CPU request", async () => {
    await patchSpec(database, { resources: { server: { requests: { cpu, memory: "640Mi" } } } });
    await waitFor("it in all Pods", RIGHT_MS, async () => {
      const found = await kubectl(["-n", database.namespace, "get", "pods", "-o", REQUESTED]);
      return found === Array(3).fill(cpu).join(" ") || found;
    });
  });
  t.strictSame(await uids(database), here, "the new CPU request restarts no member");
  await inTurn(t, writer, "all members stop", async () => {
    await patchSpec(database, { stopped: true });
    const stops = waitFor("no Pod", RIGHT_MS, async () => {
      const ready = condition(await getCluster(database), "Ready");
      const { length } = await getPods(database);
      return length === 0 && ready?.reason === "Stopped" || `${length} Pods: ${ready?.message}`;
    });
    await Promise.all([killed(), stops]);
  }, STOPPED_PAUSE_MS);
  await inTurn(t, writer, "all start again", async () => {
    await patchSpec(database, { stopped: false });
    await waitUntilRight(database, 3, RIGHT_MS);
  }, STOPPED_PAUSE_MS);
  t.strictSame(await sql(database, "main-2", clones), cloned, "no member was cloned");
}

/** Makes the change and asserts a bound on the write pause that it causes. */
async function inTurn(
  t: Test,
  writer: Writer,
  what: string,
  change: () => Promise<void>,
  boundMs = PLANNED_PAUSE_MS,
): Promise<void> {
  const start = Date.now();
  await writer.lap();
  await change();
  const took = `${what}: ${((Date.now() - start) / 1000).toFixed(0)} s`;
  hasShortPause(t, took, await writer.lap(), boundMs);
}
