// The decision table: a complete outage that needs approval, or in which members have diverged.

import type { Facts } from "../../../../src/agent/decide/facts.ts";
import * as a from "../builders.ts";
import { approved, compared, type Held, outage, type Row, wait } from "./case-builders.ts";

const EQUAL = { 0: 10, 1: 10, 2: 10 };
const OWN = `${a.uuidOf(2)}:1`;
const MANUAL = a.cluster({ recovery: { completeOutage: "Manual", diverged: "Report" } });
const REBOOT = { type: "reboot-cluster" } as const;
const CONFLICT = "error 1062: Duplicate entry '1' for key 'PRIMARY'";
const GHOST = `${a.GROUP}:99`;
/** main-1 has received a transaction that it cannot apply; `elsewhere` have it too. */
const stuck = (ordinal: number, held: Held, elsewhere: readonly number[] = []): Facts => {
  const facts = outage(ordinal, held);
  const data = a.data({ conflict: CONFLICT });
  const beyond = facts.outage?.beyond.map((row, i) =>
    row.map((own, j) => {
      const lacks = (i === 1 || elsewhere.includes(i)) && !elsewhere.includes(j);
      return [own, lacks ? GHOST : ""].filter((set) => set !== "").join(",");
    })
  ) ?? [];
  return {
    ...facts,
    ...(ordinal === 1 ? { local: a.up(a.outside(1), data) } : {}),
    peers: facts.peers.map((peer) =>
      peer.address === a.addressOfOrdinal(1) && peer.reachable ? { ...peer, data } : peer
    ),
    outage: { ...compared(held), beyond, unapplied: ordinal === 1 ? GHOST : "" },
  };
};

/** main-0 would be the seed, and `instance` began a reboot `ageMs` ago. */
const rebooting = (instance: string, ageMs: number): Facts => {
  const start = { hash: "earlier", action: "RestartGroup", instance, at: "", isCompleted: false };
  const lastPlan = { ...start, seenAt: a.NOW - ageMs };
  return outage(0, EQUAL, { cluster: { ...MANUAL, lastPlan } });
};

export const APART: readonly Row[] = [
  {
    name: "no second plan is offered during another member's reboot",
    facts: rebooting("main-1", 1_000),
    expect: { ...wait("CompleteOutage"), message: "main-1 has begun to reboot the group" },
  },
  {
    name: "a plan is offered a minute after another member's unfinished reboot",
    facts: rebooting("main-1", 60_000),
    expect: { ...wait("CompleteOutage"), plan: { seed: "main-0" } },
  },
  {
    name: "a member's own unfinished reboot does not delay its next plan",
    facts: rebooting("main-0", 1_000),
    expect: { ...wait("CompleteOutage"), plan: { seed: "main-0" } },
  },
  // by hand, diverged
  {
    name: "manual recovery: the plan waits for approval",
    facts: outage(0, EQUAL, { cluster: MANUAL }),
    expect: { ...wait("CompleteOutage"), plan: { seed: "main-0" } },
  },
  {
    name: "manual recovery: the plan is approved",
    facts: approved(outage(0, EQUAL, { cluster: MANUAL })),
    expect: REBOOT,
  },
  {
    name: "diverged: the member that discards the fewest transactions has the plan",
    facts: outage(1, { 0: 10, 1: 12, 2: [10, OWN] }),
    expect: {
      ...wait("CompleteOutage"),
      plan: { seed: "main-1", members: [{}, {}, { fate: "Diverges", beyond: OWN }] },
    },
  },
  {
    name: "diverged with unparsable GTID sets: approval is still required",
    facts: outage(0, { 0: [10, "?"], 1: [10, "!"], 2: 10 }),
    expect: { ...wait("CompleteOutage"), plan: { action: "RestartGroup" } },
  },
  {
    name: "diverged: the peers point to the plan",
    facts: outage(2, { 0: 10, 1: 12, 2: [10, OWN] }),
    expect: wait("CompleteOutage"),
  },
  {
    name: "diverged, and the plan is approved",
    facts: approved(outage(1, { 0: 10, 1: 12, 2: [10, OWN] })),
    expect: REBOOT,
  },
  {
    name: "diverged, and the approved plan is outdated",
    facts: {
      ...outage(1, { 0: 10, 1: 12, 2: [10, `${a.uuidOf(2)}:1-2`] }),
      cluster: approved(outage(1, { 0: 10, 1: 12, 2: [10, OWN] })).cluster,
    },
    expect: wait("CompleteOutage"),
  },
  // received, and impossible to apply
  {
    name: "a member cannot apply what it received, but a peer can: the peer is the seed",
    facts: stuck(2, EQUAL, [2]),
    expect: REBOOT,
  },
  {
    name: "a member cannot apply what it received, and waits for a peer that can",
    facts: stuck(1, EQUAL, [2]),
    expect: wait("CompleteOutage"),
  },
  {
    name: "the most advanced member cannot apply what no member has executed: approval is required",
    facts: stuck(1, { 0: 10, 1: 12, 2: 10 }),
    expect: {
      ...wait("CompleteOutage"),
      plan: {
        seed: "main-1",
        members: [{ fate: "Rejoin" }, { fate: "Seed", beyond: GHOST }, { fate: "Rejoin" }],
      },
    },
  },
  {
    name: "a member cannot apply what no member has executed, and discarding it is approved",
    facts: approved(stuck(1, { 0: 10, 1: 12, 2: 10 })),
    expect: { ...REBOOT, force: true, plan: { seed: "main-1" } },
  },
  {
    name: "an equally advanced peer is the seed, and the member that cannot apply stays outside",
    facts: stuck(2, { 0: 9, 1: 10, 2: 10 }),
    expect: {
      ...wait("CompleteOutage"),
      plan: { seed: "main-2", members: [{}, { fate: "Diverges", beyond: GHOST }, {}] },
    },
  },
];
