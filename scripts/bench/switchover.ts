// Measures the write outage of other clients when a switchover meets a long statement, a large
// rollback or servers at max_connections. The members run without Pods, so kube-proxy's delay is
// not included.

import { parseArgs } from "node:util";
import { HEAL_MS } from "../../test/integration/agent-cluster.ts";
import { runDirectoryOf } from "../../test/integration/agent-drain.ts";
import type { Instance } from "../../test/integration/agent-instance.ts";
import { STATEMENTS, SwitchoverStage } from "../../test/integration/agent-switchover.ts";
import { waitFor } from "../../test/integration/operator-world.ts";
import { type Figure, figureTable, isMet } from "./figures.ts";

const TARGET_SECONDS = 5;
const BATCH = 20_000;

const { values: flags } = parseArgs({
  options: { rows: { type: "string", default: "1000000" }, only: { type: "string", default: "" } },
});
const rows = Math.ceil(Number(flags.rows) / BATCH) * BATCH;
if (!(rows > 0)) throw new Error(`--rows must be a positive number, not ${flags.rows}`);
const LARGE_UPDATE = `UPDATE app.large SET v = 1 + SLEEP(IF(id = ${rows}, 1000, 0)) ORDER BY id`;
const SLOW_PROCEDURE = "CREATE PROCEDURE app.slow() DO (SELECT SLEEP(1000) FROM app.updated)";

const teardowns: (() => Promise<void>)[] = [];
const figures: Figure[] = [];
try {
  const stage = await SwitchoverStage.start({ teardown: (run) => teardowns.push(run) }, 15_211);
  await fillLargeTable(await stage.primary());
  await (await stage.primary()).sql(SLOW_PROCEDURE);
  await stage.lostRows(); // waits until every member has applied that
  await measureStatements(stage);
  await measureFullServers(stage);
  const lost = (await stage.lostRows()).length;
  console.log(figureTable(figures, lost));
  process.exitCode = figures.length > 0 && figures.every(isMet) && lost === 0 ? 0 : 1;
} finally {
  for (const run of teardowns.toReversed()) await run();
}

async function measure(
  stage: SwitchoverStage,
  what: string,
  run: (primary: Instance) => Promise<unknown>,
): Promise<void> {
  if (!new RegExp(flags.only).test(what)) return;
  await stage.settle();
  await run(await stage.primary());
  await stage.untilWritten();
  const seconds = stage.longestPauseMs / 1_000;
  console.error(`${what}: ${seconds.toFixed(2)} s`);
  figures.push({ what, of: "worst", values: [seconds], most: TARGET_SECONDS });
}

async function measureStatements(stage: SwitchoverStage): Promise<void> {
  const statements = { ...STATEMENTS, [`UPDATE of ${rows} rows`]: LARGE_UPDATE };
  for (const [kind, sql] of Object.entries(statements)) {
    const start = async (primary: Instance): Promise<number> => {
      const { id } = await stage.run(primary, sql);
      if (sql === LARGE_UPDATE) await untilModified(primary);
      return id;
    };
    await measure(stage, `request, held by ${kind} until a KILL`, async (primary) => {
      const id = await start(primary);
      await untilLong(primary, id);
      await stage.request(stage.after(primary));
      await stage.untilFinding(primary, "SwitchoverBlocked", `connection ${id} `);
      await primary.sql(`KILL ${id}`);
      await stage.untilPrimary(stage.after(primary));
    });
    await measure(stage, `request, ${kind} retried after the check`, async (primary) => {
      const begin = (): Promise<void> => stage.request(stage.after(primary));
      await stage.beforeShell(primary, { begin, between: () => stage.retry(primary, sql) });
      await stage.untilPrimary(stage.after(primary));
    });
    await measure(stage, `drain during ${kind}`, async (primary) => {
      await start(primary);
      await stage.drain(primary);
    });
  }
  // These statements do not block a switchover request, but MySQL may wait for them.
  for (const sql of ["SELECT SLEEP(1000) FROM app.updated", "CALL app.slow()"]) {
    await measure(stage, `request during ${sql.split(" ")[0]}`, async (primary) => {
      await stage.run(primary, sql);
      await stage.request(stage.after(primary));
      await stage.untilPrimary(stage.after(primary));
    });
  }
}

async function measureFullServers(stage: SwitchoverStage): Promise<void> {
  for (const user of ["app", "root"] as const) {
    for (const how of ["request", "drain"]) {
      await measure(stage, `${how}, ${user} holds all connections`, async (primary) => {
        const directory = await runDirectoryOf(primary);
        const pools = await Promise.all(stage.instances.map((one) => stage.fill(one, user)));
        if (how === "drain") await stage.drain(primary, directory);
        else {
          await stage.request(stage.after(primary));
          await stage.untilPrimary(stage.after(primary));
        }
        for (const end of pools) await end();
      });
    }
  }
}

async function fillLargeTable(primary: Instance): Promise<void> {
  await primary.sql("CREATE TABLE app.large (id INT PRIMARY KEY, v INT)");
  for (let before = 0; before < rows; before += BATCH) {
    await primary.sql(`INSERT INTO app.large (id) SELECT id + ${before} FROM app.altered`);
  }
}

function untilModified(primary: Instance): Promise<void> {
  return untilRow(primary, `information_schema.INNODB_TRX WHERE trx_rows_modified >= ${rows - 1}`);
}

function untilLong(primary: Instance, id: number): Promise<void> {
  return untilRow(primary, `performance_schema.processlist WHERE ID = ${id} AND TIME >= 2`);
}

async function untilRow(primary: Instance, from: string): Promise<void> {
  await waitFor(
    `a row in ${from}`,
    HEAL_MS,
    async () => (await primary.sql(`SELECT 1 FROM ${from}`)).length > 0 || "none",
  );
}
