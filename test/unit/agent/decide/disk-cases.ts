// The decision table: a full or stalled disk.

import type { DiskProblem, Facts } from "../../../../src/agent/decide/facts.ts";
import { DISK_FAILOVER_DELAY_MS } from "../../../../src/agent/decide/disk.ts";
import * as a from "../builders.ts";
import { DOWN, failed, offline, others, out, type Row, wait } from "./case-builders.ts";

const trouble = (type: DiskProblem["type"], forMs = DISK_FAILOVER_DELAY_MS): DiskProblem => ({
  type,
  since: a.NOW - forMs,
  detail: "a write to it does not return",
});
const FULL = { disk: trouble("full") };
const STALLED = { disk: trouble("stalled") };
const LEAVE = { type: "leave-group", diskFailover: true } as const;
const primary = (changes: Partial<Facts> = {}): Facts =>
  a.facts(0, { local: a.up(a.member(0)), ...changes });
const othersAre = (state: string): Facts["local"] =>
  a.up(
    a.member(0, { members: [a.row(0), a.row(1, { state }), a.row(2, { state: "RECOVERING" })] }),
  );

const FASTER = a.addressOfOrdinal(2);
const slow = (
  cluster: Parameters<typeof a.cluster>[0] = {},
  member = a.member(0),
  isStalled = false,
): Facts =>
  primary({
    local: {
      server: "up",
      at: a.NOW,
      member,
      data: a.data(),
      fasterMember: { address: FASTER, isStalled },
    },
    cluster: a.cluster(cluster),
  });
const STEADY = { type: "steady" } as const;

export const DISK: readonly Row[] = [
  {
    name: "a secondary's disk is far faster: no client holds the switchover",
    facts: { ...slow(), history: { ...failed({}), isSwitchoverBlocked: true } },
    expect: { type: "set-primary", to: FASTER, force: true },
  },
  {
    name: "the faster member is unfit",
    facts: slow({ errantMembers: ["main-2"] }),
    expect: STEADY,
  },
  {
    name: "the faster member has left",
    facts: slow({}, a.member(0, { members: [a.row(0), a.row(1)] })),
    expect: STEADY,
  },
  {
    name: "the slow primary is requested",
    facts: slow({ wantedPrimary: "main-0" }),
    expect: STEADY,
  },
  { name: "the slow primary is paused", facts: slow({ paused: true }), expect: { type: "idle" } },
  { name: "syncs take seconds on the primary", facts: slow({}, a.member(0), true), expect: LEAVE },
  { name: "no free inodes", facts: primary({ disk: trouble("inodes") }), expect: LEAVE },
  { name: "a read-only volume", facts: primary({ disk: trouble("readOnly") }), expect: LEAVE },
  { name: "the primary's disk is full: it fails over", facts: primary(FULL), expect: LEAVE },
  { name: "the primary's disk is stalled", facts: primary(STALLED), expect: LEAVE },
  {
    name: "the primary's disk has been full for less than the failover delay",
    facts: primary({ disk: trouble("full", DISK_FAILOVER_DELAY_MS - 1) }),
    expect: wait("DiskFull"),
  },
  {
    name: "the primary's disk is stalled, and another action has just failed",
    facts: primary({ ...STALLED, history: failed({ "set-label": 1 }, a.NOW + 30_000) }),
    expect: LEAVE,
  },
  {
    name: "the disk of the last ONLINE member is stalled",
    facts: primary({ ...STALLED, local: othersAre("RECOVERING") }),
    expect: wait("DiskStalled"),
  },
  {
    name: "all disks are full: no secondary has applied the last transaction",
    facts: primary({
      ...FULL,
      local: a.up(
        a.member(0, { members: [a.row(0), ...[1, 2].map((n) => a.row(n, { queued: 1 }))] }),
      ),
    }),
    expect: wait("DiskFull"),
  },
  {
    name: "all disks are full according to the status",
    facts: primary({ ...FULL, cluster: a.cluster({ podsWithDiskProblem: ["main-1", "main-2"] }) }),
    expect: wait("DiskFull"),
  },
  {
    name: "two of three disks are full according to the status",
    facts: primary({ ...FULL, cluster: a.cluster({ podsWithDiskProblem: ["main-1", "main-0"] }) }),
    expect: LEAVE,
  },
  {
    name: "two of three disks are full: one secondary is up to date",
    facts: primary({
      ...FULL,
      local: a.up(a.member(0, { members: [a.row(0), a.row(1, { queued: 1 }), a.row(2)] })),
    }),
    expect: LEAVE,
  },
  {
    name: "a disk is stalled in multi-primary mode",
    facts: primary({ ...STALLED, self: { ...a.facts(0).self, multiPrimary: true } }),
    expect: wait("DiskStalled"),
  },
  {
    name: "a secondary's disk is full: it stays in the group",
    facts: a.facts(1, { local: a.up(a.member(1)), ...FULL }),
    expect: wait("DiskFull"),
  },
  { name: "the disk is full outside the group", facts: out(FULL), expect: wait("DiskFull") },
  {
    name: "the disk is stalled outside the group",
    facts: out(STALLED),
    expect: wait("DiskStalled"),
  },
  {
    name: "the disk is full, and joining failed",
    facts: out({ ...FULL, history: failed({ "start-group-replication": 1 }, a.NOW + 1) }),
    expect: wait("DiskFull"),
  },
  {
    name: "the disk is full, and the server is down",
    facts: a.facts(1, { local: DOWN, ...FULL }),
    expect: wait("DiskFull"),
  },
  {
    name: "the disk is full, and peers may still commit what seems errant: no plan is offered",
    facts: out({ ...FULL, relation: { ...a.SAME, errant: `${a.uuidOf(2)}:1` } }),
    expect: wait("DiskFull"),
  },
  {
    name: "the disk is full in a split brain: the split brain is reported",
    facts: out({
      ...FULL,
      cluster: a.cluster({ bootstrap: { ...a.cluster().bootstrap, groupName: "another" } }),
    }),
    expect: wait("SplitBrain"),
  },
  {
    name: "the disk is full while the Cluster is paused",
    facts: out({ ...FULL, cluster: a.cluster({ paused: true }) }),
    expect: { type: "idle" },
  },
  {
    name: "the disk is full, and the member has not been compared with the group",
    facts: out({ ...FULL, local: offline(), peers: others(), relation: undefined }),
    expect: wait("WaitingForPeers"),
  },
];
