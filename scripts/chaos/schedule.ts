// Pure: derives the faults from a seed. First every kind occurs once, alone and in random order;
// then one or two occur at a time.

import { Chance } from "../../test/model/random.ts";

/** The shortest and longest duration of each kind, in seconds; 0 for an instantaneous fault. */
export const KINDS = {
  "kill mysqld": [0, 0],
  "kill agent": [0, 0],
  "delete Pod": [0, 0],
  "delete Pod by force": [0, 0],
  "delete Pod with its volume": [0, 0],
  "freeze mysqld (SIGSTOP)": [3, 30],
  "node without power": [20, 30],
  "cut off from another node": [5, 30],
  "cut off from another node, one way": [5, 30],
  "cut off from the API server": [10, 40],
  "API server frozen": [10, 40],
  "full disk": [10, 30],
  "frozen disk": [3, 30],
  "operator deleted": [5, 30],
  "all mysqld at once": [0, 0],
  "lost DNS queries": [10, 30],
  "lost DNS queries and a crash of the primary": [20, 45],
  "packet loss": [10, 40],
  "wrong MTU": [5, 30],
  "damaged page": [0, 0],
  "frozen agent": [10, 90],
  "frozen agent of a secondary and a crash of the primary": [35, 50],
  "slow disk": [40, 70],
  "lost connections": [50, 60],
  "cut off from both other nodes, one way": [10, 40],
  "read-only mount": [10, 40],
  "clock jumps by minutes": [10, 20],
} as const;

export type Kind = keyof typeof KINDS;
export type Fault = {
  readonly kind: Kind;
  /** The ordinal of the Pod that it hits. */
  readonly target: number;
  readonly holdMs: number;
};
/** Faults that happen at the same time. */
export type Round = readonly Fault[];

const TWO_AT_ONCE = 0.5;
/**
 * This fault is never combined with another, because three members tolerate the loss of only one.
 * If a second member is killed at that moment, a transaction that it had only in memory is lost,
 * which no operator can prevent.
 */
const ALONE: Kind = "delete Pod with its volume";

export type Choice = {
  /** Caps the duration of each fault, but not below its shortest duration. */
  readonly mostSeconds?: number;
  readonly kinds?: readonly Kind[];
};

/** Yields rounds endlessly. */
export function* schedule(
  seed: number,
  members: number,
  { mostSeconds = Infinity, kinds: all = Object.keys(KINDS) as Kind[] }: Choice = {},
): Generator<Round> {
  const chance = new Chance(seed);
  const fault = (kind: Kind): Fault => {
    const [from, longest] = KINDS[kind];
    const to = Math.max(from, Math.min(longest, mostSeconds));
    const holdMs = Math.round((from + chance.next() * (to - from)) * 1000);
    return { kind, target: chance.below(members), holdMs };
  };
  for (const kind of chance.shuffled(all)) yield [fault(kind)];
  for (;;) {
    const [one, other] = chance.shuffled(all);
    if (one === undefined || other === undefined) return;
    const two = chance.is(TWO_AT_ONCE) && one !== ALONE && other !== ALONE;
    yield two ? [fault(one), fault(other)] : [fault(one)];
  }
}
