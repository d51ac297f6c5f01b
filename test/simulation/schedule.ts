// A fault schedule: the number of members, whether their group exists at the start, and each fault
// with its time. It is generated from a seed, and shrink.ts minimises it.

import { Chance } from "../model/random.ts";
import { FIRST_GRAY_SEED, grayScenario } from "./gray-schedule.ts";
import type { Recovery, ReplicationLag } from "./world.ts";

/** How often each is chosen. */
const WEIGHTS = {
  killServer: 8,
  stopServer: 2,
  powerOff: 4,
  killAgent: 6,
  killShell: 6,
  freezeServer: 5,
  freezeAgent: 5,
  freezeAgentAt: 4,
  cut: 5,
  isolate: 5,
  apiAway: 4,
  apiFails: 4,
  leaseTaken: 3,
  loseVolume: 4,
  killAll: 4,
  powerOffAll: 2,
  clock: 3,
  stray: 2,
  pause: 3,
  recreate: 1,
  purge: 3,
  writeByHand: 2,
  slowApplier: 3,
  deletePod: 4,
  approve: 3,
  foreignVolume: 2,
  regroup: 1,
  applierFails: 3,
  compareSlowly: 3,
  slowServer: 3,
  // In scenarios only.
  blockApplier: 0,
  lag: 0,
  invalidSpec: 0,
  changeRows: 0,
  switchByHand: 0,
  writableByHand: 0,
  stallDisk: 0,
  ...{ damagePage: 0, readPage: 0, updatePage: 0, checkPages: 0, crashOnApply: 0 },
  ...{ readOnlyMount: 0, slowDisk: 0, loseConnections: 0, oneWay: 0, skewClocks: 0 },
} as const;

export type FaultKind = keyof typeof WEIGHTS;
export const FAULT_KINDS = Object.keys(WEIGHTS) as FaultKind[];

export type Fault = {
  readonly kind: FaultKind;
  /** Milliseconds from the start. */
  readonly at: number;
  readonly forMs: number;
  readonly ordinal: number;
  readonly other: number;
  /** What else there is to choose, in [0, 1). */
  readonly dice: number;
  /** In directed.ts: at which step of its process: "after PUT leases". */
  readonly step?: string;
};

export type Plan = {
  readonly seed: number;
  readonly members: number;
  readonly formed: boolean;
  readonly multiPrimary?: boolean;
  readonly rejoinTries?: number;
  /** spec.recovery */
  readonly recovery?: Recovery;
  /** spec.replicationLag. The faults `blockApplier` and `lag` need it, even if it is empty. */
  readonly replicationLag?: ReplicationLag;
  readonly faults: readonly Fault[];
};

const LOSES: ReadonlySet<FaultKind> = new Set<FaultKind>(["loseVolume", "stray", "foreignVolume"]);
const LAST_MS = 40_000;
/** Seeds with these remainders by 8 are multi-primary: a quarter, with and without auto-rejoin. */
const MULTI_PRIMARY_REMAINDERS = [0, 5];

export function planOf(seed: number): Plan {
  const chance = new Chance(seed);
  const members = chance.pick({ 3: 8, 4: 1, 5: 2 });
  const formed = chance.is(0.7);
  const lossesLeft = { count: Math.floor((Number(members) - 1) / 2) };
  const faults: Fault[] = [];
  const count = 1 + chance.below(6);
  while (faults.length < count) {
    const fault: { -readonly [K in keyof Fault]: Fault[K] } = {
      kind: chance.pick(WEIGHTS),
      at: formed
        ? 4_000 + chance.below(LAST_MS)
        : 200 + chance.below(chance.is(0.6) ? 12_000 : LAST_MS),
      forMs: Number(chance.pick({ 2: 1, 5: 1, 9: 2, 20: 2, 40: 1 })) * (500 + chance.below(1_000)),
      ordinal: chance.below(Number(members)),
      other: chance.below(Number(members)),
      dice: chance.next(),
    };
    if (fault.kind === "pause") fault.forMs *= 2;
    // A volume is never swapped while the group is being created.
    if (fault.kind === "foreignVolume" && !formed) fault.at = 50;
    const loses = LOSES.has(fault.kind);
    if (loses && lossesLeft.count-- <= 0) continue;
    faults.push(fault);
  }
  faults.push(...scenario(chance, Number(members), formed));
  const recovery: Recovery = {
    completeOutage: chance.is(0.1) ? "Manual" : "Automatic",
    diverged: chance.is(0.1) ? "Reclone" : "Report",
  };
  if (formed) faults.push(...planScenario(chance, Number(members), lossesLeft.count));
  if (formed) faults.push(...copyScenario(chance, Number(members)));
  const replicationLag = formed && chance.is(0.25) ? pickLagLimits(chance) : undefined;
  if (replicationLag) faults.push(...lagScenario(chance, Number(members)));
  if (chance.is(0.2)) {
    const at = 1_000 + chance.below(formed ? 10_000 : LAST_MS);
    faults.push({ kind: "invalidSpec", at, forMs: 0, ordinal: 0, other: 0, dice: chance.next() });
  }
  if (formed && seed >= FIRST_GRAY_SEED) faults.push(...grayScenario(chance, Number(members)));
  const inOrder = faults.toSorted((a, b) => a.at - b.at);
  const multiPrimary = MULTI_PRIMARY_REMAINDERS.includes(seed % 8);
  // As Clusters of earlier versions have it, and as those of this one.
  const rejoinTries = seed % 2 === 0 ? 3 : 0;
  const group = { members: Number(members), formed, multiPrimary, rejoinTries };
  return { seed, ...group, recovery, ...(replicationLag && { replicationLag }), faults: inOrder };
}

type Step = Pick<Fault, "kind" | "at"> & Partial<Fault>;

/** Faults that are only bad together, which would rarely meet by chance. */
function scenario(chance: Chance, members: number, formed: boolean): Fault[] {
  const at = (formed ? 6_000 : 20_000) + chance.below(20_000);
  const ordinal = chance.below(members);
  const first = formed || chance.is(0.2) ? ordinal : 0;
  const soon = (ms: number): number => at + chance.below(ms);
  const steps: Record<string, Step[]> = {
    none: [],
    // What a member lacks is nowhere in a binary log any more.
    purged: [
      { kind: "powerOff", at, forMs: 25_000 },
      { kind: "purge", at: at + 8_000 + chance.below(20_000), dice: 0 },
    ],
    // Errant transactions, and a group that goes on without them.
    byHand: [
      { kind: "killServer", at },
      { kind: "writeByHand", at: at + 1_500 + chance.below(2_000) },
    ],
    // Who ends a complete outage is interrupted.
    outage: [
      { kind: "killAll", at },
      { kind: "killShell", at, ordinal: 0 },
      { kind: chance.is(0.5) ? "killAgent" : "killServer", at: soon(12_000), ordinal: 0 },
    ],
    // A volume with another Cluster's data, while API requests fail.
    foreign: [
      { kind: "foreignVolume", at: 50 },
      { kind: "apiFails", at: 200 + chance.below(2_000) },
    ],
    // Two servers of one name, of which the first may have stood still in the middle of something.
    twofold: [
      { kind: "freezeAgentAt", at: formed ? at : 100, ordinal: first, forMs: 22_000 },
      { kind: "stray", at: formed ? at + 2_000 : 4_000, ordinal: first, forMs: 40_000 },
    ],
    // A member comes back, and what it holds is hard to compare.
    slowly: [{ kind: "killServer", at }, { kind: "compareSlowly", at, forMs: 20_000 }],
    // Its statements take long, and it is cut off.
    late: [
      { kind: "slowServer", at, forMs: 60_000 },
      { kind: "isolate", at: soon(5_000), forMs: 30_000 },
    ],
    // A member that was expelled comes back while the others have lost their majority.
    minority: [
      { kind: "powerOff", at, forMs: 13_000 },
      { kind: "freezeServer", at: at + 11_000, ordinal: (ordinal + 1) % members, forMs: 12_000 },
    ],
    // A group that is started again by another clock than before.
    clocks: [
      { kind: "clock", at: at - 2_000 },
      { kind: chance.is(0.5) ? "killAll" : "powerOffAll", at },
    ],
    // And so is who creates the group.
    creation: [
      { kind: "killShell", at: 100, ordinal: first },
      {
        kind: chance.pick({ killAgent: 1, killServer: 1, freezeAgent: 1 }),
        at: 500 + chance.below(5_000),
        ordinal: first,
        forMs: 8_000 + chance.below(8_000),
      },
    ],
  };
  const name = chance.pick({
    none: 5,
    foreign: formed ? 0.01 : 1,
    twofold: 0.5,
    clocks: 0.5,
    slowly: 0.5,
    late: 0.5,
    minority: 0.5,
    purged: 1,
    byHand: 1,
    outage: 1,
    creation: formed ? 0.01 : 4,
  });
  return (steps[name] ?? []).map((step) => ({
    ...{ ordinal, other: 0, forMs: 4_000 + chance.below(3_000), dice: chance.next() },
    ...step,
  }));
}

/** Faults that lead to a recovery plan, and its approval. */
function planScenario(chance: Chance, members: number, lossesLeft: number): Fault[] {
  const at = 6_000 + chance.below(10_000);
  const first = chance.below(members);
  const [second, third] = [(first + 1) % members, (first + 2) % members];
  const approve = (from: number): Step => ({ kind: "approve", at: from, forMs: 25_000 });
  const interrupt = (from: number): Step => ({
    kind: chance.pick({ killAgent: 2, killShell: 2, killServer: 1, apiFails: 1 }),
    at: from + chance.below(10_000),
  });
  const steps: Record<string, Step[]> = {
    none: [],
    // A member with the last transactions is left out, and may return during the next outage.
    excluded: [
      { kind: "powerOff", at, ordinal: second, forMs: 8_000 },
      { kind: "killAll", at: at + 1_000 + chance.below(4_000) },
      { kind: "deletePod", at: at + 5_000, forMs: 40_000 + chance.below(30_000) },
      { kind: lossesLeft > 0 ? "loseVolume" : "writeByHand", at: at + 5_000, ordinal: third },
      approve(at + 16_000),
      { kind: "killAll", at: at + 30_000 + chance.below(40_000) },
      approve(at + 50_000 + chance.below(25_000)),
    ],
    errant: [{ kind: "writeByHand", at }, approve(at + 35_000), interrupt(at + 40_000)],
    differs: [
      { kind: "changeRows", at },
      { kind: "changeRows", at, ordinal: chance.is(0.5) ? first : second },
      approve(at + 25_000),
      interrupt(at + 30_000),
    ],
  };
  const name = chance.pick({ none: 17, excluded: 1.5, errant: 0.5, differs: 1 });
  return (steps[name] ?? []).map((step) => ({
    ...{ ordinal: first, other: 0, forMs: 4_000 + chance.below(3_000), dice: chance.next() },
    ...step,
  }));
}

/** A member that must catch up or be cloned, and a fault during that copy. */
function copyScenario(chance: Chance, members: number): Fault[] {
  if (!chance.is(0.12)) return [];
  const ordinal = chance.below(members);
  const needsClone = chance.is(0.5);
  const awayMs = needsClone ? 15_000 : 70_000;
  const back = 6_000 + awayMs;
  const kind = chance.pick({
    ...{ killAgent: 2, killServer: 3, powerOff: 2, killAll: 2, deletePod: 1, isolate: 1 },
    ...{ freezeAgent: 1, apiAway: 1, pause: 1, purge: 1, switchByHand: 1 },
  });
  const steps: Step[] = [
    { kind: "powerOff", at: 6_000, forMs: awayMs },
    ...needsClone ? [{ kind: "purge", at: back - 1_000, dice: 0 } as const] : [],
    {
      kind,
      at: back + 2_000 + chance.below(needsClone ? 5_000 : 15_000),
      ordinal: chance.is(0.5) ? ordinal : chance.below(members),
    },
  ];
  return steps.map((step) => ({
    ...{ ordinal, other: 0, forMs: 2_000 + chance.below(15_000), dice: chance.next() },
    ...step,
  }));
}

function pickLagLimits(chance: Chance): ReplicationLag {
  return {
    ...(chance.is(0.6) && { maxSeconds: 10 + chance.below(20) }),
    ...(chance.is(0.2) && { closeBlockingClientsAfterSeconds: 5 + chance.below(20) }),
  };
}

/** One member or all of them fall behind, and then the first primary may fail. */
function lagScenario(chance: Chance, members: number): Fault[] {
  const at = 3_000 + chance.below(15_000);
  const forMs = 20_000 + chance.below(chance.is(0.3) ? 80_000 : 30_000);
  const kind = chance.pick({ blockApplier: 3, lag: 2 });
  const ordinals = chance.is(0.6)
    ? [1 + chance.below(members - 1)]
    : Array.from({ length: members }, (_, ordinal) => ordinal);
  const steps: Step[] = ordinals.map((ordinal) => ({ kind, at, forMs, ordinal }));
  if (chance.is(0.6)) {
    const kind = chance.pick({ killServer: 3, powerOff: 1, deletePod: 1, killAll: 1 });
    steps.push({ kind, at: at + chance.below(forMs) });
  }
  return steps.map((step) => ({
    ordinal: 0,
    other: 0,
    forMs: 5_000,
    dice: chance.next(),
    ...step,
  }));
}

export function endOf(plan: Plan): number {
  return Math.max(0, ...plan.faults.map(({ at, forMs }) => at + forMs));
}

export function describePlan(plan: Plan): string {
  const faults = plan.faults.map(({ at, dice, forMs, kind, ordinal, other, step }) =>
    `${(at / 1000).toFixed(1)} ${kind} ${ordinal}>${other} ${(forMs / 1000).toFixed(1)}s ${
      step ?? dice.toFixed(2)
    }`
  );
  const { completeOutage, diverged } = plan.recovery ?? {};
  const how = [
    ...[plan.formed ? "" : ", from nothing", completeOutage === "Manual" ? ", Manual" : ""],
    diverged === "Reclone" ? ", Reclone" : "",
    plan.multiPrimary === true ? ", multi-primary" : "",
    plan.rejoinTries === 0 ? ", no automatic rejoin" : "",
    plan.replicationLag ? `, replicationLag ${JSON.stringify(plan.replicationLag)}` : "",
  ];
  return `${plan.members} members${how.join("")}: ${faults.join("; ")}`;
}
