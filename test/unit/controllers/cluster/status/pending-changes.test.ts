// Which parts of the spec the members lack, and how the Applied condition reports them.

import t from "tap";
import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import { findCondition } from "../../../../../src/api/conditions.ts";
import type { Pod, StatefulSet } from "../../../../../src/api/kinds.ts";
import { eventsForStatusChange } from "../../../../../src/controllers/cluster/status/events.ts";
import { findPendingChanges } from "../../../../../src/controllers/cluster/status/pending-changes.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import type { ClusterSnapshot } from "../../../../../src/controllers/cluster/model/snapshot.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  onEmptyDir,
  OPTIONS,
} from "../builders.ts";

const config = { name: "shop" };

function derive(snapshot: ClusterSnapshot) {
  const plan = planCluster(snapshot, OPTIONS);
  const status = deriveClusterStatus({ snapshot, plan, now: NOW });
  const pending = findPendingChanges(snapshot);
  return { plan, status, pending, applied: findCondition(status.conditions, "Applied") };
}

/** A running Cluster whose StatefulSet makes Pods of revision `new`. */
function running(
  cluster: Cluster,
  pods: readonly Pod[],
  more: Pick<ClusterSnapshot, "userText"> = {},
) {
  const live = liveObjects(cluster).map((object) =>
    object.kind === "StatefulSet"
      ? { ...object, status: { updateRevision: "new" } } as unknown as StatefulSet
      : object
  );
  return aSnapshot({ cluster, live, pods, ...more });
}

function member(ordinal: number, revision: string, pending?: string[]): Pod {
  const pod = anOnlinePod(ordinal, 3, pending && { pending });
  const labels = { ...pod.metadata.labels, "controller-revision-hash": revision };
  return { ...pod, metadata: { ...pod.metadata, labels } };
}

/**
 * A Pod of an old revision that was updated in place: only its finished containers are outdated.
 */
function changedInPlace(ordinal: number): Pod {
  const pod = member(ordinal, "old");
  const live = liveObjects(aCluster(DATA_VOLUME, bootstrapped()));
  const { template } = (live.find(({ kind }) => kind === "StatefulSet") as StatefulSet).spec;
  const annotations = { ...template.metadata?.annotations, ...pod.metadata.annotations };
  const labels = { ...template.metadata?.labels, ...pod.metadata.labels };
  const initContainers = (template.spec.initContainers ?? []).map((container) =>
    container.name === "config" ? { ...container, image: "old" } : container
  );
  return {
    ...pod,
    metadata: { ...pod.metadata, annotations, labels },
    spec: { ...template.spec, initContainers },
  };
}

/** A Pod with the probes, grace period and placement of an earlier release. */
function withEarlierDefaults(ordinal: number): Pod {
  const pod = changedInPlace(ordinal);
  const containers = pod.spec.containers.map((container) => ({
    ...container,
    startupProbe: { ...container.startupProbe, failureThreshold: 3600 },
  }));
  const { affinity: _affinity, topologySpreadConstraints: _spread, ...spec } = pod.spec;
  const initContainers = (spec.initContainers ?? []).map((container) => {
    const { terminationGracePeriodSeconds: _grace, ...livenessProbe } = container.livenessProbe ??
      {};
    return { ...container, livenessProbe };
  });
  const earlier = { containers, initContainers, terminationGracePeriodSeconds: 120 };
  return { ...pod, spec: { ...spec, ...earlier } };
}

const rows: {
  name: string;
  spec: Cluster["spec"] & object;
  pods?: Pod[];
  userText?: string;
  reason: string;
  message: RegExp;
}[] = [
  {
    name: "everything is applied",
    spec: DATA_VOLUME,
    reason: "AsExpected",
    message: /^The spec is applied to every member$/,
  },
  {
    name: "a stopped Cluster does not claim that members have the spec",
    spec: { ...DATA_VOLUME, stopped: true },
    pods: [],
    reason: "AsExpected",
    message: /^No member is running/,
  },
  {
    name: "the running Pods were updated in place",
    spec: DATA_VOLUME,
    pods: [0, 1, 2].map(changedInPlace),
    reason: "AsExpected",
    message: /^The spec is applied to every member$/,
  },
  {
    name: "the Pods have the defaults of an earlier release",
    spec: DATA_VOLUME,
    pods: [0, 1, 2].map(withEarlierDefaults),
    reason: "AsExpected",
    message: /^The spec is applied to every member$/,
  },
  {
    name: "two members started before a setting was changed",
    spec: DATA_VOLUME,
    pods: [member(0, "new", ["max_connections"]), member(1, "new", ["back_log"]), member(2, "new")],
    reason: "RestartNeeded",
    message:
      /^Changed: back_log, max_connections\. Not yet applied to main-0, main-1\. .*kubectl -n db rollout restart statefulset main/,
  },
  {
    name: "a changed setting cannot be applied to existing data",
    spec: DATA_VOLUME,
    pods: [
      member(0, "new", ["back_log", "lower_case_table_names"]),
      member(1, "new"),
      member(2, "new"),
    ],
    reason: "RestartNeeded",
    message:
      /^Changed: back_log, lower_case.*cannot start with the new value: revert the change\. The change takes effect/,
  },
  {
    name: "a changed setting must be equal in the whole group",
    spec: DATA_VOLUME,
    pods: [member(0, "new", ["default_table_encryption"]), member(1, "new"), member(2, "new")],
    reason: "RestartNeeded",
    message:
      /^Changed: default_table_encryption\. .*reject a member with the new value: revert the change$/,
  },
  {
    name: "a changed setting prevents cloning until all members have it",
    spec: DATA_VOLUME,
    pods: [member(0, "new", ["collation_server"]), member(1, "new"), member(2, "new")],
    reason: "RestartNeeded",
    message:
      /rollout restart.*\. Until every member has the same collation_server, members cannot be cloned/,
  },
  {
    name: "the Secret's password differs from the server's",
    spec: DATA_VOLUME,
    pods: [member(0, "new", ["the password of root"]), member(1, "new"), member(2, "new")],
    reason: "RestartNeeded",
    message:
      /^Changed: the password of root\. Not yet applied to main-0\. The server keeps.*in the Secret$/,
  },
  {
    name: "the Pod template was changed, or the user requested a restart",
    spec: DATA_VOLUME,
    pods: [member(0, "old"), member(1, "new"), member(2, "new")],
    reason: "RestartNeeded",
    message: /^Changed: the Pod template\. Not yet applied to main-0\./,
  },
  {
    name: "a stopping Cluster needs no rolling restart",
    spec: { ...DATA_VOLUME, stopped: true },
    pods: [member(0, "old")],
    reason: "RestartNeeded",
    message: /takes effect when the Cluster starts$/,
  },
  {
    name: "the only member would lose its data by a restart",
    spec: { members: 1 },
    pods: [onEmptyDir(member(0, "new", ["back_log"]))],
    reason: "RestartNeeded",
    message: /without a volume, recreating the Pod deletes the data$/,
  },
  {
    name: "my.cnf has an enforced setting and an include directive",
    spec: { ...DATA_VOLUME, config },
    userText: "[mysqld]\nport = 3307\n!includedir /etc/mysql/conf.d/\nback_log = 9\n",
    reason: "SettingIgnored",
    message:
      /^my\.cnf of ConfigMap db\/shop, line 3: include directives.*\. my\.cnf of ConfigMap db\/shop, line 2: port is ignored/,
  },
  {
    name: "an invalid my.cnf line does not stop running members",
    spec: { ...DATA_VOLUME, config },
    userText: "back_log = 9\n",
    reason: "SettingIgnored",
    message: /line 1: back_log = 9 is in no group/,
  },
  {
    name: "spec.mysqld has an unsafe setting",
    spec: { ...DATA_VOLUME, mysqld: { slave_skip_errors: "1062" } },
    reason: "SettingIgnored",
    message:
      /^spec\.mysqld: slave_skip_errors is ignored: this variable can let a member's data diverge/,
  },
];

for (const { name, spec, userText, reason, message, ...row } of rows) {
  t.test(`Applied: ${name}`, async (t) => {
    const pods = row.pods ?? [0, 1, 2].map((ordinal) => member(ordinal, "new"));
    const { applied, status } = derive(running(aCluster(spec, bootstrapped()), pods, { userText }));
    t.match(applied, { status: reason === "AsExpected" ? "True" : "False", reason });
    const ignored = status.warnings?.find((one) => one.reason === "SettingIgnored");
    if (message) t.match((ignored ?? applied)?.message, message);
    t.equal(findCondition(status.conditions, "Ready")?.status, spec.stopped ? "False" : "True");
  });
}

t.test("a new Cluster gets no StatefulSet until its my.cnf is valid", async (t) => {
  const cluster = aCluster({ ...DATA_VOLUME, config });
  const snapshot = aSnapshot({ cluster, userText: "[mysqld]\nmax connections = 500\n" });
  const { plan, status } = derive(snapshot);
  t.notOk(plan.actions.some(({ object }) => object.kind === "StatefulSet"));
  t.match(findCondition(status.conditions, "Ready"), {
    reason: "InvalidConfig",
    message: /^my\.cnf of ConfigMap db\/shop, line 2: max connections = 500 is not a valid setting/,
  });
  const corrected = derive({ ...snapshot, userText: "[mysqld]\nmax_connections = 500\n" });
  t.ok(corrected.plan.actions.some(({ object }) => object.kind === "StatefulSet"));
});

t.test("a pending change emits one Event, however many members report it", async (t) => {
  const cluster = aCluster(DATA_VOLUME, bootstrapped());
  const of = (...pending: (string[] | undefined)[]) =>
    derive(running(cluster, pending.map((names, ordinal) => member(ordinal, "new", names))));
  const told = (before: ReturnType<typeof of>, after: ReturnType<typeof of>) =>
    eventsForStatusChange({
      before: before.status,
      after: after.status,
      verdict: after.plan.verdict,
      performed: { done: [] },
      pending: after.pending,
    }).map(({ reason }) => reason);
  const [none, one, two] = [of([], [], []), of(["a"], [], []), of(["a"], ["a"], [])];
  t.strictSame(told(none, one), ["RestartNeeded"]);
  t.strictSame(told(one, two), []);
  t.strictSame(told(two, of(["a"], ["a", "b"], [])), ["RestartNeeded"]);
  t.strictSame(told(two, none), []);
});
