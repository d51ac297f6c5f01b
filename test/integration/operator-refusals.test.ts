// Changes that the platform refuses, on a real API server with its admission control and its quota
// and StatefulSet controllers. The test writes what the kubelets and agents would report.

import t from "tap";
import { explainCondition } from "../../src/api/cluster/explain.ts";
import { clusters, restores } from "../../src/api/group.ts";
import { jobs, type Pod, pods, statefulSets } from "../../src/api/kinds.ts";
import { quantityValue } from "../../src/api/quantity.ts";
import { usageOf } from "../../src/controllers/cluster/model/quota.ts";
import type { KubeObject } from "../../src/kube/object.ts";
import { containerIn, Members } from "./admission-members.ts";
import { cluster, replica, stagingOf, STANDBY } from "./operator-staging.ts";
import { applyAll, LIMIT, waitFor, World } from "./operator-world.ts";

const WAIT_MS = 60_000;
const MIB = 2 ** 20;
const world = await World.start(t);
world.operator(t);

type Subject = { readonly namespace: string; readonly members: number; readonly podBytes: number };
type Step = (subject: Subject) => Promise<unknown>;
type Change = { readonly make: Step; readonly holds: (pod: Pod) => boolean };

function objectsOf(kind: string, plural: string, group = "") {
  type Stored = KubeObject & { spec?: object; status?: { hard?: Record<string, string> } };
  return world.client.of<Stored>({ group, version: "v1", kind, plural, namespaced: !group });
}
const quotas = objectsOf("ResourceQuota", "resourcequotas");
const limitRanges = objectsOf("LimitRange", "limitranges");
const hooks = objectsOf(
  "ValidatingWebhookConfiguration",
  "validatingwebhookconfigurations",
  "admissionregistration.k8s.io",
);
const BY_TEST = { fieldManager: "test" };

function patchSpec(namespace: string, spec: object): Promise<unknown> {
  return world.client.of(clusters).patch({ namespace, name: "main" }, { body: { spec } }, LIMIT);
}

/** Sets a quota with `spareMib` for each member, and with no room for a further Pod. */
function quota(spareMib: number): Step {
  return async ({ members, namespace, podBytes }) => {
    const bytes = members * (podBytes + spareMib * MIB);
    const metadata = { name: "team", namespace };
    const spec = { hard: { "requests.memory": String(bytes), "pods": String(members) } };
    await quotas.apply({ apiVersion: "v1", kind: "ResourceQuota", metadata, spec }, BY_TEST, LIMIT);
    await waitFor("the quota's status", WAIT_MS, async () => {
      const hard = (await quotas.get(metadata, LIMIT))?.status?.hard?.["requests.memory"];
      return quantityValue(hard ?? 0) === bytes || String(hard);
    });
  };
}

const limitRange: Step = ({ namespace }) => {
  const spec = { limits: [{ type: "Container", max: { memory: "768Mi" } }] };
  const metadata = { name: "team", namespace };
  return limitRanges.create({ apiVersion: "v1", kind: "LimitRange", metadata, spec }, LIMIT);
};

function podSecurity(level: string): Step {
  return ({ namespace }) =>
    applyAll(
      world.client,
      `{ apiVersion: v1, kind: Namespace, metadata: { name: ${namespace},
         labels: { pod-security.kubernetes.io/enforce: ${level} } } }`,
    );
}

/** A webhook that fails closed, and that nothing serves. */
const deadWebhook: Step = async ({ namespace }) => {
  const webhooks = [{
    name: "policy.test.example",
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
    clientConfig: { service: { namespace, name: "absent" } },
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespace } },
    rules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }],
  }];
  const type = {
    apiVersion: "admissionregistration.k8s.io/v1",
    kind: "ValidatingWebhookConfiguration",
  };
  const object = { ...type, metadata: { name: namespace }, webhooks };
  await hooks.create(object, LIMIT);
  const spec = { containers: [{ name: "probe", image: "probe" }] };
  const probe = { apiVersion: "v1", kind: "Pod", metadata: { name: "probe", namespace }, spec };
  await waitFor(
    "the webhook is in force",
    WAIT_MS,
    () =>
      world.client.of(pods).apply(probe, { ...BY_TEST, dryRun: true }, LIMIT).then(
        () => "a Pod is accepted",
        (error) => /failed calling webhook/.test(String(error)) || String(error),
      ),
  );
};

const RESIZE: Change = {
  make: ({ namespace }) =>
    patchSpec(namespace, { resources: { server: { requests: { memory: "800Mi" } } } }),
  holds: (pod) => containerIn(pod, "mysql")?.resources?.requests?.["memory"] === "800Mi",
};
const NEW_LIMIT: Change = {
  make: ({ namespace }) => {
    const amounts = { memory: "1Gi" };
    return patchSpec(namespace, { resources: { server: { requests: amounts, limits: amounts } } });
  },
  holds: (pod) => containerIn(pod, "mysql")?.resources?.limits?.["memory"] === "1Gi",
};
const RESTART: Change = {
  make: ({ namespace }) => {
    const annotations = { "kubectl.kubernetes.io/restartedAt": "now" };
    const body = { spec: { template: { metadata: { annotations } } } };
    return world.client.of(statefulSets).patch({ namespace, name: "main" }, { body }, LIMIT);
  },
  holds: ({ metadata }) => metadata.annotations?.["kubectl.kubernetes.io/restartedAt"] === "now",
};
const UPGRADE: Change = {
  make: ({ namespace }) => patchSpec(namespace, { version: "9.7.5" }),
  holds: (pod) => containerIn(pod, "mysql")?.image?.endsWith(":9.7.5") === true,
};
const APPARMOR = "container.apparmor.security.beta.kubernetes.io/mysql";
const UNCONFINED: Change = {
  make: ({ namespace }) =>
    patchSpec(namespace, { podMetadata: { annotations: { [APPARMOR]: "unconfined" } } }),
  holds: ({ metadata }) => metadata.annotations?.[APPARMOR] === "unconfined",
};

type Row = {
  readonly name: string;
  readonly sizes?: readonly number[];
  readonly obstacle: Step;
  readonly change: Change;
  /** Unset if the change must go through in spite of the obstacle. */
  readonly refusal?: { readonly words: RegExp; readonly remove: Step };
  readonly isInPlace?: boolean;
};

const ROWS: readonly Row[] = [
  {
    name: "quota-resize",
    obstacle: quota(10),
    change: RESIZE,
    refusal: { words: /exceeded quota: team, requested: /, remove: quota(100) },
    isInPlace: true,
  },
  {
    name: "quota-restart",
    obstacle: quota(10),
    change: NEW_LIMIT,
    refusal: { words: /exceeded quota: team, requested: /, remove: quota(324) },
  },
  { name: "full-quota-restart", obstacle: quota(0), change: RESTART },
  { name: "full-quota-upgrade", sizes: [3], obstacle: quota(0), change: UPGRADE },
  {
    name: "no-room-for-preflight",
    sizes: [1],
    obstacle: quota(0),
    change: UPGRADE,
    refusal: {
      words: /refuses the preflight Pod: .*exceeded quota: team/,
      remove: ({ namespace }) => quotas.delete({ namespace, name: "team" }, {}, LIMIT),
    },
  },
  {
    name: "limit-range",
    obstacle: limitRange,
    change: NEW_LIMIT,
    refusal: {
      words: /maximum memory usage per Container is 768Mi/,
      remove: ({ namespace }) => limitRanges.delete({ namespace, name: "team" }, {}, LIMIT),
    },
  },
  {
    name: "pod-security",
    obstacle: podSecurity("baseline"),
    change: UNCONFINED,
    refusal: { words: /violates PodSecurity "baseline/, remove: podSecurity("privileged") },
  },
  {
    name: "webhook",
    obstacle: deadWebhook,
    change: RESTART,
    refusal: {
      words: /failed calling webhook "policy.test.example"/,
      remove: ({ namespace }) => hooks.delete({ name: namespace }, {}, LIMIT),
    },
  },
];

t.jobs = 4;
for (const { change, isInPlace, name, obstacle, refusal, sizes = [1, 3] } of ROWS) {
  for (const members of sizes) {
    t.test(`${name} with ${members} member(s)`, async (t) => {
      const namespace = await world.namespace(`${name}-${members}`);
      await world.create(namespace, {
        members,
        version: "9.7.4",
        resources: { server: { requests: { memory: "700Mi" } } },
        volumeClaimTemplate: { spec: { resources: { requests: { storage: "1Gi" } } } },
      });
      await waitFor(
        "the Pods",
        WAIT_MS,
        async () => (await world.list(pods, namespace)).length === members || "fewer",
      );
      await world.pretendBootstrapped(namespace);
      const played = new Members(world, namespace, members);
      const before = await played.until("all run", () => true);
      const podBytes = usageOf(before[0]?.spec ?? { containers: [] }, "memory");
      const subject = { members, namespace, podBytes };
      await obstacle(subject);
      await change.make(subject);
      if (refusal !== undefined) {
        await waitFor("the platform's words", WAIT_MS, async () => {
          const message = explainCondition((await world.cluster(namespace)).status, "Applied");
          return refusal.words.test(message) && /keep running/.test(message) || message;
        });
        const identify = ({ metadata, spec }: Pod) => [
          metadata.uid,
          metadata.deletionTimestamp,
          spec.containers,
        ];
        const now = await world.list(pods, namespace);
        t.strictSame(now.map(identify), before.map(identify), "no Pod is stopped or changed");
        await refusal.remove(subject);
      }
      await played.until("the change has finished", change.holds);
      t.equal(played.restarts.length, isInPlace ? 0 : members, "the number of restarts");
    });
  }
}

const staging = stagingOf(world);
const STOPS = {
  restore: {
    reporter: restores,
    prepare: async (namespace: string) => {
      await staging.startCluster(namespace);
      await staging.storeBackup(namespace);
    },
    start: (namespace: string) =>
      staging.create(restores, namespace, { cluster, backup: { name: "shop" } }),
  },
  reclone: {
    reporter: clusters,
    prepare: (namespace: string) =>
      staging.startCluster(
        namespace,
        { replica },
        { replica: { ...STANDBY, state: "SourceLogsPurged" } },
      ),
    start: staging.approveReclone,
  },
};

for (const [namespace, { prepare, reporter, start }] of Object.entries(STOPS)) {
  t.test(`a ${namespace} stops no member that could not start again`, async (t) => {
    await prepare(namespace);
    const member = { namespace, name: "main-0" };
    const before = await world.client.of(pods).get(member, LIMIT);
    await deadWebhook({ namespace, members: 1, podBytes: 0 });
    await start(namespace);
    await staging.until<KubeObject>(
      reporter,
      namespace,
      /running, because Kubernetes would refuse their new Pods: .*failed calling webhook/,
    );
    t.equal((await world.list(statefulSets, namespace))[0]?.spec.replicas, 1);
    t.equal((await world.client.of(pods).get(member, LIMIT))?.metadata.uid, before?.metadata.uid);
    await hooks.delete({ name: namespace }, {}, LIMIT);
    await staging.until(jobs, namespace, /"name":"restore"/);
  });
}
