import t from "tap";
import { clusters } from "../../../../src/api/group.ts";
import { MetricRegistry } from "../../../../src/base/metrics.ts";
import { registerConditionMetrics } from "../../../../src/controllers/cluster/metrics.ts";

t.test("condition and warning metrics show the state at the time of the scrape", (t) => {
  const metrics = new MetricRegistry();
  let stored: object[] = [];
  const stores = {
    of: (type: unknown) => {
      t.equal(type, clusters);
      return { list: () => stored };
    },
  };
  registerConditionMetrics(metrics, stores as never);
  const seen = () => metrics.render().split("\n").filter((line) => line && !line.startsWith("#"));
  const cluster = (name: string, status: string, reason: string) => ({
    metadata: { namespace: "db", name },
    status: { conditions: [{ type: "Available", status, reason }] },
  });
  stored = [cluster("a", "True", "Available"), cluster("b", "False", "NoPrimary"), {
    metadata: { namespace: "db", name: "new" },
  }];
  const line = (cluster: string, reason: string, value: number) =>
    `mysql_operator_cluster_condition{namespace="db",cluster="${cluster}",type="Available",reason="${reason}"} ${value}`;
  t.strictSame(seen(), [line("a", "Available", 1), line("b", "NoPrimary", 0)]);
  stored = [cluster("a", "False", "NoQuorum")];
  t.strictSame(
    seen(),
    [line("a", "NoQuorum", 0)],
    "earlier reasons and deleted Clusters are not shown",
  );
  const warnings = [
    { reason: "OutOfMemory", message: "a-0" },
    { reason: "OutOfMemory", message: "a-1" },
  ];
  stored = [{ metadata: { namespace: "db", name: "a" }, status: { warnings } }];
  t.strictSame(seen(), [
    'mysql_operator_cluster_warning{namespace="db",cluster="a",reason="OutOfMemory"} 1',
  ]);
  stored = [{ metadata: { namespace: "db", name: "a" }, status: { disabledFeatures: ["dumps"] } }];
  t.strictSame(seen(), [
    'mysql_operator_cluster_feature_disabled{namespace="db",cluster="a",feature="dumps"} 1',
  ]);
  t.end();
});
