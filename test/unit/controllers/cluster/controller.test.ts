// Which Clusters a watched object belongs to, the Cluster count metrics, and generated passwords.

import t from "tap";
import { CLUSTER_LABEL } from "../../../../src/api/labels.ts";
import { createLogger } from "../../../../src/base/log.ts";
import { MetricRegistry } from "../../../../src/base/metrics.ts";
import {
  type ClusterControllerOptions,
  ClusterCountMetrics,
  clusterWatches,
  createClusterController,
  owningClusterKeys,
} from "../../../../src/controllers/cluster/controller.ts";
import { Stores } from "../../../../src/runtime/stores.ts";
import { generatePassword } from "../../../../src/controllers/cluster/passwords.ts";
import { FakeClock, settle } from "../../base/fake-clock.ts";
import { Streams } from "../../runtime/fake-watches.ts";
import { aCluster, bootstrapped } from "./builders.ts";

const owner = (kind: string, apiVersion: string, controller = true) => ({
  ownerReferences: [{ apiVersion, kind, name: "owner", uid: "u", controller }],
});
const ours = "mysql.oracle.com/v1alpha1";

const rows: [string, object, string[]][] = [
  ["the label", { labels: { [CLUSTER_LABEL]: "main" } }, ["db/main"]],
  ["the controller", owner("Cluster", ours), ["db/owner"]],
  ["both, when they differ", { labels: { [CLUSTER_LABEL]: "main" }, ...owner("Cluster", ours) }, [
    "db/main",
    "db/owner",
  ]],
  ["an owner that is not the controller", owner("Cluster", ours, false), []],
  ["a Cluster of another API group", owner("Cluster", "example.com/v1"), []],
  ["neither", {}, []],
];

for (const [name, metadata, expected] of rows) {
  t.test(`owningClusterKeys() by ${name}`, async (t) => {
    const object = {
      apiVersion: "v1",
      kind: "X",
      metadata: { name: "x", namespace: "db", ...metadata },
    };
    t.strictSame(owningClusterKeys(object), expected);
  });
}

t.test("clusterWatches() watches no Secrets, and selects every kind but Cluster by label", async (t) => {
  for (const namespaces of [[], ["db", "other"]]) {
    for (const source of clusterWatches(namespaces)) {
      t.not(source.type.kind, "Secret");
      t.strictSame(source.namespaces, namespaces);
      t.equal(source.labelSelector, source.type.kind === "Cluster" ? undefined : CLUSTER_LABEL);
    }
  }
});

t.test("a Cluster that cannot be parsed is not reconciled, and this is logged", async (t) => {
  const streams = new Streams();
  const lines: string[] = [];
  const write = (line: string) => void lines.push(line);
  const clock = new FakeClock();
  const log = createLogger({ level: "warn", format: "text", write, clock });
  const metrics = new MetricRegistry();
  const client = streams.client(); // a reconcile would fail on it with another error
  const watched = clusterWatches([]);
  const stores = new Stores({ name: "cluster", client, watched, clock, log, metrics });
  const controller = createClusterController({
    ...{ client, stores, clock, log, metrics, workers: 1, startWhen: Promise.resolve() },
    ...{ counter: new ClusterCountMetrics(metrics, "op"), recorder: { emit() {} } },
    features: new Set(),
    availability: { isDisabled: false, onChange() {} },
    plan: { featureSteps: [] } as unknown as ClusterControllerOptions["plan"],
  });
  const stop = new AbortController();
  const ended = Promise.all([stores.run(stop.signal), controller.run(stop.signal)]);
  await settle();
  const [path = "", ...others] = streams.paths;
  for (const other of others) await streams.whole(other);
  await streams.whole(path);
  await streams.garble(path, "db/main");
  stop.abort();
  await ended;
  t.match(
    lines.join("\n"),
    /Cluster db\/main cannot be read \(malformed spec or status\): the operator does not reconcile/,
  );
});

t.test("ClusterCountMetrics uses the original operator's metric names", async (t) => {
  const metrics = new MetricRegistry();
  const counter = new ClusterCountMetrics(metrics, "op");
  const values = () =>
    Object.fromEntries(
      [...metrics.render().matchAll(/^mysql_operator_cluster_(\w+)\{podName="op"\} (\d+)$/gm)]
        .map(([, name, value]) => [name, Number(value)]),
    );
  t.strictSame(values(), { clusters: 0, clusters_created: 0, clusters_deleted: 0 });
  counter.seen(aCluster());
  counter.seen(aCluster({}, bootstrapped()));
  counter.seen(aCluster({}, bootstrapped()));
  t.strictSame(values(), { clusters: 1, clusters_created: 1, clusters_deleted: 0 });
  counter.gone("db/main");
  counter.gone("db/main");
  t.strictSame(values(), { clusters: 0, clusters_created: 1, clusters_deleted: 1 });
});

t.test("generatePassword() returns a long, unique password that needs no quoting", async (t) => {
  const drawn = Array.from({ length: 100 }, () => generatePassword());
  for (const password of drawn) t.match(password.reveal(), /^[A-Za-z0-9]{24}$/);
  t.equal(new Set(drawn.map((password) => password.reveal())).size, drawn.length);
  t.equal(JSON.stringify(drawn[0]), '"[redacted]"');
});
