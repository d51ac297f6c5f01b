// Several topologies in parallel: one, three and five members, multi-primary, two Clusters in one
// namespace, one of the same name in another, and a scale-up from one member to three without a
// restart.

import t, { type Test } from "tap";
import { safety } from "../safety.ts";
import type { Event } from "../../src/api/kinds.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import { EXPORTER_PORT } from "../../src/api/agent/pod-paths.ts";
import { read } from "./api.ts";
import {
  condition,
  type Database,
  getCluster,
  getPods,
  manifest,
  sql,
  waitUntilRight,
} from "./database.ts";
import { apply, kubectl, patchSpec } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { SERVICE_MONITORS } from "./service-monitors.ts";
import { isExternal } from "./testbed.ts";
import { waitFor } from "./wait.ts";
import { everyRowIsEverywhere, startWriter } from "./writer.ts";

const EXPORTER = isExternal ? "prom/mysqld-exporter:v0.18.0" : "localhost/mysqld-exporter:0.18.0";
const RIGHT_MS = 300_000;
/** A user that the images do not know, as OpenShift chooses them. */
const ANYBODY = { runAsUser: 1000660000, runAsGroup: 1000660000, fsGroup: 1000660000 };

t.test("Clusters of different topologies run side by side, within and across namespaces", async (t) => {
  const [first, second] = [
    await restrictedNamespace(t, "shapes-a"),
    await restrictedNamespace(t, "shapes-b"),
  ];
  const one: Database = { namespace: first, name: "main" };
  const other: Database = { namespace: first, name: "other" };
  const five: Database = { namespace: second, name: "main" };
  await apply(SERVICE_MONITORS);
  const metrics = { exporterImage: EXPORTER, serviceMonitor: true };
  await apply(
    manifest(one, { members: 1 }),
    manifest(other, { members: 1, metrics, securityContext: ANYBODY }),
    manifest(five, { members: 5, multiMaster: true }),
  );
  await Promise.all([
    waitUntilRight(one, 1, RIGHT_MS),
    waitUntilRight(other, 1, RIGHT_MS),
    waitUntilRight(five, 5, RIGHT_MS),
  ]);
  const objects = await Promise.all([one, other, five].map(getCluster));
  const groups = new Set(objects.map(({ status }) => status?.bootstrap?.groupName));
  // Guarantee: separate-groups
  t.equal(groups.size, 3, safety("each Cluster is a group of its own"));
  for (const object of objects) t.equal(condition(object, "Available")?.status, "True");
  t.strictSame(objects.map(({ status }) => status?.onlineMembers), [1, 1, 5]);
  for (const namespace of [first, second]) {
    const { items } = await read<{ items: Event[] }>(`/api/v1/namespaces/${namespace}/events`);
    const told = items.filter(({ reason }) => reason === "Degraded" || reason === "Recovered");
    t.strictSame(
      told.map(({ message }) => message),
      [],
      "a new Cluster emits no Degraded or Recovered Event",
    );
  }
  await isMeasured(t, other);
  await growsWithoutRestart(t, one);
  await writesEverywhere(t, five);
});

/** By an exporter beside its server, which Prometheus would ask. */
async function isMeasured(t: Test, { namespace, name }: Database): Promise<void> {
  const path = `/api/v1/namespaces/${namespace}/pods/${name}-0:${EXPORTER_PORT}/proxy/metrics`;
  await waitFor("the server is up for its exporter", 30_000, async () => {
    const lines = (await kubectl(["get", "--raw", path])).split("\n");
    const threads = lines.find((line) => line.startsWith("mysql_global_status_threads_running "));
    return lines.includes("mysql_up 1") && threads !== undefined || lines.length.toString();
  });
  t.pass("the exporter serves the server's metrics");
  const monitors = async () => {
    const all = `/apis/monitoring.coreos.com/v1/namespaces/${namespace}/servicemonitors`;
    return (await read<{ items: KubeObject[] }>(all)).items.map(({ metadata }) => metadata.name);
  };
  t.strictSame(await monitors(), [`${name}-members`]);
  await patchSpec({ namespace, name }, { metrics: { serviceMonitor: false } });
  await waitFor("no ServiceMonitor", 30_000, async () => {
    return (await monitors()).length === 0 || "it is there";
  });
}

/** From one member to three: the first one's server and its data stay as they were. */
async function growsWithoutRestart(t: Test, database: Database): Promise<void> {
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 1 });
  const started =
    "SELECT variable_value FROM performance_schema.global_status WHERE variable_name='Uptime'";
  const before = Number((await sql(database, "main-0", started))[0]);
  const [pod] = await getPods(database);
  await kubectl(["-n", database.namespace, "scale", "mysqlcluster/main", "--replicas=3"]);
  await waitUntilRight(database, 3, RIGHT_MS);
  // Guarantee: scale-up
  t.ok(
    Number((await sql(database, "main-0", started))[0]) > before,
    "the first server was never restarted",
  );
  t.equal(
    (await getPods(database)).find(({ metadata }) => metadata.name === "main-0")?.metadata.uid,
    pod?.metadata.uid,
  );
  await everyRowIsEverywhere(t, database, await writer.stop());
}

/** Each member of a Cluster with several primaries is one. */
async function writesEverywhere(t: Test, database: Database): Promise<void> {
  const pods = await getPods(database);
  const hosts = pods.map(({ metadata }) => `${metadata.name}.${database.name}`);
  const writer = await startWriter(t, database, { hosts, clients: hosts.length });
  await waitFor("rows from each client", 60_000, async () => {
    const { acknowledged } = await writer.report();
    const clients = new Set(acknowledged.map(([from]) => Math.floor(from / 1e9)));
    return clients.size === hosts.length || `clients ${[...clients].join()} got rows in`;
  });
  // Guarantee: multi-primary
  t.equal(hosts.length, 5, "five primaries take writes at once");
  await everyRowIsEverywhere(t, database, await writer.stop());
}
