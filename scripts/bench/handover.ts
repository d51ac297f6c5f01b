// bench.sh handover: switchovers under load, caused in turn by deleting the primary's Pod, draining
// its node, and SQL. Measures the longest write outage until the Pod is gone, and separately while
// its replacement rejoins. With --made-by COMMIT, every run deletes a primary whose Pod was created
// by that release and whose agent was upgraded in place.

import process from "node:process";
import {
  type Database,
  getPods,
  primaryOf,
  secondariesOf,
  waitUntilRight,
} from "../../test/e2e/database.ts";
import { deletePod, nodeOf } from "../../test/e2e/faults.ts";
import { kubectl } from "../../test/e2e/kubectl.ts";
import { makePrimary } from "../../test/e2e/shared-cluster.ts";
import {
  hasTakenOver,
  haveAgentsOf,
  install,
  podsMadeBy,
  releasedVersion,
  TODAY,
  type Version,
} from "../../test/e2e/versions.ts";
import { switchOverBySql } from "./by-hand.ts";
import { compareToMedian } from "./figures.ts";
import { bench, MEMBERS, readFlags, type Scenario } from "./stage.ts";

const DRAIN_MS = 180_000;

async function drain(node: string): Promise<void> {
  const flags = ["--ignore-daemonsets", "--delete-emptydir-data", "--force", "--timeout=150s"];
  try {
    await kubectl(["drain", node, ...flags], { limitMs: DRAIN_MS });
  } finally {
    await kubectl(["uncordon", node]);
  }
}

function currentVersionScenario(): Scenario {
  const deleted: number[] = [];
  const drained: number[] = [];
  const joining: number[] = [];
  const bySql: number[] = [];
  return {
    play: async ({ database, writer }, run) => {
      const primary = await primaryOf(database);
      if (run % 3 === 0) {
        const [to = "", by = ""] = await secondariesOf(database);
        bySql.push(await switchOverBySql(database, { from: primary, to, by }));
        return async () => {};
      }
      const byDeletion = run % 3 === 1;
      if (byDeletion) await deletePod(database, primary);
      else await drain(await nodeOf(database, primary));
      const { lapGapMs } = await writer.lap();
      (byDeletion ? deleted : drained).push(lapGapMs / 1000);
      return async ({ gapS }) => void joining.push(gapS);
    },
    figures: () => [
      { what: "primary's Pod deleted: write outage", of: "median", values: deleted, most: 0.5 },
      { what: "the same", of: "worst", values: deleted, most: 1 },
      { what: "its node drained: write outage", of: "median", values: drained, most: 0.5 },
      { what: "the same", of: "worst", values: drained, most: 1 },
      { what: "by SQL: no server writable", of: "median", values: bySql },
      {
        what: "Pod deleted, minus by SQL",
        of: "median",
        values: compareToMedian(deleted, bySql, (one, other) => one - other),
        most: 0.4,
      },
      { what: "during the rejoin: write outage", of: "median", values: joining },
    ],
  };
}

/** Lets the release recreate every Pod, then upgrades the operator, which replaces their agents. */
async function remakePods(release: Version, database: Database): Promise<void> {
  try {
    await install(release);
    await hasTakenOver(release, database);
    for (const { metadata } of await getPods(database)) {
      await deletePod(database, metadata.name);
      await waitUntilRight(database, MEMBERS);
    }
  } finally {
    await install(TODAY);
  }
  await haveAgentsOf(TODAY, database);
  await waitUntilRight(database, MEMBERS);
}

function releaseScenario(commit: string): Scenario {
  const deleted: number[] = [];
  let release: Version | undefined;
  return {
    play: async ({ database, writer }) => {
      release ??= await releasedVersion(commit);
      if ((await podsMadeBy(release, database)).length === 0) await remakePods(release, database);
      const [pod] = await podsMadeBy(release, database);
      if (pod === undefined) throw new Error(`no Pod was made by ${commit}`);
      if (await primaryOf(database) !== pod) await makePrimary(database, pod);
      await writer.lap();
      await deletePod(database, pod);
      const { lapGapMs } = await writer.lap();
      deleted.push(lapGapMs / 1000);
      process.stdout.write(`${pod}, made by ${commit}, deleted: no write for ${lapGapMs} ms\n`);
      return async () => {};
    },
    figures: () => [
      { what: `Pod of ${commit} deleted: write outage`, of: "median", values: deleted, most: 0.5 },
      { what: "the same", of: "worst", values: deleted, most: 1 },
    ],
  };
}

const flags = readFlags("made-by", "before");
const madeBy = flags["made-by"];
if (madeBy !== undefined && flags["before"] !== undefined) {
  throw new Error("--made-by and --before each install an earlier operator: use only one of them");
}
if (madeBy === undefined) await bench("handover", 20, currentVersionScenario, flags);
else await bench("handover", 9, () => releaseScenario(madeBy), flags);
