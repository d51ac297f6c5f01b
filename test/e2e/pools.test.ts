// A mysql2 pool during switchovers and the restart of a secondary. `scripts/bench.sh pools` counts
// the errors, also for other pools. This test tolerates the few that a busy machine causes.

import t from "tap";
import { primaryOf, secondariesOf, sql, uids, waitUntilRight } from "./database.ts";
import { deletePod } from "./faults.ts";
import { MYSQL2_APPLICATION, preparePools, switchOverUnderLoad } from "./pools.ts";
import { standingCluster } from "./shared-cluster.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere } from "./writer.ts";

// Guarantee: pool-switchover
t.test("a connection pool moves to another member without a failed request", async (t) => {
  const database = await standingCluster(t);
  const dropAccount = async () =>
    sql(database, await primaryOf(database), "DROP USER IF EXISTS app");
  await dropAccount();
  t.teardown(dropAccount);
  const start = await preparePools(t, database);
  const writer = await start({ command: MYSQL2_APPLICATION, service: "primary", rate: 50 });
  await t.test("in a switchover", (t) => switchOverUnderLoad(t, database, writer));

  await t.test("before a secondary stops", async (t) => {
    const reader = await start({ command: MYSQL2_APPLICATION, service: "replicas", rate: 50 });
    const count = "SELECT COUNT(*) FROM performance_schema.processlist WHERE USER = 'app'";
    const [first = "", second = ""] = await secondariesOf(database);
    const pod = Number(await sql(database, first, count)) > 0 ? first : second;
    const before = (await uids(database)).get(pod);
    await deletePod(database, pod);
    await waitFor(`a new Pod ${pod}`, 120_000, async () => {
      return (await uids(database)).get(pod) !== before || "the old Pod is still there";
    });
    const { errors, failed } = await reader.lap();
    t.strictSame(
      [...errors.values()].filter((code) => code !== "connection"),
      [],
      "no query is refused",
    );
    t.equal(failed, 0);
    await reader.stop();
  });

  const report = await writer.stop();
  t.equal(report.failed, 0, "no request fails with the manual's retry rule");
  await waitUntilRight(database, 3, 240_000);
  await everyRowIsEverywhere(t, database, report);
});
