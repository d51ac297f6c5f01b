// Fault schedules that once violated an invariant, each with the cause and the fix.

import type { Fault, FaultKind, Plan } from "./schedule.ts";

type Place = Pick<Fault, "at" | "ordinal"> & Partial<Fault>;

function fault(kind: FaultKind, place: Place): Fault {
  return { kind, forMs: 5_000, other: 0, dice: 0.5, ...place };
}

export const FOUND: readonly { readonly name: string; readonly plan: Plan }[] = [
  {
    // The primary's view still has the old server of that name, and labels the Pod by it: roles.ts looks more
    // often while the own Pod has no role.
    name: "a Pod with a new volume does not keep its previous server's role label",
    plan: {
      seed: 131,
      members: 3,
      formed: true,
      faults: [
        fault("loseVolume", { at: 20_681, forMs: 1_628, ordinal: 2, dice: 0.38 }),
        fault("deletePod", { at: 23_110, forMs: 49_200, ordinal: 0, other: 1, dice: 0.59 }),
      ],
    },
  },
  {
    // The look at the server was from before the restart of the group, the guard came after it, and nothing
    // ever made the primary writable again: loop.ts asks whether an action ran since the look.
    name: "a member that has just rebooted the group is not fenced by an older observation",
    plan: {
      seed: 373,
      members: 3,
      formed: false,
      faults: [fault("deletePod", { at: 4_949, forMs: 11_286, ordinal: 0, other: 2, dice: 0.96 })],
    },
  },
  {
    // MySQL Shell stops it before a rejoin only, and START refuses: perform.ts stops it.
    name: "a member that was never registered and is in ERROR can be added",
    plan: {
      seed: 1,
      members: 3,
      formed: false,
      faults: [fault("killServer", { at: 6_000, forMs: 20_000, ordinal: 0, dice: 0.3 })],
    },
  },
  {
    // The first number of a view's id is a wall clock: facts.ts compares views of one bootstrap only.
    name: "a group that was bootstrapped with a fast clock does not keep the Service forever",
    plan: {
      seed: 2_409,
      members: 3,
      formed: true,
      faults: [
        fault("powerOffAll", { at: 15_903, forMs: 28_720, ordinal: 0, other: 2, dice: 0.347 }),
        fault("clock", { at: 16_114, forMs: 2_076, ordinal: 1, other: 2, dice: 0.459 }),
        fault("writeByHand", { at: 27_503, forMs: 19_280, ordinal: 1, other: 1, dice: 0.671 }),
        fault("powerOff", { at: 28_424, forMs: 1_084, ordinal: 2, other: 0, dice: 0.903 }),
        fault("powerOffAll", { at: 41_317, forMs: 22_040, ordinal: 1, other: 0, dice: 0.19 }),
      ],
    },
  },
  {
    // It waited for a primary that answers, and was that itself: decide/join.ts asks another member.
    name: "a member that is elected before it is in the metadata is still registered",
    plan: {
      seed: 186,
      members: 3,
      formed: false,
      faults: [
        fault("pause", { at: 10_448, forMs: 13_840, ordinal: 2, other: 2, dice: 0.2388 }),
        fault("killServer", { at: 29_190, forMs: 6_660, ordinal: 0, dice: 0.1702 }),
      ],
    },
  },
  {
    // The answer to a write was lost, and then the report was again what it had been before that write, so it
    // was never written: publish.ts writes again after every failure.
    name: "a report is rewritten after a write whose response was lost",
    plan: {
      seed: 318,
      members: 3,
      formed: true,
      faults: [
        fault("foreignVolume", { at: 15_418, forMs: 2_458, ordinal: 1, other: 2, dice: 0.1447 }),
        fault("killServer", { at: 32_803, forMs: 5_215, ordinal: 1, other: 2, dice: 0.0909 }),
        fault("apiAway", { at: 33_614, forMs: 2_752, ordinal: 2, other: 1, dice: 0.1243 }),
      ],
    },
  },
  {
    // Only the members know that group, and they did not answer: decide/recovery/reboot.ts waits for them.
    name: "an isolated member that is not in the metadata does not report its data as foreign",
    plan: {
      seed: 141,
      members: 3,
      formed: false,
      faults: [
        fault("freezeAgent", { at: 7_526, forMs: 15_140, ordinal: 2, dice: 0.3172 }),
        fault("isolate", { at: 20_771, forMs: 34_640, ordinal: 2, dice: 0.6091 }),
      ],
    },
  },
  {
    // The pool had connected before this server's departure was noticed, and MySQL Shell makes the
    // server writable for a moment: perform.ts closes connections first.
    name: "a connection pool cannot write to a rejoining member",
    plan: {
      seed: 352,
      members: 3,
      formed: true,
      recovery: { diverged: "Reclone" },
      faults: [
        fault("killServer", { at: 13_341, forMs: 4_979, ordinal: 0, dice: 0.432 }),
        fault("writeByHand", { at: 16_288, forMs: 4_855, ordinal: 0, dice: 0.7345 }),
      ],
    },
  },
  {
    // The same by the Shell of the member that ends an outage: loop.ts ends connections until it does.
    name: "a connection pool cannot write to a member that the seed is rejoining",
    plan: {
      seed: 347,
      members: 3,
      formed: true,
      faults: [
        fault("killServer", { at: 10_815, forMs: 8_460, ordinal: 0, other: 1, dice: 0.0107 }),
        fault("killAll", { at: 18_023, forMs: 6_671, ordinal: 1, dice: 0.9944 }),
      ],
    },
  },
  {
    // Only the Lease could not be had, three times, and that counted as three rejoins of no use: actor.ts counts
    // what has begun.
    name: "an API server outage does not cause a clone",
    plan: {
      seed: 369,
      members: 3,
      formed: true,
      faults: [
        fault("killAll", { at: 11_804, forMs: 5_827, ordinal: 0, dice: 0.1714 }),
        fault("killAgent", { at: 16_498, forMs: 5_224, ordinal: 0, dice: 0.822 }),
        fault("apiAway", { at: 19_117, forMs: 29_360, ordinal: 1, other: 2, dice: 0.788 }),
      ],
    },
  },
  {
    // START waited for logins that were refused, and the server was not observed meanwhile: actor.ts counts only
    // what makes a server writable itself.
    name: "a server that a peer makes writable during its START is fenced",
    plan: {
      seed: 40,
      members: 3,
      formed: false,
      faults: [
        fault("apiFails", { at: 6_407, forMs: 51_800, ordinal: 0, other: 1, dice: 0.2313 }),
        fault("apiFails", { at: 8_421, forMs: 4_788, ordinal: 2, other: 2, dice: 0.7526 }),
        fault("killShell", { at: 8_428, forMs: 28_280, ordinal: 0, other: 2, dice: 0.1426 }),
        fault("killAll", { at: 16_984, forMs: 10_008, ordinal: 0, other: 1, dice: 0.7364 }),
      ],
    },
  },
  {
    // Its agent did not know that another member's MySQL Shell was about to make it writable: every server outside a
    // majority is in offline_mode, from its start.
    name: "no client writes to a server that a peer's MySQL Shell is rejoining",
    plan: {
      seed: 1_674,
      members: 3,
      formed: true,
      faults: [
        fault("powerOff", {
          at: 4_901,
          forMs: 7_155,
          ordinal: 0,
          other: 1,
          dice: 0.27278115204535425,
        }),
        fault("killServer", {
          at: 6_331,
          forMs: 28_880,
          ordinal: 2,
          other: 1,
          dice: 0.29429782601073384,
        }),
        fault("isolate", { at: 12_261, forMs: 6_020, ordinal: 1, dice: 0.6497910236939788 }),
        fault("killServer", { at: 12_893, forMs: 6_262, ordinal: 1, dice: 0.8836132211145014 }),
        fault("writeByHand", { at: 15_408, forMs: 4_431, ordinal: 1, dice: 0.36849160795100033 }),
      ],
    },
  },
  {
    // Its session to its own name was from before, and still led to itself: names are resolved again before an effect.
    name: "a replaced Pod does not reboot the group under its successor's name",
    plan: {
      seed: 401,
      members: 3,
      formed: true,
      faults: [
        fault("killAll", { at: 19_807, forMs: 25_100, ordinal: 2, dice: 0.9333829209208488 }),
        fault("isolate", {
          at: 20_394,
          forMs: 11_889,
          ordinal: 0,
          other: 1,
          dice: 0.02510698651894927,
        }),
        fault("stray", {
          at: 28_426,
          forMs: 50_320,
          ordinal: 0,
          other: 2,
          dice: 0.6423597743269056,
        }),
      ],
    },
  },
  {
    // The seed waited for it, and it for the seed: decide/recovery/reboot.ts lets a member leave that has no data yet.
    name: "a member that lost the group while joining does not block the reboot",
    plan: {
      seed: 3_486,
      members: 3,
      formed: false,
      faults: [
        fault("stopServer", { at: 10_442, forMs: 27_360, ordinal: 0, dice: 0.31994190881960094 }),
      ],
    },
  },
  {
    // The simulation's own: a primary that had not heard yet what another one had committed lost it with its next commit.
    name: "in multi-primary mode, each primary commits after its peers' earlier commits",
    plan: {
      seed: 4_040,
      members: 3,
      formed: true,
      multiPrimary: true,
      rejoinTries: 3,
      faults: [
        fault("cut", { at: 11_329, forMs: 2_848, ordinal: 0, other: 2, dice: 0.28799146786 }),
        fault("powerOff", { at: 12_772, forMs: 25_000, ordinal: 2, dice: 0.92574644089 }),
        fault("purge", { at: 33_160, forMs: 4_183, ordinal: 2, dice: 0 }),
      ],
    },
  },
  {
    // It only knew who answers to its name now: observer.ts keeps who did last.
    name: "a Pod that was replaced does not act while its successor is down",
    plan: {
      seed: 9300,
      members: 3,
      formed: false,
      rejoinTries: 3,
      faults: [
        fault("apiFails", {
          at: 5078,
          forMs: 1312,
          ordinal: 0,
          other: 2,
          dice: 0.38370679528452456,
        }),
        fault("leaseTaken", {
          at: 6933,
          forMs: 7164,
          ordinal: 0,
          other: 1,
          dice: 0.5656514917500317,
        }),
        fault("killServer", {
          at: 9176,
          forMs: 21840,
          ordinal: 2,
          other: 2,
          dice: 0.18116529751569033,
        }),
        fault("stray", { at: 10661, forMs: 1382, ordinal: 2, other: 1, dice: 0.0696160460356623 }),
        fault("killServer", { at: 20100, forMs: 5972, ordinal: 2, dice: 0.9618375792633742 }),
      ],
    },
  },
  {
    // The primary's view has its name, and not whose Pod it is: roles.ts compares the servers.
    name: "a Pod gets no role from a member that still runs in its predecessor",
    plan: {
      seed: 9934,
      members: 5,
      formed: true,
      rejoinTries: 3,
      faults: [
        fault("killAll", { at: 18323, forMs: 6679, ordinal: 0, dice: 0.7385914179030806 }),
        fault("killShell", { at: 18323, forMs: 6206, ordinal: 0, dice: 0.7369054383598268 }),
        fault("killAgent", { at: 25838, forMs: 6046, ordinal: 0, dice: 0.45020984136499465 }),
        fault("freezeAgent", {
          at: 30446,
          forMs: 9945,
          ordinal: 4,
          other: 2,
          dice: 0.975039271870628,
        }),
        fault("stray", { at: 35850, forMs: 2116, ordinal: 3, other: 2, dice: 0.3429339088033885 }),
        fault("killAgent", {
          at: 38026,
          forMs: 39120,
          ordinal: 2,
          other: 1,
          dice: 0.9300628746859729,
        }),
        fault("freezeServer", {
          at: 39844,
          forMs: 1896,
          ordinal: 3,
          other: 2,
          dice: 0.7990845472086221,
        }),
      ],
    },
  },
  {
    // The new group reused the GTIDs of a member that the plan excluded before MySQL Shell compared
    // them: exclude-members.ts marks the member. directed-exclusion.ts forces that timing.
    name: "a member that a multi-primary recovery excludes stays out",
    plan: {
      seed: 360_512,
      members: 3,
      formed: true,
      multiPrimary: true,
      faults: [
        fault("cut", { at: 11251, forMs: 21000, ordinal: 0, other: 1, dice: 0.08 }),
        fault("cut", { at: 14187, forMs: 49960, ordinal: 0, other: 0, dice: 0.25 }),
        fault("killServer", { at: 14962, forMs: 6183, ordinal: 2, other: 1, dice: 0.35 }),
        fault("killServer", { at: 20804, forMs: 11300, ordinal: 1, other: 1, dice: 0.25 }),
        fault("approve", { at: 30084, forMs: 2920, ordinal: 1, other: 2, dice: 0.29 }),
        fault("compareSlowly", { at: 39646, forMs: 13600, ordinal: 1, other: 2, dice: 0.11 }),
      ],
    },
  },
  {
    // The label's removal was retried only after a tick had queried every peer: loop.ts.
    name: "a slow server outside the group loses its role label",
    plan: {
      seed: 2_000_956,
      members: 3,
      formed: true,
      rejoinTries: 3,
      faults: [
        fault("slowServer", { at: 11114, forMs: 60000, ordinal: 1, dice: 0.8226 }),
        fault("isolate", { at: 11955, forMs: 30000, ordinal: 1, dice: 0.49 }),
        fault("killServer", { at: 14694, forMs: 28240, ordinal: 0, dice: 0.07 }),
        fault("killServer", { at: 37200, forMs: 42720, ordinal: 1, other: 2, dice: 0.85 }),
      ],
    },
  },
  {
    // main-4 was cloned first, so main-0 counted as repaired and became a donor: repair.ts.
    name: "a differing member that is down keeps its turn in the repair",
    plan: {
      seed: 3_009_559,
      members: 5,
      formed: true,
      rejoinTries: 0,
      faults: [
        fault("changeRows", { at: 6600, ordinal: 4 }),
        fault("changeRows", { at: 6600, ordinal: 0 }),
        fault("powerOff", { at: 27200, forMs: 9198, ordinal: 0 }),
        fault("approve", { at: 31600, forMs: 25000, ordinal: 4 }),
        fault("killServer", { at: 41300, ordinal: 4 }),
      ],
    },
  },
  {
    // The agent still took super_read_only for its own, long after the member had rejoined: guard.ts.
    name: "a new primary that was once fenced stays read-only until it has applied its backlog",
    plan: {
      seed: 3268,
      members: 3,
      formed: true,
      rejoinTries: 3,
      replicationLag: { maxSeconds: 12 },
      faults: [
        fault("freezeAgentAt", { at: 7124, forMs: 23600, ordinal: 1, other: 1, dice: 0.2707 }),
        fault("lag", { at: 16252, forMs: 58094, ordinal: 1, dice: 0.6743 }),
        fault("killAll", { at: 22896, forMs: 6822, ordinal: 2, dice: 0.4848 }),
        fault("killShell", { at: 22896, forMs: 6062, ordinal: 0, dice: 0.2529 }),
        fault("killServer", { at: 31805, forMs: 6265, ordinal: 0, dice: 0.4324 }),
        fault("killServer", { at: 52014, forMs: 5000, ordinal: 0, dice: 0.4791 }),
      ],
    },
  },
  {
    // Each change of the cause restarted the client's time: blocking-clients.ts.
    name: "another member's rejoin does not extend a blocking client's limit",
    plan: {
      seed: 2019,
      members: 5,
      formed: true,
      rejoinTries: 0,
      replicationLag: { maxSeconds: 17, closeBlockingClientsAfterSeconds: 18 },
      faults: [
        fault("blockApplier", { at: 8300, forMs: 51112, ordinal: 4, dice: 0.4718 }),
        fault("killServer", { at: 8678, forMs: 5000, ordinal: 0, dice: 0.4141 }),
        fault("deletePod", { at: 22051, forMs: 42760, ordinal: 0, other: 2, dice: 0.1361 }),
      ],
    },
  },
  {
    // The coordinator read the other Pods only every 30 s: roles.ts.
    name: "an isolated member loses the role label that a thawed agent has given it",
    plan: {
      seed: 9277,
      members: 5,
      formed: true,
      multiPrimary: true,
      rejoinTries: 0,
      replicationLag: {},
      faults: [
        fault("killServer", { at: 12934, forMs: 5000, ordinal: 0, dice: 0.1319 }),
        fault("freezeServer", { at: 21518, forMs: 48560, ordinal: 1, other: 3, dice: 0.0339 }),
        fault("apiAway", { at: 34007, forMs: 28520, ordinal: 2, dice: 0.6871 }),
        fault("isolate", { at: 37513, forMs: 58040, ordinal: 2, other: 1, dice: 0.4185 }),
      ],
    },
  },
  {
    // The login went to the primary that had just died, and its failure proved nothing: observer.ts.
    name: "a member of a multi-primary group checks its recovery password on a member that answers",
    plan: {
      seed: 2405,
      members: 5,
      formed: true,
      multiPrimary: true,
      rejoinTries: 0,
      faults: [
        fault("killAll", { at: 7039, forMs: 4535, ordinal: 0, dice: 0.8731 }),
        fault("changeRows", { at: 10303, forMs: 4993, ordinal: 0, dice: 0.3107 }),
        fault("deletePod", { at: 19509, forMs: 21800, ordinal: 1, other: 2, dice: 0.7156 }),
        fault("apiFails", { at: 23687, forMs: 24980, ordinal: 4, other: 3, dice: 0.075 }),
        fault("killServer", { at: 47537, forMs: 6889, ordinal: 0, dice: 0.5928 }),
      ],
    },
  },
  {
    // The model lacked MySQL's refusal to start Group Replication during a clone: sql.ts.
    name: "a thawed MySQL Shell cannot make a member join during its clone",
    plan: {
      seed: 9984,
      members: 3,
      formed: true,
      multiPrimary: true,
      rejoinTries: 3,
      recovery: { completeOutage: "Automatic", diverged: "Reclone" },
      faults: [
        fault("killAll", { at: 23367, forMs: 3250, ordinal: 2, dice: 0.5903 }),
        fault("compareSlowly", { at: 23431, forMs: 20000, ordinal: 2, dice: 0.0182 }),
        fault("freezeAgent", { at: 33718, forMs: 28980, ordinal: 0, dice: 0.1114 }),
        fault("writeByHand", { at: 39050, forMs: 31040, ordinal: 2, other: 1, dice: 0.6584 }),
      ],
    },
  },
  {
    // The check blamed the agent for a write that came after its decision: shell-reboot.ts.
    name: "a member that is written by hand during a forced reboot keeps that write",
    plan: {
      seed: 1038,
      members: 5,
      formed: true,
      multiPrimary: false,
      rejoinTries: 3,
      recovery: { completeOutage: "Automatic", diverged: "Report" },
      faults: [
        fault("powerOff", { at: 6000, forMs: 15000, ordinal: 3, dice: 0.6954 }),
        fault("purge", { at: 20000, forMs: 3679, ordinal: 3, dice: 0 }),
        fault("isolate", { at: 25302, forMs: 12168, ordinal: 1, other: 3, dice: 0.9084 }),
        fault("killAll", { at: 27962, forMs: 14189, ordinal: 4, dice: 0.9989 }),
        fault("compareSlowly", { at: 38334, forMs: 23820, ordinal: 4, dice: 0.8809 }),
        fault("writeByHand", { at: 39002, forMs: 1574, ordinal: 1, other: 4, dice: 0.8484 }),
      ],
    },
  },
  {
    // Its agent could not reach the Lease, and removed the idle channel without it: decide/copy.ts.
    name: "a damaged member stays out of a reboot while API requests fail",
    plan: {
      seed: 144,
      members: 3,
      formed: true,
      multiPrimary: true,
      faults: [
        fault("damagePage", { at: 9_500, ordinal: 0 }),
        fault("updatePage", { at: 28_200, ordinal: 0 }),
        fault("apiFails", { at: 33_100, forMs: 40_600, ordinal: 2, dice: 0.03 }),
        fault("killAll", { at: 37_700, ordinal: 1 }),
      ],
    },
  },
];
