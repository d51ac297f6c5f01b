// The warning that one zone or node holds too many members.

import t from "tap";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import {
  deriveClusterStatus,
  type OperatorOwnedStatus,
} from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  OPTIONS,
} from "../builders.ts";
import { eventsBetween, verdict } from "./builders.ts";

const ZONES = new Map(["a1", "a2", "a3", "b1", "b2", "c1"].map((node) => [node, node.charAt(0)]));

/** `nodes` has each member's node, or "-" for a Pod that is not scheduled. */
function statusOn(nodes: string, before?: OperatorOwnedStatus): OperatorOwnedStatus {
  const names = nodes.split(" ");
  const cluster = aCluster({ ...DATA_VOLUME, members: names.length }, bootstrapped(before));
  const pods = names.map((nodeName, ordinal) => ({
    ...anOnlinePod(ordinal, names.length),
    spec: { containers: [], ...(nodeName !== "-" && { nodeName }) },
  }));
  const snapshot = aSnapshot({ cluster, live: liveObjects(cluster), pods, zones: ZONES });
  return deriveClusterStatus({ snapshot, plan: planCluster(snapshot, OPTIONS), now: NOW });
}

t.test("a zone or node whose failure costs the quorum is a warning", async (t) => {
  const rows: [name: string, nodes: string, shared: string[]][] = [
    ["three zones", "a1 b1 c1", []],
    ["two zones", "a1 b1 a2", ["main-0, main-2 share the zone a"]],
    ["one node", "a1 a1 b1", [
      "main-0, main-1 share the node a1",
      "main-0, main-1 share the zone a",
    ]],
    ["unknown zones", "x y z", []],
    ["one node in an unknown zone", "x x x", ["main-0, main-1, main-2 share the node x"]],
    ["two of five", "a1 a2 b1 b2 c1", []],
    ["two of four", "a1 a2 b1 c1", ["main-0, main-1 share the zone a"]],
    ["one member", "a1", []],
    ["two members", "a1 a1", []],
    ["a member has no node yet", "a1 a1 -", []],
  ];
  for (const [name, nodes, shared] of rows) {
    const found = (statusOn(nodes).warnings ?? []).filter(({ reason }) =>
      reason === "MembersNotSpread"
    );
    t.strictSame(found.map(({ message }) => message.split(", so ")[0]), shared, name);
  }
});

t.test("the Cluster stays Ready, and the warning outlasts a restart with one Event", async (t) => {
  const shared = statusOn("a1 a2 b1");
  t.equal(verdict(shared, "Ready"), "True AllMembersOnline");
  t.equal(verdict(shared, "Degraded"), "False MembersNotSpread");
  t.match(eventsBetween(statusOn("a1 a2 -"), shared), [
    /^Warning MembersNotSpread: .*topologySpread/,
  ]);
  t.strictSame(statusOn("a1 - b1", shared).warnings, shared.warnings);
});
