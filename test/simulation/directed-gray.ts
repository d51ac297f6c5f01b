// More scenarios for directed.ts: members that are damaged or half alive, and clocks that differ.

import type { Day } from "./scenario.ts";

/** Both secondaries have a bad page, and main-2 is the intact primary. */
const TWO_DAMAGED: Day["faults"] = [
  ["switchByHand", { at: 4_000, ordinal: 2 }],
  ["damagePage", { at: 5_000, ordinal: 0 }],
  ["damagePage", { at: 5_000, ordinal: 1 }],
];

export const GRAY_DAYS: readonly Day[] = [
  {
    guards: ["a damaged member rejoins"],
    faults: [
      ["damagePage", { at: 5_000, ordinal: [0, 3] }],
      ["readPage", { at: 9_000 }],
    ],
  },
  {
    guards: ["a damaged member stays ONLINE", "a damaged member does not query its peers"],
    faults: [
      ["damagePage", { at: 5_000, ordinal: 0 }],
      ["damagePage", { at: 5_000, ordinal: [0, 3] }],
      ["checkPages", { at: 6_000 }],
    ],
  },
  {
    guards: ["MySQL Shell rejoins a damaged member"],
    faults: [...TWO_DAMAGED, ["updatePage", { at: 9_000 }]],
  },
  // The damaged members have nothing left to apply.
  {
    guards: ["a damaged member is the seed"],
    faults: [
      ...TWO_DAMAGED,
      ["pause", { at: 5_000, forMs: 30_000 }],
      ["readPage", { at: 12_000 }],
    ],
  },
  // The new member is cloned from a secondary whose bad page is still unread.
  {
    guards: ["a bad page that a clone has copied is found and replaced"],
    faults: [
      ["damagePage", { at: 5_000, ordinal: 1 }],
      ["loseVolume", { at: 6_000, ordinal: 2 }],
      ["updatePage", { at: [20_000, 90_000] }],
    ],
  },
  // The intact main-2 is away while the others are marked and purge their logs.
  {
    guards: ["a damaged member is a donor"],
    faults: [
      ["damagePage", { at: 5_000, ordinal: 0 }],
      ["damagePage", { at: 5_000, ordinal: 1 }],
      ["powerOff", { at: 6_000, ordinal: 2, forMs: 40_000 }],
      ["checkPages", { at: 15_000 }],
      ["purge", { at: 40_000, dice: 0 }],
    ],
  },
  // Every member has the same transactions, and each has some left to apply.
  {
    guards: [
      "a seed that crashes applies for ever",
      "the seed does not apply what it has received",
    ],
    multiPrimary: true,
    faults: [
      ["lag", { at: 6_000, ordinal: 0, forMs: 7_000, dice: 0 }],
      ["lag", { at: 6_000, ordinal: 1, forMs: 7_000, dice: 0 }],
      ["lag", { at: 6_000, ordinal: 2, forMs: 7_000, dice: 0 }],
      ["killAll", { at: 12_000 }],
      ["crashOnApply", { at: 12_100, forMs: 90_000 }],
    ],
  },
  {
    guards: ["another member's clock makes a member stale"],
    multiPrimary: true,
    replicationLag: {},
    tries: 8,
    faults: [
      ["skewClocks", { at: 0 }],
      ["killAgent", { at: 8_000, ordinal: 2, forMs: 1 }],
      ["lag", { at: 8_500, ordinal: 2, forMs: 2_000, dice: 0 }],
      ["killAgent", { at: 15_000, ordinal: 1, forMs: 1 }],
      ["lag", { at: 15_500, ordinal: 1, forMs: 2_000, dice: 0 }],
      ["checkPages", { at: 22_000 }],
    ],
  },
  {
    guards: ["a read-only volume, lost connections and a one-way partition heal"],
    faults: [
      ["readOnlyMount", { at: 6_000, ordinal: [0, 3], forMs: 40_000 }],
      ["loseConnections", { at: 70_000 }],
      ["oneWay", { at: 80_000, forMs: 60_000 }],
    ],
  },
];
