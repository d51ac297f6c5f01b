// The evidence that an unreachable member's mysqld has exited, and how it appears in the status.

import t from "tap";
import type { Node, Pod } from "../../../../../src/api/kinds.ts";
import { POWERED_OFF_ANNOTATION } from "../../../../../src/api/labels.ts";
import type { RecoveryPlan } from "../../../../../src/api/agent/recovery-plan.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import { findEvidenceThatMysqldExited } from "../../../../../src/controllers/cluster/model/stop-proof.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  liveObjects,
  NOW,
  OPTIONS,
} from "../builders.ts";

const node = (ready: "True" | "False" | "Unknown", taint?: string): Node => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: { name: "node-2" },
  spec: { taints: taint === undefined ? [] : [{ key: taint, effect: "NoExecute" }] },
  status: { conditions: [{ type: "Ready", status: ready }] },
});
type State = NonNullable<NonNullable<Pod["status"]>["containerStatuses"]>[number]["state"] & object;
const container = (state: State, lastState: State = {}): Pod => {
  const pod = aPod(2);
  const image = { image: "i", imageID: "i" };
  const status = { name: "mysql", ready: false, restartCount: 0, ...image, state, lastState };
  return {
    ...pod,
    spec: { ...pod.spec, nodeName: "node-2" },
    status: { ...pod.status, containerStatuses: [status] },
  };
};
const RUNNING = { running: {} };
const ENDED = { terminated: { exitCode: 137 } };
const WAITING = { waiting: { reason: "CrashLoopBackOff" } };
const OUT_OF_SERVICE = "node.kubernetes.io/out-of-service";

const rows: readonly [name: string, pod: Pod | undefined, node: Node | undefined, RegExp?][] = [
  [
    "mysqld exited, and its kubelet is alive",
    container(ENDED),
    node("True"),
    /the kubelet of node-2 reported/,
  ],
  [
    "mysqld exited and awaits a restart",
    container(WAITING, ENDED),
    node("True"),
    /reported that mysqld exited/,
  ],
  [
    "its node is out of service",
    container(RUNNING),
    node("Unknown", OUT_OF_SERVICE),
    /has the taint/,
  ],
  ["mysqld is running", container(RUNNING), node("True")],
  ["mysqld exited earlier and is running again", container(RUNNING, ENDED), node("True")],
  [
    "mysqld has not started yet",
    container({ waiting: { reason: "PodInitializing" } }),
    node("True"),
  ],
  ["mysqld exited, and its kubelet has been silent since", container(ENDED), node("Unknown")],
  ["mysqld exited, and its node is NotReady", container(ENDED), node("False")],
  ["its node is NotReady", container(RUNNING), node("False", "node.kubernetes.io/unreachable")],
  ["its node is gone", container(ENDED), undefined],
  [
    "its node has the out-of-service taint but is Ready",
    container(RUNNING),
    node("True", OUT_OF_SERVICE),
  ],
  ["its Pod is gone", undefined, node("True", OUT_OF_SERVICE)],
];

for (const [name, pod, node, proof] of rows) {
  t.test(`findEvidenceThatMysqldExited(): ${name}`, (t) => {
    if (proof === undefined) t.equal(findEvidenceThatMysqldExited(pod, node), undefined);
    else t.match(findEvidenceThatMysqldExited(pod, node), proof);
    t.end();
  });
}

const plan: RecoveryPlan = {
  hash: "abc",
  action: "RestartGroup",
  seed: "main-0",
  members: [{ name: "main-0", fate: "Seed", gtids: "u:1" }, { name: "main-2", fate: "Absent" }],
};

function statusWith(pods: readonly Pod[]) {
  const cluster = aCluster({}, bootstrapped());
  const snapshot = aSnapshot({ cluster, pods, nodes: new Map([["node-2", node("True")]]) });
  const clusterPlan = planCluster(snapshot, OPTIONS);
  return { clusterPlan, status: deriveClusterStatus({ snapshot, plan: clusterPlan, now: NOW }) };
}

t.test("the status shows an agent's recovery plan, and the evidence that an absent member has stopped", (t) => {
  const reporting = aPod(0, {
    report: {
      state: "Offline",
      plan,
      waiting: { reason: "CompleteOutage", message: "main-2 is missing", since: "" },
    },
  });
  const { clusterPlan, status } = statusWith([reporting, container(ENDED)]);
  const cost = "Acknowledged transactions that only main-2 has are lost. " +
    "If main-2 is starting, or can return with its data, wait for it instead";
  t.same(status.plans, [{ ...plan, cost }]);
  t.match(status.instances?.[2], { name: "main-2", stopped: /reported that mysqld exited/ });
  t.notOk(status.instances?.[0]?.stopped);
  t.equal(clusterPlan.recheckAfterMs, 5_000, "Nodes are polled, because they are not watched");
  t.end();
});

t.test("the taint stays a proof after Kubernetes has deleted the Pod, until the next is scheduled", async (t) => {
  const reporting = aPod(0, { report: { state: "Offline", plan } });
  const nodes = new Map([["node-2", node("Unknown", OUT_OF_SERVICE)]]);
  let instances = statusWith([reporting, container(RUNNING)]).status.instances ?? [];
  const next = (...pods: Pod[]) => {
    const cluster = aCluster({}, { ...bootstrapped(), instances });
    const snapshot = aSnapshot({ cluster, pods: [reporting, ...pods], nodes });
    const plan = planCluster(snapshot, OPTIONS);
    instances = deriveClusterStatus({ snapshot, plan, now: NOW }).instances ?? [];
    return instances[2]?.stopped;
  };
  const { nodeName: _, ...spec } = aPod(2).spec;
  t.match(next(), /has the taint/, "no Pod");
  t.match(next({ ...aPod(2), spec }), /has the taint/, "a Pod without a node");
  t.equal(next({ ...aPod(2), spec: { ...spec, nodeName: "node-3" } }), undefined);
  t.equal(next(), undefined, "that Pod may still run after it is deleted");
});

type LostNode = {
  readonly pod?: Pod;
  readonly stated?: string;
  readonly before?: string | undefined;
  readonly node?: Node;
};

/** One reconcile while a plan waits for proof that main-2, last seen on node-2, has stopped. */
function afterLossOfNode({ before, node, pod, stated }: LostNode) {
  const members = plan.members.map((one) =>
    one.fate === "Absent" ? { ...one, stopped: false } : one
  );
  const reporting = aPod(0, { report: { state: "Offline", plan: { ...plan, members } } });
  const stored = { name: "main-2", ordinal: 2, state: "Down", node: "node-2" } as const;
  const instances = [{ ...stored, ...(before !== undefined && { stopped: before }) }];
  const plain = aCluster({}, bootstrapped({ instances }));
  const annotations: Record<string, string> = stated === undefined
    ? {}
    : { [POWERED_OFF_ANNOTATION]: stated };
  const snapshot = aSnapshot({
    cluster: { ...plain, metadata: { ...plain.metadata, annotations } },
    live: liveObjects(plain),
    pods: [reporting, pod ?? []].flat(),
    nodes: new Map(node && [[node.metadata.name, node]]),
  });
  const clusterPlan = planCluster(snapshot, OPTIONS);
  const status = deriveClusterStatus({ snapshot, plan: clusterPlan, now: NOW });
  const patches = clusterPlan.actions.filter(({ object }) => object.kind === "Cluster");
  return { instance: status.instances?.[2], patches: patches.map(({ body }) => body) };
}

const on = (nodeName: string, pod: Pod): Pod => ({ ...pod, spec: { ...pod.spec, nodeName } });

t.test("a deleted or unreadable Node is a proof only with an administrator's statement", async (t) => {
  const taint = findEvidenceThatMysqldExited(undefined, node("Unknown", OUT_OF_SERVICE));
  const exit = findEvidenceThatMysqldExited(container(ENDED), node("True"));
  const stated = "node-2";
  const rows: [name: string, facts: LostNode, proof: RegExp | undefined, message?: RegExp][] = [
    ["no statement", {}, undefined, /node-2 is deleted.*mysqlcluster main \S+powered-off=node-2$/],
    ["another node is named", { stated: "node-22" }, undefined, /powered-off=node-22,node-2$/],
    ["its Pod is gone", { stated: "node-1, node-2" }, /names its node node-2/],
    ["its new Pod has no node", { stated, pod: aPod(2) }, /names its node/],
    ["its Pod is stopping", { stated, pod: on("node-2", aPod(2, { leaving: true })) }, /names its/],
    [
      "its Pod could start again",
      { stated, pod: container(RUNNING) },
      undefined,
      /Delete Pod main-2/,
    ],
    ["its new Pod is on another node", { stated, pod: on("node-3", aPod(2)) }, undefined],
    ["the Node is back", { stated, node: node("True") }, undefined],
    ["the Node can be tainted", { stated, node: node("Unknown") }, undefined],
    ["the Node was deleted with its taint", { before: taint }, /has the taint/],
    ["the taint was removed", { before: taint, node: node("Unknown") }, undefined],
    [
      "it has a new Pod there since the taint",
      { before: taint, pod: container(RUNNING) },
      undefined,
    ],
    ["the kubelet may have restarted mysqld", { before: exit }, undefined],
  ];
  for (const [name, facts, proof, message] of rows) {
    const { instance } = afterLossOfNode(facts);
    if (proof === undefined) t.equal(instance?.stopped, undefined, name);
    else t.match(instance?.stopped, proof, name);
    if (message !== undefined) t.match(instance?.message, message, name);
  }
});

t.test("a statement is cleared once no missing member was last on that node", async (t) => {
  const rows: [name: string, facts: LostNode, left?: string | null][] = [
    ["the member is missing", { stated: "node-2" }],
    ["the member is back", { stated: "node-2", pod: on("node-2", anOnlinePod(2)) }, null],
    ["the member has moved", { stated: "node-2", pod: on("node-3", aPod(2)) }, null],
    ["one name is unknown", { stated: "node-2,nod-1" }, "node-2"],
  ];
  for (const [name, facts, left] of rows) {
    const patch = { metadata: { annotations: { [POWERED_OFF_ANNOTATION]: left } } };
    t.strictSame(afterLossOfNode(facts).patches, left === undefined ? [] : [patch], name);
  }
});

t.test("an instance's message shows its current action and clone progress", (t) => {
  const action = { type: "add-instance", since: "", attempt: 2 };
  const joining = aPod(0, { report: { state: "Recovering", action, progress: "clone: X 40 %" } });
  const copying = aPod(1, { report: { state: "Recovering", progress: "clone: X 40 %" } });
  const { instances } = statusWith([joining, copying]).status;
  t.equal(instances?.[0]?.message, "add-instance, attempt 2; clone: X 40 %");
  t.equal(instances?.[1]?.message, "clone: X 40 %");
  t.end();
});

t.test("without a recovery plan, no member is marked as stopped", (t) => {
  const { status } = statusWith([aPod(0), container(ENDED)]);
  t.notOk(status.plans);
  t.notOk(status.instances?.[2]?.stopped);
  t.end();
});

t.test("evidence outlasts a report without a plan, but not the outage or the node's return", async (t) => {
  const stopped = findEvidenceThatMysqldExited(undefined, node("Unknown", OUT_OF_SERVICE));
  const instances = [{ name: "main-2", node: "node-2", stopped }] as never;
  const cluster = aCluster({}, { ...bootstrapped(), instances });
  const evidence = (survivor: Pod, nodes = new Map<string, Node>()) => {
    const snapshot = aSnapshot({ cluster, pods: [survivor], nodes });
    return deriveClusterStatus({ snapshot, plan: planCluster(snapshot, OPTIONS), now: NOW })
      .instances?.[2]?.stopped;
  };
  const acting = aPod(0, { report: { state: "Offline" } });
  t.match(evidence(acting), /has the taint/);
  t.equal(evidence(acting, new Map([["node-2", node("True")]])), undefined);
  t.equal(evidence(anOnlinePod(0)), undefined);
});
