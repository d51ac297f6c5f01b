// The decision table: the local server's state, and a member that is in the group.

import { type Facts, MAX_OBSERVATION_AGE_MS } from "../../../../src/agent/decide/facts.ts";
import * as a from "../builders.ts";
import { DOWN, out, type Row, VIA, wait } from "./case-builders.ts";

/** The first member, with this label in the metadata. */
function named(label: string): Facts {
  const { clusters, instances } = a.metadata(0, 1, 2);
  const renamed = instances.map((row) => row.uuid === a.uuidOf(0) ? { ...row, label } : row);
  const metadata = { clusters, instances: renamed };
  return a.facts(0, { local: a.up(a.member(0), a.data({ metadata })) });
}

const FAILED = { failures: { "set-label": 1 }, retryAt: a.NOW + 1, lastFailure: "locked" };
const behind = (changes: { refusing: boolean }) =>
  a.member(1, { ...changes, members: [a.row(0), a.row(1, { queued: 7 }), a.row(2)] });

export const MEMBER: readonly Row[] = [
  // the local server
  { name: "server down", facts: a.facts(1, { local: DOWN }), expect: wait("ServerDown") },
  {
    name: "server starting",
    facts: a.facts(1, { local: { ...DOWN, server: "starting" } }),
    expect: wait("ServerStarting"),
  },
  {
    name: "server refuses the agent",
    facts: a.facts(1, { local: { ...DOWN, server: "unusable" } }),
    expect: wait("IncompatibleServer"),
  },
  ...(["unusable", "down"] as const).map((server) => ({
    name: `a running server answers too slowly, and seems ${server}`,
    facts: a.facts(1, { local: { ...DOWN, server, isSlow: true } }),
    expect: wait("ServerSlow"),
  })),
  ...[1040, 1203].map((errno) => ({
    name: `no connection is free (${errno})`,
    facts: a.facts(1, { local: { ...DOWN, server: "unusable", errno } }),
    expect: wait("TooManyConnections"),
  })),
  {
    name: "server refuses all clients during a primary election",
    facts: a.facts(1, { local: { ...DOWN, server: "unusable", errno: 4094 } }),
    expect: wait("WaitingForPrimary"),
  },
  {
    name: "an observation that is too old",
    facts: a.facts(1, { now: a.NOW + MAX_OBSERVATION_AGE_MS + 1 }),
    expect: wait("ServerDown"),
  },
  {
    name: "paused",
    facts: out({ cluster: a.cluster({ paused: true }) }),
    expect: { type: "idle" },
  },
  {
    name: "being deleted",
    facts: out({ cluster: a.cluster({ deleting: true }) }),
    expect: { type: "idle" },
  },
  {
    name: "a replaced Pod: its name resolves to the new Pod",
    facts: out({ uuidAtOwnAddress: a.uuidOf(7) }),
    expect: wait("Replaced"),
  },
  {
    name: "the Pod's name resolves to the local server",
    facts: out({ uuidAtOwnAddress: a.uuidOf(2) }),
    expect: { type: "start-group-replication" },
  },
  {
    name: "the Pod's name does not resolve yet",
    facts: out({ uuidAtOwnAddress: undefined }),
    expect: { type: "start-group-replication" },
  },
  // in the group
  { name: "ONLINE primary", facts: a.facts(0), expect: { type: "steady" } },
  { name: "ONLINE secondary", facts: a.facts(1), expect: { type: "steady" } },
  ...([
    ["a secondary leaves", 1, "main-1", {}, { type: "leave-to-rejoin" }],
    [
      "the primary switches over",
      0,
      "main-0",
      {},
      { type: "set-primary", to: a.addressOfOrdinal(1) },
    ],
    ["it names another member", 1, "main-2", {}, { type: "steady" }],
    ["the view has changed", 1, "main-1", { viewId: "1:99" }, { type: "steady" }],
    ["a member is missing", 1, "main-1", { members: [a.row(0), a.row(1)] }, { type: "steady" }],
  ] as const).map(([name, ordinal, pod, changes, expect]) => ({
    name: `a rejoin is requested: ${name}`,
    facts: a.facts(ordinal, {
      local: a.up(a.member(ordinal, changes)),
      cluster: a.cluster({ switchover: { rejoin: `${pod} ${a.member(0).viewId}` } }),
    }),
    expect,
  })),
  {
    name: "a healthy primary, and the agents' password would expire",
    facts: a.facts(0, { local: a.up(a.member(0), a.data({ expires: true })) }),
    expect: { type: "keep-account" },
  },
  {
    name: "ONLINE and misnumbered, a secondary: it leaves the group",
    facts: a.facts(1, { local: a.up(a.member(1), a.data({ isMisnumbered: true })) }),
    expect: { type: "leave-group" },
  },
  {
    name: "ONLINE and misnumbered, the first of several primaries: it leaves the group",
    facts: a.facts(0, {
      local: a.up(
        a.member(0, { members: [0, 1].map((n) => a.row(n, { role: "PRIMARY" })) }),
        a.data({ isMisnumbered: true }),
      ),
    }),
    expect: { type: "leave-group" },
  },
  {
    name: "ONLINE and misnumbered, the primary: it keeps serving",
    facts: a.facts(0, { local: a.up(a.member(0), a.data({ isMisnumbered: true })) }),
    expect: { type: "steady" },
  },
  {
    name: "a healthy secondary, and the agents' password would expire",
    facts: a.facts(1, { local: a.up(a.member(1), a.data({ expires: true })) }),
    expect: { type: "steady" },
  },
  {
    name: "healthy and labelled with its address, as create-cluster leaves the first member",
    facts: named(a.addressOfOrdinal(0)),
    expect: { type: "set-label" },
  },
  {
    name: "healthy and labelled with its address, and relabelling has just failed",
    facts: { ...named(a.addressOfOrdinal(0)), history: FAILED },
    expect: { type: "steady", postponed: true },
  },
  {
    name: "healthy and labelled with its address, and another member has yet to join",
    facts: { ...named(a.addressOfOrdinal(0)), cluster: a.cluster({ members: 4 }) },
    expect: { type: "steady" },
  },
  {
    name: "healthy, with a label that an administrator set",
    facts: named("blue"),
    expect: { type: "steady" },
  },
  {
    name: "healthy and labelled with its address, and the Cluster cannot be read",
    facts: { ...named(a.addressOfOrdinal(0)), cluster: undefined },
    expect: { type: "steady" },
  },
  {
    name: "ONLINE and fenced, with transactions to apply that were acknowledged before it joined",
    facts: a.facts(1, { local: a.up(behind({ refusing: true })) }),
    expect: wait("Recovering"),
  },
  {
    name: "ONLINE and unfenced, with an applier queue",
    facts: a.facts(1, { local: a.up(behind({ refusing: false })) }),
    expect: { type: "steady" },
  },
  {
    name: "ONLINE, with no peers and no API server reachable",
    facts: a.facts(1, { cluster: undefined, peers: [] }),
    expect: { type: "steady" },
  },
  {
    name: "a peer is unreachable, the majority is there",
    facts: a.facts(0, {
      local: a.up(
        a.member(0, { members: [a.row(0), a.row(1), a.row(2, { state: "UNREACHABLE" })] }),
      ),
    }),
    expect: { type: "steady" },
  },
  {
    name: "the majority is unreachable",
    facts: a.facts(0, {
      local: a.up(a.member(0, {
        members: [a.row(0), ...[1, 2].map((n) => a.row(n, { state: "UNREACHABLE" }))],
      })),
    }),
    expect: wait("NoQuorum"),
  },
  {
    name: "expelled, and the local server is unaware of it",
    facts: a.facts(0, { local: a.up(a.member(0, { expelledIn: "17954600589357117:6" })) }),
    expect: wait("WaitingForView"),
  },
  {
    name: "RECOVERING",
    facts: a.facts(1, {
      local: a.up(
        a.member(1, { members: [a.row(0), a.row(1, { state: "RECOVERING" }), a.row(2)] }),
      ),
    }),
    expect: wait("Recovering"),
  },
  {
    name: "ONLINE and not in the metadata: an add that was interrupted",
    facts: a.facts(2, {
      local: a.up(a.member(2), a.data({ metadata: a.metadata(0, 1) })),
      peers: [0, 1].map((n) => a.peer(n, { data: a.data({ metadata: a.metadata(0, 1) }) })),
    }),
    expect: { type: "add-instance", via: VIA },
  },
  {
    name: "ONLINE, and only the local copy of the metadata is behind",
    facts: a.facts(2, { local: a.up(a.member(2), a.data({ metadata: a.metadata(0, 1) })) }),
    expect: { type: "steady" },
  },
  {
    name: "ONLINE in a group of another cluster",
    facts: a.facts(2, {
      local: a.up(a.member(2), a.data({ metadata: undefined })),
      peers: [0, 1].map((n) => a.peer(n, { data: a.data({ metadata: undefined }) })),
    }),
    expect: wait("MetadataDamaged"),
  },
];
