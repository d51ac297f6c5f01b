// The permissions of deploy/openshift, on an API server that enforces owner reference permissions
// as OpenShift's does.

import t from "tap";
import { clusters } from "../../src/api/group.ts";
import { persistentVolumeClaims, services } from "../../src/api/kinds.ts";
import { isControlledBy } from "../../src/api/owner.ts";
import { DATA_VOLUME } from "../unit/controllers/cluster/builders.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const SECONDS = 60_000;

t.test("the operator can set owners under OwnerReferencesPermissionEnforcement", async (t) => {
  const world = await World.start(t, {
    flags: ["--enable-admission-plugins=OwnerReferencesPermissionEnforcement"],
    rights: ["everywhere/rbac.yaml", "openshift/owners.yaml"],
  });
  const namespace = await world.namespace("owners");
  world.operator(t);
  const cluster = await world.create(namespace, {
    ...DATA_VOLUME,
    members: 1,
    deletionPolicy: "Delete",
  });
  const claims = () => world.list(persistentVolumeClaims, namespace);
  await waitFor("a volume", SECONDS, async () => (await claims()).length === 1 || "none");

  const service = { namespace, name: "main-replicas" };
  await world.client.of(services).patch(
    service,
    { body: { metadata: { ownerReferences: null } } },
    LIMIT,
  );
  await waitFor("a Service that has lost its owner is taken back", SECONDS, async () => {
    const found = await world.client.of(services).get(service, LIMIT);
    return found !== undefined && isControlledBy(found, cluster) || "not yet";
  });

  await world.client.of(clusters).delete({ namespace, name: "main" }, {}, LIMIT);
  await waitFor("the volume goes with its Cluster", SECONDS, async () => {
    return (await claims()).length === 0 || "it is there";
  });
  t.pass("deletionPolicy: Delete removes the volume");
});
