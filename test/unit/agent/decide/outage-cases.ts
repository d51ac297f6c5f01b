// The decision table: a complete outage.

import type { Facts } from "../../../../src/agent/decide/facts.ts";
import * as a from "../builders.ts";
import { approved, failed, offline, out, outage, type Row, wait } from "./case-builders.ts";

export const EQUAL = { 0: 10, 1: 10, 2: 10 };
const stopped = (...ordinals: number[]) =>
  a.cluster({ stopped: ordinals.map((ordinal) => `main-${ordinal}`) });
const REBOOT = { type: "reboot-cluster" } as const;
export const UNFORCED = { ...REBOOT, force: false } as const;
export const FORCED = { ...REBOOT, force: true } as const;
export const LEAVE = { type: "leave-group", isLeaving: true } as const;
const LEAVING_PEER = { ...a.silent(2), isBusy: true };
const single = (changes: Partial<Facts> = {}): Facts =>
  outage(
    0,
    { 0: 10 },
    {
      local: a.up(a.outside(0), a.data({ metadata: a.metadata(0) })),
      peers: [],
      cluster: a.cluster({ members: 1 }),
      ...changes,
    },
  );
export const peers = (...views: [number, Parameters<typeof a.peer>[1]?][]) =>
  views.map(([ordinal, changes]) => a.peer(ordinal, { member: a.outside(ordinal), ...changes }));
export const withoutMain2 = (ordinal: number, cluster = stopped(2)) =>
  outage(ordinal, { 0: 10, 1: 12 }, { cluster });
const replaced = (ordinal: number) =>
  outage(
    ordinal,
    { 0: 10, 1: 12 },
    {
      peers: [
        ...peers([ordinal === 0 ? 1 : 0]),
        a.peer(2, { member: { ...a.outside(2), uuid: a.uuidOf(8) }, data: a.EMPTY }),
      ],
    },
  );

export const OUTAGE: readonly Row[] = [
  {
    name: "a running peer refuses the agent's login: the group may still exist",
    facts: outage(0, { 0: 10, 1: 12 }, { peers: [...peers([1]), a.silent(2, true)] }),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "a peer that is too busy leaving to answer is not missing, so there is no plan",
    facts: outage(1, { 0: 10, 1: 12 }, { peers: [...peers([0]), LEAVING_PEER] }),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "a member in ERROR leaves beside that peer",
    facts: outage(
      1,
      { 0: 10, 1: 12 },
      { local: a.up(a.outside(1, "ERROR")), peers: [...peers([0]), LEAVING_PEER] },
    ),
    expect: LEAVE,
  },
  // nothing can be lost
  {
    name: "all equal: the first member reboots the group",
    facts: outage(0, EQUAL),
    expect: UNFORCED,
  },
  {
    name: "all equal: the second waits for the first",
    facts: outage(1, EQUAL),
    expect: wait("CompleteOutage"),
  },
  {
    name: "the last member is the most advanced: it reboots the group",
    facts: outage(2, { 0: 10, 1: 11, 2: 12 }),
    expect: REBOOT,
  },
  {
    name: "the last member is the most advanced: the first waits despite its lower ordinal",
    facts: outage(0, { 0: 10, 1: 11, 2: 12 }),
    expect: wait("CompleteOutage"),
  },
  {
    name: "two members are the most advanced: the lower ordinal reboots the group",
    facts: outage(1, { 0: 9, 1: 10, 2: 10 }),
    expect: REBOOT,
  },
  {
    name: "a peer in ERROR must leave the old group before the reboot",
    facts: outage(0, EQUAL, { peers: peers([1, { member: a.outside(1, "ERROR") }], [2]) }),
    expect: wait("CompleteOutage"),
  },
  {
    name: "a member in ERROR leaves",
    facts: outage(1, EQUAL, { local: a.up(a.outside(1, "ERROR")) }),
    expect: LEAVE,
  },
  {
    name: "a member in ERROR could not leave a moment ago",
    facts: outage(1, EQUAL, {
      local: a.up(a.outside(1, "ERROR")),
      history: failed({ "leave-group": 1 }, a.NOW + 1),
    }),
    expect: wait("ActionFailed"),
  },
  {
    name: "the seed itself is in ERROR",
    facts: outage(0, EQUAL, { local: a.up(a.outside(0, "ERROR")) }),
    expect: LEAVE,
  },
  {
    name: "a member in ERROR whose first join failed leaves too: the seed waits for it",
    facts: outage(
      2,
      { 0: 10, 1: 10 },
      { local: a.up(a.outside(2, "ERROR"), a.EMPTY), peers: peers([0], [1]) },
    ),
    expect: LEAVE,
  },
  { name: "the single member of a Cluster was restarted", facts: single(), expect: REBOOT },
  {
    name: "restarting the group failed a moment ago",
    facts: outage(0, EQUAL, { history: failed({ "reboot-cluster": 1 }, a.NOW + 1) }),
    expect: wait("ActionFailed"),
  },
  {
    name: "restarting the group failed and left an account behind: the same seed is ahead now",
    facts: outage(
      0,
      { 0: [10, `${a.uuidOf(0)}:1-4`], 1: 10, 2: 10 },
      { history: failed({ "reboot-cluster": 1 }) },
    ),
    expect: REBOOT,
  },
  // not settled
  {
    name: "the Cluster cannot be read",
    facts: outage(0, EQUAL, { cluster: undefined }),
    expect: wait("ApiUnavailable"),
  },
  {
    name: "the members have not been compared",
    facts: outage(0, EQUAL, { outage: undefined }),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "a member is still RECOVERING",
    facts: outage(0, EQUAL, {
      peers: peers([1, { member: a.outside(1, "RECOVERING") }], [2]),
    }),
    expect: wait("NoQuorum"),
  },
  {
    name: "a member is starting Group Replication by itself",
    facts: outage(0, EQUAL, { peers: peers([1, { data: a.data({ starting: "atBoot" }) }], [2]) }),
    expect: wait("NoQuorum"),
  },
  {
    name: "a member is in the group without the majority",
    facts: outage(
      0,
      { 0: 10, 1: 10 },
      {
        peers: [
          a.peer(1, {
            member: a.member(1, {
              members: [a.row(1), ...[0, 2].map((n) => a.row(n, { state: "UNREACHABLE" }))],
            }),
          }),
          a.silent(2),
        ],
      },
    ),
    expect: wait("NoQuorum"),
  },
  {
    name: "a member is back in a group with the majority: no outage",
    facts: out({ outage: undefined }),
    expect: { type: "start-group-replication" },
  },
  // whose data it is
  {
    name: "a peer has databases but no transactions, and MySQL Shell would add it",
    facts: outage(
      0,
      { 0: 10, 1: 10 },
      { peers: peers([1], [2, { data: { ...a.EMPTY, userSchemas: 1 } }]) },
    ),
    expect: wait("ForeignData"),
  },
  {
    name: "the data is of another group than the recorded one",
    facts: outage(0, EQUAL, {
      cluster: a.cluster({ bootstrap: { groupName: "other", at: "t" } }),
    }),
    expect: wait("ForeignData"),
  },
  {
    name: "it joined but is not in the metadata yet, and the members do not answer",
    facts: outage(
      2,
      { 2: 10 },
      {
        local: a.up(a.outside(2), a.data({ metadata: a.metadata(0, 1) })),
        peers: [a.silent(0), a.silent(1)],
      },
    ),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "the data has no metadata of this Cluster",
    facts: single({ local: a.up(a.outside(0), a.data({ metadata: undefined })) }),
    expect: wait("MetadataDamaged"),
  },
  {
    name: "the local volume is new, and the peers have data",
    facts: outage(2, { 0: 10, 1: 10 }, { local: offline(a.EMPTY), peers: peers([0], [1]) }),
    expect: wait("CompleteOutage"),
  },
  {
    name: "every volume is new",
    facts: outage(
      2,
      {},
      { local: offline(a.EMPTY), peers: peers([0, { data: a.EMPTY }], [1, { data: a.EMPTY }]) },
    ),
    expect: wait("DataLost"),
  },
  {
    name: "no data here, a member is silent",
    facts: outage(
      2,
      {},
      { local: offline(a.EMPTY), peers: [a.silent(0), ...peers([1, { data: a.EMPTY }])] },
    ),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "the metadata knows a member beyond the spec that is silent",
    facts: outage(0, EQUAL, {
      local: a.up(a.outside(0), a.data({ metadata: a.metadata(0, 1, 2, 3) })),
    }),
    expect: { ...wait("CompleteOutage"), plan: { seed: "main-0" } },
  },
  {
    name: "an ordinal of the spec that the metadata does not know is silent: it may have joined",
    facts: outage(
      0,
      { 0: 10, 1: 10 },
      {
        local: a.up(a.outside(0), a.data({ metadata: a.metadata(0, 1) })),
        peers: [...peers([1]), a.silent(2)],
      },
    ),
    expect: { ...wait("CompleteOutage"), plan: { seed: "main-0" } },
  },
  {
    name: "an ordinal of the spec that was never in the group answers and is empty",
    facts: outage(
      0,
      { 0: 10, 1: 10 },
      {
        local: a.up(a.outside(0), a.data({ metadata: a.metadata(0, 1) })),
        peers: peers([1], [2, { data: a.EMPTY }]),
      },
    ),
    expect: REBOOT,
  },
  // a member is missing
  {
    name: "a member is silent: its agent has the plan, which cannot be approved yet",
    facts: withoutMain2(1, a.cluster()),
    expect: {
      ...wait("CompleteOutage"),
      plan: {
        seed: "main-1",
        members: [{}, {}, { name: "main-2", fate: "Absent", stopped: false }],
      },
    },
  },
  {
    name: "a member is silent: the peers point to the plan",
    facts: withoutMain2(0, a.cluster()),
    expect: wait("CompleteOutage"),
  },
  {
    name: "a member is known to have stopped: the plan waits for approval",
    facts: withoutMain2(1),
    expect: {
      ...wait("CompleteOutage"),
      plan: { members: [{ fate: "Rejoin" }, { fate: "Seed" }, { fate: "Absent", stopped: true }] },
    },
  },
  { name: "the plan is approved", facts: approved(withoutMain2(1)), expect: FORCED },
  {
    name: "the plan is approved, and was carried out before",
    facts: approved(withoutMain2(1), {
      completedPlan: approved(withoutMain2(1)).cluster?.approvedPlan,
    }),
    expect: wait("CompleteOutage"),
  },
  {
    name: "the plan is approved: the peers keep waiting",
    facts: { ...withoutMain2(0), cluster: approved(withoutMain2(1)).cluster },
    expect: wait("CompleteOutage"),
  },
  {
    name: "the plan is approved, but the member may run again",
    facts: approved(withoutMain2(1), { stopped: [] }),
    expect: wait("CompleteOutage"),
  },
  {
    name: "the plan is approved, but another member is missing now",
    facts: {
      ...outage(1, { 1: 12 }, { cluster: stopped(0, 2) }),
      cluster: approved(withoutMain2(1), { stopped: ["main-0", "main-2"] }).cluster,
    },
    expect: wait("CompleteOutage"),
  },
  {
    name: "the plan is approved, and this member is in ERROR",
    facts: { ...approved(withoutMain2(1)), local: a.up(a.outside(1, "ERROR")) },
    expect: LEAVE,
  },
  {
    name: "carrying out the plan failed a moment ago",
    facts: { ...approved(withoutMain2(1)), history: failed({ "reboot-cluster": 1 }, a.NOW + 1) },
    expect: wait("ActionFailed"),
  },
  {
    name: "the volume of a member is new: what it alone held is not known",
    facts: replaced(1),
    expect: { ...wait("CompleteOutage"), plan: { seed: "main-1" } },
  },
  {
    name: "the volume of a member is new, and the plan is approved",
    facts: approved(replaced(1)),
    expect: REBOOT,
  },
  {
    name: "the volumes of a majority are new, and the plan is approved",
    facts: approved(
      outage(
        1,
        { 1: 12 },
        {
          peers: [0, 2].map((n) =>
            a.peer(n, { member: { ...a.outside(n), uuid: a.uuidOf(n + 6) }, data: a.EMPTY })
          ),
        },
      ),
    ),
    expect: REBOOT,
  },
  {
    name: "a member's name resolves to another member's server",
    facts: outage(
      0,
      { 0: 10, 1: 10 },
      { peers: [...peers([1]), a.peer(2, { member: a.outside(1) })] },
    ),
    expect: { ...wait("CompleteOutage"), plan: { seed: "main-0" } },
  },
];
