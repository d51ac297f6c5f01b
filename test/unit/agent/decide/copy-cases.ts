// The decision table: clones and catch-ups outside the group.

import { type Facts, NO_FAILURES } from "../../../../src/agent/decide/facts.ts";
import type { DataFacts } from "../../../../src/mysql/queries.ts";
import * as a from "../builders.ts";
import {
  DONOR,
  failed,
  newcomer,
  offline,
  others,
  out,
  outage,
  type Row,
  TWO,
  VIA,
  wait,
} from "./case-builders.ts";

const MARKED = { ...a.EMPTY, awaitsClone: true };
const CONFLICT = "error 1062: Duplicate entry '7' for key 'PRIMARY'";

const lacking = (count: number) => ({ ...a.SAME, missing: `${a.GROUP}:11-${10 + count}` });
const behind = (count: number, changes: Partial<Facts> = {}): Facts =>
  out({ relation: lacking(count), ...changes });
const marked = (changes: Partial<Facts> = {}): Facts => out({ local: offline(MARKED), ...changes });
/** Two ONLINE peers, of which the first is the primary. */
const peersWith = (...changes: (Partial<DataFacts> & { version?: string })[]) =>
  changes.map(({ version = a.member(0).version, ...data }, n) =>
    a.peer(n, { member: a.member(n, { members: TWO, version }), data: a.data(data) })
  );
const WITH_TABLE = { hasApplicationTable: true };
const cloning = (ordinal: number, cloneDonor: string) =>
  a.peer(ordinal, { member: a.outside(ordinal), data: { ...MARKED, cloneDonor } });
const outageWith = (data: DataFacts): Facts =>
  outage(
    0,
    { 0: 10, 1: 10 },
    { peers: [a.peer(1, { member: a.outside(1) }), a.peer(2, { member: a.outside(2), data })] },
  );

export const COPY: readonly Row[] = [
  {
    name: "100 transactions behind: it joins at once",
    facts: behind(100),
    expect: { type: "start-group-replication" },
  },
  {
    name: "101 transactions behind: it catches up with the primary",
    facts: behind(101),
    expect: { type: "catch-up", source: VIA },
  },
  {
    name: "400 million transactions behind, without the API server",
    facts: behind(400_000_000, { cluster: undefined }),
    expect: { type: "catch-up", source: VIA },
  },
  {
    name: "an empty member is cloned if the group has a table, although the logs are complete",
    facts: newcomer({ peers: peersWith(WITH_TABLE, {}) }),
    expect: { type: "clone", donor: DONOR },
  },
  {
    name: "an empty member of a group without tables is not cloned, whatever it lacks",
    facts: newcomer({ relation: lacking(10_001) }),
    expect: { type: "catch-up", source: VIA },
  },
  {
    name: "a member that has data is not cloned for the group's tables",
    facts: behind(101, { peers: peersWith(WITH_TABLE, WITH_TABLE) }),
    expect: { type: "catch-up", source: VIA },
  },
  {
    name: "a fresh clone that is 300,000 transactions behind is not cloned again",
    facts: newcomer({
      local: offline(a.data({ metadata: a.metadata(0, 1) })),
      relation: lacking(300_000),
    }),
    expect: { type: "catch-up", source: VIA },
  },
  {
    name: "only the secondary still has the logs",
    facts: behind(500, { peers: peersWith({ purged: `${a.GROUP}:1-400` }, {}) }),
    expect: { type: "catch-up", source: DONOR },
  },
  {
    name: "it has just caught up, and the gap has grown again",
    facts: behind(20_000, { history: { ...NO_FAILURES, caughtUpAt: a.NOW - 3_000 } }),
    expect: { type: "start-group-replication" },
  },
  {
    name: "it caught up a minute ago, and could not join",
    facts: behind(20_000, { history: { ...NO_FAILURES, caughtUpAt: a.NOW - 60_000 } }),
    expect: { type: "catch-up" },
  },
  {
    name: "a catch-up has failed, and the gap is small",
    facts: behind(10_000, { history: failed({ "catch-up": 1 }) }),
    expect: { type: "start-group-replication" },
  },
  {
    name: "a catch-up has failed, and the gap is large",
    facts: behind(10_001, { history: failed({ "catch-up": 5 }) }),
    expect: { type: "catch-up" },
  },
  {
    name: "a cloned member has its donor's recovery account",
    facts: out({ relation: { ...a.SAME, hasPeersAccount: true } }),
    expect: { type: "rejoin-instance", via: VIA },
  },
  {
    name: "a cloned member has its donor's recovery account, without the API server",
    facts: out({ relation: { ...a.SAME, hasPeersAccount: true }, cluster: undefined }),
    expect: { type: "start-group-replication" },
  },
  {
    name: "an interrupted clone is repeated, although the logs have everything",
    facts: marked({ local: offline({ ...MARKED, userSchemas: 2 }) }),
    expect: { type: "clone", donor: DONOR },
  },
  {
    name: "a marked server that still has its GTIDs and metadata does not join",
    facts: out({ local: offline(a.data({ awaitsClone: true })) }),
    expect: { type: "stop-copy" },
  },
  {
    name: "a marked server that still has its GTIDs and metadata does not seed a reboot",
    facts: outage(
      0,
      { 0: 10, 1: 9, 2: 9 },
      { local: a.up(a.outside(0), a.data({ awaitsClone: true })) },
    ),
    expect: { type: "stop-copy" },
  },
  {
    name: "a restarted agent resumes the running clone, even if no peer answers",
    facts: out({
      local: offline({ ...MARKED, cloneDonor: VIA }),
      peers: [a.silent(0), a.silent(1)],
    }),
    expect: { type: "clone", donor: VIA },
  },
  {
    name: "a marked server that a scale-down removes",
    facts: marked({ cluster: a.cluster({ members: 2 }) }),
    expect: { ...wait("WaitingForPeers"), message: "scale-down" },
  },
  {
    name: "a clone needs the API server",
    facts: marked({ cluster: undefined }),
    expect: wait("ApiUnavailable"),
  },
  {
    name: "the clone of the secondary has failed",
    facts: marked({ history: failed({ clone: 1 }) }),
    expect: { type: "clone", donor: VIA },
  },
  {
    name: "the secondary lags",
    facts: marked({ cluster: a.cluster({ switchover: { lagging: ["main-1"] } }) }),
    expect: { type: "clone", donor: VIA },
  },
  {
    name: "the secondary is being cloned",
    facts: marked({ peers: [...others(), cloning(3, DONOR)] }),
    expect: { type: "clone", donor: VIA },
  },
  {
    name: "every donor is being cloned",
    facts: marked({ peers: [...others(), cloning(3, DONOR), cloning(4, VIA)] }),
    expect: { ...wait("WaitingForPeers"), message: "are cloning main-0, main-1" },
  },
  {
    name: "only the primary has the same patch release",
    facts: marked({ peers: peersWith({}, { version: `${a.member(0).version}1` }) }),
    expect: { type: "clone", donor: VIA },
  },
  {
    name: "the secondary has errant transactions",
    facts: marked({ cluster: a.cluster({ errantMembers: ["main-1"] }) }),
    expect: { type: "clone", donor: VIA },
  },
  {
    name: "no donor has the release series: the data stays",
    facts: out({
      relation: { ...a.SAME, missing: a.DATA, purged: a.DATA },
      peers: peersWith({ version: "8.0.40" }, { version: "8.0.40" }),
    }),
    expect: wait("IncompatibleServer"),
  },
  {
    name: "no donor has the release series, but the logs have everything",
    facts: newcomer({
      relation: lacking(50_000),
      peers: peersWith(
        { version: "8.0.40", metadata: a.metadata(0, 1) },
        { version: "8.0.40", metadata: a.metadata(0, 1) },
      ),
    }),
    expect: { type: "catch-up" },
  },
  {
    name: "a catch-up's channel is left over",
    facts: out({ local: offline(a.data({ hasCatchUpChannel: true })) }),
    expect: { type: "stop-copy" },
  },
  {
    name: "a catch-up has met conflicting rows",
    facts: out({ local: offline(a.data({ hasCatchUpChannel: true, conflict: CONFLICT })) }),
    expect: { ...wait("Diverged"), message: "Duplicate entry" },
  },
  {
    name: "a catch-up has met conflicting rows, and the group is down",
    facts: outage(
      2,
      { 0: 10, 1: 10, 2: 5 },
      { local: a.up(a.outside(2), a.data({ hasCatchUpChannel: true, conflict: CONFLICT })) },
    ),
    expect: { type: "stop-copy" },
  },
  {
    name: "a reboot waits for a peer's running clone",
    facts: outageWith({ ...MARKED, cloneDonor: DONOR }),
    expect: { ...wait("WaitingForPeers"), message: "main-2 has ended its clone" },
  },
  {
    name: "a reboot waits for a peer's catch-up",
    facts: outageWith(a.data({ hasCatchUpChannel: true })),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "a reboot leaves out the remains of an interrupted clone",
    facts: outageWith({ ...MARKED, userSchemas: 1 }),
    expect: { type: "reboot-cluster", force: true },
  },
];
