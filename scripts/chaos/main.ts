// The command-line entry point of chaos.sh.

import process from "node:process";
import { startCarelessClients } from "../../test/e2e/careless/on-kubernetes.ts";
import { kubectl } from "../../test/e2e/kubectl.ts";
import { compareMembers, describeFailure } from "./inspect.ts";
import { faultTable, isGood, verdictText } from "./report.ts";
import { makeCluster, MAX_LAG_SECONDS, runChaos } from "./run.ts";
import { KINDS } from "./schedule.ts";

const seed = Number(process.argv[2] ?? Date.now() % 100_000);
const limit = process.argv[3] ?? String(Object.keys(KINDS).length);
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

if (!/^\d+m?$/.test(limit) || !Number.isInteger(seed)) {
  throw new Error("usage: chaos.sh [SEED] [FAULTS | MINUTESm]");
}
say(`seed ${seed}, ${limit.endsWith("m") ? limit : `${limit} faults`}`);
const namespace = `chaos-${seed}`;
await kubectl(["create", "namespace", namespace]);
const database = await makeCluster(namespace);
const clients = await startCarelessClients({ teardown() {} }, database, seed);
const options = { clients, database, seed, isOver, maxLagSeconds: MAX_LAG_SECONDS, say };
const { oldReads, outcomes, verdict } = await runChaos(options)
  .finally(async () => {
    await clients.stop();
    say(`careless clients:\n${clients.describe()}`);
  });
process.stdout.write(`\n${faultTable(outcomes)}\nseed ${seed}: ${verdictText(verdict)}\n`);
say(`${outcomes.reduce((sum, { manual }) => sum + manual, 0)} plans needed an approval`);
say(`reads beyond the lag limit: ${oldReads.join("; ") || "none"}`);
const isClean = isGood(verdict) && oldReads.length === 0;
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
