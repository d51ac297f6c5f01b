// Rolling restarts on a real API server with its StatefulSet and disruption controllers. The test
// writes what the kubelets and agents would report.

import t from "tap";
import { clusters } from "../../src/api/group.ts";
import { events, podDisruptionBudgets, pods, secrets, statefulSets } from "../../src/api/kinds.ts";
import { systemClock as clock } from "../../src/base/clock.ts";
import { silentLogger as log } from "../../src/base/log.ts";
import { performWrites } from "../../src/controllers/write/apply.ts";
import { WebhookMutationCache } from "../../src/controllers/write/overruled.ts";
import { WriteResponseCache } from "../../src/controllers/write/recent-writes.ts";
import { holdPod, releasePod } from "./admission-members.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const SECONDS = 60_000;
const NAMES = ["main-0", "main-1", "main-2"];
const volumeClaimTemplate = {
  metadata: { name: "data" },
  spec: { resources: { requests: { storage: "1Gi" } } },
};

// Guarantee: rolling-restart
t.test("a rolling restart recreates one member at a time, and the primary last", async (t) => {
  const world = await World.start(t);
  const namespace = await world.namespace("rollout");
  world.operator(t);
  await world.create(namespace, { volumeClaimTemplate });
  const seen = new Map<string, string>();
  let tried = 0;
  const uids = async () =>
    new Map(
      (await world.list(pods, namespace))
        .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
        .map(({ metadata: { name, uid = "" } }) => [name, uid]),
    );
  const join = async (name: string) => {
    const uid = (await uids()).get(name) ?? "";
    seen.set(name, uid);
    await holdPod(world, { namespace, name, uid });
    await world.pretendOnline(namespace, name, {
      role: name === "main-0" ? "primary" : "secondary",
      viewId: "1:3",
      members: NAMES.map((pod) => ({
        host: `${pod}.main.${namespace}.svc.cluster.local`,
        serverUuid: pod,
        state: "ONLINE",
        role: pod === "main-0" ? "PRIMARY" : "SECONDARY",
      })),
    });
  };
  await waitFor("three Pods", SECONDS, async () => (await uids()).size === 3 || "fewer");
  await world.pretendBootstrapped(namespace);
  for (const name of NAMES) await join(name);
  await world.untilCondition(namespace, "Ready", "True AllMembersOnline");

  /** As the kubelet tells the end of the Pod in which a change is tried. */
  const passTrial = async (): Promise<void> => {
    const ref = { namespace, name: "main-trial" };
    const pod = await world.client.of(pods).get(ref, LIMIT);
    if (pod === undefined || pod.status?.phase === "Succeeded") return;
    const body = { status: { phase: "Succeeded" } };
    await world.client.of(pods).patch(ref, { body, subresource: "status" }, LIMIT).catch(() => {});
    tried++;
  };

  /** The Pods in the order in which they are recreated. Each joins before the next is removed. */
  const restarts = async (count: number): Promise<string[]> => {
    const order: string[] = [];
    while (order.length < count) {
      let next: string | undefined;
      await waitFor("another Pod is recreated", SECONDS, async () => {
        await passTrial();
        for (const pod of await world.list(pods, namespace)) {
          if (pod.metadata.deletionTimestamp !== undefined) await releasePod(world, pod);
        }
        const now = await uids();
        const others = NAMES.filter((name) => now.get(name) !== seen.get(name));
        t.ok(others.length <= 1, "one at a time");
        next = others.find((name) => now.has(name));
        return next !== undefined || others.join();
      });
      if (next === undefined) break;
      order.push(next);
      await join(next);
    }
    await world.untilCondition(namespace, "Applied", "True AsExpected");
    return order;
  };

  const spec = { resources: { server: { requests: { memory: "1Gi" } } } };
  await world.client.of(clusters).patch({ namespace, name: "main" }, { body: { spec } }, LIMIT);
  t.strictSame(await restarts(3), ["main-2", "main-1", "main-0"]);
  // As kubectl rollout restart does.
  const annotations = { "kubectl.kubernetes.io/restartedAt": new Date().toISOString() };
  const body = { spec: { template: { metadata: { annotations } } } };
  await world.client.of(statefulSets).patch({ namespace, name: "main" }, { body }, LIMIT);
  t.strictSame(await restarts(3), ["main-2", "main-1", "main-0"]);
  const told = async () =>
    (await world.list(events, namespace)).filter(({ reason }) => reason === "MemberRestarted")
      .length;
  await waitFor("the Events", SECONDS, async () => await told() >= 6 || "fewer than 6");
  t.equal(await told(), 6, "each restart has an Event");
  t.equal(tried, 2, "each change had a preflight check");
  const left = await world.client.of(pods).get({ namespace, name: "main-trial" }, LIMIT);
  t.equal(left, undefined, "the preflight Pod is removed");

  // A steady Cluster's Secrets are not asked for in every pass, but before a member is restarted they are.
  const secret = { namespace, name: "main-agent" };
  const lost = await world.client.of(secrets).get(secret, LIMIT);
  await world.client.of(secrets).delete(secret, {}, LIMIT);
  const before = await uids();
  const again = { spec: { resources: { server: { requests: { memory: "2Gi" } } } } };
  await world.client.of(clusters).patch({ namespace, name: "main" }, { body: again }, LIMIT);
  const { message } = await world.untilCondition(namespace, "Ready", "False ReferenceMissing");
  t.match(message, /main-agent/);
  t.strictSame(await uids(), before, "no member is restarted while the Secret is missing");
  const { labels = {} } = lost?.metadata ?? {};
  const found = { apiVersion: "v1", kind: "Secret", metadata: { ...secret, labels } };
  await world.client.of(secrets).create({ ...found, data: lost?.data ?? {} }, LIMIT);
  t.strictSame(
    await restarts(3),
    ["main-2", "main-1", "main-0"],
    "the restart resumes when the Secret is back",
  );

  await waitFor("the budget allows an eviction again", SECONDS, async () => {
    const [budget] = await world.list(podDisruptionBudgets, namespace);
    return budget?.status?.disruptionsAllowed === 1 || JSON.stringify(budget?.status ?? {});
  });
  // An eviction that fails on its resourceVersion would still use up the disruption budget for two
  // minutes.
  const ref = { namespace, name: "main-1" };
  const seenPod = await world.client.of(pods).get(ref, LIMIT);
  await world.client.of(pods).patch(ref, { body: { metadata: { labels: { a: "b" } } } }, LIMIT);
  const performer = {
    ...{ client: world.client, log },
    ...{ recent: new WriteResponseCache(clock), overruled: new WebhookMutationCache(clock) },
  };
  const restart = { type: "evict", resource: pods, reason: "test", anyVersion: true } as const;
  const actions = seenPod === undefined ? [] : [{ ...restart, object: seenPod }];
  const { done } = await performWrites(actions, performer, LIMIT);
  t.equal(done.length, 1, "a restart also evicts a Pod that has changed since it was read");
});
