// Makes two changes at once under load, and kills the leading operator meanwhile. The Cluster must
// converge on its spec. The seed's number selects the first change, and the second change and the
// moment of the kill are random. PAIRS_SEEDS is the number of seeds (default 20), and
// PAIRS_FIRST_SEED the first.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import t from "tap";
import { Chance } from "../../model/random.ts";
import { DAY_MS, type Issue, openAuthority, servedBy } from "../certificate-authority.ts";
import {
  checkedLoad,
  hasShortPause,
  PLANNED_PAUSE_MS,
  STOPPED_PAUSE_MS,
} from "../client-guarantees.ts";
import { type Database, getCluster, manifest } from "../database.ts";
import {
  type Change,
  everyPod,
  IN_PLACE,
  ROLLED,
  tagImage,
  untilApplied,
  untilTold,
  WITH_MY_CNF,
  writeMyCnf,
} from "../day-two.ts";
import { apply, kubectl, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { killOperator, leader, OPERATOR_NAMESPACE } from "../operator.ts";
import { agents, install, TODAY } from "../versions.ts";
import { waitFor } from "../wait.ts";

const SEEDS = Number(process.env["PAIRS_SEEDS"] ?? 20);
const FIRST = Number(process.env["PAIRS_FIRST_SEED"] ?? 1);
const RIGHT_MS = 300_000;
/** About as long as a change takes, with and without restarts. */
const [ROLLED_MS, OTHER_MS] = [45_000, 10_000];
/** Never with another Secret for root: the first leaves a step to a person, the second changes the same password. */
const APART = ["the agents' password", "root's password"];

t.test("two concurrent changes complete although the operator is killed", {
  timeout: (SEEDS + 2) * RIGHT_MS,
}, async (t) => {
  const database: Database = { namespace: await restrictedNamespace(t, "pairs"), name: "main" };
  t.teardown(() => install(TODAY));
  const issue = openAuthority(t, database);
  await issue("first", Date.now() + DAY_MS);
  await writeMyCnf(database, "");
  await apply(manifest(database, { ...WITH_MY_CNF, sslSecret: { name: "tls" } }));
  await untilApplied(database, RIGHT_MS);
  const load = await checkedLoad(t, database);
  const changes: Record<string, Change> = { ...IN_PLACE, ...others(issue), ...ROLLED };
  const kinds = Object.keys(changes);

  for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
    const chance = new Chance(seed);
    const first = kinds[(seed - 1) % kinds.length]!;
    const pair = [first, chance.of(kinds.filter((kind) => fit(first, kind) && fit(kind, first)))!];
    const afterMs = chance.below(pair.some((kind) => kind in ROLLED) ? ROLLED_MS : OTHER_MS);
    const what = `seed ${seed}: ${pair.join(" + ")}, the operator killed after ${afterMs} ms`;
    t.comment(what);
    const start = Date.now();
    await load.writer.lap();
    const [arrived] = await Promise.all([
      Promise.all(pair.map((kind) => changes[kind]!(database, seed - FIRST + 1))),
      pause(afterMs).then(killLeader),
    ]);
    await untilApplied(database, RIGHT_MS, ...arrived);
    const took = `${what}: ${Math.round((Date.now() - start) / 1000)} s`;
    const boundMs = pair.includes("stopped and started") ? STOPPED_PAUSE_MS : PLANNED_PAUSE_MS;
    hasShortPause(t, took, await load.writer.lap(), boundMs);
  }
  await load.end();
});

function fit(one: string, other: string): boolean {
  return one !== other && !(one === "another Secret for root" && APART.includes(other));
}

function killLeader(): Promise<void> {
  return waitFor("a leader to kill", 60_000, async () => {
    const pod = await leader();
    if (pod === undefined) return "none";
    await killOperator(pod);
    return true;
  });
}

function others(issue: Issue): Record<string, Change> {
  const byTheSpec = async () => true as const; // untilApplied() sees it
  return {
    "more or fewer members": async (database, turn) => {
      const { members } = (await getCluster(database)).spec;
      await patchSpec(database, { members: members !== 3 ? 3 : turn % 2 === 0 ? 4 : 2 });
      return byTheSpec;
    },
    "stopped and started": async (database) => {
      await patchSpec(database, { stopped: true });
      await untilTold(database, /no member is running/, RIGHT_MS);
      await patchSpec(database, { stopped: false });
      return byTheSpec;
    },
    "a typo, taken back": async (database) => {
      await patchSpec(database, { mysqld: { no_such_variable: 1 } });
      await untilTold(database, /unknown variable 'no_such_variable/, RIGHT_MS);
      await patchSpec(database, { mysqld: { no_such_variable: null } });
      return byTheSpec;
    },
    "a renewed certificate": async (database, turn) => {
      const end = await issue(`renewed-${turn}`, Date.now() + DAY_MS);
      return everyPod(database, (pod) => servedBy(database, pod), end);
    },
    "another primary": async (database) => {
      const next = (await getCluster(database)).status?.primary === "main-0" ? "main-1" : "main-0";
      const wish = "mysql.oracle.com/set-primary";
      await kubectl(["-n", database.namespace, "annotate", "mysqlcluster/main", `${wish}=${next}`]);
      // The request is cleared once it is fulfilled. The other change may move the primary again.
      return async () => {
        const { annotations = {} } = (await getCluster(database)).metadata as {
          annotations?: object;
        };
        return !(wish in annotations) || `${next} is still asked for`;
      };
    },
    "another image of the operator": async (database, turn) => {
      const image = `${TODAY.image}-${turn}`;
      await tagImage(TODAY.image, image);
      // deploy/minimal takes the agents' image from this annotation, not from the container.
      const metadata = { annotations: { "mysql.oracle.com/agent-image": image } };
      const spec = { containers: [{ name: "operator", image }] };
      const patch = JSON.stringify({ spec: { template: { metadata, spec } } });
      await kubectl(["-n", OPERATOR_NAMESPACE, "patch", "deployment/mysql-operator", "-p", patch]);
      return everyPod(database, async (pod) => (await agents(database))[pod], image);
    },
  };
}
