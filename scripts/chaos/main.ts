// The command-line entry point of chaos.sh.

import process from "node:process";
import { startCarelessClients } from "../../test/e2e/careless/on-kubernetes.ts";
import { separateClocks, setClock } from "../../test/e2e/clocks.ts";
import { kubectl } from "../../test/e2e/kubectl.ts";
import { operatorIs } from "../../test/e2e/operator.ts";
import { createTableToDamage } from "./damage.ts";
import { watchStatus } from "./false-status.ts";
import { compareMembers, describeFailure } from "./inspect.ts";
import { faultTable, isGood, verdictText } from "./report.ts";
import { makeCluster, MAX_LAG_SECONDS, runChaos } from "./run.ts";
import { type Kind, KINDS } from "./schedule.ts";

const seed = Number(process.argv[2] ?? Date.now() % 100_000);
const chosen = new RegExp(process.argv[4] ?? "");
const kinds = (Object.keys(KINDS) as Kind[]).filter((kind) => chosen.test(kind));
const limit = process.argv[3] ?? String(kinds.length);
const began = Date.now();

function say(text: string): void {
  const since = Math.round((Date.now() - began) / 1000);
  const time = new Date().toISOString().slice(11, 19);
  process.stdout.write(`${time} ${String(since).padStart(5)} s  ${text}\n`);
}

function isOver(faults: number): boolean {
  const minutes = /^(\d+)m$/.exec(limit)?.[1];
  if (minutes !== undefined) return Date.now() - began >= Number(minutes) * 60_000;
  return faults >= Number(limit);
}

if (!/^\d+m?$/.test(limit) || !Number.isInteger(seed) || kinds.length === 0) {
  throw new Error("usage: chaos.sh [SEED [FAULTS | MINUTESm [PATTERN]]]");
}
say(`seed ${seed}, ${limit.endsWith("m") ? limit : `${limit} faults`}`);
const namespace = `chaos-${seed}`;
await kubectl(["create", "namespace", namespace]);
process.on("exit", await separateClocks());
setClock("node1", 120);
setClock("node2", 240);
setClock("node3", -180);
await operatorIs(false);
await operatorIs(true);
const database = await makeCluster(namespace);
await createTableToDamage(database);
const clients = await startCarelessClients({ teardown() {} }, database, seed);
const endStatusWatch = await watchStatus(database, say);
const options = { clients, database, seed, isOver, kinds, maxLagSeconds: MAX_LAG_SECONDS, say };
const { oldReads, outcomes, verdict } = await runChaos(options)
  .finally(async () => {
    await clients.stop();
    say(`careless clients:\n${clients.describe()}`);
  });
const status = await endStatusWatch();
process.stdout.write(`\n${faultTable(outcomes)}\nseed ${seed}: ${verdictText(verdict)}\n`);
say(`${outcomes.reduce((sum, { manual }) => sum + manual, 0)} plans needed an approval`);
say(`reads beyond the lag limit: ${oldReads.join("; ") || "none"}`);
say(
  `${status.wrong.length} of ${status.checks} statuses in outages of over 30 s said "Writes work"`,
);
const isClean = isGood(verdict) && oldReads.length === 0 && status.wrong.length === 0;
process.exitCode = verdict.unhealed === "" && await hasRightData() && isClean ? 0 : 1;

async function hasRightData(): Promise<boolean> {
  const differences = await clients.finish().catch((error: unknown) => [String(error)]);
  say(`the careless clients' rows: ${differences.join("; ") || "right on every member"}`);
  const comparison = await compareMembers(database);
  say(`verify: ${comparison}`);
  const isRight = differences.length === 0 && comparison.startsWith("Equal:");
  if (!isRight) say(await describeFailure(database));
  return isRight;
}
