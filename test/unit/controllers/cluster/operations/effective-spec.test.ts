// What of a running Cluster stays although the operator would now make it otherwise.

import t from "tap";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import type { KubeObject } from "../../../../../src/kube/object.ts";
import { aCluster, aReport, aSnapshot, bootstrapped, liveObjects, OPTIONS } from "../builders.ts";

const running = aCluster({}, bootstrapped());

t.test("a Cluster keeps the DNS domain in which its members know each other", async (t) => {
  const settings = { ...OPTIONS.settings, clusterDomain: "corp.example" };
  const planOf = (live: KubeObject[]) =>
    planCluster(aSnapshot({ cluster: running, live }), { ...OPTIONS, settings });
  t.same(planOf(liveObjects(running)).actions, []);
  t.match(
    JSON.stringify(planOf([]).effective?.statefulSet),
    /"CLUSTER_DOMAIN","value":"corp.example"/,
  );
});

t.test("a version that does not open the members' data is refused", async (t) => {
  const live = liveObjects(aCluster({ version: "9.7.4" }, bootstrapped()));
  const cluster = aCluster({ version: "8.4.7" }, bootstrapped());
  const { actions, effective } = planCluster(aSnapshot({ cluster, live }), OPTIONS);
  t.same(actions, []);
  t.match(effective?.refusals, [
    /^spec\.version 8\.4\.7: the members run 9\.7\.4: MySQL 8\.4 cannot open data of 9\.7\. The members keep .*:9\.7\.4; set spec\.version back to 9\.7\.4$/,
  ]);
  // Nobody has opened it with the next one yet.
  const reports = new Map([["main-0", aReport({ serverVersion: "8.4.7" })]]);
  const back = planCluster(aSnapshot({ cluster, live, reports }), OPTIONS);
  t.same(back.effective?.refusals, []);
  t.match(back.actions, [{ object: { kind: "ConfigMap" } }, { object: { kind: "StatefulSet" } }]);
});
