// spec.metrics: an exporter beside every server, its credentials, and the ServiceMonitor.

import t from "tap";
import type { Secret, Service, StatefulSet } from "../../../../../src/api/kinds.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { aCluster, aSnapshot, bootstrapped, liveObjects, OPTIONS } from "../builders.ts";

const METRICS = { metrics: { exporterImage: "example.com/exporter:1" } };
const MONITORED = { metrics: { ...METRICS.metrics, serviceMonitor: true } };

const writes = (...[snapshot]: Parameters<typeof aSnapshot>) =>
  planCluster(aSnapshot(snapshot), OPTIONS).actions;
const idsOf = (actions: ReturnType<typeof writes>) =>
  actions.map(({ type, object }) => `${type} ${object.kind} ${object.metadata.name}`);

t.test("a Cluster whose group exists gets an exporter", async (t) => {
  const cluster = aCluster(METRICS, bootstrapped());
  const actions = writes({ cluster, live: liveObjects(aCluster({}, bootstrapped())) });
  t.strictSame(idsOf(actions), [
    "create Secret main-exporter",
    "apply Service main",
    "apply StatefulSet main",
  ]);
  const [secret, service, statefulSet] = actions.map(({ object }) => object) as [
    Secret,
    Service,
    StatefulSet,
  ];
  const { password = "", "my.cnf": file = "" } = secret.stringData ?? {};
  t.match(password, /[a-z].*[A-Z].*\d.*-/, "the password meets a strict password policy");
  t.ok(file.split("\n").includes(`password=${password}`));
  t.ok(file.split("\n").includes("tls=preferred"), "for a server with require_secure_transport");
  t.match(service.spec.ports?.map(({ name }) => name), ["mysql", "exporter"]);
  const { containers, initContainers = [] } = statefulSet.spec.template.spec;
  t.strictSame(containers.map(({ name }) => name), ["mysql", "exporter"]);
  const isMounted = ({ volumeMounts = [] }: (typeof containers)[number]) =>
    volumeMounts.some(({ name }) => name === "exporter-login");
  t.strictSame(
    [...initContainers, ...containers].filter(isMounted).map(({ name }) => name),
    ["agent", "exporter"],
    "no other container mounts its credentials",
  );
  const names = containers[1]?.volumeMounts?.map(({ name }) => name);
  t.strictSame(names, ["exporter-login"], "it mounts no other credentials");
});

t.test("a ServiceMonitor is added without a restart, and deleted before the exporter is removed", async (t) => {
  const live = liveObjects(aCluster(METRICS));
  const told = writes({ cluster: aCluster(MONITORED), live });
  t.strictSame(idsOf(told), ["apply ServiceMonitor main-members"], "no member is restarted for it");
  t.match(told[0]?.remedy, /Prometheus Operator/);
  const monitored = liveObjects(aCluster(MONITORED));
  t.strictSame(writes({ cluster: aCluster(MONITORED), live: monitored }), []);
  t.strictSame(idsOf(writes({ cluster: aCluster(METRICS), live: monitored })), [
    "delete ServiceMonitor main-members",
  ]);
  t.strictSame(idsOf(writes({ cluster: aCluster(), live: monitored })), [
    "apply Service main",
    "delete ServiceMonitor main-members",
    "apply StatefulSet main",
  ]);
});

t.test("the exporter gets metrics.resources", async (t) => {
  const resources = { limits: { memory: "77Mi" } };
  const live = liveObjects(aCluster({ metrics: { ...METRICS.metrics, resources } }));
  t.match(live.find(({ kind }) => kind === "StatefulSet"), {
    spec: { template: { spec: { containers: [{}, { resources }] } } },
  });
});
