// Measures the write pause of a clean cut-over: from the source's last acknowledged write until the
// Cluster accepts one. The member runs without a Pod. After each run the Cluster follows again, which
// is possible because its own write is rolled back.

import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { TYPICAL_COLUMNS } from "../../fixtures/mysqld/many-tables.ts";
import { startCutoverStage } from "../../test/integration/agent-cutover.ts";
import { APP, CREATE_APP, untilRow } from "../../test/integration/agent-replica.ts";
import { type Figure, figureTable, isMet } from "./figures.ts";

type Stage = Awaited<ReturnType<typeof startCutoverStage>>;

const TARGET_SECONDS = 5;
const MAX_PAUSE_MS = 120_000;
const ER_READ_ONLY = 1290;

const { values: flags } = parseArgs({
  options: {
    tables: { type: "string", default: "10,5000" },
    runs: { type: "string", default: "5" },
  },
});

const teardowns: (() => Promise<void>)[] = [];
let written = 0;
try {
  const stage = await startCutoverStage(
    { teardown: (run) => teardowns.push(run) },
    { port: 15_951 },
  );
  await createApplication(stage);
  const figures: Figure[] = [];
  let tables = 0;
  for (const wanted of flags.tables.split(",").map(Number)) {
    for (; tables < wanted; tables++) {
      await stage.atSource(`CREATE TABLE app.t${tables} (${TYPICAL_COLUMNS})`);
      if (tables % 100 === 0) await replicate(stage);
    }
    const values: number[] = [];
    while (values.length < Number(flags.runs)) values.push(await measurePause(stage));
    figures.push({ what: `cut-over, ${wanted} tables`, of: "worst", values, most: TARGET_SECONDS });
  }
  console.log(figureTable(figures));
  process.exitCode = figures.every(isMet) ? 0 : 1;
} finally {
  for (const run of teardowns.toReversed()) await run();
}

/** The account is created from the source's hash, so that both servers have the same one. */
async function createApplication({ atSource, member, source }: Stage): Promise<void> {
  await atSource("CREATE DATABASE app", "CREATE TABLE app.t (id INT PRIMARY KEY)", ...CREATE_APP);
  const [row] = await source.query(
    "SELECT HEX(authentication_string) hash FROM mysql.user WHERE User = 'app'",
  );
  await member.session([
    `CREATE USER app IDENTIFIED WITH caching_sha2_password AS 0x${row?.hash}`,
    ...CREATE_APP.slice(1),
  ]);
}

async function replicate({ atSource, member }: Stage): Promise<void> {
  await atSource(`INSERT INTO app.t VALUES (${++written})`);
  await untilRow([member], written);
}

/** Follows the runbook: requests the cut-over, waits for the comparison, and locks the source. */
async function measurePause(stage: Stage): Promise<number> {
  const { atSource, member, site } = stage;
  await replicate(stage);
  await site.setReplica({ enabled: false });
  await site.until(/still takes writes[^:]*To take writes anyway/);
  const connection = await member.connection(APP);
  await connection.query("SET autocommit = 0");
  await atSource(`INSERT INTO app.t VALUES (${++written})`);
  const lockedAt = performance.now();
  await atSource("SET GLOBAL super_read_only = ON");
  const isAccepted = (): Promise<boolean> =>
    connection.query("INSERT INTO app.t VALUES (0)").then(() => true, (error) => {
      if (error.errno !== ER_READ_ONLY || performance.now() - lockedAt > MAX_PAUSE_MS) throw error;
      return false;
    });
  while (!await isAccepted()) await pause(10);
  const seconds = (performance.now() - lockedAt) / 1_000;
  await connection.end();
  console.error(`${seconds.toFixed(2)} s`);
  await site.setReplica({ enabled: true });
  await site.until(/Standby Following/);
  await atSource("SET GLOBAL read_only = OFF");
  return seconds;
}
