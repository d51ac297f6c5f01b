// The decision table: damaged members, and the seed among equally complete members.

import { type ClusterFacts, type Facts, NO_FAILURES } from "../../../../src/agent/decide/facts.ts";
import type { DataFacts } from "../../../../src/mysql/queries.ts";
import * as a from "../builders.ts";
import {
  approved,
  compared,
  DONOR,
  type Held,
  offline,
  out,
  outage,
  type Row,
  TWO,
  VIA,
  wait,
} from "./case-builders.ts";

/** What differs from an intact server's data, by ordinal. */
type Servers = Readonly<Record<number, Partial<DataFacts>>>;

const BAD = { damage: "page 7 of shop/orders.ibd is damaged" };
const UNCHECKED = { pageCheck: "pending" } as const;
const ABORTED = { pageCheck: "requested" } as const;
const BACKLOG = { received: `${a.GROUP}:9-10` };
const CRASHES = { ...BACKLOG, crashesOnApply: true };
const EQUAL = { 0: 10, 1: 10, 2: 10 };
const OWN = `${a.uuidOf(2)}:1`;
const APPLIER_ERROR = { errno: 1712, transaction: `${a.GROUP}:11`, message: "error 1712", at: 1 };
const DIFFERS = (n: number) => ({
  differing: [{ name: `main-${n}`, since: "2026-02-01T00:00:00Z" }],
});
const LEAVE = { type: "leave-group" } as const;
const REJOIN = { type: "start-group-replication" } as const;
const REBOOT = { type: "reboot-cluster", force: false } as const;

function withServers(facts: Facts, servers: Servers, cluster: Partial<ClusterFacts> = {}): Facts {
  const { local, peers, self } = facts;
  return {
    ...facts,
    cluster: facts.cluster && { ...facts.cluster, ...cluster },
    local: { ...local, data: a.data(servers[self.ordinal]) } as Facts["local"],
    peers: peers.map((peer) =>
      peer.reachable
        ? { ...peer, data: a.data(servers[self.addresses.indexOf(peer.address)]) }
        : peer
    ),
  };
}

const online = (n: number, servers: Servers, cluster?: Partial<ClusterFacts>): Facts =>
  withServers(a.facts(n), servers, cluster);
/** main-2 is outside the group. */
const left = (servers: Servers, changes: Partial<Facts> = {}): Facts =>
  withServers(out(changes), servers);
const down = (n: number, servers: Servers, held: Held = EQUAL): Facts =>
  withServers(outage(n, held), servers, { stopped: ["main-2"] });
const inView = (facts: Facts, members: ReturnType<typeof a.row>[]): Facts => ({
  ...facts,
  local: { ...facts.local, member: a.member(facts.self.ordinal, { members }) } as Facts["local"],
});
const crashed = (applyCrashes: number): Facts =>
  outage(0, EQUAL, {
    outage: { ...compared(EQUAL), unapplied: BACKLOG.received },
    history: { ...NO_FAILURES, applyCrashes },
  });
const PURGED = { relation: { ...a.SAME, purged: `${a.GROUP}:1-5` } };

/** Damaged ONLINE members that must stay where they are. */
export const STAYS: Readonly<Record<string, Facts>> = {
  "every member is damaged": online(1, { 0: BAD, 1: BAD, 2: BAD }),
  "the damaged member is alone": inView({ ...online(0, { 0: BAD }), peers: [] }, [a.row(0)]),
  "the damaged primary has not handed over yet": online(1, { 0: BAD, 1: BAD }),
  "the damaged member has not observed its peers": { ...online(1, { 1: BAD }), peers: [] },
  "the damaged member cannot read the Cluster": { ...online(1, { 1: BAD }), cluster: undefined },
  "a peer of the damaged member is unreachable": inView(online(1, { 1: BAD }), [
    ...TWO,
    a.row(2, { state: "UNREACHABLE" }),
  ]),
  "the only undamaged member differs": online(0, { 0: BAD, 1: BAD }, DIFFERS(2)),
  "the only undamaged member is unchecked": online(0, { 0: BAD, 1: BAD, 2: UNCHECKED }),
  "only the damaged member has a transaction": online(2, { 2: { ...BAD, received: OWN } }),
  "the damaged member's schemas differ": online(
    2,
    { 2: BAD },
    { schemaOutliers: ["main-2"], primary: "main-0" },
  ),
};

export const DAMAGE: readonly Row[] = [
  {
    name: "a damaged primary hands over to an intact member",
    facts: online(0, { 0: BAD, 1: BAD }),
    expect: { type: "set-primary", to: a.addressOfOrdinal(2) },
  },
  {
    name: "a damaged secondary leaves",
    facts: online(1, { 1: BAD }),
    expect: LEAVE,
  },
  {
    name: "a damaged secondary leaves although the status still blames the cloned primary",
    facts: online(1, { 1: BAD }, { damagedMembers: ["main-0", "main-1"] }),
    expect: LEAVE,
  },
  {
    name: "the second damaged secondary leaves the intact primary alone",
    facts: inView(online(1, { 1: BAD, 2: BAD }), TWO),
    expect: LEAVE,
  },
  {
    name: "a damaged primary among several leaves without a switchover",
    facts: { ...online(0, { 0: BAD }), self: { ...a.facts(0).self, multiPrimary: true } },
    expect: LEAVE,
  },
  {
    name: "a damaged member is cloned instead of rejoining",
    facts: left({ 2: BAD }),
    expect: { type: "clone", donor: DONOR },
  },
  {
    name: "a damaged member is not cloned from a damaged secondary",
    facts: left({ 1: BAD, 2: BAD }),
    expect: { type: "clone", donor: VIA },
  },
  {
    name: "a damaged member is not cloned from an unchecked copy",
    facts: left({ 0: BAD, 1: UNCHECKED, 2: BAD }),
    expect: { ...wait("WaitingForPeers"), message: "main-1, which may be intact" },
  },
  {
    name: "a damaged member waits for a member that does not answer",
    facts: left({ 0: BAD, 2: BAD }, { peers: out().peers.with(1, a.silent(1)) }),
    expect: { ...wait("WaitingForPeers"), message: "main-1, which may be intact" },
  },
  {
    name: "a damaged member rejoins if all are damaged",
    facts: left({ 0: BAD, 1: BAD, 2: BAD }),
    expect: REJOIN,
  },
  {
    name: "a damaged member rejoins if only damaged members have its transactions",
    facts: left({ 0: { ...BAD, ...BACKLOG }, 2: { ...BAD, ...BACKLOG } }),
    expect: REJOIN,
  },
  {
    name: "a damaged member is cloned with a backlog that it can never apply",
    facts: left(
      { 0: BACKLOG, 1: BACKLOG, 2: { ...BAD, ...BACKLOG, applierError: APPLIER_ERROR } },
      {
        local: { ...offline(), lastApplierError: { ...APPLIER_ERROR, isRepeated: true } } as never,
      },
    ),
    expect: { type: "clone", donor: DONOR },
  },
  {
    name: "a damaged member with a conflict needs approval",
    facts: left({ 2: { ...BAD, conflict: "error 1062" } }),
    expect: { ...wait("Diverged"), plan: { action: "Reclone" } },
  },
  {
    name: "a damaged member with errant transactions needs approval",
    facts: left({ 2: { ...BAD, received: OWN } }, { relation: { ...a.SAME, errant: OWN } }),
    expect: { ...wait("Diverged"), plan: { members: [{ beyond: OWN }] } },
  },
  {
    name: "a damaged member whose data differs stays out until the approval",
    facts: withServers(out(), { 2: BAD }, DIFFERS(2)),
    expect: { ...wait("Diverged"), plan: { members: [{ fate: "Differs" }] } },
  },
  {
    name: "a damaged member whose data differs is cloned after the approval",
    facts: approved(withServers(out(), { 2: BAD }, DIFFERS(2))),
    expect: { type: "reclone-instance", donor: DONOR },
  },
  {
    name: "a damaged member whose schemas differ is cloned after the approval",
    facts: approved(
      withServers(out(), { 2: BAD }, { schemaOutliers: ["main-2"], primary: "main-0" }),
    ),
    expect: { type: "clone", donor: DONOR },
  },
  {
    name: "a member that is damaged again after three clones needs approval",
    facts: left({ 2: BAD }, { local: { ...offline(), clonesSinceOnline: 3 } as never }),
    expect: {
      ...wait("ActionFailed"),
      message: "it is damaged again",
      plan: { action: "Reclone" },
    },
  },
  {
    name: "an intact member is never cloned from damaged ones",
    facts: left({ 0: BAD, 1: BAD }, PURGED),
    expect: { ...wait("WaitingForPeers"), message: "every ONLINE member is damaged" },
  },
  {
    name: "an unchecked copy is the last choice as a donor",
    facts: left({ 1: UNCHECKED }, PURGED),
    expect: { type: "clone", donor: VIA },
  },
  {
    name: "the intact member is the seed, and keeps the damaged ones out",
    facts: down(2, { 0: BAD, 1: BAD }),
    expect: { ...REBOOT, keptOut: [VIA, DONOR] },
  },
  {
    name: "a member that has aborted is kept out of the reboot",
    facts: down(0, { 1: UNCHECKED, 2: ABORTED }),
    expect: { ...REBOOT, keptOut: [a.addressOfOrdinal(2)] },
  },
  {
    name: "a member that has aborted catches up first, however little it lacks",
    facts: left({ 2: ABORTED }),
    expect: { type: "catch-up", source: VIA },
  },
  {
    name: "a damaged member waits for the intact seed, even if that has a backlog",
    facts: down(0, { 0: BAD, 1: BAD, 2: BACKLOG }),
    expect: { ...wait("CompleteOutage"), message: "main-2 has every transaction" },
  },
  {
    name: "a damaged member is the seed if the undamaged ones differ",
    facts: withServers(outage(1, EQUAL), { 1: BAD, 2: BAD }, DIFFERS(0)),
    expect: REBOOT,
  },
  {
    name: "a damaged member is the seed if only it has every transaction",
    facts: down(1, { 1: BAD }, { 0: 9, 1: 10, 2: 9 }),
    expect: REBOOT,
  },
  {
    name: "a plan with a damaged seed names the member that may be the only intact one",
    facts: down(0, { 0: BAD, 1: BAD }, { 0: 10, 1: 10 }),
    expect: {
      ...wait("CompleteOutage"),
      message: "The seed is damaged",
      plan: { seed: "main-0", cost: "main-0 is damaged, and main-2 may have the only intact copy" },
    },
  },
  {
    name: "the seed is the member that has nothing left to apply",
    facts: down(1, { 0: BACKLOG }),
    expect: REBOOT,
  },
  {
    name: "the seed gives up after two crashes while it applies",
    facts: crashed(2),
    expect: { type: "apply-received", givesUp: true },
  },
  {
    name: "a member that has given up is kept out of the reboot",
    facts: down(1, { 0: CRASHES }, { 0: 8, 1: 10, 2: 10 }),
    expect: { ...REBOOT, keptOut: [VIA] },
  },
];

export const CRASHED_ONCE: Facts = crashed(1);
export const ALL_DAMAGED: Facts = down(0, { 0: BAD, 1: BAD, 2: BAD });
export const DAMAGED_PRIMARY: Facts = online(0, { 0: BAD }, { damagedMembers: ["main-1"] });
