// A Cluster with numbers that an older CRD admitted, under the current CRD on a real API server.

import { readFileSync } from "node:fs";
import t from "tap";
import { parse } from "yaml";
import { extractClusterFacts } from "../../src/agent/observe/cluster.ts";
import { clusters } from "../../src/api/group.ts";
import { events, services, statefulSets } from "../../src/api/kinds.ts";
import { APPROVE_PLAN_ANNOTATION } from "../../src/api/labels.ts";
import { apply, LIMIT, waitFor, World } from "./operator-world.ts";

const WAIT_MS = 60_000;
const INVALID = {
  mysqld: { max_join_size: 2 ** 62 },
  resources: { server: { limits: { cpu: -1 } } },
};

t.setTimeout(600_000);

t.test("a stored invalid spec blocks neither healing, the status nor deletion", async (t) => {
  const world = await World.start(t);
  const namespace = await world.namespace("invalid");
  const ref = { namespace, name: "main" };
  const patch = (body: object) => world.client.of(clusters).patch(ref, { body }, LIMIT);
  const first = world.operator(t);
  await world.create(namespace, { deletionPolicy: "Delete" });
  await world.untilCondition(namespace, "Ready", "False Creating");
  await waitFor(
    "the StatefulSet",
    WAIT_MS,
    async () => (await world.list(statefulSets, namespace)).length > 0 || "none",
  );
  await first.stop();
  await t.rejects(patch({ spec: { mysqld: INVALID.mysqld } }), /spec.mysqld.max_join_size/);
  await t.rejects(patch({ spec: { resources: INVALID.resources } }), /limits.cpu/);

  const definition = readFileSync("deploy/crds/mysqlclusters.yaml", "utf8");
  const withoutBounds = (key: unknown, value: unknown) =>
    key === "minimum" || key === "maximum" ? undefined : value;
  await apply(world.client, parse(definition, withoutBounds));
  await waitFor(
    "the older schema",
    WAIT_MS,
    () => patch({ spec: { ...INVALID, members: 1 } }).then(() => true, String),
  );
  await apply(world.client, parse(definition));
  let cpu = -1;
  await waitFor(
    "the current schema",
    WAIT_MS,
    () =>
      patch({ spec: { resources: { server: { limits: { cpu: --cpu } } } } })
        .then(() => "accepted", (error) => /limits.cpu/.test(String(error)) || String(error)),
  );

  await world.pretendBootstrapped(namespace);
  const service = { namespace, name: "main-primary" };
  await world.client.of(services).delete(service, {}, LIMIT);
  world.operator(t);
  const ready = await world.untilCondition(namespace, "Ready", "False InvalidSpec");
  t.match(ready.message, /recovery continue with the last valid spec/);
  await waitFor(
    "the Service",
    WAIT_MS,
    async () => await world.client.of(services).get(service, LIMIT) !== undefined || "none",
  );
  t.equal((await world.client.of(statefulSets).get(ref, LIMIT))?.spec.replicas, 3);

  const approved = await patch({
    metadata: { annotations: { [APPROVE_PLAN_ANNOTATION]: "hash" } },
  });
  t.hasStrict(extractClusterFacts(approved, 0), {
    members: 3,
    paused: false,
    approvedPlan: "hash",
  });
  t.equal(extractClusterFacts(await patch({ spec: { paused: true } }), 0).paused, true);

  await world.client.of(clusters).delete(ref, {}, LIMIT);
  await waitFor(
    "the deletion",
    WAIT_MS,
    async () => (await world.list(clusters, namespace)).length === 0 || "it exists",
  );
});

t.test("deleted objects return although Kubernetes refuses those of the new spec", async (t) => {
  const world = await World.start(t);
  const namespace = await world.namespace("refused");
  const ref = { namespace, name: "main" };
  const service = { namespace, name: "main-primary" };
  const readObjects = () =>
    Promise.all([
      world.client.of(services).get(service, LIMIT),
      world.client.of(statefulSets).get(ref, LIMIT),
    ]);
  const untilBothExist = () =>
    waitFor("both objects", WAIT_MS, async () => (await readObjects()).every(Boolean) || "missing");
  world.operator(t);
  await world.create(namespace, { services: { primary: { annotations: { good: "x" } } } });
  await world.untilCondition(namespace, "Ready", "False Creating");
  await untilBothExist();
  await world.pretendBootstrapped(namespace);
  const spec = { services: { primary: { annotations: { "bad key": "x" } } } };
  await world.client.of(clusters).patch(ref, { body: { spec } }, LIMIT);
  await world.untilCondition(namespace, "Ready", "False ReconcileFailed");

  await world.client.of(services).delete(service, {}, LIMIT);
  await world.client.of(statefulSets).delete(ref, {}, LIMIT);
  await untilBothExist();
  t.match(await readObjects(), [
    { metadata: { annotations: { good: "x" } } },
    { spec: { replicas: 3 } },
  ]);
  const ready = await world.untilCondition(namespace, "Ready", "False ReconcileFailed");
  t.match(ready.message, /bad key/);
  const untilEvent = (reason: string, text: RegExp) =>
    waitFor(`the Event ${reason}`, WAIT_MS, async () => {
      const found = (await world.list(events, namespace)).filter((one) => one.reason === reason);
      return found.some(({ message = "" }) => text.test(message)) || JSON.stringify(found);
    });
  await untilEvent("Recreated", /^Recreated Service main-primary from the last valid spec/);
  await untilEvent("Recreated", /^Recreated StatefulSet main from the last valid spec/);

  const quotas = world.client.of({
    group: "",
    version: "v1",
    kind: "ResourceQuota",
    plural: "resourcequotas",
    namespaced: true,
  });
  const hard = { "count/statefulsets.apps": "0" };
  const quota = { apiVersion: "v1", kind: "ResourceQuota", metadata: ref, spec: { hard } };
  await quotas.create(quota, LIMIT);
  await quotas.patch(ref, { body: { status: { hard, used: hard } }, subresource: "status" }, LIMIT);
  await waitFor("the quota refuses the StatefulSet", WAIT_MS, async () => {
    // Admission control learns of the quota through a watch, so a recreation may still succeed.
    const [, statefulSet] = await readObjects();
    if (statefulSet) await world.client.of(statefulSets).delete(ref, {}, LIMIT);
    const { message } = await world.untilCondition(namespace, "Ready", "False ReconcileFailed");
    return /cannot be recreated.*StatefulSet.*quota.*bad key/.test(message) || message;
  });
  await untilEvent("ReconcileFailed", /cannot be recreated.*StatefulSet.*quota/);
});
