// Which changes of a Cluster matter to its plan. That it compares all that a plan reads is asserted in plan.test.ts.

import t from "tap";
import type { Cluster } from "../../../../src/api/cluster/cluster.ts";
import { isSameToPlan } from "../../../../src/controllers/cluster/plan.ts";
import { aCluster, bootstrapped } from "./builders.ts";

const cluster = aCluster({}, bootstrapped({ onlineMembers: 3 }));
const metadata = (more: object) => ({ metadata: { ...cluster.metadata, ...more } });

const recovery = { plan: "p", instance: "main-0", at: "2026-01-01T00:00:00Z" };

const ROWS: [string, Partial<Cluster>, boolean][] = [
  ["our own status", { status: { ...cluster.status, onlineMembers: 2 } }, true],
  ["a new version of the object", metadata({ resourceVersion: "9", managedFields: [] }), true],
  ["another spec", { spec: { members: 5 } }, false],
  ["an annotation, as approvals are", metadata({ annotations: { a: "1" } }), false],
  ["a deletion", metadata({ deletionTimestamp: "2026-01-01T00:00:00Z" }), false],
  ["what an agent wrote", { status: { ...cluster.status, recovery } }, false],
];

for (const [name, change, same] of ROWS) {
  t.test(`isSameToPlan() with ${name}`, async (t) => {
    t.equal(isSameToPlan(cluster, { ...cluster, ...change }), same);
  });
}
