// The metrics of the last comparison of the data.

import t from "tap";
import { MetricRegistry } from "../../../../src/base/metrics.ts";
import { registerDataMetrics } from "../../../../src/controllers/cluster/data-metrics.ts";
import type { Stores } from "../../../../src/runtime/stores.ts";
import { aCluster } from "./builders.ts";

t.test("the gauges follow the status, and are absent before the first comparison", async (t) => {
  const differing = [{ name: "main-2", since: "1970-01-01T00:02:00Z" }];
  const verification = { state: "Running", differing, equalAt: "1970-01-01T00:01:00Z" };
  let cluster = aCluster({}, { verification });
  const metrics = new MetricRegistry();
  const stores = { of: () => ({ list: () => [cluster] }) } as unknown as Stores;
  registerDataMetrics(metrics, stores);
  t.match(metrics.render(), /^mysql_operator_cluster_differing_servers\{.*"main".*\} 1$/m);
  t.match(metrics.render(), /^mysql_operator_cluster_data_equal_seconds\{.*\} 60$/m);
  cluster = aCluster();
  t.notMatch(metrics.render(), /^mysql/m);
});
