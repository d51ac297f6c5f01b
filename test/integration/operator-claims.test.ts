// The operator's writes that concern volume claims, on a real API server and with the shipped
// permissions.

import t from "tap";
import { explainCondition } from "../../src/api/cluster/explain.ts";
import { persistentVolumes } from "../../fixtures/kubernetes/kinds.ts";
import { findCondition } from "../../src/api/conditions.ts";
import { clusters } from "../../src/api/group.ts";
import { jobs, persistentVolumeClaims, pods } from "../../src/api/kinds.ts";
import { ALLOWED_CLIENT_LABEL } from "../../src/api/labels.ts";
import { controllerRef } from "../../src/api/owner.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.test("a finished Job Pod is evicted when it holds a deleted claim", async (t) => {
  const world = await World.start(t);
  const { client } = world;
  const namespace = await world.namespace("claims");
  world.operator(t);
  const volumeClaimTemplate = { spec: { resources: { requests: { storage: "1Gi" } } } };
  await world.create(namespace, { members: 1, volumeClaimTemplate });
  const names = async () =>
    (await world.list(pods, namespace)).map(({ metadata }) => metadata.name);
  await waitFor("a Pod", 60_000, async () => (await names()).length > 0 || "none");
  await world.pretendBootstrapped(namespace);

  const spec = { restartPolicy: "Never" as const, containers: [{ name: "c", image: "none" }] };
  const job = await client.of(jobs).create({
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { namespace, name: "undo" },
    spec: { suspend: true, template: { metadata: {}, spec } },
  }, LIMIT);
  const rows = [
    ["finished", "Succeeded", "data-main-0", true],
    ["failed", "Failed", "data-main-0", true],
    ["running", "Running", "data-main-0", true],
    ["other-claim", "Succeeded", "backups", true],
    ["of-no-job", "Succeeded", "data-main-0", false],
  ] as const;
  for (const [name, phase, claimName, isOfJob] of rows) {
    const ownerReferences = isOfJob ? [{ ...controllerRef(job), controller: false }] : [];
    const metadata = {
      namespace,
      name,
      labels: { [ALLOWED_CLIENT_LABEL]: "main" },
      ownerReferences,
    };
    const volumes = [{ name: "data", persistentVolumeClaim: { claimName } }];
    const pod = { apiVersion: "v1", kind: "Pod", metadata, spec: { ...spec, volumes } };
    await client.of(pods).create(pod, LIMIT);
    const patch = { body: { status: { phase } }, subresource: "status" };
    await client.of(pods).patch(metadata, patch, LIMIT);
  }
  // No Pod is scheduled here, so a finalizer of the test's own keeps the claim in Terminating.
  const claim = { namespace, name: "data-main-0" };
  const hold = { body: { metadata: { finalizers: ["example.com/hold"] } } };
  await client.of(persistentVolumeClaims).patch(claim, hold, LIMIT);
  await client.of(persistentVolumeClaims).delete(claim, {}, LIMIT);
  await waitFor("the evictions", 60_000, async () => {
    const left = await names();
    return !left.includes("finished") && !left.includes("failed") || left.join();
  });
  t.strictSame((await names()).sort(), ["main-0", "of-no-job", "other-claim", "running"]);
});

t.test("a new attributes class reaches the claims, and Applied follows the driver", async (t) => {
  const world = await World.start(t);
  const claims = world.client.of(persistentVolumeClaims);
  const namespace = await world.namespace("attributes");
  world.operator(t);
  const spec = { resources: { requests: { storage: "1Gi" } } };
  await world.create(namespace, { members: 1, volumeClaimTemplate: { spec } });
  const claim = { namespace, name: "data-main-0" };
  // No storage driver runs here, so the test writes the claim's status.
  const report = (status: object) =>
    claims.patch(claim, { body: { status }, subresource: "status" }, LIMIT);
  const request = (volumeAttributesClassName: string | null) => {
    const body = { spec: { volumeClaimTemplate: { spec: { volumeAttributesClassName } } } };
    return world.client.of(clusters).patch({ namespace, name: "main" }, { body }, LIMIT);
  };
  const until = (expected: RegExp) =>
    waitFor(`Applied is ${expected}`, 60_000, async () => {
      const { status } = await world.cluster(namespace);
      const { reason } = findCondition(status?.conditions, "Applied") ?? {};
      const message = explainCondition(status, "Applied");
      const requested = (await claims.get(claim, LIMIT))?.spec.volumeAttributesClassName;
      return expected.test(`${requested} ${reason} ${message}`) ||
        `${requested} ${reason} ${message}`;
    });
  await world.client.of(persistentVolumes).create({
    ...{ apiVersion: "v1", kind: "PersistentVolume", metadata: { name: "volume" } },
    spec: {
      accessModes: ["ReadWriteOnce"],
      capacity: { storage: "1Gi" },
      hostPath: { path: "/a" },
    },
  }, LIMIT);
  await waitFor("a bound claim", 60_000, async () => {
    const { phase = "no claim" } = (await claims.get(claim, LIMIT))?.status ?? {};
    return phase === "Bound" || phase;
  });

  await request("typo");
  await t.resolves(until(/^typo VolumeExpansionPending .*has not modified the volume yet/));
  await report({
    modifyVolumeStatus: { status: "Pending", targetVolumeAttributesClassName: "typo" },
  });
  await t.resolves(until(/^typo VolumeExpansionPending .*Check that it exists/));
  await request(null);
  await t.resolves(until(/^undefined AsExpected/), "the request is withdrawn");
  await request("gold");
  await t.resolves(until(/^gold VolumeExpansionPending .*has not modified the volume yet/));
  await report({ currentVolumeAttributesClassName: "gold", modifyVolumeStatus: null });
  await t.resolves(until(/^gold AsExpected/));
});
