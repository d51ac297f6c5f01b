// The decision table: no member is in a group any more, and none holds everything that the members hold.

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

export const APART: readonly Row[] = [
  // by hand, diverged
  {
    name: "a person decides: the plan waits for approval",
    facts: outage(0, EQUAL, { cluster: MANUAL }),
    expect: { ...wait("CompleteOutage"), plan: { seed: "main-0" } },
  },
  {
    name: "a person decided",
    facts: approved(outage(0, EQUAL, { cluster: MANUAL })),
    expect: REBOOT,
  },
  {
    name: "diverged: the one with which least is left out has the plan",
    facts: outage(1, { 0: 10, 1: 12, 2: [10, OWN] }),
    expect: {
      ...wait("CompleteOutage"),
      plan: { seed: "main-1", members: [{}, {}, { fate: "Diverges", beyond: OWN }] },
    },
  },
  {
    name: "diverged in a form that the agent cannot read: not taken for nothing",
    facts: outage(0, { 0: [10, "?"], 1: [10, "!"], 2: 10 }),
    expect: { ...wait("CompleteOutage"), plan: { action: "RestartGroup" } },
  },
  {
    name: "diverged: the others point to the plan",
    facts: outage(2, { 0: 10, 1: 12, 2: [10, OWN] }),
    expect: wait("CompleteOutage"),
  },
  {
    name: "diverged, and the plan is approved",
    facts: approved(outage(1, { 0: 10, 1: 12, 2: [10, OWN] })),
    expect: REBOOT,
  },
  {
    name: "diverged, and a plan of another state is approved",
    facts: {
      ...outage(1, { 0: 10, 1: 12, 2: [10, `${a.uuidOf(2)}:1-2`] }),
      cluster: approved(outage(1, { 0: 10, 1: 12, 2: [10, OWN] })).cluster,
    },
    expect: wait("CompleteOutage"),
  },
  // received, and impossible to apply
  {
    name:
      "it cannot apply what it received, which another one holds that can: that one is the seed",
    facts: stuck(2, EQUAL, [2]),
    expect: REBOOT,
  },
  {
    name: "it cannot apply what it received, and waits for another one that can",
    facts: stuck(1, EQUAL, [2]),
    expect: wait("CompleteOutage"),
  },
  {
    name:
      "it executed most, and cannot apply what nobody has executed: to give that up needs a person",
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
    name: "it cannot apply what nobody has executed, and the plan to give that up is approved",
    facts: approved(stuck(1, { 0: 10, 1: 12, 2: 10 })),
    expect: { ...REBOOT, force: true, plan: { seed: "main-1" } },
  },
  {
    name:
      "another one executed as much: it is the seed of the plan, and who cannot apply stays outside",
    facts: stuck(2, { 0: 9, 1: 10, 2: 10 }),
    expect: {
      ...wait("CompleteOutage"),
      plan: { seed: "main-2", members: [{}, { fate: "Diverges", beyond: GHOST }, {}] },
    },
  },
];
