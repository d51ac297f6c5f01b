// Adds the faults of gray-faults.ts to a random schedule.

import type { Chance } from "../model/random.ts";
import type { Fault } from "./schedule.ts";

type Step = Pick<Fault, "kind" | "at"> & Partial<Fault>;

/** Lower seeds get none, because mutations.txt records which of them detect a mutation. */
export const FIRST_GRAY_SEED = 41;

export function grayScenario(chance: Chance, members: number): Fault[] {
  const at = 4_000 + chance.below(30_000);
  const ordinal = chance.below(members);
  const next = (ordinal + 1) % members;
  const meetsPage = (from: number): Step => ({
    kind: chance.pick({ readPage: 1, updatePage: 2, checkPages: 1 }),
    at: from + chance.below(20_000),
  });
  const steps: Record<string, Step[]> = {
    none: [],
    damaged: [{ kind: "damagePage", at }, meetsPage(at)],
    twoDamaged: [
      { kind: "damagePage", at },
      { kind: "damagePage", at, ordinal: next },
      meetsPage(at),
      meetsPage(at + 10_000),
    ],
    // The bad page may be cloned before anyone has read it.
    damagedDonor: [
      { kind: "damagePage", at },
      { kind: "powerOff", at, ordinal: next, forMs: 15_000 },
      { kind: "purge", at: at + 14_000, dice: 0 },
      meetsPage(at + 20_000),
    ],
    crashingSeed: [
      { kind: "slowApplier", at, ordinal: 0, forMs: 10_000 },
      { kind: "killAll", at: at + 4_000 },
      { kind: "crashOnApply", at: at + 4_100, ordinal: 0, forMs: 60_000 },
    ],
    readOnlyMount: [{ kind: "readOnlyMount", at }],
    slowDisk: [{ kind: "slowDisk", at }],
    loseConnections: [{ kind: "loseConnections", at }],
    oneWay: [{ kind: "oneWay", at }, { kind: "killServer", at: at + chance.below(10_000) }],
  };
  const name = chance.pick({
    ...{ none: 20, damaged: 2, twoDamaged: 2, damagedDonor: 1, crashingSeed: 0.5 },
    ...{ readOnlyMount: 1, slowDisk: 1, loseConnections: 1, oneWay: 1 },
  });
  const skew: Step[] = chance.is(0.2) ? [{ kind: "skewClocks", at: 0, forMs: 0 }] : [];
  return [...skew, ...steps[name] ?? []].map((step) => ({
    ...{ ordinal, other: next, forMs: 10_000 + chance.below(50_000), dice: chance.next() },
    ...step,
  }));
}
