// CPU and memory changes: which member is resized next, and when it must be restarted instead.

import t from "tap";
import type { Cluster } from "../../../../../../src/api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../../../../src/api/kinds.ts";
import {
  HASH_WITHOUT_RESOURCES_ANNOTATION,
  MEMORY_TARGET_ANNOTATION,
  POD_SPEC_HASH_ANNOTATION,
} from "../../../../../../src/api/labels.ts";
import { formatTime } from "../../../../../../src/base/clock.ts";
import { planCluster } from "../../../../../../src/controllers/cluster/plan.ts";
import { describePendingChanges } from "../../../../../../src/controllers/cluster/status/pending-changes.ts";
import {
  aCluster,
  anOnlinePod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  OPTIONS,
} from "../../builders.ts";

type Spec = Cluster["spec"] & object;

const ofServer = (requests: object, more = {}): Spec => ({
  ...{ ...DATA_VOLUME, resources: { server: { requests, ...more } } } as Spec,
});
const BEFORE = ofServer({ cpu: "200m", memory: "700Mi" });
const AFTER = ofServer({ cpu: "0.3", memory: "1Gi" });

const setOf = (spec: Spec): StatefulSet => {
  const live = liveObjects(aCluster(spec, bootstrapped()));
  return live.find(({ kind }) => kind === "StatefulSet") as StatefulSet;
};

/** A Pod that was created for `spec`, and has since been given the resources of `given`. */
function made(ordinal: number, spec: Spec, given: Spec = spec, condition = ""): Pod {
  const pod = anOnlinePod(ordinal);
  const { metadata } = setOf(spec).spec.template;
  const annotations = { ...metadata?.annotations, ...pod.metadata.annotations };
  const [type = "", reason = "", minutes = "0"] = condition.split(" ");
  const lastTransitionTime = formatTime(NOW - Number(minutes) * 60_000);
  const conditions = [
    ...pod.status?.conditions ?? [],
    ...condition === ""
      ? []
      : [{ type, reason, status: "True", lastTransitionTime, message: "not enough memory" }],
  ];
  return {
    ...pod,
    metadata: { ...pod.metadata, annotations },
    spec: setOf(given).spec.template.spec,
    status: { ...pod.status, conditions },
  };
}

/** The Pod once its mysqld has shrunk to the memory of BEFORE. */
function shrunk(pod: Pod): Pod {
  const sizing = { memory: 700 * 2 ** 20, state: "Done" as const, values: {} };
  const annotations = {
    ...pod.metadata.annotations,
    ...anOnlinePod(2, 3, { sizing }).metadata.annotations,
    [MEMORY_TARGET_ANNOTATION]: String(sizing.memory),
  };
  return { ...pod, metadata: { ...pod.metadata, annotations } };
}

const without = (pod: Pod, name: string): Pod => {
  const { [name]: _, ...annotations } = pod.metadata.annotations ?? {};
  return { ...pod, metadata: { ...pod.metadata, annotations } };
};

type Row = {
  readonly name: string;
  readonly spec?: Spec;
  readonly pods: readonly Pod[];
  /** What is done: `TYPE POD SUBRESOURCE`. */
  readonly next?: string;
};

const rows: Row[] = [
  {
    name: "the last secondary is first",
    pods: [0, 1, 2].map((n) => made(n, BEFORE)),
    next: "patch main-2 resize",
  },
  {
    name: "waits while the node lacks capacity",
    pods: [made(0, BEFORE), made(1, BEFORE), made(2, BEFORE, AFTER, "PodResizePending Deferred")],
  },
  {
    name: "waits while the kubelet resizes the Pod",
    pods: [made(0, BEFORE), made(1, BEFORE), made(2, BEFORE, AFTER, "PodResizeInProgress")],
  },
  {
    name: "a finished resize is recorded on the Pod",
    pods: [made(0, BEFORE), made(1, BEFORE), made(2, BEFORE, AFTER)],
    next: "patch main-2 ",
  },
  {
    name: "the primary is last",
    pods: [made(0, BEFORE), made(1, AFTER), made(2, AFTER)],
    next: "patch main-0 resize",
  },
  { name: "nothing is done when all Pods are resized", pods: [0, 1, 2].map((n) => made(n, AFTER)) },
  {
    name: "an infeasible resize becomes a restart, after a preflight check",
    pods: [made(0, BEFORE), made(1, BEFORE), made(2, BEFORE, AFTER, "PodResizePending Infeasible")],
    next: "create main-trial ",
  },
  {
    name: "reverting an infeasible resize restores the Pod's resources",
    spec: BEFORE,
    pods: [
      made(0, BEFORE),
      made(1, BEFORE),
      shrunk(made(2, BEFORE, AFTER, "PodResizePending Infeasible")),
    ],
    next: "patch main-2 resize",
  },
  {
    name: "a resize that Kubernetes refused becomes a restart",
    pods: [0, 1, 2].map((n) => without(made(n, BEFORE), HASH_WITHOUT_RESOURCES_ANNOTATION)),
    next: "create main-trial ",
  },
  {
    name: "a limit without a request, which Kubernetes adds to the Pod",
    spec: ofServer({}, { limits: { memory: "2Gi" } }),
    pods: [0, 1, 2].map((n) =>
      made(
        n,
        ofServer({}, { limits: { memory: "1Gi" } }),
        ofServer({ memory: "1Gi" }, { limits: { memory: "1Gi" } }),
      )
    ),
    next: "patch main-2 resize",
  },
  {
    name: "a new limit needs a restart",
    spec: ofServer({ cpu: "0.3", memory: "1Gi" }, { limits: { memory: "2Gi" } }),
    pods: [0, 1, 2].map((n) => made(n, BEFORE)),
    next: "create main-trial ",
  },
  {
    name: "a resize together with another change needs a restart",
    spec: { ...AFTER, priorityClassName: "database" },
    pods: [0, 1, 2].map((n) => made(n, BEFORE)),
    next: "create main-trial ",
  },
];

for (const { name, spec = AFTER, pods, next } of rows) {
  t.test(`in-place resize: ${name}`, async (t) => {
    const cluster = aCluster(spec, bootstrapped());
    const live = liveObjects(cluster).map((object) =>
      object.kind === "StatefulSet" ? { ...object, status: { replicas: 3 } } as StatefulSet : object
    );
    const { actions } = planCluster(aSnapshot({ cluster, live, pods }), OPTIONS);
    const done = actions.map(({ object, subresource = "", type }) =>
      `${type} ${object.metadata.name} ${subresource}`
    );
    t.strictSame(done, next === undefined ? [] : [next]);
    const [action] = actions;
    if (action?.subresource === "resize") {
      const { containers } = action.body?.spec as Pod["spec"];
      t.match(containers[0], { name: "mysql", resources: spec.resources?.server });
      t.match(action.refused, {
        metadata: { annotations: { [HASH_WITHOUT_RESOURCES_ANNOTATION]: null } },
      });
    } else if (action?.type === "patch") {
      const asked = setOf(AFTER).spec.template.metadata?.annotations?.[POD_SPEC_HASH_ANNOTATION];
      t.match(action.body, { metadata: { annotations: { [POD_SPEC_HASH_ANNOTATION]: asked } } });
    }
  });
}

function planFor(spec: Spec, pods: readonly Pod[]) {
  const cluster = aCluster(spec, bootstrapped());
  return planCluster(aSnapshot({ cluster, live: liveObjects(cluster), pods }), OPTIONS);
}

t.test("a deferred resize is reported, and becomes a restart after five minutes", async (t) => {
  const after = (minutes: number) =>
    planFor(AFTER, [
      made(0, BEFORE),
      made(1, BEFORE),
      made(2, BEFORE, AFTER, `PodResizePending Deferred ${minutes}`),
    ]);
  t.match(after(4), {
    waits: [{ reason: "ResizePending", message: /^main-2 .*not enough memory.*After 5 minutes/ }],
    recheckAfterMs: 5_000,
  });
  t.strictSame(after(4).actions, []);
  t.strictSame(after(5).actions.map(({ body }) => body), [
    { metadata: { annotations: { [HASH_WITHOUT_RESOURCES_ANNOTATION]: null } } },
  ]);
  const alone = made(0, BEFORE, AFTER, "PodResizePending Deferred 60");
  const { actions, waits } = planFor({ ...AFTER, members: 1 }, [alone]);
  t.strictSame(actions, [], "the only member might find no node");
  t.match(waits, [{ message: /kubectl -n db delete pod main-0$/ }]);
});

t.test("a restart is suggested only for a resize error that lasts", async (t) => {
  const after = (minutes: number) =>
    planFor({ ...AFTER, members: 1 }, [
      made(0, BEFORE, AFTER, `PodResizeInProgress Error ${minutes}`),
    ]);
  t.match(after(1), { waits: [{ message: /The kubelet will retry$/ }], recheckAfterMs: 5_000 });
  t.match(after(2).waits, [{ message: /kubectl -n db delete pod main-0$/ }]);
});

t.test("a shrink below mysqld's memory use becomes a restart after five minutes", async (t) => {
  const after = (minutes: number) => {
    const pod = made(2, BEFORE, AFTER, `PodResizeInProgress Error ${minutes}`);
    Object.assign(pod.status?.conditions?.at(-1) ?? {}, { message: "below current usage (1234)" });
    return planFor(AFTER, [made(0, BEFORE), made(1, BEFORE), pod]);
  };
  t.match(after(4).waits, [{ message: /below current usage\. .*After 5 minutes/ }]);
  t.strictSame(after(4).actions, []);
  t.match(after(5).actions, [{ reason: /cannot resize main-2: the Pod will be restarted/ }]);
});

t.test("a resize is not done before the kubelet has seen it", async (t) => {
  const pod = made(2, BEFORE, AFTER);
  const status = { ...pod.status, observedGeneration: 1 };
  const unseen = { ...pod, metadata: { ...pod.metadata, generation: 2 }, status };
  t.strictSame(planFor(AFTER, [made(0, BEFORE), made(1, BEFORE), unseen]).actions, []);
});

t.test("the finished init container is resized only where it would hold resources", async (t) => {
  const memoryAfter = (from: Spec, to: Spec) => {
    const last = to === BEFORE ? shrunk(made(2, from)) : made(2, from);
    const [action] = planFor(to, [made(0, from), made(1, from), last]).actions;
    const { initContainers = [] } = action?.body?.spec as Pod["spec"];
    return initContainers.find(({ name }) => name === "initialize")?.resources?.requests
      ?.["memory"];
  };
  t.equal(memoryAfter(AFTER, BEFORE), "700Mi");
  t.equal(memoryAfter(BEFORE, AFTER), "700Mi", "Kubernetes before 1.36 would refuse more");
});

t.test("while one member restarts instead, the status also names those not resized yet", async (t) => {
  const cluster = aCluster(AFTER, bootstrapped());
  const live = liveObjects(cluster).map((object) =>
    object.kind === "StatefulSet"
      ? { ...object, status: { updateRevision: "new" } } as unknown as StatefulSet
      : object
  );
  const refused = without(made(2, BEFORE), HASH_WITHOUT_RESOURCES_ANNOTATION);
  const ofRevision = (revision: string, pod: Pod): Pod => {
    const labels = { ...pod.metadata.labels, "controller-revision-hash": revision };
    return { ...pod, metadata: { ...pod.metadata, labels } };
  };
  const pods = [
    ofRevision("old", made(0, BEFORE)),
    ofRevision("new", made(1, AFTER)),
    ofRevision("old", refused),
  ];
  t.match(
    describePendingChanges(aSnapshot({ cluster, live, pods }), undefined),
    "Not yet applied to main-0, main-2. ",
  );
});
