// What a reconcile of a Cluster does in each situation: its classification, and its writes in
// order.

import t from "tap";
import type { Cluster } from "../../../../src/api/cluster/cluster.ts";
import { CLUSTER_LABEL } from "../../../../src/api/labels.ts";
import { planCluster } from "../../../../src/controllers/cluster/plan.ts";
import type { ClusterSnapshot } from "../../../../src/controllers/cluster/model/snapshot.ts";
import type { Secret, StatefulSet } from "../../../../src/api/kinds.ts";
import type { KubeObject } from "../../../../src/kube/object.ts";
import { aCluster, aSnapshot, bootstrapped, liveObjects, OPTIONS } from "./builders.ts";

const ALL = [
  "create Secret main-root-password",
  "create Secret main-agent",
  "create Secret main-operator-ca",
  "apply ServiceAccount main-agent",
  "apply Role main-agent",
  "apply RoleBinding main-agent",
  "apply ConfigMap main-config",
  "apply Service main",
  "apply Service main-primary",
  "apply Service main-replicas",
  "apply PodDisruptionBudget main",
  "apply Lease main-agent",
  "apply StatefulSet main",
  "apply Service main-readable",
];

const claim = (storage: string) => ({
  volumeClaimTemplate: {
    metadata: { name: "data" },
    spec: { resources: { requests: { storage } } },
  },
});

/** The live objects of a Cluster with one of them changed. */
function changed(
  cluster: Cluster,
  id: string,
  change: (object: KubeObject) => void,
): KubeObject[] {
  const objects = liveObjects(cluster);
  const found = objects.find(({ kind, metadata }) => `${kind} ${metadata.name}` === id);
  if (found === undefined) throw new Error(`no ${id}`);
  change(found);
  return objects;
}

function without(cluster: Cluster, id: string): KubeObject[] {
  return liveObjects(cluster).filter(({ kind, metadata }) => `${kind} ${metadata.name}` !== id);
}

type Row = {
  readonly name: string;
  readonly snapshot: ClusterSnapshot;
  readonly state: string;
  readonly actions: readonly string[];
  readonly message?: RegExp;
  readonly refusal?: RegExp;
};

const plain = aCluster();
const running = aCluster({}, bootstrapped());
const foreignService = (metadata: Partial<KubeObject["metadata"]>): KubeObject => ({
  apiVersion: "v1",
  kind: "Service",
  metadata: { name: "main", namespace: "db", ...metadata },
});

const rows: Row[] = [
  {
    name: "a new Cluster gets all its objects",
    snapshot: aSnapshot(),
    state: "free",
    actions: ALL,
  },
  {
    name: "a steady Cluster needs no write",
    snapshot: aSnapshot({ live: liveObjects(plain) }),
    state: "free",
    actions: [],
  },
  {
    name: "a Cluster that is being deleted gets no write",
    snapshot: aSnapshot({
      cluster: { ...plain, metadata: { ...plain.metadata, deletionTimestamp: "now" } },
    }),
    state: "deleting",
    actions: [],
  },
  {
    name: "an invalid spec gets no write, and the message names the field",
    snapshot: aSnapshot({ cluster: aCluster({ members: 99 }) }),
    state: "invalid",
    actions: [],
    message: /spec\.members: /,
  },
  {
    name: "an invalid name gets no write",
    snapshot: aSnapshot({
      cluster: { ...plain, metadata: { ...plain.metadata, name: "9-lives" } },
    }),
    state: "invalid",
    actions: [],
    message: /metadata\.name/,
  },
  {
    name: "a Cluster that is paused from the start gets no write",
    snapshot: aSnapshot({ cluster: aCluster({ paused: true }) }),
    state: "paused",
    actions: [],
  },
  {
    name: "a pause takes precedence over a foreign object",
    snapshot: aSnapshot({ cluster: aCluster({ paused: true }), live: [foreignService({})] }),
    state: "paused",
    actions: [],
  },
  {
    name: "a foreign object blocks all writes",
    snapshot: aSnapshot({ live: [foreignService({})] }),
    state: "blocked",
    actions: [],
    message: /^Service db\/main already exists and is not managed by Cluster\. /,
  },
  {
    name: "a foreign object with the Cluster's label is still foreign",
    snapshot: aSnapshot({ live: [foreignService({ labels: { [CLUSTER_LABEL]: "main" } })] }),
    state: "blocked",
    actions: [],
  },
  {
    name: "an object of a deleted Cluster of the same name blocks until it is removed",
    snapshot: aSnapshot({
      live: [foreignService({
        ownerReferences: [{
          apiVersion: "mysql.oracle.com/v1alpha1",
          kind: "Cluster",
          name: "main",
          uid: "earlier",
          controller: true,
        }],
      })],
    }),
    state: "blocked",
    actions: [],
    message: /Waiting for garbage collection to remove/,
  },
  {
    name: "a missing referenced Secret is not generated, and holds back the StatefulSet",
    snapshot: aSnapshot({
      cluster: aCluster({ rootPasswordSecret: { name: "given" } }),
      missingReferences: ["Secret db/given does not exist"],
    }),
    state: "waiting",
    actions: ALL.slice(1, -2),
    message: /db\/given/,
  },
  {
    name: "a generated Secret that is lost before the group exists is regenerated",
    snapshot: aSnapshot({ live: without(plain, "Secret main-agent") }),
    state: "free",
    actions: ["create Secret main-agent"],
  },
  {
    name: "a generated Secret that is lost after the group exists is not regenerated",
    snapshot: aSnapshot({ cluster: running, live: without(running, "Secret main-agent") }),
    state: "waiting",
    actions: [],
    message: /Secret db\/main-agent is missing and cannot be regenerated.* label .*=main/,
  },
  {
    name: "a Secret that was put back by hand is used",
    snapshot: aSnapshot({
      cluster: running,
      live: changed(
        running,
        "Secret main-agent",
        ({ metadata }) => delete metadata.ownerReferences,
      ),
    }),
    state: "free",
    actions: [],
  },
  {
    name: "a recreated Secret is also used by a new Cluster of the same name",
    snapshot: aSnapshot({
      live: changed(plain, "Secret main-agent", ({ metadata }) => {
        delete metadata.ownerReferences;
        metadata.labels = { [CLUSTER_LABEL]: "main" };
      }),
    }),
    state: "free",
    actions: [],
  },
  {
    name: "a recreated Secret without the label is foreign, and the message names the label",
    snapshot: aSnapshot({
      live: changed(plain, "Secret main-agent", ({ metadata }) => {
        delete metadata.ownerReferences;
        metadata.labels = {};
      }),
    }),
    state: "blocked",
    actions: [],
    message: /give it the label .*cluster=main/,
  },
  {
    name: "a recreated Secret with another key is reported",
    snapshot: aSnapshot({
      live: changed(plain, "Secret main-agent", (one) => Object.assign(one, { data: { pw: "" } })),
    }),
    state: "waiting",
    actions: [],
    message: /main-agent needs its password under the key password/,
  },
  {
    name: "objects that lost their owner reference, as in a restored backup, are adopted",
    snapshot: aSnapshot({
      live: liveObjects(plain).map((
        { metadata: { ownerReferences: _, ...metadata }, ...object },
      ) => ({
        ...object,
        metadata,
      })),
    }),
    state: "free",
    actions: ALL.filter((write) => write.startsWith("apply")),
  },
  {
    name: "a deleted Service is recreated",
    snapshot: aSnapshot({ live: without(plain, "Service main-replicas") }),
    state: "free",
    actions: ["apply Service main-replicas"],
  },
  {
    name: "a manual change to a managed field is reverted",
    snapshot: aSnapshot({
      live: changed(plain, "PodDisruptionBudget main", (object) => {
        Object.assign(object, { spec: { maxUnavailable: 3 } });
      }),
    }),
    state: "free",
    actions: ["apply PodDisruptionBudget main"],
  },
  {
    name: "a field that others may write is left alone: the primary Service's selector",
    snapshot: aSnapshot({
      live: changed(plain, "Service main-primary", (object) => {
        const { spec } = object as KubeObject & { spec: object };
        Object.assign(spec, { selector: { "statefulset.kubernetes.io/pod-name": "main-1" } });
      }),
    }),
    state: "free",
    actions: [],
  },
  {
    name: "a field that is no longer desired is removed",
    snapshot: aSnapshot({
      cluster: aCluster({}),
      live: liveObjects(aCluster({ services: { primary: { annotations: { lb: "internal" } } } })),
    }),
    state: "free",
    actions: ["apply Service main-primary"],
  },
  {
    name: "scale-up updates the Role before the StatefulSet",
    snapshot: aSnapshot({
      cluster: aCluster({ members: 5 }, bootstrapped()),
      live: liveObjects(aCluster({ members: 3 }, bootstrapped())),
    }),
    state: "free",
    actions: ["apply Role main-agent", "apply StatefulSet main"],
  },
  {
    name: "scale-down writes nothing until a member has left the group",
    snapshot: aSnapshot({
      cluster: aCluster({ members: 1 }, bootstrapped()),
      live: liveObjects(aCluster({ members: 3 }, bootstrapped())),
    }),
    state: "free",
    actions: [],
  },
  {
    name: "a newer version of a running group: applied",
    snapshot: aSnapshot({
      cluster: aCluster({ version: "9.7.5" }, bootstrapped()),
      live: liveObjects(aCluster({ version: "9.7.4" }, bootstrapped())),
    }),
    state: "free",
    actions: ["apply ConfigMap main-config", "apply StatefulSet main"],
  },
  {
    name: "another version before there is a group: applied",
    snapshot: aSnapshot({
      cluster: aCluster({ version: "9.7.5" }),
      live: liveObjects(aCluster({ version: "9.7.4" })),
    }),
    state: "free",
    actions: ["apply ConfigMap main-config", "apply StatefulSet main"],
  },
  {
    name: "smaller volumes wait for their move, and other changes still apply",
    snapshot: aSnapshot({
      cluster: aCluster({ ...claim("1Gi"), podMetadata: { labels: { a: "b" } } }, bootstrapped()),
      live: liveObjects(aCluster(claim("2Gi"), bootstrapped())),
    }),
    state: "free",
    actions: ["apply StatefulSet main"],
  },
  {
    name: "the same quantity in another notation is not a change",
    snapshot: aSnapshot({
      cluster: aCluster({ resources: { server: { requests: { cpu: "1000m", memory: "1Gi" } } } }),
      live: changed(
        aCluster({ resources: { server: { requests: { cpu: "1000m", memory: "1Gi" } } } }),
        "StatefulSet main",
        (object) => {
          for (const container of (object as StatefulSet).spec.template.spec.containers) {
            container.resources = { requests: { cpu: "1", memory: "1024Mi" } };
          }
        },
      ),
    }),
    state: "free",
    actions: [],
  },
];

for (const { name, snapshot, ...expected } of rows) {
  t.test(`planCluster(): ${name}`, async (t) => {
    const { verdict, actions, effective } = planCluster(snapshot, OPTIONS);
    t.equal(verdict.state, expected.state);
    const written = actions.map(({ type, object }) =>
      `${type} ${object.kind} ${object.metadata.name}`
    );
    t.strictSame(written, expected.actions);
    const message = verdict.state === "free" ? "" : verdict.message;
    if (expected.message) t.match(message, expected.message);
    const refusals = verdict.state === "free" ? effective?.refusals ?? [] : [];
    if (expected.refusal) t.match(refusals.join(" "), expected.refusal);
    else t.strictSame(refusals, []);
  });
}

t.test("planCluster() uses the passwords only for the Secrets", async (t) => {
  const { actions } = planCluster(aSnapshot(), OPTIONS);
  for (const { object } of actions) {
    const text = JSON.stringify(object);
    const expected = object.kind === "Secret"
      ? (object as Secret).stringData?.["password"]
      : undefined;
    t.equal(/root-password"}|agent-password"}/.test(text), expected !== undefined, object.kind);
  }
});

t.test("planCluster() gives a reason for every write", async (t) => {
  const live = liveObjects(aCluster({ members: 3 }));
  const snapshot = aSnapshot({ cluster: aCluster({ members: 5 }, bootstrapped()), live });
  const last = planCluster(snapshot, OPTIONS).actions.at(-1);
  t.equal(last?.reason, "spec.replicas 3 → 5");
  const unwanted = liveObjects(aCluster({ services: { primary: { annotations: { old: "1" } } } }));
  const [removal] = planCluster(aSnapshot({ live: unwanted }), OPTIONS).actions;
  t.equal(removal?.reason, "a field was removed from the desired object");
  t.equal(
    last?.object.metadata.uid,
    "uid-of-StatefulSet main",
    "the write is conditional on the object's UID",
  );
});
