// After a restore the first member's volume can be replaced, although the restore Job's finished Pod names its claim. On a real
// API server, with the shipped permissions.

import t from "tap";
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
