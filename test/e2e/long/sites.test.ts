// Two sites in two Kubernetes clusters: planned site switchovers, a backup of the standby, and the
// loss of the active site. One write checker tries to write to both sites throughout.
//
// Each seed switches over, back, and over again. It draws the order of the edits, and the step at
// which the remote primary's agent is killed; that site is the old or the new one, by turns.
// SITES_SEEDS is the number of seeds (default 20), SITES_FIRST_SEED the first (default 1), and
// SITES_MEMBERS each site's size (default 2). SITES_PARTS is a regular expression that selects tests.

import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import t, { type Test } from "tap";
import { figureTable } from "../../../scripts/bench/figures.ts";
import { gtidOfEvent } from "../../../src/mysql/replication/gtid.ts";
import { Chance } from "../../model/random.ts";
import { safety } from "../../safety.ts";
import { approve, planFor } from "../approval.ts";
import { often } from "../backups.ts";
import { hasShortPause } from "../client-guarantees.ts";
import { primaryOf, sql, waitUntilRight } from "../database.ts";
import { powerOff, powerOn } from "../faults.ts";
import { healedByItself } from "../healing.ts";
import { apply, kubectl } from "../kubectl.ts";
import { agentPids } from "../processes.ts";
import { at, type Site, type Sites, startSites } from "../replica/sites.ts";
import {
  ACTIVE,
  COPY_TIMEOUT_MS,
  FOLLOWING,
  REPLICA_TIMEOUT_MS,
  setFollowing,
  waitForReplica,
  waitForWrites,
} from "../replica/standby.ts";
import { waitForDrill } from "../scheduled-backups.ts";
import { waitFor } from "../wait.ts";
import { everyRowIsEverywhere, missingRows, type Report } from "../writer.ts";

const SEEDS = Number(process.env["SITES_SEEDS"] ?? 20);
const FIRST = Number(process.env["SITES_FIRST_SEED"] ?? 1);
const MEMBERS = Number(process.env["SITES_MEMBERS"] ?? 2);
const PARTS = new RegExp(process.env["SITES_PARTS"] ?? "");
const TIMEOUT_MS = 1_800_000 + SEEDS * 120_000;
const TARGET_PAUSE_SECONDS = 5;
const KILL_STEPS = {
  "the start": 1,
  "the first edit": 1,
  "the second edit": 2,
  "the first refusal": 2,
  "the first write": 1,
};
const MAX_KILL_DELAY_MS = 400;

type Step = keyof typeof KILL_STEPS;
type Switchover = {
  readonly firstEdit: "old site" | "new site";
  readonly kill?: { readonly after: Step; readonly delayMs: number };
};
type Stage = Sites & { active: Site; switchovers: number };

const TESTS: Record<string, (t: Test, stage: Stage) => Promise<void>> = {
  "site switchovers lose no row and never have two writers": runSeeds,
  "a backup and a restore test work on the standby": backUpStandby,
  "a lost site is replaced after approval, and returns read-only": loseActiveSite,
};

t.setTimeout(TIMEOUT_MS);
t.test("two sites", { timeout: TIMEOUT_MS }, async (t) => {
  const sites = await startSites(t, MEMBERS);
  const stage = { ...sites, active: sites.home, switchovers: 0 };
  for (const [title, test] of Object.entries(TESTS)) {
    if (t.passing() && PARTS.test(title)) {
      await t.test(title, { timeout: TIMEOUT_MS }, (t) => test(t, stage));
    }
  }
});

function drawSwitchovers(seed: number): Switchover[] {
  const chance = new Chance(seed);
  const killedIn = chance.below(3);
  const kill = { after: chance.pick(KILL_STEPS), delayMs: chance.below(MAX_KILL_DELAY_MS) };
  return [0, 1, 2].map((index) => ({
    firstEdit: chance.pick({ "old site": 1, "new site": 1 }),
    ...(index === killedIn && { kill }),
  }));
}

async function runSeeds(t: Test, stage: Stage): Promise<void> {
  const [undisturbed, disturbed]: [number[], number[]] = [[], []];
  for (let seed = FIRST; seed < FIRST + SEEDS && t.passing(); seed++) {
    // A seed has the same directions when it runs alone.
    await makeActive(t, stage, seed % 2 === 1 ? stage.home : stage.remote);
    for (const switchover of drawSwitchovers(seed)) {
      const title = `seed ${seed}, from ${stage.active.namespace}, ${JSON.stringify(switchover)}`;
      const report = await switchOver(t, stage, switchover);
      hasShortPause(t, title, report, switchover.kill && REPLICA_TIMEOUT_MS);
      (switchover.kill ? disturbed : undisturbed).push(report.lapGapMs / 1000);
    }
  }
  await everyRowIsOnBothSites(t, stage);
  t.comment(figureTable([
    { what: "write pause", of: "worst", values: undisturbed, most: TARGET_PAUSE_SECONDS },
    { what: "with a killed agent", of: "worst", values: disturbed, most: TARGET_PAUSE_SECONDS },
  ]));
}

/** Resolves to the checker's report, whose lap covers the switchover. */
async function switchOver(t: Test, stage: Stage, { firstEdit, kill }: Switchover): Promise<Report> {
  const { active: from, home, remote, writer } = stage;
  const to = from === home ? remote : home;
  const [first, second] = firstEdit === "old site" ? [from, to] : [to, from];
  const agent = kill && agentPids(remote).get(await at(remote, primaryOf));
  await writer.lap();
  const steps: Record<Step, () => Promise<void>> = {
    "the start": () => Promise.resolve(),
    "the first edit": () => at(first, setFollowing, first === from),
    "the second edit": () => at(second, setFollowing, second === from),
    "the first refusal": () => waitForWrites(writer, from.address, "refused", 1),
    "the first write": () => waitForWrites(writer, to.address, "accepted", 1),
  };
  for (const [name, step] of Object.entries(steps)) {
    await step();
    if (name !== kill?.after) continue;
    if (agent === undefined) throw new Error("the remote primary has no running agent");
    await pause(kill.delayMs);
    process.kill(agent, "SIGKILL");
  }
  if (kill) {
    await waitFor("the agent's restart", REPLICA_TIMEOUT_MS, async () => {
      const pid = agentPids(remote).get(await at(remote, primaryOf));
      return pid !== undefined && pid !== agent || "no new process";
    });
  }
  await at(to, waitForReplica, ACTIVE);
  await at(from, waitForReplica, FOLLOWING);
  await at(remote, waitUntilRight, MEMBERS);
  await Promise.all([
    waitForWrites(writer, to.address, "accepted"),
    waitForWrites(writer, from.address, "refused"),
  ]);
  stage.active = to;
  const report = await writer.lap();
  t.equal(report.hostChanges, ++stage.switchovers, safety("the writing site changed exactly once"));
  t.strictSame(await missingAt(to, report), [], safety("the new site has every row"));
  return report;
}

async function makeActive(t: Test, stage: Stage, site: Site): Promise<void> {
  if (stage.active !== site) await switchOver(t, stage, { firstEdit: "new site" });
}

function missingAt(site: Site, report: Report): Promise<number[]> {
  return at(site, async () => missingRows(site, await primaryOf(site), report));
}

async function everyRowIsOnBothSites(t: Test, { home, remote, writer }: Stage): Promise<void> {
  const report = await writer.report();
  for (const site of [home, remote]) await at(site, () => everyRowIsEverywhere(t, site, report));
}

async function backUpStandby(t: Test, stage: Stage): Promise<void> {
  const { home, remote, storageProvider } = stage;
  await makeActive(t, stage, remote);
  await apply(often(home, { storageProvider, schedule: "@yearly" }));
  const verified = await waitForDrill(home);
  t.match(verified, /replayed/, verified);
  await kubectl(["-n", home.namespace, "delete", "mysqlbackupschedule", "often"]);
  await waitForReplica(home, FOLLOWING);
  await everyRowIsOnBothSites(t, stage);
}

/** A primary can commit concurrent transactions out of GTID order, so the last may not be the highest. */
async function lastLogged(site: Site, group: string): Promise<string> {
  const primary = await primaryOf(site);
  for (const log of (await sql(site, primary, "SHOW BINARY LOGS")).toReversed()) {
    const events = await sql(site, primary, `SHOW BINLOG EVENTS IN '${log.split("\t")[0]}'`);
    const last = events.map(gtidOfEvent).findLast((gtid) => gtid?.startsWith(`${group}:`));
    if (last !== undefined) return last;
  }
  throw new Error(`${primary} has logged no transaction of ${group}`);
}

async function loseActiveSite(t: Test, stage: Stage): Promise<void> {
  const { home, link, remote, writer } = stage;
  await makeActive(t, stage, remote);
  const [group = ""] = await at(remote, sql, "main-0", "SELECT @@group_replication_group_name");
  const beforeCut = Date.now();
  await waitForWrites(writer, remote.address, "accepted", 40);
  await everyRowIsOnBothSites(t, stage);
  await link.cut();
  const afterCut = Date.now();
  await waitForReplica(home, { role: "Standby", state: "SourceUnreachable" });
  await waitForWrites(writer, remote.address, "accepted");
  await at(remote, () => powerOff("node1"));
  const atLoss = await writer.report();

  await setFollowing(home, false);
  const offer = await planFor(home, { reason: "CutoverPending" });
  t.comment(`${offer.message}\n${JSON.stringify(offer.plans)}`);
  const { lastTransaction, lastTransactionTime = "" } = offer.plans[0]?.promotion ?? {};
  const last = await lastLogged(home, group);
  t.equal(lastTransaction, last, "the plan names the last applied transaction");
  const time = Date.parse(lastTransactionTime);
  t.ok(beforeCut <= time && time <= afterCut, `and its time, ${afterCut - time} ms before the cut`);
  await waitForWrites(writer, home.address, "refused", 100);
  t.equal(
    (await writer.report()).hostChanges,
    stage.switchovers,
    safety("no write before the approval"),
  );
  const approvedAt = Date.now();
  await approve(offer);
  await waitForWrites(writer, home.address, "accepted", 1);
  t.comment(`the standby took writes ${Date.now() - approvedAt} ms after the approval`);

  // The old site returns first without its peer, and then with it.
  await at(remote, () => powerOn("node1"));
  await at(remote, healedByItself, MEMBERS, COPY_TIMEOUT_MS);
  await waitForWrites(writer, remote.address, "refused", 200);
  await link.heal();
  await at(remote, waitForReplica, { role: "Standby", state: "ReplicaDiverged" });
  await waitForWrites(writer, remote.address, "refused", 100);
  await waitForWrites(writer, home.address, "accepted");
  const report = await writer.stop();
  t.equal(report.hostChanges, stage.switchovers + 1, safety("the old site took no further write"));
  const extra = await missingAt(home, atLoss);
  t.ok(extra.length > 0, `the old site took ${extra.length} rows that the new one lacks`);
  t.strictSame(await missingAt(home, report), extra, safety("the new site lacks no others"));
  await at(remote, () => everyRowIsEverywhere(t, remote, atLoss));
}
