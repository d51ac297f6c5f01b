// What a running Cluster keeps although its spec or the operator's settings now differ.

import t from "tap";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import type { KubeObject } from "../../../../../src/kube/object.ts";
import { aCluster, aReport, aSnapshot, bootstrapped, liveObjects, OPTIONS } from "../builders.ts";

const running = aCluster({}, bootstrapped());

t.test("a running Cluster keeps its DNS domain when the operator's domain changes", async (t) => {
  const settings = { ...OPTIONS.settings, clusterDomain: "corp.example" };
  const planOf = (live: KubeObject[]) =>
    planCluster(aSnapshot({ cluster: running, live }), { ...OPTIONS, settings });
  t.same(planOf(liveObjects(running)).actions, []);
  t.match(
    JSON.stringify(planOf([]).effective?.statefulSet),
    /"CLUSTER_DOMAIN","value":"corp.example"/,
  );
});

t.test("a version that cannot open the members' data is refused", async (t) => {
  const live = liveObjects(aCluster({ version: "9.7.4" }, bootstrapped()));
  const cluster = aCluster({ version: "8.4.7" }, bootstrapped());
  const { actions, effective } = planCluster(aSnapshot({ cluster, live }), OPTIONS);
  t.same(actions, []);
  t.match(effective?.refusals, [
    /^spec\.version 8\.4\.7: the members run 9\.7\.4: MySQL 8\.4 cannot open data of 9\.7\. The members keep .*:9\.7\.4; set spec\.version back to 9\.7\.4$/,
  ]);
  // No member has run the newer version yet.
  const reports = new Map([["main-0", aReport({ serverVersion: "8.4.7" })]]);
  const back = planCluster(aSnapshot({ cluster, live, reports }), OPTIONS);
  t.same(back.effective?.refusals, []);
  t.match(back.actions, [{ object: { kind: "ConfigMap" } }, { object: { kind: "StatefulSet" } }]);
});
