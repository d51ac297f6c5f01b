// What the operator derives from Nodes, and its annotations for autoscalers, on a real API server.
// The test plays the scheduler and the agents.

import t from "tap";
import type { RecoveryPlan } from "../../src/api/agent/recovery-plan.ts";
import { clusters } from "../../src/api/group.ts";
import { nodes, pods } from "../../src/api/kinds.ts";
import { AUTOSCALER_PROTECTION, POWERED_OFF_ANNOTATION } from "../../src/api/labels.ts";
import { resourcePath } from "../../src/kube/resource.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const TIMEOUT_MS = 60_000;
const NAMES = ["main-0", "main-1", "main-2"];
const ZONES = ["a", "a", "b"];

t.setTimeout(300_000);
const world = await World.start(t);
const { client } = world;
const namespace = await world.namespace("nodes");
world.operator(t, []);

const ref = (name: string) => ({ namespace, name });
const until = (fact: string, read: () => Promise<unknown>, expected: RegExp): Promise<void> =>
  waitFor(fact, TIMEOUT_MS, async () => {
    const text = JSON.stringify(await read() ?? null);
    return expected.test(text) || text;
  });
const status = async () => (await world.cluster(namespace)).status;
const untilPods = () =>
  until("three Pods", async () => (await world.list(pods, namespace)).length, /^3$/);

async function schedule(pod: string, name: string, zone: string): Promise<void> {
  const metadata = { name, labels: { "topology.kubernetes.io/zone": zone } };
  await client.of(nodes).create({ apiVersion: "v1", kind: "Node", metadata }, LIMIT);
  await client.raw({
    what: `bind ${pod}`,
    method: "POST",
    path: resourcePath(pods, { ...ref(pod), subresource: "binding" }),
    query: {},
    headers: { "content-type": "application/json" },
    body: JSON.stringify({
      apiVersion: "v1",
      kind: "Binding",
      metadata: ref(pod),
      target: { name },
    }),
  }, LIMIT);
}

await t.test("a majority in one zone is a warning", async (t) => {
  await world.create(namespace, { members: 3 });
  await untilPods();
  await world.pretendBootstrapped(namespace);
  for (const [ordinal, pod] of NAMES.entries()) {
    await schedule(pod, `node-${ordinal}`, ZONES[ordinal] ?? "");
    await world.pretendOnline(namespace, pod, { role: ordinal === 0 ? "primary" : "secondary" });
  }
  await world.untilCondition(namespace, "Ready", "True AllMembersOnline");
  t.match((await status())?.warnings?.at(-1), {
    reason: "MembersNotSpread",
    message: "main-0, main-1 share the zone a",
  });
});

await t.test("a member is protected from autoscalers until it has joined", async (t) => {
  const annotations = async () =>
    (await client.of(pods).get(ref("main-2"), LIMIT))?.metadata.annotations;
  const since = "2026-01-01T00:00:00Z";
  const action = { type: "clone", since, attempt: 1 };
  await world.pretendOnline(namespace, "main-2", { state: "Offline", action });
  const conditions = [{ type: "Ready", status: "False", lastTransitionTime: since }];
  const unready = { body: { status: { conditions } }, subresource: "status" };
  await client.of(pods).patch(ref("main-2"), unready, LIMIT);
  await until("the protection", annotations, /protected-by/);
  t.hasStrict(await annotations(), AUTOSCALER_PROTECTION);
  await world.pretendOnline(namespace, "main-2", { role: "secondary" });
  await until("its removal", annotations, /^(?!.*(protected-by|do-not-disrupt|safe-to-evict"))/);
});

await t.test("a deleted Node needs a statement, which ends with the outage", async (t) => {
  const instance = async () => (await status())?.instances?.[2];
  const plan: RecoveryPlan = {
    hash: "abc",
    action: "RestartGroup",
    seed: "main-0",
    members: [{ name: "main-0", fate: "Seed" }, { name: "main-2", fate: "Absent", stopped: false }],
  };
  await world.pretendOnline(namespace, "main-0", { state: "Offline", plan });
  await client.of(nodes).delete({ name: "node-2" }, {}, LIMIT);
  await client.of(pods).delete(ref("main-2"), {}, LIMIT);
  await until("the remedy", instance, /powered-off=node-2/);
  t.equal((await instance())?.stopped, undefined);

  const body = { metadata: { annotations: { [POWERED_OFF_ANNOTATION]: "node-2" } } };
  await client.of(clusters).patch(ref("main"), { body }, LIMIT);
  await until("the proof", instance, /"stopped":"the annotation/);

  await client.raw({
    what: "force-delete main-2",
    method: "DELETE",
    path: resourcePath(pods, ref("main-2")),
    query: { gracePeriodSeconds: "0" },
    headers: {},
  }, LIMIT);
  await untilPods();
  await schedule("main-2", "node-3", "c");
  const stated = async () =>
    (await world.cluster(namespace)).metadata.annotations?.[POWERED_OFF_ANNOTATION];
  await until("the statement's removal", stated, /^null$/);
  await until("the end of the proof", instance, /^(?!.*"stopped")/);
});
