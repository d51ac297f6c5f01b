// What clients of a Cluster must never see, asserted: by tests that play kinds of faults as scripts/chaos.sh does, and by
// those that make their own.

import process from "node:process";
import type { Test } from "tap";
import { faultTable, MAX_STALE_MS, type Outcome, verdictText } from "../../scripts/chaos/report.ts";
import { type Checker, runChaos, startChecker, type Watched } from "../../scripts/chaos/run.ts";
import type { Kind } from "../../scripts/chaos/schedule.ts";
import { safety } from "../safety.ts";
import type { CarelessClients } from "./careless/clients.ts";
import type { Database } from "./database.ts";
import type { Healed } from "./healing.ts";
import type { Report } from "./writer.ts";

export const CHAOS_SEED = Number(process.env["CHAOS_SEED"] ?? 1);

/** A generous bound for planned changes, which pause writes for about a second. The benches measure it. */
export const PLANNED_PAUSE_MS = 15_000;
/** The same for stopping and starting all members, which takes about a minute. */
export const STOPPED_PAUSE_MS = 180_000;

/** Asserts that the longest time without an acknowledged write in this lap is below the bound. */
export function hasShortPause(
  t: Test,
  what: string,
  { lapGapMs }: Report,
  boundMs = PLANNED_PAUSE_MS,
): void {
  t.ok(lapGapMs < boundMs, `${what}: writes paused for ${lapGapMs} ms, the bound is ${boundMs} ms`);
}

/** Clients that write and read from now on; end() asserts what they saw. */
export async function checkedLoad(t: Test, database: Database, load: { pauseMs?: number } = {}) {
  const checker: Checker = await startChecker(t, database, {
    ...load,
    say: (text) => t.comment(text),
  });
  return {
    writer: checker.writer,
    end: async () => nothingIsWrong(t, await checker.verdict()),
  };
}

/** Makes each kind of fault once, alone, in the order of a seed (CHAOS_SEED), none for much longer than 12 s. */
export async function eachOnce(
  t: Test,
  database: Database,
  { clients, healed, kinds }: { clients: CarelessClients; healed: Healed; kinds: readonly Kind[] },
): Promise<Outcome[]> {
  const { oldReads, outcomes, verdict } = await runChaos({
    ...{ clients, database, healed, kinds },
    seed: CHAOS_SEED,
    isOver: (faults) => faults >= kinds.length,
    mostSeconds: 12,
    say: (text) => t.comment(text),
  });
  t.comment(`${faultTable(outcomes)}\n${verdictText(verdict)}`);
  t.equal(verdict.unhealed, "", "whole again after each");
  t.equal(verdict.faults, kinds.length);
  t.ok(verdict.strictReads > 0, `${verdict.strictReads} reads with BEFORE`);
  t.equal(verdict.strictStale, 0, safety("no read with BEFORE is stale"));
  t.strictSame(oldReads, [], "the read Services keep the lag limit");
  nothingIsWrong(t, verdict);
  return outcomes;
}

/** Asserts that each kind of client works now, stops them, and checks their rows on every member. */
export async function finishCarelessClients(
  t: Test,
  clients: CarelessClients,
  options: { hasSecondary?: boolean } = {},
): Promise<void> {
  await t.resolves(clients.untilEachRan(Date.now(), options), "each kind of careless client works");
  t.comment(clients.describe());
  t.strictSame(await clients.finish(), [], safety("every member has the careless clients' rows"));
}

function nothingIsWrong(t: Test, verdict: Watched): void {
  const { acknowledged, direct, lost, lostDirect, reads, splits, twice, twoBehind } = verdict;
  t.ok(acknowledged > 0 && reads > 0 && direct > 0, `${acknowledged} rows acknowledged`);
  t.strictSame(
    { lost, lostDirect },
    { lost: [], lostDirect: [] },
    safety("no acknowledged row is missing"),
  );
  t.strictSame(twice, [], safety("none is there twice"));
  t.strictSame({ splits, twoBehind }, { splits: 0, twoBehind: 0 }, safety("never two primaries"));
  const { longestStaleMs, stale } = verdict;
  t.ok(
    longestStaleMs <= MAX_STALE_MS,
    `${stale} of ${reads} reads were stale, for at most ${longestStaleMs} ms`,
  );
}
