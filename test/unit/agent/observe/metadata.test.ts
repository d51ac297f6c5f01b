import t from "tap";
import { restrictSessionsToMembers } from "../../../../src/agent/observe/confine.ts";
import { describeMetadataDamage } from "../../../../src/agent/observe/metadata.ts";
import type { DataFacts, MemberFacts } from "../../../../src/mysql/queries.ts";
import type { Session, SessionOptions } from "../../../../src/mysql/session.ts";
import {
  cluster,
  data,
  hostOf,
  identity,
  member,
  metadata,
  outside,
  UNBORN,
  up,
} from "../builders.ts";

const DROPPED = { metadata: undefined };
const OTHER = { metadata: { ...metadata(0), clusters: [{ name: "main", groupName: "other" }] } };
const STRANGER = { uuid: "x", address: "main-0.main.test.svc.cluster.local:3306", label: "" };

const CASES: readonly [title: string, MemberFacts, Partial<DataFacts>, says?: RegExp][] = [
  ["intact", member(0), {}],
  ["lacks a member that is being added", member(2), { metadata: metadata(0, 1) }],
  ["dropped", member(1), DROPPED, /was dropped/],
  ["emptied", member(0), { metadata: { clusters: [], instances: [] } }, /or emptied/],
  ["of another Cluster of the same name", member(0), OTHER, /was overwritten/],
  [
    "names an outside server",
    member(0),
    { metadata: { ...metadata(), instances: [STRANGER] } },
    /names main-0\.main\.test/,
  ],
  ["dropped, after a restart", outside(0), DROPPED, /was dropped/],
  ["overwritten, after a restart", outside(0), OTHER, /was overwritten/],
  ["not received yet", outside(1, "RECOVERING"), DROPPED],
  ["not received before a join was interrupted", outside(1), { ...DROPPED, userSchemas: 0 }],
  ["dropped by a clone that then failed", outside(1), { ...DROPPED, executed: "" }],
  ["the volume of another group", outside(1), { ...OTHER, groupName: "other" }],
];

t.test("describeMetadataDamage() recognises dropped, emptied and overwritten metadata", async (t) => {
  for (const [title, server, changes, says] of CASES) {
    const found = describeMetadataDamage(
      { cluster: cluster(), local: up(server) },
      data(changes),
      identity(0),
    );
    if (says === undefined) t.equal(found, undefined, title);
    else t.match(found, says, title);
  }
  const creating = { cluster: UNBORN, local: up(member(0)) };
  t.equal(
    describeMetadataDamage(creating, data(DROPPED), identity(0)),
    undefined,
    "the group is being created",
  );
});

t.test("sessions are opened only inside the Cluster", async (t) => {
  const opened: string[] = [];
  const open = restrictSessionsToMembers(({ server }) => {
    opened.push(server.host);
    return Promise.resolve({} as Session);
  }, identity(0));
  const to = (host: string, port = 3306) => open({ server: { host, port } } as SessionOptions);
  await to("127.0.0.1");
  await to(hostOf(8));
  await t.rejects(to("main-0.main.test.svc.cluster.local"), /not a member of this Cluster/);
  await t.rejects(to(hostOf(1), 3307), /not a member of this Cluster/);
  t.strictSame(opened, ["127.0.0.1", hostOf(8)]);
});
