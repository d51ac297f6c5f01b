// More scenarios for directed.ts: members that a plan excludes, and members that a plan repairs.

import type { Day } from "./scenario.ts";

/** main-1 reboots the group without the last transactions of main-2, which returns at 91 s. */
const WITHOUT_MAIN_2: Day["faults"] = [
  ["powerOff", { at: 6_000, ordinal: 1, forMs: 14_000 }],
  ["killAll", { at: [8_000, 11_000] }],
  ["loseVolume", { at: 11_000, ordinal: 0 }],
  ["deletePod", { at: 11_000, ordinal: 2, forMs: 90_000 }],
  ["approve", { at: 15_000, forMs: 60_000 }],
];

export const EXCLUSION_DAYS: readonly Day[] = [
  // main-2 has the last transactions, and main-1 has more of its own. The new group reuses the GTIDs
  // while MySQL Shell rejoins main-0.
  {
    guards: ["a member that diverges is not marked"],
    multiPrimary: true,
    tries: 6,
    faults: [
      ["slowApplier", { at: [8_000, 8_500], ordinal: 0, forMs: 9_000 }],
      ["slowApplier", { at: [8_000, 8_500], ordinal: 1, forMs: 9_000 }],
      ["powerOff", { at: 9_000, ordinal: 0, forMs: 20_000 }],
      ["powerOff", { at: 9_000, ordinal: 1, forMs: 2_000 }],
      ["powerOff", { at: 9_000, ordinal: 2, forMs: 2_000 }],
      ...Array.from({ length: 12 }, () => ["writeByHand", { at: 25_000, ordinal: 1 }] as const),
      ["approve", { at: 45_000, forMs: 30_000 }],
    ],
  },
  // It returns during the next outage.
  {
    guards: ["a member that diverges is not marked", "discarded transactions count in an outage"],
    faults: [
      ...WITHOUT_MAIN_2,
      ["killAll", { at: 85_000 }],
      ["approve", { at: 105_000, forMs: 30_000 }],
    ],
  },
  // It has more transactions than the group has committed since.
  {
    guards: ["an excluded member may be the seed"],
    faults: [
      ["powerOff", { at: 6_000, ordinal: 1, forMs: 62_000 }],
      ["killAll", { at: 65_000 }],
      ["loseVolume", { at: 65_000, ordinal: 0 }],
      ["deletePod", { at: 65_000, ordinal: 2, forMs: 50_000 }],
      ["approve", { at: 78_000, forMs: 10_000 }],
      ["killAll", { at: 98_000 }],
      ["approve", { at: 120_000, forMs: 30_000 }],
    ],
  },
  // It returns between the seed's last observation and MySQL Shell's first.
  {
    guards: ["absent members are not watched during a reboot"],
    faults: [
      ...WITHOUT_MAIN_2,
      ["killAll", { at: 70_000 }],
      ["approve", { at: [88_000, 94_000], forMs: 1_000 }],
    ],
    tries: 40,
  },
  // status.recovery is lost with the Cluster before main-2 has returned.
  {
    guards: ["only the status remembers a forced reboot"],
    faults: [...WITHOUT_MAIN_2, ["recreate", { at: 70_000, forMs: 9_000 }]],
  },
  // status.recovery is lost with the Cluster afterwards.
  {
    guards: ["a member that a reboot left behind does not mark itself"],
    faults: [...WITHOUT_MAIN_2, ["recreate", { at: 110_000, forMs: 9_000 }]],
  },
  {
    guards: ["an ONLINE member is cloned without approval"],
    faults: [
      ["writeByHand", { at: 9_000, ordinal: 1 }],
      ["approve", {
        at: 50_000,
        forMs: 30_000,
      }],
    ],
  },
  {
    guards: ["a clone may come from a differing member", "a differing member rejoins uncloned"],
    members: 5,
    faults: [
      ["changeRows", { at: 9_000, ordinal: 0 }],
      ["changeRows", { at: 9_000, ordinal: 3 }],
      ["approve", { at: 45_000, forMs: 30_000 }],
    ],
  },
  // The only intact member needs a clone, which would make all members equal and wrong.
  {
    guards: ["a join copies differing data"],
    faults: [
      ["changeRows", { at: 14_000, ordinal: 0 }],
      ["changeRows", { at: 14_000, ordinal: 2 }],
      ["powerOff", { at: 14_700, ordinal: 1, forMs: 25_000 }],
      ["purge", { at: 37_800, dice: 0 }],
      ["approve", { at: 39_000, forMs: 25_000 }],
    ],
  },
  {
    guards: ["an interrupted plan is never recorded as completed"],
    faults: [
      ["changeRows", { at: 9_000, ordinal: 1 }],
      ["approve", { at: 45_000, forMs: 30_000 }],
      ["killShell", { at: 45_000, ordinal: 1, step: "before commit changeUuid" }],
    ],
  },
];
