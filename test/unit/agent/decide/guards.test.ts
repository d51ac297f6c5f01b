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
    name: "a primary that one look does not find in its view: nobody would lift the fence",
    before: a.member(0),
    member: { ...a.outside(0), ...writable },
    unfencedMs: 0,
    expect: ["endClients"],
  },
  {
    name: "the same in a second look",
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
    name: "one look that says writable secondary: an election may be under way",
    before: a.member(1),
    member: secondary,
    expect: [],
  },
  { name: "two looks that agree", before: secondary, member: secondary, expect: ["fence"] },
  {
    name: "two looks in different views",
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
    name: "primary without which the others went on, and that does not know it",
    before: a.member(0),
    member: a.member(0, { expelledIn: "17954600589357117:6" }),
    unfencedMs: 0,
    expect: ["enterOfflineMode", "endClients"],
  },
  {
    name: "secondary without which the others went on, and that does not know it",
    before: a.member(1),
    member: a.member(1, { expelledIn: "17954600589357117:6" }),
    unfencedMs: 0,
    expect: ["enterOfflineMode"],
  },
  {
    name: "secondary without which the others went on, closed",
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
    name: "outside the group and open: Group Replication may be starting at this very moment",
    member: { ...a.outside(1, "ERROR"), superReadOnly: true },
    unfencedMs: OFFLINE_MODE_DELAY_MS - 1,
    expect: [],
  },
  {
    name: "outside the group and open, whatever is being done",
    member: { ...a.outside(1), ...writable },
    busy: true,
    expect: ["enterOfflineMode"],
  },
  {
    name:
      "outside the group, open and writable, and no action goes on: no client in the first place",
    member: { ...a.outside(1), ...writable },
    expect: ["enterOfflineMode", "fence"],
  },
  {
    name: "recovering",
    member: a.member(1, { members: [a.row(0), a.row(1, { state: "RECOVERING" })] }),
    expect: ["enterOfflineMode"],
  },
  {
    name: "in ERROR and closed by its server alone: MySQL Shell may open it at any moment",
    member: { ...a.outside(1, "ERROR"), ...closed, refusing: false },
    expect: ["refuseClients"],
  },
  {
    name: "opened by MySQL Shell before it refused clients: Group Replication may be starting",
    member: { ...a.outside(1), refusing: false },
    unfencedMs: 0,
    expect: ["refuseClients", "endClients"],
  },
  {
    name: "ONLINE, opened by MySQL Shell, and still refusing clients",
    member: a.member(1, { refusing: true }),
    expect: ["leaveOfflineMode"],
  },
  {
    name: "ONLINE and closed, with transactions to apply that were acknowledged before",
    member: a.member(1, { ...closed, refusing: true }),
    caughtUp: false,
    expect: [],
  },
  {
    name: "closed outside the group stays closed",
    member: { ...a.outside(1, "ERROR"), ...closed },
    expect: [],
  },
  {
    name: "in the group again and closed",
    member: a.member(1, closed),
    expect: ["leaveOfflineMode"],
  },
  {
    name: "in the group again and closed, and the others have not said yet that it is",
    member: a.member(1, closed),
    awaitsConfirmation: true,
    expect: [],
  },
  {
    name: "open in the group, and the others have not said that it is in it",
    before: a.member(1),
    member: a.member(1),
    awaitsConfirmation: true,
    expect: [],
  },
  {
    name: "closed in the group, while an action goes on",
    member: a.member(1, closed),
    busy: true,
    expect: ["leaveOfflineMode"],
  },
  {
    name: "closed in the group, while a person looks after the Cluster",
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
    name: "ONLINE and being taken out of the group",
    member: a.member(0, closed),
    leaving: true,
    expect: [],
  },
  {
    name:
      "a primary that the agent's own fence has kept from writes for longer than an election takes",
    member: a.member(0, { superReadOnly: true }),
    readOnlyMs: 5_000,
    expect: ["liftFence"],
  },
  {
    name: "a primary since just now: what it had received is applied before it takes writes",
    member: a.member(0, { superReadOnly: true }),
    readOnlyMs: 4_999,
    expect: [],
  },
  {
    name: "a primary without which the others went on: it stays fenced",
    member: a.member(0, { superReadOnly: true, expelledIn: "17954600589357117:6", ...closed }),
    readOnlyMs: 5_000,
    expect: ["refuseClients"],
  },
  {
    name: "outside the group, opened by a person",
    before: a.member(0),
    member: { ...a.outside(0), ...writable },
    paused: true,
    expect: ["leaveOfflineMode"],
  },
  {
    name: "outside the group, opened by a person, and everybody has been let in",
    before: a.member(0),
    member: { ...a.outside(0), ...writable, refusing: false },
    paused: true,
    expect: [],
  },
  {
    name: "outside the group, opened by an action that began before the pause",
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
