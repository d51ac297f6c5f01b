// A metrics exporter whose image does not exist keeps every Pod unready. With the operator deleted,
// NAME-primary still leads to the primary, and never to a member that has stopped being one.

import t from "tap";
import { read } from "../api.ts";
import {
  condition,
  type Database,
  getCluster,
  manifest,
  primaryOf,
  waitUntilRight,
} from "../database.ts";
import { nodeOf, powerOff, powerOn } from "../faults.ts";
import { apply, patchSpec } from "../kubectl.ts";
import { restrictedNamespace } from "../namespace.ts";
import { operatorIs } from "../operator.ts";
import { waitFor } from "../wait.ts";
import { everyRowIsEverywhere, startWriter } from "../writer.ts";

const RIGHT_MS = 400_000;

t.test("an unready sidecar does not take the primary out of its Service", async (t) => {
  const database = { namespace: await restrictedNamespace(t, "sidecars"), name: "main" };
  await apply(manifest(database, { metrics: { exporterImage: "localhost/missing:1" } }));
  await waitFor("three ONLINE members", RIGHT_MS, async () => {
    const { status } = await getCluster(database);
    return status?.onlineMembers === 3 || JSON.stringify(status?.instances);
  });
  t.equal(condition(await getCluster(database), "Available")?.status, "True");
  const writer = await startWriter(t, database, { hosts: ["main-primary"], clients: 1 });
  const written = await writer.stop();
  t.pass("a client writes through the Service");

  await operatorIs(false);
  const off: string[] = [];
  try {
    const first = await primaryOf(database);
    off.push(await nodeOf(database, first));
    await powerOff(...off);
    await waitFor("the Service leads to the next primary", 120_000, async () => {
      const found = await endpointPods(database);
      return found.length === 1 && found[0] !== first || `${found}`;
    });
    const [second = ""] = await endpointPods(database);
    t.equal(second, await primaryOf(database));

    // The last member has no majority, so no successor moves the Service.
    const node = await nodeOf(database, second);
    off.push(node);
    await powerOff(node);
    await waitFor("the Service is empty", 120_000, async () => {
      const found = await endpointPods(database);
      return found.length === 0 || `${found}`;
    });
    t.pass("a lost primary leaves the Service");
  } finally {
    await powerOn(...off);
    await operatorIs(true);
  }

  await patchSpec(database, { metrics: null });
  await waitUntilRight(database, 3, RIGHT_MS);
  await everyRowIsEverywhere(t, database, written);
});

async function endpointPods({ namespace }: Database): Promise<string[]> {
  type Endpoint = { targetRef: { name: string }; conditions: { ready?: boolean } };
  const selector = encodeURIComponent("kubernetes.io/service-name=main-primary");
  const { items } = await read<{ items: { endpoints?: Endpoint[] }[] }>(
    `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices?labelSelector=${selector}`,
  );
  return items.flatMap(({ endpoints }) => endpoints ?? [])
    .filter(({ conditions }) => conditions.ready !== false).map(({ targetRef }) => targetRef.name);
}
