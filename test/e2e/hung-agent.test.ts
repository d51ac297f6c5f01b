// The agent of the member that will be elected next is frozen, and the primary crashes.
//
// HUNG_AGENT_ROUNDS sets the number of crashes. The second half runs without the operator. In the
// first round the kubelet restarts the agent, and in the others the agent wakes with outdated facts.

import process from "node:process";
import t, { type Test } from "tap";
import type { Pod } from "../../src/api/kinds.ts";
import { containerStatusOf } from "../../src/controllers/pod-problem.ts";
import { read } from "./api.ts";
import {
  type Database,
  everyoneIsOnline,
  getCluster,
  getPods,
  primaryOf,
  secondariesOf,
  sql,
  waitUntilRight,
} from "./database.ts";
import { clearCrashHistory, killServer, signalAgent } from "./faults.ts";
import { operatorIs } from "./operator.ts";
import { startWriterOutside } from "./outside-writer.ts";
import { standingCluster } from "./shared-cluster.ts";
import { expectWithin, waitFor } from "./wait.ts";
import { countOf, everyRowIsEverywhere, type Writer } from "./writer.ts";

const ROUNDS = Number(process.env["HUNG_AGENT_ROUNDS"] ?? 2);
const MAX_PAUSE_MS = 30_000;
const MAX_RESTART_MS = 120_000;

t.setTimeout(600_000 + ROUNDS * 300_000);

// Guarantee: hung-agent
t.test("writes resume within 30 s although the successor's agent is frozen", async (t) => {
  const database = await standingCluster(t);
  const writer = await startWriterOutside(t, database, { clients: 2, number: 1 });
  let hasOperator = true;
  t.teardown(async () => hasOperator ? undefined : await operatorIs(true));

  for (let round = 0; round < ROUNDS; round++) {
    if (hasOperator && round >= ROUNDS / 2) {
      hasOperator = false;
      await operatorIs(false);
    }
    const title = `crash ${round + 1}, ${hasOperator ? "with" : "without"} the operator`;
    await t.test(title, { timeout: 600_000 }, (t) => crash(t, { database, writer, round }));
  }

  await operatorIs(true);
  hasOperator = true;
  await waitUntilRight(database, 3);
  await everyRowIsEverywhere(t, database, await writer.stop());
});

async function crash(
  t: Test,
  { database, round, writer }: { database: Database; writer: Writer; round: number },
): Promise<void> {
  const old = await primaryOf(database);
  const [frozen = "", witness = ""] = await listSuccessors(database);
  const { restartCount } = await agentOf(database, frozen);
  await clearCrashHistory(database, old);
  await writer.lap();

  const frozenAt = Date.now();
  await signalAgent(database, frozen, "STOP");
  t.teardown(() => signalAgent(database, frozen, "CONT"));
  // In the other rounds, the Pod is still ready when the primary crashes.
  if (round % 3 === 2) {
    await waitFor(
      `${frozen} is unready`,
      20_000,
      async () => !(await agentOf(database, frozen)).ready || "ready",
    );
  }
  await killServer(database, old);
  await waitFor(`${frozen} is elected`, 30_000, async () => {
    const primary = await primarySeenBy(database, witness);
    return primary === frozen || primary;
  }, 300);
  const before = countOf(await writer.report());
  await waitFor("writes resume", 60_000, async () => {
    const report = await writer.report();
    return countOf(report) > before + 10 || `${report.lastError}`;
  });
  const successor = await primarySeenBy(database, witness);
  t.not(successor, frozen, `${successor} has taken over from ${frozen}`);

  if (round === 0) {
    const messages = new Set<string>();
    await expectWithin("the agent restarts", frozenAt + MAX_RESTART_MS - Date.now(), async () => {
      const { warnings = [] } = (await getCluster(database)).status ?? {};
      for (const { message } of warnings) messages.add(message);
      const agent = await agentOf(database, frozen);
      return agent.restartCount > restartCount && agent.ready || JSON.stringify(agent);
    });
    t.pass(`the agent was ready again ${Date.now() - frozenAt} ms after the freeze`);
    const said = [...messages].join("\n");
    t.match(said, new RegExp(`The agent of ${frozen} hangs:`), "the status names the agent");
    t.notMatch(said, /API server|NetworkPolic/, "and not the network");
  } else await signalAgent(database, frozen, "CONT");

  await waitUntilWhole(database, successor);
  const { lapGapMs } = await writer.lap();
  t.ok(lapGapMs < MAX_PAUSE_MS, `writes paused for ${lapGapMs} ms`);
}

/** The secondaries in the order of an election: by weight, and then by UUID. */
async function listSuccessors(database: Database): Promise<string[]> {
  const rank = "SELECT CONCAT(200 - @@group_replication_member_weight, @@server_uuid)";
  const ranked = await Promise.all(
    (await secondariesOf(database)).map(async (pod) => `${await sql(database, pod, rank)} ${pod}`),
  );
  return ranked.toSorted().map((line) => line.split(" ")[1] ?? "");
}

async function primarySeenBy(database: Database, pod: string): Promise<string> {
  const query = `SELECT SUBSTRING_INDEX(member_host, '.', 1)
    FROM performance_schema.replication_group_members WHERE member_role = 'PRIMARY'`;
  return (await sql(database, pod, query)).join();
}

async function agentOf({ namespace }: Database, name: string) {
  const pod = await read<Pod>(`/api/v1/namespaces/${namespace}/pods/${name}`);
  const { ready = false, restartCount = 0, state } = containerStatusOf(pod, "agent") ?? {};
  return { ready, restartCount, state };
}

/** Needs no operator. The primary must stay, and the weights must be back for the next round. */
async function waitUntilWhole(database: Database, primary: string): Promise<void> {
  await waitFor(`three ready members, led by ${primary}`, 120_000, async () => {
    const pods = await getPods(database);
    const online = await everyoneIsOnline(database, pods, 3);
    if (online !== true) return online;
    const weights = new Set<string>();
    for (const { metadata: { name } } of pods) {
      if (!(await agentOf(database, name)).ready) return `${name} is not ready`;
      weights.add((await sql(database, name, "SELECT @@group_replication_member_weight")).join());
    }
    if (weights.size > 1) return `the weights are ${[...weights]}`;
    const labelled = [await primaryOf(database), ...await secondariesOf(database)];
    return labelled[0] === primary && labelled.length === 3 || `the roles are ${labelled}`;
  });
}
