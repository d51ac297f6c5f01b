// Rolling restart: which member is restarted next, and what blocks the restart.

import t from "tap";
import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import { parseClusterSpec } from "../../../../../src/api/cluster/cluster.ts";
import { isOnEmptyDir } from "../../../../../src/api/cluster/volume-move.ts";
import type { InstanceReport } from "../../../../../src/api/agent/instance-report.ts";
import type { Pod, StatefulSet } from "../../../../../src/api/kinds.ts";
import {
  HASH_WITHOUT_MYSQLD_ANNOTATION,
  HASH_WITHOUT_RESOURCES_ANNOTATION,
  LARGER_NODES_ANNOTATION,
  POD_SPEC_HASH_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { podSpecHash } from "../../../../../src/controllers/cluster/render/pod-spec-hash.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  liveObjectsWithoutVolumes,
  NOW,
  onEmptyDir,
  OPTIONS,
} from "../builders.ts";

type Spec = Cluster["spec"] & object;

const RESTARTED = "kubectl.kubernetes.io/restartedAt";
const parsed = (spec: Spec) => {
  const result = parseClusterSpec(spec);
  if (!result.ok) throw new Error("not valid");
  return result.spec;
};

/** The Pod with the hashes of this spec. */
function made(pod: Pod, spec: Spec = DATA_VOLUME, notes: Record<string, string> = {}): Pod {
  const { annotations } = pod.metadata;
  const asked = {
    [POD_SPEC_HASH_ANNOTATION]: podSpecHash(parsed(spec)),
    [HASH_WITHOUT_RESOURCES_ANNOTATION]: podSpecHash(parsed(spec), "resources"),
    [HASH_WITHOUT_MYSQLD_ANNOTATION]: podSpecHash(parsed(spec), "mysqld"),
  };
  return {
    ...pod,
    metadata: { ...pod.metadata, annotations: { ...annotations, ...asked, ...notes } },
  };
}

const online = (ordinal: number, report: Partial<InstanceReport> = {}) =>
  anOnlinePod(ordinal, 3, { switchover: "clear", ...report });
const three = [0, 1, 2].map((ordinal) => made(online(ordinal)));
const waiting = (reason: "ServerDown" | "Recovering"): Partial<InstanceReport> => ({
  state: reason === "ServerDown" ? "Down" : "Recovering",
  waiting: { reason, message: "text", since: "" },
});
const pending = (...names: string[]) =>
  three.map((_, ordinal) => made(online(ordinal, { pending: names })));
const saying = (...reports: Partial<InstanceReport>[]) =>
  reports.map((report, ordinal) => made(online(ordinal, report)));
const [CHANGED, UNAWARE] = [{ pending: ["back_log"], pendingBy: "new" }, { pendingBy: "old" }];

type Row = {
  readonly name: string;
  readonly spec?: Spec;
  readonly pods: readonly Pod[];
  readonly restartedAt?: string;
  readonly seen?: boolean;
  readonly userText?: string;
  readonly claims?: readonly object[];
  /** Whose Pod is evicted, and why. */
  readonly next?: RegExp;
  readonly hold?: RegExp;
  /** The member whose agent is asked whether it can switch over. */
  readonly asks?: string;
};

const measured = (exporterImage: string): Spec => ({ ...DATA_VOLUME, metrics: { exporterImage } });

/** An ONLINE member whose Pod is not ready because the exporter's image cannot be pulled. */
function withoutExporter(pod: Pod): Pod {
  const state = { waiting: { reason: "ImagePullBackOff" } };
  const exporter = {
    name: "exporter",
    ready: false,
    restartCount: 0,
    image: "",
    imageID: "",
    state,
  };
  const { containerStatuses = [], conditions = [] } = pod.status ?? {};
  const unready = conditions.map((condition) => ({ ...condition, status: "False" }));
  const others = containerStatuses.map((status) => ({ ...status, started: true }));
  const status = { containerStatuses: [...others, exporter], conditions: unready };
  return { ...pod, status: { ...pod.status, ...status } };
}

const LARGER: Spec = { ...DATA_VOLUME, resources: { server: { requests: { memory: "2Gi" } } } };

const found = (reason: string) => ({ findings: [{ reason, message: "text" }] });
const SWITCHOVERS: [string, Partial<InstanceReport>, Partial<Row>][] = [
  [
    "it has not checked yet",
    { switchover: "unchecked" },
    { hold: /to check that/, asks: "main-0" },
  ],
  [
    "a statement blocks it",
    { switchover: "unchecked", ...found("SwitchoverBlocked") },
    { hold: /switchover from main-0 is no longer blocked/, asks: "main-0" },
  ],
  ["nothing blocks it", { switchover: "clear" }, { next: /^main-0 /, asks: "main-0" }],
  ["the schemas differ", found("SchemasDiffer"), { hold: /schemas are equal/ }],
  ["the metadata is damaged", found("MetadataDamaged"), { hold: /metadata is repaired/ }],
];

const rows: Row[] = [
  { name: "nothing has changed", pods: three },
  {
    name: "resources were changed: the last secondary is first",
    spec: LARGER,
    pods: three,
    next: /^main-2 is restarted: its Pod spec was changed$/,
  },
  {
    name: "a metrics exporter that does not run keeps the others from being restarted",
    spec: measured("wrong"),
    pods: [...three.slice(0, 2), withoutExporter(made(online(2), measured("wrong")))],
    hold: /^Waiting for main-2 to be ONLINE$/,
  },
  {
    name: "a member whose exporter does not run is restarted once the image is corrected",
    spec: measured("right"),
    pods: [...three.slice(0, 2), withoutExporter(made(online(2), measured("wrong")))],
    next: /^main-2 is restarted: its Pod spec was changed$/,
  },
  {
    name: "the primary is last, whatever its ordinal",
    spec: LARGER,
    pods: [
      made(online(0, { role: "secondary" }), LARGER),
      made(online(1, { role: "secondary" })),
      made(online(2, { role: "primary" })),
    ],
    next: /^main-1 /,
  },
  {
    name: "only the primary is left",
    spec: LARGER,
    pods: [made(online(0)), made(online(1), LARGER), made(online(2), LARGER)],
    next: /^main-0 /,
    asks: "main-0",
  },
  {
    name: "the user has requested a restart",
    pods: three,
    restartedAt: "now",
    next: /^main-2 is restarted: a restart was requested$/,
  },
  {
    name: "settings of the server were changed",
    pods: pending("back_log", "max_connections"),
    next: /^main-2 is restarted: settings were changed: back_log, max_connections$/,
  },
  {
    name: "a changed my.cnf has reached the primary first",
    pods: saying(CHANGED, UNAWARE, UNAWARE),
    hold: /^Waiting for the changed ConfigMap to reach main-1$/,
  },
  {
    name: "a changed my.cnf has reached the first member in the restart order",
    pods: saying(UNAWARE, UNAWARE, CHANGED),
    next: /^main-2 /,
  },
  {
    name: "one member has the changed my.cnf, and another's agent reports no configuration hash",
    pods: saying(CHANGED, {}, { pendingBy: "new" }),
    next: /^main-0 /,
    asks: "main-0",
  },
  {
    name: "waits until the restarted member is ONLINE",
    spec: LARGER,
    pods: [...three.slice(0, 2), made(aPod(2, { report: waiting("Recovering") }), LARGER)],
    hold: /^Waiting for main-2 to be ONLINE$/,
  },
  {
    name: "waits while a Pod is stopping",
    spec: LARGER,
    pods: [...three.slice(0, 2), made(aPod(2, { leaving: true }))],
    hold: /^Waiting for Pod main-2 to be replaced$/,
  },
  {
    name: "an outdated member that is down is restarted, because the change may fix it",
    spec: LARGER,
    pods: [...three.slice(0, 2), made(aPod(2, { report: waiting("ServerDown") }))],
    next: /^main-2 /,
  },
  {
    name: "a recovering member is not restarted",
    spec: LARGER,
    pods: [...three.slice(0, 2), made(aPod(2, { report: waiting("Recovering") }))],
    hold: /^Waiting for main-2 to be ONLINE$/,
  },
  {
    name: "waits until Kubernetes has observed the new template",
    spec: LARGER,
    pods: three,
    seen: false,
    hold: /^Waiting for Kubernetes to process the StatefulSet update$/,
  },
  {
    name: "blocked by a setting that cannot change on existing data",
    pods: pending("back_log", "lower_case_table_names"),
    hold: /^Rolling restart blocked: .* with the new lower_case_table_names\. Revert the change$/,
  },
  {
    name: "blocked by a setting that must be equal in the whole group",
    pods: pending("back_log", "default_table_encryption"),
    hold: /the new default_table_encryption\. Revert/,
  },
  {
    name: "blocked by a my.cnf with which mysqld would not start",
    spec: { ...LARGER, config: { name: "shop" } },
    pods: three,
    userText: "back_log = 9\n",
    hold: /would not start with this configuration\. my\.cnf of ConfigMap db\/shop, line 1: /,
  },
  {
    name: "a single member with a volume is restarted",
    spec: { ...LARGER, members: 1 },
    pods: [made(anOnlinePod(0, 1))],
    next: /^main-0 /,
  },
  {
    name: "a single member without a volume is not restarted",
    spec: { ...LARGER, members: 1 },
    pods: [onEmptyDir(made(anOnlinePod(0, 1)))],
    hold: /^Rolling restart blocked: without a volume/,
  },
  {
    name: "a single member whose claim is deleted is not restarted",
    spec: { ...LARGER, members: 1 },
    pods: [made(anOnlinePod(0, 1))],
    claims: [{ metadata: { name: "data-main-0", deletionTimestamp: "now" }, spec: {} }],
    hold: /^Rolling restart blocked: .* with a deleted claim/,
  },
  {
    name: "a member without a volume is restarted if two others have the data",
    spec: { priorityClassName: "high" },
    pods: three.map(onEmptyDir),
    next: /^main-2 /,
  },
  ...SWITCHOVERS.map(([name, report, outcome]) => ({
    name: `the primary is next: ${name}`,
    pods: saying({ pending: ["back_log"], ...report }, {}, {}),
    ...outcome,
  })),
  { name: "a paused Cluster is not restarted", spec: { ...LARGER, paused: true }, pods: three },
  {
    name: "a change of the operator's own, such as the agent image, restarts no member",
    pods: three.map((pod) => ({
      ...pod,
      metadata: {
        ...pod.metadata,
        labels: { ...pod.metadata.labels, "controller-revision-hash": "old" },
      },
    })),
  },
];

for (const { name, asks, next, hold, ...row } of rows) {
  const { spec = DATA_VOLUME, pods, restartedAt, seen = true, userText } = row;
  t.test(`rolling restart: ${name}`, async (t) => {
    const cluster = aCluster(spec, bootstrapped());
    const objectsOf = pods.some(isOnEmptyDir) ? liveObjectsWithoutVolumes : liveObjects;
    const live = objectsOf(cluster).map((object) => {
      if (object.kind !== "StatefulSet") return object;
      const set = object as StatefulSet;
      const { template } = set.spec;
      const annotations = {
        ...template.metadata?.annotations,
        ...(restartedAt && { [RESTARTED]: restartedAt }),
      };
      return {
        ...set,
        metadata: { ...set.metadata, generation: 2 },
        spec: {
          ...set.spec,
          template: { ...template, metadata: { ...template.metadata, annotations } },
        },
        status: { observedGeneration: seen ? 2 : 1, updateRevision: "new", replicas: 3 },
      };
    });
    const snapshot = aSnapshot({
      cluster,
      live,
      pods,
      userText,
      claims: (row.claims ?? []) as never,
    });
    const first = planCluster(snapshot, OPTIONS);
    // The preflight check (preflight.test.ts) runs first, and passes.
    const trial = first.trial && { ...first.trial, state: "Passed" as const };
    const status = { ...cluster.status, ...(trial && { trial }) };
    const plan = planCluster({ ...snapshot, cluster: { ...cluster, status } }, OPTIONS);
    const evicted = plan.actions.filter(({ type }) => type === "evict");
    t.equal(evicted.length, next === undefined ? 0 : 1, "one at a time");
    if (row.claims) t.ok(plan.effective?.context.forbidsEviction, "a drain is held too");
    if (next !== undefined) t.match(evicted[0]?.reason, next);
    if (hold !== undefined) t.match(plan.rollout?.blocker?.message, hold);
    else t.equal(plan.rollout?.blocker?.message, undefined);
    t.equal(JSON.stringify(plan.actions).match(/restart-next":"([^"]+)/)?.[1], asks);
  });
}

t.test("a request above the node's capacity is refused, unless the member is to move", async (t) => {
  const resources = { server: { requests: { memory: "9Ti" } } };
  const known = { key: "database", operator: "Exists" } as const;
  const placement = {
    nodeName: "n1",
    nodeSelector: { "kubernetes.io/os": "linux", "added-by": "admission" },
    tolerations: [known, { key: "node.kubernetes.io/not-ready", operator: "Exists" }],
  };
  const pods = three.map((pod) => ({ ...pod, spec: { ...pod.spec, ...placement } }));
  const node = {
    ...{ apiVersion: "v1", kind: "Node", metadata: { name: "n1" } },
    status: { allocatable: { cpu: "2", memory: "8Gi" } },
  };
  const large = { matchExpressions: [{ key: "size", operator: "In", values: ["large"] }] };
  const nodeAffinity = {
    requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [large] },
  };
  const rows: [name: string, spec: Spec, override: string, isRefused: boolean][] = [
    ["the placement stays", { tolerations: [known] }, "", true],
    ["another node selector", { nodeSelector: { size: "large" } }, "", false],
    ["another node affinity", { affinity: { nodeAffinity } }, "", false],
    [
      "another toleration",
      { tolerations: [known, { key: "large", operator: "Exists" }] },
      "",
      false,
    ],
    ["the override", {}, "true", false],
    ["the override is off", {}, "false", true],
  ];
  for (const [name, spec, override, isRefused] of rows) {
    const plain = aCluster({ ...DATA_VOLUME, resources, ...spec }, bootstrapped());
    const annotations: Record<string, string> = override === ""
      ? {}
      : { [LARGER_NODES_ANNOTATION]: override };
    const cluster = { ...plain, metadata: { ...plain.metadata, annotations } };
    const live = liveObjects(cluster);
    const snapshot = aSnapshot({ cluster, live, pods, nodes: new Map([["n1", node]]) });
    const plan = planCluster(snapshot, OPTIONS);
    if (!isRefused) {
      t.equal(plan.trial?.state, "Running", `${name}: the preflight check starts`);
      continue;
    }
    t.same(plan.actions, [], name);
    const { conditions } = deriveClusterStatus({ snapshot, plan, now: NOW });
    t.match(conditions.find(({ type }) => type === "Ready"), {
      reason: "ChangeRefused",
      message: /more memory than node n1 can allocate \(8Gi\).*move-to-larger-nodes=true/,
    }, name);
  }
});

t.test("reverting spec.version is refused once a member runs the newer series", async (t) => {
  const next: Spec = { ...DATA_VOLUME, version: "9.7.4" };
  const spec: Spec = { ...DATA_VOLUME, version: "8.4.7" };
  const pods = [0, 1, 2].map((ordinal) =>
    ordinal === 2
      ? made(online(ordinal, { serverVersion: "9.7.4" }), next)
      : made(online(ordinal, { serverVersion: "8.4.7" }), spec)
  );
  const live = liveObjects(aCluster(next, bootstrapped()));
  const cluster = aCluster(spec, bootstrapped());
  const plan = planCluster(aSnapshot({ cluster, live, pods }), OPTIONS);
  t.same(plan.actions, []);
  t.match(plan.effective?.refusals, [/8\.4\.7 and 9\.7\.4: MySQL 8\.4 cannot open data of 9\.7/]);
  t.match(plan.rollout, {
    members: { length: 2 },
    blocker: { message: /until spec\.version is corrected/ },
  });
});
