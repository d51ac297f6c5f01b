// Which work is skipped for a Cluster whose last plan had no writes.

import t from "tap";
import { planCluster } from "../../../../src/controllers/cluster/plan.ts";
import { SettledClusters } from "../../../../src/controllers/cluster/settled.ts";
import { aCluster, aSnapshot, bootstrapped, liveObjects, OPTIONS } from "./builders.ts";

const cluster = aCluster({}, bootstrapped());
const live = liveObjects(cluster);
const plan = planCluster(aSnapshot({ cluster, live }), OPTIONS);

t.test("objects are compared again after any change to them or their inputs", async (t) => {
  const edited = (version: object) =>
    live.map((one) =>
      one.kind === "Role" ? { ...one, rules: [], metadata: { ...one.metadata, ...version } } : one
    );
  const rows: [string, object, boolean][] = [
    ["the same versions", {}, false],
    ["another status", { cluster: aCluster({}, bootstrapped({ onlineMembers: 2 })) }, false],
    ["an object", { live: edited({ resourceVersion: "99" }) }, true],
    ["a deleted object", { live: edited({}).filter(({ kind }) => kind !== "Lease") }, true],
    ["the spec", { cluster: aCluster({ priorityClassName: "high" }, bootstrapped()) }, true],
    ["the bootstrap record", { cluster: aCluster() }, true],
  ];
  for (const [name, change, isCompared] of rows) {
    const snapshot = {
      ...aSnapshot({ cluster, live: edited({}), ...change }),
      settledInputs: plan.effective?.renderInputs,
    };
    t.equal(
      planCluster(snapshot, OPTIONS).actions.some(({ object }) => object.kind === "Role"),
      isCompared,
      name,
    );
  }
});

t.test("only the operator's own write of a report's details is ignored, and only once", async (t) => {
  const stored = { conditions: [{ type: "Ready", status: "True" }] };
  const status = { ...stored, instances: [{ restarts: 1 }] };
  const ignores = ({ after = {}, written = status as object, actions = [] as object[] }) => {
    const settled = new SettledClusters();
    settled.note(cluster, { ...plan, actions } as never, written as never);
    const change = {
      key: "db/main",
      before: { ...cluster, status: stored },
      after: { ...cluster, status: written, ...after },
    };
    return [1, 2].filter(() => settled.takeOwnWrite(change as never)).length;
  };
  t.equal(ignores({}), 1);
  for (
    const given of [
      { actions: [{}] },
      { written: { ...status, trial: {} } },
      { after: { spec: { members: 9 } } },
      { after: { metadata: { ...cluster.metadata, annotations: { a: "b" } } } },
      { after: { status: { ...status, bootstrap: {} } } },
      { after: { status: { ...status, instances: [] } } },
    ]
  ) t.equal(ignores(given), 0, JSON.stringify(given));
});

t.test("a refusal outlasts reconciles that write nothing", async (t) => {
  const volumeClaimTemplate = {
    metadata: { labels: { team: "a" } },
    spec: { resources: { requests: { storage: "10Gi" } } },
  };
  const changed = aCluster({ volumeClaimTemplate }, bootstrapped());
  const settled = new SettledClusters();
  for (const _ of [1, 2]) {
    const snapshot = {
      ...aSnapshot({ cluster: changed, live }),
      settledInputs: settled.renderInputsOf(changed),
    };
    const refused = planCluster(snapshot, OPTIONS);
    t.match(refused.effective?.refusals, [
      /only the size and the classes of the data volumes can change/,
    ]);
    settled.note(changed, { ...refused, actions: [] }, undefined);
  }
});
