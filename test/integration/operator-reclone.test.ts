// A standby's reclone on a real API server with the real Job controller. The test plays the agents
// and the Jobs' Pods.

import t from "tap";
import { clusters } from "../../src/api/group.ts";
import { jobs, type Pod, pods, secrets, statefulSets } from "../../src/api/kinds.ts";
import { APPROVE_PLAN_ANNOTATION } from "../../src/api/labels.ts";
import { resourcePath } from "../../src/kube/resource.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const TIMEOUT_MS = 120_000;
const ERRANT = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:7";
const POINT = { time: "2026-01-02T00:00:00Z", gtidExecuted: "u:1-5" };
const SPEC = {
  members: 1,
  volumeClaimTemplate: { spec: { resources: { requests: { storage: "1Gi" } } } },
  replica: { enabled: true, source: { host: "old", credentialsSecret: { name: "login" } } },
};

t.setTimeout(900_000);
const world = await World.start(t);
const { client } = world;

const patchCluster = (namespace: string, body: object) =>
  client.of(clusters).patch({ namespace, name: "main" }, { body }, LIMIT);
const statusOf = async (namespace: string) => (await world.cluster(namespace)).status ?? {};
const isOfJob = ({ metadata }: Pod) => metadata.ownerReferences?.[0]?.kind === "Job";
const findPod = async (namespace: string, ofJob: boolean) =>
  (await world.list(pods, namespace)).find((pod) =>
    isOfJob(pod) === ofJob && pod.status?.phase !== "Failed"
  );
const untilPod = (namespace: string, ofJob: boolean) =>
  waitFor("a Pod", TIMEOUT_MS, async () => await findPod(namespace, ofJob) !== undefined || "none");

async function create(name: string, spec: object): Promise<string> {
  const namespace = await world.namespace(name);
  const stringData = { username: "mover", password: "secret" };
  const metadata = { namespace, name: "login" };
  await client.of(secrets).create(
    { apiVersion: "v1", kind: "Secret", metadata, stringData },
    LIMIT,
  );
  await world.create(namespace, spec);
  return namespace;
}

/** Reports the divergence, and resolves to the hash of the plan. */
async function diverge(namespace: string): Promise<string> {
  await untilPod(namespace, false);
  const replica = { role: "Standby", enabled: true, source: "old:3306", errant: ERRANT } as const;
  await world.pretendOnline(namespace, "main-0", {
    role: "primary",
    replica: { ...replica, state: "ReplicaDiverged", message: "The source lacks a transaction" },
  });
  let hash = "";
  await waitFor("the plan", TIMEOUT_MS, async () => {
    hash = (await statusOf(namespace)).plans?.[0]?.hash ?? "";
    return hash !== "" || "none";
  });
  return hash;
}

/** Creates a diverged standby, and approves its plan while no operator runs. */
async function approvedStandby(name: string) {
  const operator = world.operator(t, [`--namespace=${name}`]);
  const namespace = await create(name, SPEC);
  await untilPod(namespace, false);
  await world.pretendBootstrapped(namespace);
  const hash = await diverge(namespace);
  await operator.stop();
  await patchCluster(namespace, { metadata: { annotations: { [APPROVE_PLAN_ANNOTATION]: hash } } });
  return { namespace, hash, args: [`--namespace=${name}`] };
}

async function endJobPod(namespace: string, exitCode: number, message: string): Promise<void> {
  await untilPod(namespace, true);
  const { metadata } = await findPod(namespace, true) as Pod;
  const container = { name: "restore", image: "x", imageID: "x", ready: false, restartCount: 0 };
  const status = {
    phase: exitCode === 0 ? "Succeeded" : "Failed",
    containerStatuses: [{ ...container, state: { terminated: { exitCode, message } } }],
  };
  await client.of(pods).patch(metadata, { body: { status }, subresource: "status" }, LIMIT);
}

async function restoreUidOfMember(namespace: string): Promise<string | undefined> {
  await untilPod(namespace, false);
  const { spec } = await findPod(namespace, false) as Pod;
  return spec.initContainers?.flatMap(({ env = [] }) => env)
    .find(({ name }) => name === "MYSQL_RESTORE_UID")?.value;
}

await t.test("a reclone completes although the operator exits after every write", async (t) => {
  const { args, hash, namespace } = await approvedStandby("interrupted");
  const secretsBefore = await world.list(secrets, namespace);
  const writes: unknown[] = [];
  const writeOnce = async (): Promise<void> => {
    const operator = world.operator(t, args, { stopAfterWrites: 1 });
    await waitFor("a write", TIMEOUT_MS, async () => {
      return operator.lines.some(({ msg }) => msg === "applied") || `only ${writes}`;
    });
    await operator.ended;
    writes.push(...operator.lines.filter(({ msg }) => msg === "applied").map(({ kind }) => kind));
  };
  while (!writes.includes("Pod")) await writeOnce();
  t.equal(await findPod(namespace, false), undefined, "no member runs beside the Job");
  t.equal((await statusOf(namespace)).bootstrap?.groupName, "g", "the old group is still recorded");
  await endJobPod(namespace, 0, JSON.stringify(POINT));
  await writeOnce();
  await writeOnce();
  t.strictSame(writes, ["Cluster", "StatefulSet", "Job", "Pod", "Cluster", "StatefulSet"]);
  t.equal(await restoreUidOfMember(namespace), hash, "the member starts on the copy");
  const { bootstrap, reclone, restoredTo } = await statusOf(namespace);
  const restore = { uid: hash, previousData: "Keep", isStandby: true, endedGroup: "g" };
  t.strictSame([bootstrap, reclone?.state, restoredTo], [{ restore }, "Copied", POINT]);
  t.strictSame(await world.list(secrets, namespace), secretsBefore, "no Secret has changed");

  const operator = world.operator(t, args);
  await world.untilCondition(namespace, "Ready", "False Restoring");
  await world.pretendBootstrapped(namespace);
  t.not(await diverge(namespace), hash, "the same failure needs a new approval");
  t.equal((await world.list(jobs, namespace)).length, 1);
  await operator.stop();
});

await t.test("a cut-over that the operator did not see cancels the reclone", async (t) => {
  const { args, namespace } = await approvedStandby("unseen");
  await world.operator(t, args, { stopAfterWrites: 1 }).ended;
  for (const enabled of [false, true]) {
    await patchCluster(namespace, { spec: { replica: { enabled } } });
  }
  const operator = world.operator(t, args);
  await waitFor("the failure", TIMEOUT_MS, async () => {
    const { plans, reclone } = await statusOf(namespace);
    return reclone?.state === "Failed" && plans?.length === 1 || `${reclone?.state}`;
  });
  await operator.stop();
  const [statefulSet] = await world.list(statefulSets, namespace);
  t.equal(statefulSet?.metadata.generation, 1, "no member was stopped");
});

const FAILURES: [string, (namespace: string) => Promise<unknown>, RegExp][] = [
  ["failed", (namespace) => endJobPod(namespace, 3, "no route"), /has failed: no route/],
  [
    "cancelled",
    (namespace) => patchCluster(namespace, { spec: { replica: { enabled: false } } }),
    /no longer asks for a standby/,
  ],
];

for (const [name, inject, why] of FAILURES) {
  await t.test(`after a ${name} copy, the member starts on its previous data`, async (t) => {
    const { args, namespace } = await approvedStandby(name);
    const operator = world.operator(t, args);
    await untilPod(namespace, true);
    await inject(namespace);
    t.equal(await restoreUidOfMember(namespace), undefined);
    const [job] = await world.list(jobs, namespace);
    t.ok(job?.status?.conditions?.some(({ type }) => type === "Failed"), "the Job has ended");
    t.match(await statusOf(namespace), {
      bootstrap: { groupName: "g" },
      reclone: { state: "Failed", message: why },
    });
    await operator.stop();
  });
}

await t.test("a copy with two attempts survives two evictions", async (t) => {
  const { args, namespace } = await approvedStandby("evicted");
  const operator = world.operator(t, args);
  for (let round = 0; round < 2; round++) {
    await untilPod(namespace, true);
    const metadata = { namespace, name: (await findPod(namespace, true))?.metadata.name ?? "" };
    await client.raw({
      what: "evict the Job's Pod",
      method: "POST",
      path: resourcePath(pods, { ...metadata, subresource: "eviction" }),
      query: {},
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ apiVersion: "policy/v1", kind: "Eviction", metadata }),
    }, LIMIT);
    await waitFor("the Pod's end", TIMEOUT_MS, async () => {
      return (await findPod(namespace, true))?.metadata.name !== metadata.name || "it exists";
    });
  }
  await untilPod(namespace, true);
  const [job] = await world.list(jobs, namespace);
  t.strictSame([job?.spec.backoffLimit, job?.status?.failed], [1, undefined]);
  await operator.stop();
});

await t.test("a first copy that keeps failing is replaced when its source is corrected", async (t) => {
  const operator = world.operator(t, ["--namespace=corrected"]);
  const namespace = await create("corrected", { ...SPEC, initFrom: { source: {} } });
  await endJobPod(namespace, 1, "not a DNS name");
  await patchCluster(namespace, { spec: { replica: { source: { host: "older" } } } });
  await waitFor("the second Job", TIMEOUT_MS, async () => {
    return (await world.list(jobs, namespace)).length === 2 || "one Job";
  }, 1000);
  const [first, second] = await world.list(jobs, namespace);
  t.ok(first?.status?.conditions?.some(({ type }) => type === "Failed"), "the first Job has ended");
  t.match(second?.spec.template.spec?.containers[0]?.args?.join(" "), '"host":"older"');
  await operator.stop();
});
