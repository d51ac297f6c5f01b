// Clusters under real mutating admission. long/admission.test.ts has every combination, and waits a minute.

import t from "tap";
import { events, services } from "../../src/api/kinds.ts";
import { runScenarios } from "./admission-scenarios.ts";
import { mutate } from "./admission.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";
import { twoPasses } from "./reconciles.ts";

t.setTimeout(400_000);

t.test("changes and upgrades complete under mutating admission", (t) =>
  runScenarios(t, [
    { change: "requests", of: "templates" },
    { change: "requests", of: "pods" },
    { change: "digests", of: "templates" },
    { change: "registry", of: "pods" },
    { change: "registry", of: "new-pods" },
  ], 0));

t.test("an object that admission mutates is written and reported only once", async (t) => {
  const world = await World.start(t);
  const namespace = await world.namespace("overruled");
  await forceNodePorts(world, namespace);
  const operator = world.operator(t, [`--namespace=${namespace}`]);
  await world.create(namespace, { members: 1 });
  await world.untilCondition(namespace, "Ready", "False Creating");
  for (let touches = 0; touches < 3; touches++) await twoPasses(world, namespace, operator);
  const about = (text: string) =>
    operator.lines.filter(({ msg, name }) => msg === text && name === "main-replicas");
  t.equal(about("applied").length, 1);
  t.match(about("the applied object was modified by admission or another writer"), [{
    difference: 'spec.type "NodePort" → "ClusterIP"',
  }]);
  const synced = (await world.list(events, namespace)).filter(({ reason }) => reason === "Synced");
  t.equal(synced.length, 1, synced.map(({ message }) => message).join("\n"));
});

/** Makes every Service of the namespace a NodePort, except the headless one. */
async function forceNodePorts(world: World, namespace: string): Promise<void> {
  await mutate(world, {
    namespace,
    resources: ["services"],
    operations: ["CREATE", "UPDATE"],
    expression:
      "Object{spec: Object.spec{type: object.metadata.name == 'main' ? 'ClusterIP' : 'NodePort'}}",
  });
  await waitFor("the policy is in force", 60_000, async () => {
    const probe = {
      apiVersion: "v1",
      kind: "Service",
      metadata: { namespace, name: "probe" },
      spec: { ports: [{ port: 80 }] },
    };
    const options = { fieldManager: "test", dryRun: true };
    const { type } = (await world.client.of(services).apply(probe, options, LIMIT)).spec;
    return type === "NodePort" || `${type}`;
  });
}
