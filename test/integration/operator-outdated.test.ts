// Replacement of Pods that never started, and the preconditions of removals, on a real API server
// with its StatefulSet controller. The test writes the kubelet's status for a crashing mysqld.

import t from "tap";
import { persistentVolumeClaims, type Pod, pods } from "../../src/api/kinds.ts";
import { configMaps, events } from "../../src/api/kinds.ts";
import { clusters } from "../../src/api/group.ts";
import { systemClock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { performWrites } from "../../src/controllers/write/apply.ts";
import { WebhookMutationCache } from "../../src/controllers/write/overruled.ts";
import { WriteResponseCache } from "../../src/controllers/write/recent-writes.ts";
import { isConflict } from "../../src/kube/api-error.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const SECONDS = 60_000;

t.test("Pods that do not start", async (t) => {
  const world = await World.start(t);
  world.operator(t);

  const podOf = async (namespace: string): Promise<Pod> => {
    let found: Pod | undefined;
    await waitFor("a Pod", SECONDS, async () => {
      found = await world.client.of(pods).get({ namespace, name: "main-0" }, LIMIT);
      return found !== undefined && found.metadata.deletionTimestamp === undefined || "none";
    });
    return found as Pod;
  };
  /** As it stands after `mysqld --initialize` refused an option. */
  const crash = async ({ metadata: { namespace, name } }: Pod): Promise<void> => {
    const container = { restartCount: 1, image: "x", imageID: "x", ready: false, started: false };
    const [crashes, waits] = ["CrashLoopBackOff", "PodInitializing"]
      .map((reason) => ({ waiting: { reason } }));
    const status = {
      phase: "Pending",
      initContainerStatuses: [{ ...container, name: "initialize", state: crashes }],
      containerStatuses: [{ ...container, restartCount: 0, name: "mysql", state: waits }],
    };
    await world.client.of(pods).patch(
      { namespace, name },
      { body: { status }, subresource: "status" },
      LIMIT,
    );
  };
  const untilOther = async ({ metadata: { namespace = "", uid } }: Pod): Promise<void> => {
    await waitFor("another Pod", SECONDS, async () => {
      return (await podOf(namespace)).metadata.uid !== uid || "the same";
    });
  };
  const untilReplaced = async (pod: Pod): Promise<void> => {
    await untilOther(pod);
    const { namespace = "" } = pod.metadata;
    await waitFor("an Event that says so", SECONDS, async () => {
      const told = (await world.list(events, namespace)).map(({ reason }) => reason);
      return told.includes("PodReplaced") || told.join();
    });
  };

  await t.test("a corrected my.cnf replaces the Pod and keeps its volume", async (t) => {
    const namespace = await world.namespace("typo");
    const metadata = { namespace, name: "mine" };
    const config = { apiVersion: "v1", kind: "ConfigMap", metadata };
    const data = (text: string) => ({ data: { "my.cnf": `[mysqld]\n${text}\n` } });
    await world.client.of(configMaps).create({ ...config, ...data("expire-logs-days=7") }, LIMIT);
    await world.create(namespace, {
      members: 1,
      config: { name: "mine" },
      volumeClaimTemplate: {
        metadata: { name: "data" },
        spec: { resources: { requests: { storage: "1Gi" } } },
      },
    });
    const pod = await podOf(namespace);
    await crash(pod);
    const { message } = await world.untilCondition(namespace, "Ready", "False PodPending");
    t.match(message, /container initialize is waiting: CrashLoopBackOff/);
    t.equal((await podOf(namespace)).metadata.uid, pod.metadata.uid, "nothing was corrected yet");
    const claims = await world.list(persistentVolumeClaims, namespace);

    await world.client.of(configMaps).patch(metadata, { body: data("max_connections=5") }, LIMIT);
    await untilReplaced(pod);
    t.strictSame(
      (await world.list(persistentVolumeClaims, namespace)).map((claim) => claim.metadata.uid),
      claims.map((claim) => claim.metadata.uid),
    );
  });

  await t.test("a corrected spec replaces the Pod", async (t) => {
    const namespace = await world.namespace("image");
    await world.create(namespace, { members: 1, version: "9.7.99" });
    const pod = await podOf(namespace);
    await crash(pod);
    await world.untilCondition(namespace, "Ready", "False PodPending");
    const ref = { namespace, name: "main" };
    await world.client.of(clusters).patch(ref, { body: { spec: { version: "9.7.4" } } }, LIMIT);
    await untilReplaced(pod);
    const { containers } = (await podOf(namespace)).spec;
    t.match(containers.find(({ name }) => name === "mysql")?.image, /:9\.7\.4$/);
  });

  for (const type of ["delete", "evict"] as const) {
    await t.test(`${type} fails for a Pod that has changed since it was read`, async (t) => {
      const namespace = await world.namespace(`precondition-${type}`);
      await world.create(namespace, { members: 1 });
      const seen = await podOf(namespace);
      const body = { metadata: { annotations: { touched: "since" } } };
      await world.client.of(pods).patch({ namespace, name: "main-0" }, { body }, LIMIT);
      const performer = {
        client: world.client,
        recent: new WriteResponseCache(systemClock),
        overruled: new WebhookMutationCache(systemClock),
        log,
      };
      const remove = (object: Pod) =>
        performWrites([{ type, resource: pods, object, reason: "test" }], performer, LIMIT);

      const { failure } = await remove(seen);
      t.ok(isConflict(failure?.error), `${failure?.error}`);
      const now = await podOf(namespace);
      t.equal(now.metadata.uid, seen.metadata.uid);
      t.equal((await remove(now)).done.length, 1, "it succeeds with the current version");
      await untilOther(now);
    });
  }
});
