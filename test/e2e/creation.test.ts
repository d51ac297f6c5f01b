// The operator and the agents are killed at seeded random moments while they create a Cluster with
// an empty spec. The creation always completes, and another operator replica leads within 30 s.
// CREATION_SEEDS is the number of seeds (default 1).

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import t, { type Test } from "tap";
import { Chance } from "../model/random.ts";
import { safety } from "../safety.ts";
import { type Database, getPods, manifest, sql, waitUntilRight } from "./database.ts";
import { killAgent } from "./faults.ts";
import { apply, kubectl } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { killOperator, leader, leaseHolder, OPERATOR_NAMESPACE, operatorPods } from "./operator.ts";
import { expectWithin, waitFor } from "./wait.ts";

const SEEDS = Number(process.env["CREATION_SEEDS"] ?? 1);
const FIRST = Number(process.env["CREATION_FIRST_SEED"] ?? 1);
const WORKED = /"msg":"(?:applied|status changed)"/;

for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
  // Guarantee: creation-crashes
  t.test(`seed ${seed}: creation completes although the operator and agents are killed`, async (t) => {
    const namespace = await restrictedNamespace(t, `creation-${seed}`);
    const database: Database = { namespace, name: "main" };
    await waitFor("two operators and a leader", 90_000, async () => {
      const pods = await operatorPods();
      return pods.length === 2 && (await leader()) !== undefined || `${pods.length} Pods`;
    });
    await apply({ ...manifest(database), spec: {} });
    await Promise.all([
      killOperators(t, new Chance(seed)),
      killAgents(t, database, new Chance(1000 + seed)),
    ]);
    await waitUntilRight(database, 3, 300_000);
    await oneGroupOnly(t, database);
    await leaderWorks(t, namespace);
  });
}

/** Gives the current leader some work, because it may have found nothing left to do. */
async function leaderWorks(t: Test, namespace: string): Promise<void> {
  await kubectl(["-n", namespace, "delete", "service", "main-replicas"]);
  await waitFor("the re-created Service, and the leader's log of its work", 60_000, async () => {
    await kubectl(["-n", namespace, "get", "service", "main-replicas"]);
    const name = (await leader())?.metadata.name ?? "";
    return WORKED.test(await logs(name)) || `${name} has applied nothing`;
  });
  t.pass("the Service is back");
}

/** The leader, at two moments; until then the other replica has only watched. */
async function killOperators(t: Test, chance: Chance): Promise<void> {
  for (const moment of [chance.next() * 1500, chance.next() * 15_000]) {
    await pause(moment);
    let holder = "";
    await waitFor("a leader to kill", 60_000, async () => {
      const pod = await leader();
      if (!pod) return "no leader";
      const standby = (await operatorPods()).filter(({ metadata }) =>
        metadata.name !== pod.metadata.name
      );
      for (const { metadata } of standby) {
        // Guarantee: single-leader
        t.notMatch(await logs(metadata.name).catch(() => ""), WORKED, "the standby only watches");
      }
      holder = await leaseHolder();
      await killOperator(pod);
      return true;
    });
    const start = Date.now();
    // Either the standby or the killed Pod's replacement can be the first to see the Lease expire.
    await expectWithin("another replica leads", 30_000, async () => {
      const now = await leaseHolder();
      return now !== "" && now !== holder || `leader is "${now}"`;
    });
    const took = ((Date.now() - start) / 1000).toFixed(1);
    t.pass(`leader killed ${Math.round(moment)} ms later, followed after ${took} s`);
  }
}

/** Three agents, at moments after the first one has begun to create the group. */
async function killAgents(t: Test, database: Database, chance: Chance): Promise<void> {
  await waitFor("running agents", 120_000, async () => {
    const said = await kubectl(["-n", database.namespace, "logs", "main-0", "-c", "agent"]);
    return said.includes("create") || "main-0 has not begun to create";
  });
  const kills: string[] = [];
  for (let kill = 0; kill < 3; kill++) {
    await pause(chance.next() * 5000);
    const pod = `main-${kill === 0 ? 0 : chance.below(3)}`;
    await killAgent(database, pod);
    kills.push(pod);
  }
  t.pass(`killed the agents of ${kills.join(", ")}`);
}

function logs(pod: string): Promise<string> {
  return kubectl(["-n", OPERATOR_NAMESPACE, "logs", pod]);
}

/** Whatever was repeated, the members are members of one and the same group. */
async function oneGroupOnly(t: Test, database: Database): Promise<void> {
  const names = new Set<string | undefined>();
  for (const pod of await getPods(database)) {
    names.add((await sql(database, pod.metadata.name, "SELECT @@group_replication_group_name"))[0]);
  }
  t.equal(names.size, 1, safety("all members are in the same group"));
}
