// The decision table: joining a group and creating it.

import * as a from "../builders.ts";
import {
  alone,
  DONOR,
  failed,
  intent,
  mayHold,
  newcomer,
  offline,
  others,
  type Row,
  unborn,
  VIA,
  wait,
} from "./case-builders.ts";

const FOREIGN = a.data({ metadata: undefined });

const NEW = a.uuidOf(8);
const ELECTED = [
  a.row(1, { role: "SECONDARY" }),
  a.row(2, { role: "PRIMARY" }),
];

export const JOIN: readonly Row[] = [ // joining
  {
    name: "never added, empty",
    facts: newcomer(),
    expect: { type: "add-instance", via: VIA },
  },
  {
    name: "never added, the group has purged its first binary logs",
    facts: newcomer({ relation: { ...a.SAME, missing: a.DATA, purged: a.DATA } }),
    expect: { type: "clone", donor: DONOR },
  },
  {
    name: "an add by clone that was interrupted: the donor's data, not in the metadata",
    facts: newcomer({ local: offline(a.data({ metadata: a.metadata(0, 1) })), relation: a.SAME }),
    expect: { type: "add-instance", via: VIA },
  },
  {
    name: "the volume was replaced",
    facts: newcomer({
      local: a.up({ ...a.outside(2), uuid: a.uuidOf(7) }, a.EMPTY),
      peers: others(),
    }),
    expect: { type: "remove-instance", via: VIA },
  },
  {
    name: "the volume was replaced, and the old server is still in the view",
    facts: newcomer({
      local: a.up({ ...a.outside(2), uuid: a.uuidOf(7) }, a.EMPTY),
      peers: [0, 1].map((n) => a.peer(n)),
    }),
    expect: wait("WaitingForView"),
  },
  {
    name: "the volume was replaced by one with other transactions",
    facts: newcomer({ relation: { ...a.SAME, errant: `${a.uuidOf(7)}:1` } }),
    expect: wait("Diverged"),
  },
  {
    name: "databases without transactions",
    facts: newcomer({ local: offline({ ...a.EMPTY, userSchemas: 1 }) }),
    expect: wait("ForeignData"),
  },
  {
    name: "the creation of the group is not recorded yet",
    facts: newcomer({ cluster: intent(0) }),
    expect: wait("WaitingForPrimary"),
  },
  {
    name: "more instances than members",
    facts: newcomer({ cluster: a.cluster({ members: 2 }) }),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "joining needs the API server",
    facts: newcomer({ cluster: undefined }),
    expect: wait("ApiUnavailable"),
  },
  {
    name: "the group belongs to another cluster",
    facts: newcomer({
      peers: others({
        data: a.data({
          metadata: { clusters: [{ name: "x", groupName: a.GROUP }], instances: [] },
        }),
      }),
    }),
    expect: wait("ForeignData"),
  },
  {
    name: "the group has no primary at the moment",
    facts: newcomer({
      peers: others({
        member: a.member(1, { members: [a.row(1), a.row(0, { role: "SECONDARY" })] }),
        data: a.data({ metadata: a.metadata(0, 1) }),
      }),
    }),
    expect: wait("WaitingForPrimary"),
  },
  // creating
  {
    name: "no member has data: the first instance creates the group",
    facts: unborn(),
    expect: { type: "create-cluster", startOver: false },
  },
  {
    name: "no member has data, and the peers are not up yet",
    facts: unborn({ peers: [a.silent(1), a.silent(2)] }),
    expect: { type: "create-cluster", startOver: false },
  },
  {
    name: "no member has data: the peers wait for the first instance",
    facts: a.facts(1, { ...unborn(), self: a.facts(1).self }),
    expect: wait("WaitingForPrimary"),
  },
  {
    name: "claims not read yet",
    facts: unborn({ claims: undefined }),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "an older volume whose server is silent",
    facts: unborn({ claims: mayHold(1), peers: [a.silent(1), a.silent(2)] }),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "an older volume whose server has other data",
    facts: unborn({
      claims: mayHold(1),
      peers: [a.peer(1, { member: a.outside(1), data: FOREIGN }), a.silent(2)],
    }),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "an older volume whose server is empty",
    facts: unborn({ claims: mayHold(1) }),
    expect: { type: "create-cluster" },
  },
  {
    name: "foreign data on the local volume",
    facts: unborn({ local: a.up(a.outside(0), FOREIGN) }),
    expect: wait("ForeignData"),
  },
  {
    name: "a backup was restored to the local volume",
    facts: unborn({ local: a.up(a.outside(0), FOREIGN), restored: a.DATA }),
    expect: { type: "create-cluster", startOver: false },
  },
  {
    name: "a backup was restored to the local volume, and a client has written to it since",
    facts: unborn({ local: a.up(a.outside(0), FOREIGN), restored: `${a.uuidOf(9)}:1-9` }),
    expect: wait("ForeignData"),
  },
  {
    name: "a backup was restored to the local volume, and group creation was interrupted",
    facts: unborn({
      cluster: intent(0),
      local: a.up(alone(0), a.data({ metadata: undefined })),
      restored: `${a.uuidOf(9)}:1-9`,
    }),
    expect: { type: "create-cluster", startOver: true },
  },
  {
    name: "a peer's volume has foreign data before the group exists",
    facts: a.facts(1, {
      ...unborn(),
      self: a.facts(1).self,
      local: a.up(a.outside(1), FOREIGN),
    }),
    expect: wait("ForeignData"),
  },
  {
    name: "recreated over retained volumes: the first instance adopts the data",
    facts: unborn({ local: a.up(a.outside(0)) }),
    expect: { type: "record-bootstrap", groupName: a.GROUP },
  },
  {
    name: "recreated over retained volumes, and adopting them has just failed",
    facts: unborn({ local: a.up(a.outside(0)), history: failed({}, a.NOW + 1_000) }),
    expect: wait("ActionFailed"),
  },
  {
    name: "recreated over retained volumes: the peers wait for the adoption",
    facts: a.facts(1, { ...unborn(), self: a.facts(1).self, local: a.up(a.outside(1)) }),
    expect: wait("WaitingForPrimary"),
  },
  {
    name: "recreated with only a peer's volume retained",
    facts: unborn({
      claims: mayHold(1),
      peers: [a.peer(1, { member: a.outside(1) }), a.silent(2)],
    }),
    expect: { type: "record-bootstrap", groupName: a.GROUP },
  },
  {
    name: "recreated over volumes of two groups with the same name",
    facts: unborn({
      local: a.up(a.outside(0)),
      peers: [a.peer(1, {
        member: a.outside(1),
        data: a.data({
          metadata: {
            clusters: [{ name: "main", groupName: "other" }],
            instances: a.metadata(1).instances,
          },
        }),
      })],
    }),
    expect: wait("SplitBrain"),
  },
  {
    name: "without the API server, it is unknown whether a group exists",
    facts: unborn({ cluster: undefined }),
    expect: wait("ApiUnavailable"),
  },
  {
    name: "creation was announced but not started",
    facts: unborn({ cluster: intent(0) }),
    expect: { type: "create-cluster", startOver: false },
  },
  {
    name: "creation was interrupted: metadata exists, but the server is not in the group",
    facts: unborn({ cluster: intent(0), local: a.up(a.outside(0), a.data()) }),
    expect: { type: "create-cluster", startOver: true },
  },
  {
    name: "creation was interrupted before the metadata was written, and a retry has just failed",
    facts: unborn({
      cluster: intent(0),
      local: a.up(alone(0), a.data({ metadata: undefined })),
      history: failed({ "create-cluster": 1 }, a.NOW + 1_000),
    }),
    expect: { type: "wait", reason: "ActionFailed" },
  },
  {
    name: "creation was interrupted before the metadata was written",
    facts: unborn({ cluster: intent(0), local: a.up(alone(0), a.data({ metadata: undefined })) }),
    expect: { type: "create-cluster", startOver: true },
  },
  {
    name: "creation was announced by another server whose volume is gone",
    facts: unborn({ cluster: intent(8), uuidAtOwnAddress: a.uuidOf(0) }),
    expect: { type: "create-cluster", startOver: false },
  },
  {
    name: "creation was announced by another server, which may have replaced this one",
    facts: unborn({ cluster: intent(8), uuidAtOwnAddress: undefined }),
    expect: wait("WaitingForPeers"),
  },
  {
    name: "creation was announced by another server, and the local volume has data",
    facts: unborn({ cluster: intent(8), local: a.up(a.outside(0), a.data()) }),
    expect: wait("ForeignData"),
  },
  {
    name: "created, not recorded",
    facts: unborn({
      cluster: intent(0),
      local: a.up(alone(0), a.data({ metadata: a.metadata(0) })),
    }),
    expect: { type: "record-bootstrap", groupName: a.GROUP },
  },
  {
    name: "created, the Shell's mark of an unfinished creation is still there",
    facts: unborn({
      cluster: intent(0),
      local: a.up(alone(0), a.data({ metadata: a.metadata(0), creating: true })),
    }),
    expect: { type: "create-cluster", startOver: true },
  },
  {
    name: "creating failed a moment ago",
    facts: unborn({ history: failed({ "create-cluster": 1 }, a.NOW + 1) }),
    expect: wait("ActionFailed"),
  },
  {
    name:
      "ONLINE, elected primary, and not in the metadata: its add was interrupted by the election",
    facts: a.facts(2, {
      local: a.up(a.member(2, { members: ELECTED }), a.data({ metadata: a.metadata(0, 1) })),
      peers: [
        a.silent(0),
        a.peer(1, {
          member: a.member(1, { members: ELECTED }),
          data: a.data({ metadata: a.metadata(0, 1) }),
        }),
      ],
    }),
    expect: { type: "add-instance", via: a.addressOfOrdinal(1) },
  },
  {
    name: "elected before it was added to the metadata, and no reachable peer is in the group",
    facts: a.facts(2, {
      local: a.up(a.member(2, { members: ELECTED }), a.data({ metadata: a.metadata(0, 1) })),
      peers: [a.silent(0), a.peer(1, { member: a.outside(1) })],
    }),
    expect: wait("WaitingForPrimary"),
  },
  {
    name: "ONLINE, and the metadata lists its predecessor: a rejoin was interrupted",
    facts: a.facts(2, {
      local: a.up(
        a.member(2, { uuid: NEW, members: [a.row(0), a.row(1), a.row(2, { uuid: NEW })] }),
      ),
      uuidAtOwnAddress: NEW,
    }),
    expect: { type: "remove-instance", via: VIA },
  },
  {
    name: "ONLINE and not in the metadata, in a group whose creation is not recorded",
    facts: a.facts(1, {
      cluster: a.cluster({ bootstrap: {} }),
      local: a.up(a.member(1), a.data({ metadata: a.metadata(0) })),
      peers: [0, 2].map((n) => a.peer(n, { data: a.data({ metadata: a.metadata(0) }) })),
    }),
    expect: wait("WaitingForPrimary"),
  },
];
