// More scenarios for directed.ts: blocked appliers, lagging members and an invalid spec.

import type { Day } from "./scenario.ts";

// Values of `dice` (see faults.ts and invalid-spec.ts).
const [APPLICATION, ADMINISTRATOR] = [0, 0.9];
const [LONG_STATEMENT, LOW_RATE] = [0, 0.9];
const [UNKNOWN_POLICY, FEWER_MEMBERS, FEWER_MEMBERS_UNRECORDED] = [0, 0.3, 0.6];

export const LAG_DAYS: readonly Day[] = [
  {
    guards: ["a client holds up a new primary"],
    replicationLag: {},
    faults: [
      ["blockApplier", { at: 6_000, ordinal: 1, dice: APPLICATION }],
      ["blockApplier", { at: 6_000, ordinal: 2, dice: APPLICATION }],
      ["powerOff", { at: [9_000, 14_000], forMs: 25_000 }],
    ],
  },
  {
    guards: ["a client of the donor holds up a join"],
    replicationLag: {},
    faults: [
      ["blockApplier", { at: 6_000, ordinal: 1, dice: APPLICATION }],
      ["killServer", { at: 9_000, ordinal: 2 }],
    ],
  },
  // A catch-up.
  {
    guards: ["a client holds up a server outside the group"],
    replicationLag: {},
    faults: [
      ["powerOff", { at: 6_000, ordinal: 1, forMs: 60_000 }],
      ["blockApplier", { at: 7_000, ordinal: 1, dice: ADMINISTRATOR }],
    ],
  },
  // A reboot whose seed has a backlog.
  {
    guards: ["a client holds up a server outside the group"],
    replicationLag: {},
    faults: [
      ["switchByHand", { at: 4_000, ordinal: 1 }],
      ["lag", { at: 8_000, forMs: 6_000, dice: LONG_STATEMENT }],
      ["killAll", { at: 13_900 }],
      ["blockApplier", { at: 14_000, dice: ADMINISTRATOR }],
    ],
  },
  {
    guards: ["a client keeps a member from leaving"],
    replicationLag: {},
    faults: [
      ["changeRows", { at: 9_000, ordinal: 1 }],
      ["blockApplier", { at: 9_000, ordinal: 1, dice: ADMINISTRATOR }],
      ["approve", { at: 45_000, forMs: 10_000 }],
    ],
  },
  // The member exceeds the lag limit just before each closing.
  {
    guards: [
      "the spec's limit for blocking clients is ignored",
      "a lagging member returns at once",
    ],
    replicationLag: { maxSeconds: 8, closeBlockingClientsAfterSeconds: 12 },
    faults: [["blockApplier", { at: 12_000, ordinal: 1, forMs: 40_000, dice: APPLICATION }]],
  },
  {
    guards: [
      "a lagging member keeps its election weight",
      "a lagging member ranks with unfit ones",
      "a secondary's clients are closed too early",
    ],
    replicationLag: {},
    faults: [
      ["blockApplier", { at: 12_000, ordinal: [1, 3], dice: APPLICATION }],
      ["killServer", { at: 60_000 }],
    ],
  },
  {
    guards: [
      "a lagging member serves reads",
      "a lagging member is not reported",
      "a member that has caught up stays out",
      "a lagging member stays in NAME-replicas",
      "a lagging member admits clients",
      "a member that has caught up refuses clients",
    ],
    replicationLag: { maxSeconds: 10 },
    faults: [
      ["lag", { at: 6_000, ordinal: 1, forMs: 35_000, dice: LOW_RATE }],
      ["lag", { at: 6_000, ordinal: 2, forMs: 80_000, dice: LOW_RATE }],
    ],
  },
  {
    guards: ["a blocking client is never closed by default"],
    replicationLag: { maxSeconds: 10 },
    faults: [["blockApplier", { at: 12_000, ordinal: 1, forMs: 40_000, dice: ADMINISTRATOR }]],
  },
  // A long ALTER TABLE delays all secondaries at once.
  {
    guards: [
      "lagging members leave before the primary serves",
    ],
    replicationLag: {},
    faults: [
      ["lag", { at: 6_000, ordinal: 1, forMs: 80_000, dice: LONG_STATEMENT }],
      ["lag", { at: 6_000, ordinal: 2, forMs: 80_000, dice: LONG_STATEMENT }],
    ],
  },
  // No agent has ever seen the valid spec.
  {
    guards: ["an invalid spec stops healing"],
    faults: [
      ["invalidSpec", { at: 4_000, dice: FEWER_MEMBERS }],
      ["powerOffAll", { at: 9_000 }],
      ["loseVolume", { at: 45_000, ordinal: 2 }],
    ],
  },
  {
    guards: ["the last valid spec is forgotten"],
    recovery: { completeOutage: "Manual" },
    faults: [
      ["invalidSpec", { at: 4_000, dice: UNKNOWN_POLICY }],
      ["powerOffAll", { at: 9_000 }],
      ["approve", { at: 30_000, forMs: 20_000 }],
    ],
  },
  {
    guards: ["an invalid spec scales down"],
    faults: [
      ["invalidSpec", { at: 4_000, dice: FEWER_MEMBERS_UNRECORDED }],
      ["deletePod", { at: 9_000, ordinal: 2 }],
    ],
  },
];
