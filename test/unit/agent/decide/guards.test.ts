import t from "tap";
import {
  decideFencing,
  type FencingInput,
  type FencingStep,
  OFFLINE_MODE_DELAY_MS,
} from "../../../../src/agent/decide/guards.ts";
import * as a from "../builders.ts";

/** As the member of this ordinal sees it. */
const minority = (ordinal: number) =>
  [0, 1, 2].map((n) => a.row(n, { state: n === ordinal ? "ONLINE" : "UNREACHABLE" }));
const demoted = [0, 1, 2].map((n) => a.row(n, { role: n === 1 ? "PRIMARY" : "SECONDARY" }));
const writable = { superReadOnly: false };
const closed = { offlineMode: true };
const secondary = a.member(1, writable);

type Row = Partial<FencingInput> & Pick<FencingInput, "member"> & {
  name: string;
  expect: FencingStep[];
};

const GUARDS: readonly Row[] = [
  { name: "a healthy primary", before: a.member(0), member: a.member(0), expect: [] },
  { name: "a healthy secondary", before: a.member(1), member: a.member(1), expect: [] },
  {
    name: "outside the group and writable",
    member: { ...a.outside(1), ...closed, ...writable },
    expect: ["fence"],
  },
  {
    name: "a primary is missing from its view in one poll: super_read_only is not set yet",
    before: a.member(0),
    member: { ...a.outside(0), ...writable },
    unfencedMs: 0,
    expect: ["endClients"],
  },
  {
    name: "a primary is missing from its view in two polls",
    before: { ...a.outside(0), ...writable },
    member: { ...a.outside(0), ...closed, ...writable },
    expect: ["fence"],
  },
  {
    name: "in ERROR and writable",
    member: { ...a.outside(1, "ERROR"), ...closed, ...writable },
    expect: ["fence"],
  },
  {
    name: "outside the group and writable, while an action switches read-only itself",
    member: { ...a.outside(1), ...closed, ...writable },
    busy: true,
    expect: [],
  },
  {
    name: "one poll finds a writable secondary: an election may be under way",
    before: a.member(1),
    member: secondary,
    expect: [],
  },
  {
    name: "two polls find a writable secondary",
    before: secondary,
    member: secondary,
    expect: ["fence"],
  },
  {
    name: "two polls find a writable secondary in different views",
    before: { ...secondary, viewId: "17954600589357117:4" },
    member: secondary,
    expect: [],
  },
  {
    name: "demoted",
    before: a.member(0),
    member: a.member(0, { members: demoted, superReadOnly: true }),
    expect: ["endClients"],
  },
  {
    name: "primary that lost the majority",
    before: a.member(0),
    member: a.member(0, { members: minority(0) }),
    unfencedMs: 0,
    expect: ["enterOfflineMode", "endClients"],
  },
  {
    name: "an expelled primary that is unaware of its expulsion",
    before: a.member(0),
    member: a.member(0, { expelledIn: "17954600589357117:6" }),
    unfencedMs: 0,
    expect: ["enterOfflineMode", "endClients"],
  },
  {
    name: "an expelled secondary that is unaware of its expulsion",
    before: a.member(1),
    member: a.member(1, { expelledIn: "17954600589357117:6" }),
    unfencedMs: 0,
    expect: ["enterOfflineMode"],
  },
  {
    name: "an expelled secondary that is already fenced",
    member: a.member(1, { ...closed, refusing: true, expelledIn: "17954600589357117:6" }),
    expect: [],
  },
  {
    name: "another server on the same address is no demotion",
    before: a.member(0),
    member: { ...a.outside(1), ...closed },
    expect: [],
  },
  {
    name: "secondary that lost the majority",
    before: a.member(1),
    member: a.member(1, { members: minority(1) }),
    unfencedMs: 0,
    expect: ["enterOfflineMode"],
  },
  {
    name: "outside the group and briefly unfenced: Group Replication may be starting",
    member: { ...a.outside(1, "ERROR"), superReadOnly: true },
    unfencedMs: OFFLINE_MODE_DELAY_MS - 1,
    expect: [],
  },
  {
    name: "outside the group and unfenced, even during an action",
    member: { ...a.outside(1), ...writable },
    busy: true,
    expect: ["enterOfflineMode"],
  },
  {
    name:
      "outside the group, unfenced and writable, with no action running: clients are fenced first",
    member: { ...a.outside(1), ...writable },
    expect: ["enterOfflineMode", "fence"],
  },
  {
    name: "recovering",
    member: a.member(1, { members: [a.row(0), a.row(1, { state: "RECOVERING" })] }),
    expect: ["enterOfflineMode"],
  },
  {
    name: "in ERROR with only offline_mode on: MySQL Shell may turn it off at any moment",
    member: { ...a.outside(1, "ERROR"), ...closed, refusing: false },
    expect: ["refuseClients"],
  },
  {
    name: "MySQL Shell turned offline_mode off before clients were refused",
    member: { ...a.outside(1), refusing: false },
    unfencedMs: 0,
    expect: ["refuseClients", "endClients"],
  },
  {
    name: "ONLINE with offline_mode turned off by MySQL Shell, and still refusing clients",
    member: a.member(1, { refusing: true }),
    expect: ["leaveOfflineMode"],
  },
  {
    name: "ONLINE and fenced, with acknowledged transactions still to apply",
    member: a.member(1, { ...closed, refusing: true }),
    caughtUp: false,
    expect: [],
  },
  {
    name: "a fenced server outside the group stays fenced",
    member: { ...a.outside(1, "ERROR"), ...closed },
    expect: [],
  },
  {
    name: "back in the group and fenced",
    member: a.member(1, closed),
    expect: ["leaveOfflineMode"],
  },
  {
    name: "back in the group and fenced, with membership not yet confirmed by a peer",
    member: a.member(1, closed),
    awaitsConfirmation: true,
    expect: [],
  },
  {
    name: "unfenced in the group, with membership not yet confirmed by a peer",
    before: a.member(1),
    member: a.member(1),
    awaitsConfirmation: true,
    expect: [],
  },
  {
    name: "fenced in the group, during an action",
    member: a.member(1, closed),
    busy: true,
    expect: ["leaveOfflineMode"],
  },
  {
    name: "fenced in the group, while the Cluster is paused",
    member: a.member(1, closed),
    paused: true,
    expect: ["leaveOfflineMode"],
  },
  {
    name: "a group that is not recorded yet",
    member: a.member(0, { ...closed, members: [a.row(0)] }),
    recorded: false,
    expect: [],
  },
  {
    name: "ONLINE and being removed from the group",
    member: a.member(0, closed),
    leaving: true,
    expect: [],
  },
  {
    name: "a primary that the agent has kept read-only for longer than an election takes",
    member: a.member(0, { superReadOnly: true }),
    readOnlyMs: 5_000,
    expect: ["liftFence"],
  },
  {
    name: "a newly elected primary stays read-only while it applies its backlog",
    member: a.member(0, { superReadOnly: true }),
    readOnlyMs: 4_999,
    expect: [],
  },
  {
    name: "an expelled primary stays fenced",
    member: a.member(0, { superReadOnly: true, expelledIn: "17954600589357117:6", ...closed }),
    readOnlyMs: 5_000,
    expect: ["refuseClients"],
  },
  {
    name: "outside the group, unfenced by an administrator while paused",
    before: a.member(0),
    member: { ...a.outside(0), ...writable },
    paused: true,
    expect: ["leaveOfflineMode"],
  },
  {
    name: "outside the group, unfenced by an administrator, and already admitting clients",
    before: a.member(0),
    member: { ...a.outside(0), ...writable, refusing: false },
    paused: true,
    expect: [],
  },
  {
    name: "unfenced by an interrupted creation of the group, and then paused",
    member: { ...a.outside(0), offlineMode: false, refusing: true },
    recorded: false,
    paused: true,
    expect: [],
  },
  {
    name: "outside the group, unfenced by an action that began before the pause",
    member: a.outside(0),
    busy: true,
    paused: true,
    expect: [],
  },
];

for (const { name, expect, ...input } of GUARDS) {
  t.test(`decideFencing() ${name}`, (t) => {
    const settled = { before: undefined, unfencedMs: OFFLINE_MODE_DELAY_MS, readOnlyMs: 0 };
    const calm = {
      busy: false,
      caughtUp: true,
      awaitsConfirmation: false,
      leaving: false,
      recorded: true,
      paused: false,
    };
    t.same(decideFencing({ ...settled, ...calm, ...input }), expect);
    t.end();
  });
}
