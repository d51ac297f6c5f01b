// A backup tool creates a namespace's objects again, without status, UIDs and owner references, and
// the members' volumes come from snapshots of different moments.

import { cp, rm } from "node:fs/promises";
import t from "tap";
import { markVolumeInUse } from "../../src/agent/init/file-copy.ts";
import { clusters } from "../../src/api/group.ts";
import {
  configMaps,
  pods,
  roleBindings,
  roles,
  secrets,
  serviceAccounts,
  services,
  statefulSets,
} from "../../src/api/kinds.ts";
import { APPROVE_PLAN_ANNOTATION, GROUP_ANNOTATION } from "../../src/api/labels.ts";
import { silentLogger } from "../../src/base/log.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import { leases, type ResourceType } from "../../src/kube/resource.ts";
import {
  FORM_MS,
  HEAL_MS,
  membersOf,
  rowsOf,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
  untilWritable,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

t.setTimeout(900_000);

const namespace = "snapshots";
const ref = { namespace, name: "main" };
/** In the order in which they come back: the Cluster is last. */
const TYPES = [
  serviceAccounts,
  secrets,
  configMaps,
  pods,
  services,
  leases,
  roles,
  roleBindings,
  statefulSets,
  clusters,
];
const SPEC = {
  volumeClaimTemplate: {
    metadata: { name: "data" },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
  },
};

type Saved = { readonly type: ResourceType<KubeObject>; readonly object: KubeObject };

async function saveObjects(world: World): Promise<Saved[]> {
  const saved: Saved[] = [];
  for (const type of TYPES as ResourceType<KubeObject>[]) {
    for (const found of await world.list(type, namespace)) {
      const { metadata: { annotations, labels, name }, status: _, ...rest } = found as
        & KubeObject
        & { status?: unknown };
      if (!name.startsWith("main")) continue;
      const object = { ...rest, metadata: { annotations, labels, name, namespace } } as KubeObject;
      saved.push({ type, object });
    }
  }
  return saved;
}

async function restoreObjects(world: World, saved: readonly Saved[]): Promise<void> {
  await world.client.of(clusters).delete(ref, {}, LIMIT);
  await waitFor("the Cluster's objects are gone", 60_000, async () => {
    const left = await saveObjects(world);
    // Restored Secrets get no owner, so garbage collection leaves them.
    for (const { object: { metadata: { name } }, type } of left) {
      if (type.kind === secrets.kind) {
        await world.client.of(type).delete({ namespace, name }, {}, LIMIT);
      }
    }
    return left.length === 0 || left.map(({ object }) => object.metadata.name).join();
  });
  for (const { object, type } of saved) await world.client.of(type).create(object, LIMIT);
}

async function stop(instances: readonly Instance[]): Promise<void> {
  await Promise.all(instances.map((instance) => instance.stopAgent()));
  await Promise.all(instances.map((instance) => instance.stopServer()));
}

async function start(instance: Instance): Promise<void> {
  await instance.initialise(silentLogger);
  await instance.startAgent();
  instance.startServer();
}

/** Like a snapshot of a running server, the copy needs crash recovery. */
async function takeSnapshot(instance: Instance, name: string): Promise<void> {
  await instance.signalServer("SIGSTOP");
  await cp(instance.volumeDirectory, `${instance.volumeDirectory}-${name}`, { recursive: true });
  await instance.signalServer("SIGCONT");
}

async function useSnapshot({ volumeDirectory }: Instance, name: string): Promise<void> {
  await rm(volumeDirectory, { recursive: true });
  await cp(`${volumeDirectory}-${name}`, volumeDirectory, { recursive: true });
  // A real snapshot keeps the identity of the data directory, and so is not taken for a file copy.
  await markVolumeInUse({ volumeDirectory, clusterUid: "earlier" });
}

async function untilWaiting(world: World, pod: string, reason: RegExp): Promise<void> {
  await waitFor(`${pod} waits with ${reason}`, HEAL_MS, async () => {
    const { state = "" } = (await membersOf(world, namespace)).find((one) => one.pod === pod) ?? {};
    return reason.test(state) || state;
  });
}

async function untilPlan(world: World): Promise<string> {
  let hash = "";
  await waitFor("a plan is offered", HEAL_MS, async () => {
    const [plan] = (await world.cluster(namespace)).status?.plans ?? [];
    hash = plan?.hash ?? "";
    const isComplete = plan?.members.every(({ fate, stopped }) => fate !== "Absent" || stopped);
    return isComplete || JSON.stringify(await membersOf(world, namespace));
  });
  return hash;
}

async function annotate(world: World, name: string, value: string | null): Promise<void> {
  const body = { metadata: { annotations: { [name]: value } } };
  await world.client.of(clusters).patch(ref, { body }, LIMIT);
}

// Guarantee: volume-adoption
t.test("a Cluster that comes back on snapshots has one group, with the newest data", async (t) => {
  const world = await World.start(t);
  world.operator(t);
  const place = { namespace, members: 2, port: 15751, spec: SPEC };
  const instances = await startInstances(t, world, place);
  const [first, second] = instances as [Instance, Instance];
  const groupName = async () => (await world.cluster(namespace)).status?.bootstrap?.groupName;
  await untilHealthy(world, namespace, FORM_MS);
  await untilIdle(world, namespace);
  await first.session([
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT PRIMARY KEY)",
    "INSERT INTO app.t VALUES (1)",
  ]);
  await takeSnapshot(first, "early");
  await first.sql("INSERT INTO app.t VALUES (2)");
  await untilApplied(first, [second]);
  await takeSnapshot(second, "late");
  const group = await groupName();
  let saved = await saveObjects(world);

  const expectNewestData = async (t: Pick<typeof import("tap").t, "equal" | "same">) => {
    await untilHealthy(world, namespace, FORM_MS);
    await untilIdle(world, namespace);
    await untilApplied(second, [first]);
    t.equal(await groupName(), group);
    for (const instance of instances) t.same(await rowsOf(instance), new Set([1, 2]));
  };

  await t.test("the first member's snapshot is older", async (t) => {
    await stop(instances);
    await restoreObjects(world, saved);
    await world.untilCondition(namespace, "Available", "False NoGroup");
    const states = (await world.cluster(namespace)).status?.instances?.map(({ state }) => state);
    t.same(states, ["Starting", "Starting"], "the copied reports do not count");
    await useSnapshot(first, "early");
    await useSnapshot(second, "late");
    await start(first);
    await untilWaiting(world, "main-0", /newest data may be on main-1/);
    t.equal((await membersOf(world, namespace))[0]?.role, undefined, "the role label is removed");
    await start(second);
    await expectNewestData(t);
  });

  await t.test("the first member's volume is empty, and an approval comes back", async (t) => {
    const comeBack = async (): Promise<string> => {
      await stop(instances);
      await restoreObjects(world, saved);
      await first.loseVolume();
      await useSnapshot(second, "late");
      await start(first);
      await untilWaiting(world, "main-0", /newest data may be on main-1/);
      await start(second);
      return await untilPlan(world);
    };
    const hash = await comeBack();
    saved = saved.map(({ object, type }) => {
      if (type.kind !== clusters.kind) return { object, type };
      const annotations = { ...object.metadata.annotations, [APPROVE_PLAN_ANNOTATION]: hash };
      return { type, object: { ...object, metadata: { ...object.metadata, annotations } } };
    });
    const again = await comeBack();
    const { metadata, status } = await world.cluster(namespace);
    t.equal(metadata.annotations?.[APPROVE_PLAN_ANNOTATION], undefined);
    t.equal(status?.recovery, undefined, "no plan has begun");
    await annotate(world, APPROVE_PLAN_ANNOTATION, again);
    await expectNewestData(t);
  });

  await t.test("every volume is empty", async (t) => {
    await stop(instances);
    await restoreObjects(world, saved);
    for (const instance of instances) await instance.loseVolume();
    await Promise.all(instances.map(start));
    await world.untilCondition(namespace, "Stalled", "True DataLost");
    t.equal(await groupName(), undefined);
    await annotate(world, GROUP_ANNOTATION, null);
    await untilHealthy(world, namespace, FORM_MS);
    await untilWritable(first);
    t.not(await groupName(), group, "without the annotation, a new Cluster starts");
  });

  // An in-place Restore also creates a new group.
  await t.test("the volumes are from before and after the group was replaced", async (t) => {
    await stop(instances);
    await restoreObjects(world, saved);
    await useSnapshot(second, "late");
    await Promise.all(instances.map(start));
    await world.untilCondition(namespace, "Stalled", "True SplitBrain");
    await untilWaiting(world, "main-0", /which the Cluster last recorded, on main-1/);
    await stop([first]);
    await first.loseVolume();
    await start(first);
    await annotate(world, APPROVE_PLAN_ANNOTATION, await untilPlan(world));
    await expectNewestData(t);
  });
});
