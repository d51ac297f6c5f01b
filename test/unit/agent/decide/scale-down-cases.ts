// The decision table: a member that is well takes out whom the spec wants no longer, and hands over when somebody asks.

import { type Facts, NO_FAILURES } from "../../../../src/agent/decide/facts.ts";
import * as a from "../builders.ts";
import { out, type Row, wait } from "./case-builders.ts";

const LAST = a.addressOfOrdinal(2);
/** The primary, or whoever that is, of a Cluster that is to have so many members. */
const asked = (members: number, changes: Partial<Facts> = {}, ordinal = 0): Facts =>
  a.facts(ordinal, { cluster: a.cluster({ members }), ...changes });
const view = (ordinal: number, ...rows: ReturnType<typeof a.row>[]) =>
  a.up(a.member(ordinal, { members: rows }));
const lost = (ordinal: number) => a.row(ordinal, { state: "UNREACHABLE" });
const lastIsPrimary = [a.row(0, { role: "SECONDARY" }), a.row(1), a.row(2, { role: "PRIMARY" })];
const wants = (wantedPrimary: string) => a.facts(0, { cluster: a.cluster({ wantedPrimary }) });
const HELD = { ...NO_FAILURES, isSwitchoverBlocked: true };
const forced = (forcedTo: string) =>
  a.facts(0, {
    cluster: a.cluster({ wantedPrimary: "main-1", switchover: { forcedTo, schemasDiffer: true } }),
    history: HELD,
  });

export const LEAVE: readonly Row[] = [
  {
    name: "fewer members are wanted: the primary takes the last one out",
    facts: asked(2),
    expect: { type: "remove-member", address: LAST, via: a.addressOfOrdinal(0), online: true },
  },
  {
    name: "fewer members are wanted, and this is a secondary",
    facts: asked(2, {}, 1),
    expect: { type: "steady" },
  },
  {
    name: "two are to go: the highest ordinal first",
    facts: asked(1),
    expect: { type: "remove-member", address: LAST },
  },
  {
    name: "one is to go, and somebody who stays is not there",
    facts: asked(2, { local: view(0, a.row(0), lost(1), a.row(2)) }),
    expect: { type: "steady" },
  },
  {
    name: "who is to go is not there: only the metadata has it",
    facts: asked(2, { local: view(0, a.row(0), a.row(1)) }),
    expect: { type: "remove-member", address: LAST, online: false },
  },
  {
    name: "the primary itself is to go: it hands over first",
    facts: asked(2, { local: view(2, ...lastIsPrimary) }, 2),
    expect: { type: "set-primary", to: a.addressOfOrdinal(0) },
  },
  {
    name: "the first of several primaries is the only one that stays",
    facts: { ...asked(2), self: { ...asked(2).self, multiPrimary: true } },
    expect: { type: "remove-member", address: LAST },
  },
  {
    name: "who left the group is in no metadata any more",
    facts: asked(2, {
      local: a.up(
        a.member(0, { members: [a.row(0), a.row(1)] }),
        a.data({ metadata: a.metadata(0, 1) }),
      ),
    }),
    expect: { type: "steady" },
  },
  {
    name: "who was taken out, and is there again",
    facts: asked(2, {
      local: a.up(a.member(2), a.data({ metadata: a.metadata(0, 1) })),
      peers: [0, 1].map((n) => a.peer(n, { data: a.data({ metadata: a.metadata(0, 1) }) })),
    }, 2),
    expect: { type: "leave-group" },
  },
  {
    name: "who is to go and is out does not come back while all who stay are there",
    facts: out({ cluster: a.cluster({ members: 2 }) }),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "who is to go and is out comes back while somebody who stays is missing",
    facts: out({
      cluster: a.cluster({ members: 2 }),
      peers: [a.peer(0, { member: a.member(0, { members: [a.row(0)] }) }), a.silent(1)],
    }),
    expect: { type: "start-group-replication" },
  },
  {
    name: "a spec that is not valid asks for nothing",
    facts: asked(0),
    expect: { type: "steady" },
  },
  {
    name: "somebody asks for another primary",
    facts: wants("main-1"),
    expect: { type: "set-primary", to: a.addressOfOrdinal(1) },
  },
  ...Object.entries({
    request: wants("main-1"),
    "scale-down": asked(2, { local: view(2, ...lastIsPrimary) }, 2),
    "agent upgrade": a.facts(1, { cluster: a.cluster({ upgradeCandidate: "main-1" }) }),
  }).flatMap(([why, facts]): Row[] => [{
    name: `the switchover of a ${why} is held by a long statement`,
    facts: { ...facts, history: HELD },
    expect: { type: "steady" },
  }, {
    name: `the switchover of a ${why} is held while the schemas differ`,
    facts: {
      ...facts,
      cluster: a.cluster({ ...facts.cluster, switchover: { schemasDiffer: true } }),
    },
    expect: { type: "steady" },
  }]),
  {
    name: "a forced switchover is not held",
    facts: forced("main-1"),
    expect: { type: "set-primary", to: a.addressOfOrdinal(1), force: true },
  },
  {
    name: "force that names another member has no effect",
    facts: forced("main-2"),
    expect: { type: "steady" },
  },
  {
    name: "the operator asks this secondary to take over",
    facts: a.facts(1, { cluster: a.cluster({ upgradeCandidate: "main-1" }) }),
    expect: { type: "set-primary", to: a.addressOfOrdinal(1) },
  },
  {
    name: "the operator asks another secondary",
    facts: a.facts(1, { cluster: a.cluster({ upgradeCandidate: "main-2" }) }),
    expect: { type: "steady" },
  },
  {
    name: "it has taken over",
    facts: a.facts(0, { cluster: a.cluster({ upgradeCandidate: "main-0" }) }),
    expect: { type: "steady" },
  },
  {
    name: "somebody asks for the primary that there is",
    facts: wants("main-0"),
    expect: { type: "steady" },
  },
  {
    name: "somebody asks for a primary that does not exist",
    facts: wants("main-7"),
    expect: { type: "steady" },
  },
  {
    name: "somebody asks for a primary that is not ONLINE",
    facts: { ...wants("main-2"), local: view(0, a.row(0), a.row(1), lost(2)) },
    expect: { type: "steady" },
  },
];
