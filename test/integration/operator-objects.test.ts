// The operator against the real API server: the objects of a new Cluster, and that nothing is written when
// nothing has changed, for the smallest and the largest spec.

import { isDeepStrictEqual } from "node:util";
import t from "tap";
import {
  type ClusterSpec,
  type ClusterSpecInput,
  parseClusterSpec,
} from "../../src/api/cluster/cluster.ts";
import { clusters } from "../../src/api/group.ts";
import { requiredOwnedObjects } from "../../src/controllers/cluster/model/owned-objects.ts";
import { isControlledBy } from "../../src/api/owner.ts";
import { configMaps, pods, secrets, serviceMonitors, statefulSets } from "../../src/api/kinds.ts";
import { events, services } from "../../src/api/kinds.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import type { ResourceType } from "../../src/kube/resource.ts";
import { SERVICE_MONITORS } from "../e2e/service-monitors.ts";
import { EVERYTHING } from "../unit/controllers/cluster/builders.ts";
import { apply, LIMIT, waitFor, World } from "./operator-world.ts";
import { twoPasses } from "./reconciles.ts";

const SECONDS = 60_000;

// Guarantee: no-idle-writes
t.test("a Cluster's objects", async (t) => {
  const world = await World.start(t);
  const specs: [string, ClusterSpecInput][] = [["smallest", {}], ["largest", EVERYTHING]];
  for (const [namespace, input] of specs) {
    await t.test(`the ${namespace} spec's objects are created once and never rewritten`, async (t) => {
      await world.namespace(namespace);
      await createReferences(world, namespace);
      const spec = parse(input);
      const operator = world.operator(t, [`--namespace=${namespace}`]);
      const cluster = await world.create(namespace, input);
      await world.untilCondition(namespace, "Ready", "False Creating");
      for (const { type, name } of requiredOwnedObjects("main", spec)) {
        const object = await world.client.of(type).get({ namespace, name }, LIMIT);
        t.ok(object && isControlledBy(object, cluster), `${type.kind} ${name} is the Cluster's`);
      }
      if (input !== EVERYTHING) {
        // The largest one names a PriorityClass that is not there.
        await waitFor("three Pods", SECONDS, async () => {
          const { length } = await world.list(pods, namespace);
          return length === 3 || `${length} Pods`;
        });
      }
      await operator.stop();
      const changed = operator.lines.filter(({ msg }) =>
        msg === "the applied object was modified by admission or another writer"
      );
      t.strictSame(changed, [], "what was applied is what is there");
      const versions = await resourceVersions(world, namespace, spec);
      const again = world.operator(t, [`--namespace=${namespace}`]);
      await twoPasses(world, namespace, again);
      t.strictSame(again.lines.filter(({ msg }) => msg === "applied"), [], "nothing is applied");
      t.strictSame(await resourceVersions(world, namespace, spec), versions, "nothing was written");
      await again.stop();
      const told = (await world.list(events, namespace)).filter(({ reason }) =>
        reason === "Synced"
      );
      t.strictSame(told.map(({ count }) => count), [1], "one Synced Event");
    });
  }

  await t.test("a missing ServiceMonitor CRD is reported, and the object follows the spec once it exists", async (t) => {
    const namespace = await world.namespace("monitored");
    const monitor = () =>
      world.client.of(serviceMonitors).get({ namespace, name: "main-members" }, LIMIT);
    const set = (metrics: object | null) =>
      world.client.of(clusters).patch(
        { namespace, name: "main" },
        { body: { spec: { metrics } } },
        LIMIT,
      );
    world.operator(t, [`--namespace=${namespace}`]);
    const metrics = { exporterImage: "example.com/exporter:1", serviceMonitor: true };
    await world.create(namespace, { members: 1, metrics });
    const { message } = await world.untilCondition(namespace, "Ready", "False ReconcileFailed");
    t.match(message, /ServiceMonitor monitored\/main-members: 404 .*; .*install it, or remove/);
    await waitFor("a Pod all the same", SECONDS, async () => {
      return (await world.list(pods, namespace)).length === 1 || "none";
    });
    await apply(world.client, SERVICE_MONITORS);
    await waitFor("the ServiceMonitor", SECONDS, async () => {
      return await monitor() !== undefined || "none";
    });
    await world.untilCondition(namespace, "Ready", "False Creating");
    await set(null);
    await waitFor("no ServiceMonitor", SECONDS, async () => {
      return await monitor() === undefined || "it is there";
    });
    await waitFor("no exporter", SECONDS, async () => {
      const [{ spec } = {}] = await world.list(statefulSets, namespace);
      return spec?.template.spec.containers.length === 1 || "it is there";
    });
  });

  await t.test("an edited node selector or label is corrected, and a foreign label stays", async (t) => {
    const ref = { namespace: await world.namespace("edited"), name: "main" };
    world.operator(t, ["--namespace=edited"]);
    await world.create(ref.namespace, { members: 1 });
    await world.untilCondition(ref.namespace, "Ready", "False Creating");
    const sets = world.client.of(statefulSets);
    const right = (await sets.get(ref, LIMIT))?.metadata.labels;
    const wrong = Object.fromEntries(Object.keys(right ?? {}).map((key) => [key, "other"]));
    const edits = [
      { spec: { template: { spec: { nodeSelector: { pool: "other" } } } } },
      { metadata: { labels: { ...wrong, team: "a" } } },
    ];
    for (const body of edits) {
      await sets.patch(ref, { body }, LIMIT);
      await waitFor("the corrected StatefulSet", SECONDS, async () => {
        const set = await sets.get(ref, LIMIT);
        const found = JSON.stringify([set?.metadata.labels, set?.spec.template.spec.nodeSelector]);
        return !found.includes('"other"') || found;
      });
    }
    t.strictSame((await sets.get(ref, LIMIT))?.metadata.labels, { ...right, team: "a" });
  });

  await t.test("an edited port or traffic policy is corrected, and a foreign port stays", async (t) => {
    const namespace = await world.namespace("ports");
    world.operator(t, ["--namespace=ports"]);
    await world.create(namespace, { members: 1, services: { replicas: { type: "NodePort" } } });
    await world.untilCondition(namespace, "Ready", "False Creating");
    const set = (path: string, value: unknown) => ({ op: "add", path, value });
    const corrects = async (type: ResourceType<KubeObject>, name: string, ...body: object[]) => {
      const [objects, ref] = [world.client.of(type), { namespace, name }];
      const read = async () => (await objects.get(ref, LIMIT) as { spec?: object }).spec;
      const right = await read();
      await objects.patch(ref, { body, contentType: "json" }, LIMIT);
      await waitFor(`${name} without ${JSON.stringify(body)}`, SECONDS, async () => {
        const found = await read();
        return isDeepStrictEqual(found, right) || JSON.stringify(found);
      });
    };
    const podUids = async () =>
      (await world.list(pods, namespace)).map(({ metadata }) => metadata.uid);
    await waitFor("the Pod", SECONDS, async () => (await podUids()).length === 1 || "none");
    const before = await podUids();
    await corrects(services, "main-primary", set("/spec/ports", [{ port: 3307 }]));
    const body = [set("/spec/ports/-", { name: "admin", port: 33062 })];
    for (const name of ["main", "main-primary", "main-replicas", "main-readable"]) {
      await corrects(services, name, set("/spec/ports/0/port", 3307));
      const ref = { namespace, name };
      await world.client.of(services).patch(ref, { body, contentType: "json" }, LIMIT);
      await corrects(services, name, set("/spec/ports/0/protocol", "UDP"));
    }
    for (const name of ["main-primary", "main-replicas", "main-readable"]) {
      await corrects(services, name, set("/spec/internalTrafficPolicy", "Local"));
    }
    for (const list of ["containers", "initContainers"] as const) {
      const [{ spec } = {}] = await world.list(statefulSets, namespace);
      const index = spec?.template.spec[list]?.findIndex(({ ports }) => ports !== undefined);
      const path = `/spec/template/spec/${list}/${index}/ports/0/containerPort`;
      await corrects(statefulSets, "main", set(path, 3307));
    }
    await world.untilCondition(namespace, "Ready", "False Creating");
    t.strictSame(await podUids(), before, "no Pod is replaced");
  });

  await t.test("only Clusters in watched namespaces are reconciled", async (t) => {
    for (const namespace of ["watched-a", "watched-b", "unwatched"]) {
      await world.namespace(namespace);
      await world.create(namespace, { members: 1 });
    }
    world.operator(t, ["--watch-namespaces=watched-a,watched-b"]);
    await world.untilCondition("watched-a", "Ready", "False Creating");
    await world.untilCondition("watched-b", "Ready", "False Creating");
    t.equal((await world.cluster("unwatched")).status?.conditions, undefined);
  });
});

function parse(input: ClusterSpecInput): ClusterSpec {
  const parsed = parseClusterSpec(input);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues));
  return parsed.spec;
}

/** What EVERYTHING names. */
async function createReferences(world: World, namespace: string): Promise<void> {
  const metadata = (name: string) => ({ name, namespace });
  const secret = (name: string, stringData: Record<string, string>) =>
    world.client.of(secrets).create(
      { apiVersion: "v1", kind: "Secret", metadata: metadata(name), stringData },
      LIMIT,
    );
  await secret("given-root", { password: "x" });
  await secret("given-tls", { "ca.crt": "x", "tls.crt": "x", "tls.key": "x" });
  const config = { apiVersion: "v1", kind: "ConfigMap", metadata: metadata("given-config") };
  await world.client.of(configMaps).create({ ...config, data: { "my.cnf": "" } }, LIMIT);
}

async function resourceVersions(
  world: World,
  namespace: string,
  spec: ClusterSpec,
): Promise<string[]> {
  return await Promise.all(
    requiredOwnedObjects("main", spec).map(async ({ type, name }) => {
      const object = await world.client.of(type).get({ namespace, name }, LIMIT);
      return `${type.kind} ${name} ${
        object?.metadata.generation ?? object?.metadata.resourceVersion
      }`;
    }),
  );
}
