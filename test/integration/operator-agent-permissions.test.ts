// What an agent may change in its Cluster's Pods and primary Service, under the shipped permissions
// and admission policy on a real API server. Likewise, which VolumeSnapshots the operator may change.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { requestToken } from "../../fixtures/apiserver/tokens.ts";
import { SNAPSHOT_LABEL, volumeSnapshots } from "../../src/api/backup/volume-snapshot.ts";
import { type Pod, pods, services } from "../../src/api/kinds.ts";
import {
  AGENT_REPORT_ANNOTATION,
  HEARTBEAT_ANNOTATION,
  PRIMARY_VIEW_ID_ANNOTATION,
  READABLE_LABEL,
  REPLICA_READS_LABEL,
  ROLE_LABEL,
} from "../../src/api/labels.ts";
import { buildPublishNotReadyAddressesPatch } from "../../src/api/cluster/sidecars.ts";
import { mutate } from "./admission.ts";
import { apply, LIMIT, waitFor, World } from "./operator-world.ts";
import { VOLUME_SNAPSHOTS } from "./snapshot-crd.ts";

const SECONDS = 60_000;

// Guarantee: agent-permissions
t.test("an agent can change only role labels, its own report and the primary Service's target", async (t) => {
  const world = await World.start(t);
  const namespace = await world.namespace("agents");
  world.operator(t);
  await world.create(namespace, { members: 2 });
  const found: Pod[] = [];
  await waitFor("two Pods", SECONDS, async () => {
    found.splice(0, 2, ...await world.list(pods, namespace));
    return found.length === 2 || `${found.length}`;
  });
  const [own, other] = found.toSorted((a, b) => a.metadata.name < b.metadata.name ? -1 : 1);
  const account = { namespace, name: "main-agent", pod: own };
  const file = join(world.server.dir, "agent-token");
  writeFileSync(file, await requestToken(world.client, account, LIMIT));
  const agent = await world.server.tokenClient(file);
  const patch = (pod: Pod | undefined, body: object): Promise<string> => {
    const ref = { namespace, name: pod?.metadata.name ?? "" };
    return agent.of(pods).patch(ref, { body }, LIMIT).then(() => "done", String);
  };
  const metadata = (more: object) => ({ metadata: more });
  const otherImage = (pod: Pod | undefined) => ({
    spec: { containers: pod?.spec.containers.map((one) => ({ ...one, image: "elsewhere/x:1" })) },
  });
  let probes = 0;
  // The API server takes up a policy some moments after it was made.
  await waitFor("the policy", SECONDS, async () => {
    const answer = await patch(own, metadata({ labels: { probe: `${++probes}` } }));
    return answer !== "done" || answer;
  });

  const rows: { name: string; pod: Pod | undefined; body: object; says: RegExp }[] = [
    { name: "its own image", pod: own, body: otherImage(own), says: /may not change a Pod's spec/ },
    {
      name: "another's image",
      pod: other,
      body: otherImage(other),
      says: /may not change a Pod's spec/,
    },
    {
      name: "an owner",
      pod: other,
      body: metadata({ ownerReferences: null }),
      says: /owners or finalizers/,
    },
    {
      name: "a finalizer",
      pod: other,
      body: metadata({ finalizers: ["a.b/c"] }),
      says: /owners or finalizers/,
    },
    {
      name: "a label that Services select by",
      pod: other,
      body: metadata({ labels: { app: "shop" } }),
      says: /only the role and read labels of a Pod/,
    },
    {
      name: "the label of the Cluster",
      pod: other,
      body: metadata({ labels: { "v1alpha1.mysql.oracle.com/cluster": null } }),
      says: /only the role and read labels of a Pod/,
    },
    {
      name: "another's report",
      pod: other,
      body: metadata({ annotations: { [AGENT_REPORT_ANNOTATION]: "{}" } }),
      says: /only the instance and heartbeat annotations of its own Pod/,
    },
    {
      name: "another annotation of its own Pod",
      pod: own,
      body: metadata({ annotations: { "a.b/c": "d" } }),
      says: /only the instance and heartbeat annotations of its own Pod/,
    },
    {
      name: "its own report",
      pod: own,
      body: metadata({ annotations: { [AGENT_REPORT_ANNOTATION]: "{}" } }),
      says: /^done$/,
    },
    {
      name: "its own report again",
      pod: own,
      body: metadata({ annotations: { [AGENT_REPORT_ANNOTATION]: '{"a":1}' } }),
      says: /^done$/,
    },
    {
      name: "its own heartbeat",
      pod: own,
      body: metadata({ annotations: { [HEARTBEAT_ANNOTATION]: "1" } }),
      says: /^done$/,
    },
    {
      name: "another's heartbeat",
      pod: other,
      body: metadata({ annotations: { [HEARTBEAT_ANNOTATION]: "1" } }),
      says: /only the instance and heartbeat annotations/,
    },
    {
      name: "a toleration",
      pod: own,
      body: {
        spec: { tolerations: [...own?.spec.tolerations ?? [], { key: "b", operator: "Exists" }] },
      },
      says: /may not change a Pod's spec/,
    },
    {
      name: "a label, with the record of managed fields cleared",
      pod: other,
      body: metadata({ labels: { app: "shop" }, managedFields: [{}] }),
      says: /only the role and read labels of a Pod/,
    },
    {
      name: "another's role",
      pod: other,
      body: metadata({
        labels: {
          [ROLE_LABEL]: "secondary",
          [READABLE_LABEL]: "true",
          [REPLICA_READS_LABEL]: "true",
        },
      }),
      says: /^done$/,
    },
    {
      name: "no role",
      pod: other,
      body: metadata({
        labels: { [ROLE_LABEL]: null, [READABLE_LABEL]: null, [REPLICA_READS_LABEL]: null },
      }),
      says: /^done$/,
    },
  ];
  for (const { name, pod, body, says } of rows) t.match(await patch(pod, body), says, name);

  const primary = { namespace, name: "main-primary" };
  const patchService = (body: object): Promise<string> =>
    agent.of(services).patch(primary, { body }, LIMIT).then(() => "done", String);
  const pointTo = (pod: string) => ({
    metadata: { annotations: { [PRIMARY_VIEW_ID_ANNOTATION]: pod } },
    spec: { selector: { "statefulset.kubernetes.io/pod-name": pod } },
  });
  const serviceRows: [name: string, body: object, says: RegExp][] = [
    ["the first primary", pointTo("main-0"), /^done$/],
    ["the readiness override", { spec: buildPublishNotReadyAddressesPatch(true, false) }, /^done$/],
    ["the next primary", pointTo("main-1"), /^done$/],
    [
      "the end of the override",
      { spec: buildPublishNotReadyAddressesPatch(false, false) },
      /^done$/,
    ],
    ["a Pod of another Cluster", pointTo("main-1-0"), /one member of its own Cluster/],
    ["no selector", { spec: { selector: null } }, /one member of its own Cluster/],
    ["externalIPs", { spec: { externalIPs: ["192.0.2.1"] } }, /nothing in the spec/],
    ["its type", { spec: { type: "NodePort" } }, /nothing in the spec/],
    [
      "an annotation",
      metadata({ annotations: { "a.b/c": "d" } }),
      /primary-view annotation of a Service/,
    ],
    ["a label", metadata({ labels: { [ROLE_LABEL]: "primary" } }), /no label of a Service/],
  ];
  for (const [name, body, says] of serviceRows) t.match(await patchService(body), says, name);

  await t.test("changes made by a mutating policy are not attributed to the agent", async (t) => {
    const added = "labels: {'team': 'a'}, annotations: {'a.b/by': request.userInfo.username}";
    const toleration = "Object.spec.tolerations{key: 'a', operator: 'Exists'}";
    const operations = ["UPDATE"] as const;
    await mutate(world, {
      namespace,
      operations,
      resources: ["services"],
      expression: `Object{metadata: Object.metadata{${added}}}`,
    });
    await mutate(world, {
      namespace,
      operations,
      resources: ["pods"],
      expression: `[JSONPatch{op: 'add', path: '/metadata/labels/team', value: 'a'},
        JSONPatch{op: 'add', path: '/metadata/finalizers', value: ['a.b/theirs']},
        JSONPatch{op: 'add', path: '/spec/tolerations/-', value: ${toleration}}]`,
    });
    await waitFor("the policies are in force", SECONDS, async () => {
      const options = { body: {}, dryRun: true };
      const ref = { namespace, name: "main-0" };
      const changed = [
        await world.client.of(pods).patch(ref, options, LIMIT),
        await world.client.of(services).patch(primary, options, LIMIT),
      ];
      return changed.every(({ metadata }) => metadata.labels?.["team"] === "a") || "not yet";
    });
    const role = { [ROLE_LABEL]: "secondary" };
    t.match(await patch(other, metadata({ labels: { ...role, app: "shop" } })), /no label/);
    t.equal(await patch(other, metadata({ labels: role })), "done");
    // managedFields has whole seconds, so the agent's second write within one is refused and retried.
    await waitFor("the Service is moved", SECONDS, async () => {
      const answer = await patchService(pointTo("main-0"));
      return answer === "done" || answer;
    });
    t.match(await patchService(metadata({ labels: { team: "a", more: "b" } })), /no label/);
  });

  // The policy applies only to this Cluster's agents.
  const ref = { namespace, name: other?.metadata.name ?? "" };
  const body = metadata({ annotations: { "a.b/c": "d" }, labels: { app: "shop" } });
  t.match(await world.client.of(pods).patch(ref, { body }, LIMIT), body);
});

t.test("the operator can change and delete only its own VolumeSnapshots", async (t) => {
  // This installs the policy before the CRD.
  const world = await World.start(t, { controllers: false });
  const namespace = await world.namespace("snapshots");
  await apply(world.client, VOLUME_SNAPSHOTS);
  const file = join(world.server.dir, "operator-token");
  const account = { namespace: "mysql-operator", name: "mysql-operator" };
  writeFileSync(file, await requestToken(world.client, account, LIMIT));
  const operator = (await world.server.tokenClient(file)).of(volumeSnapshots);
  const admin = world.client.of(volumeSnapshots);
  const ours = { [SNAPSHOT_LABEL]: "main" };
  const denied = /only the VolumeSnapshots that it has created/;
  const rows = [
    { name: "bare", labels: undefined, says: denied },
    { name: "foreign", labels: { app: "shop" }, says: denied },
    { name: "own", labels: ours, says: /^done$/ },
  ];
  const answer = (request: Promise<unknown>) => request.then(() => "done", String);
  const label = (name: string, labels: object) =>
    answer(operator.patch({ namespace, name }, { body: { metadata: { labels } } }, LIMIT));
  await waitFor("the CRD", SECONDS, () => admin.list({ namespace }, LIMIT).then(() => true));
  for (const { labels, name } of [...rows, { name: "probe", labels: undefined }]) {
    const metadata = { namespace, name, labels };
    const kind = { apiVersion: "snapshot.storage.k8s.io/v1", kind: "VolumeSnapshot" };
    await admin.create({ ...kind, metadata, spec: { source: {} } }, LIMIT);
  }
  let probes = 0;
  await waitFor("the policy", SECONDS, async () => {
    const said = await label("probe", { probe: `${++probes}` });
    return denied.test(said) || said;
  });
  for (const { name, says } of rows) {
    t.match(await label(name, { ...ours, more: "a" }), says, `labelling ${name}`);
    t.match(
      await answer(operator.delete({ namespace, name }, {}, LIMIT)),
      says,
      `deleting ${name}`,
    );
  }
  t.ok(await admin.delete({ namespace, name: "bare" }, {}, LIMIT), "others are not restricted");
  const { items } = await admin.list({ namespace }, LIMIT);
  t.strictSame(items.map(({ metadata }) => metadata.name), ["foreign", "probe"]);
});
