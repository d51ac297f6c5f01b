// A member that clones or catches up outside the group: what the status shows, what waits for it,
// and how it is protected from autoscalers.

import t from "tap";
import { explainCondition } from "../../../../../src/api/cluster/explain.ts";
import type { InstanceReport } from "../../../../../src/api/agent/instance-report.ts";
import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import type { WaitReason } from "../../../../../src/api/conditions.ts";
import type { Pod, StatefulSet } from "../../../../../src/api/kinds.ts";
import {
  AGENT_IMAGE_ANNOTATION,
  AUTOSCALER_PROTECTION,
  PROTECTED_BY_ANNOTATION,
  SET_PRIMARY_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import { deriveInstances } from "../../../../../src/controllers/cluster/model/instances.ts";
import type { ClusterPlan } from "../../../../../src/controllers/cluster/operations/cluster-plan.ts";
import { planMemberProtection } from "../../../../../src/controllers/cluster/operations/protect-members.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { renderClusterStatus } from "../../../../../src/plugin/status-text.ts";
import {
  aCluster,
  anOnlinePod,
  aPod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  OPTIONS,
} from "../builders.ts";
import { eventsBetween, healthy, statusOf, verdict } from "../status/builders.ts";

type Report = Partial<InstanceReport>;

const LONG_AGO = "2025-12-01T00:00:00Z";
const CLONING = "clone: FILE COPY 40 %";
const BEHIND = "catch-up: about 200,000 transactions behind, and gaining";
const doing = (type: string, attempt = 1): Report => ({
  state: "Offline",
  action: { type, since: LONG_AGO, attempt },
});
const waiting = (reason: WaitReason, state: InstanceReport["state"] = "Offline"): Report => ({
  state,
  waiting: { reason, message: "text", since: LONG_AGO },
});

/** Each phase has lasted for a month. */
const PHASES: readonly [name: string, report: Report, message: string][] = [
  ["it clones", { ...doing("clone"), progress: CLONING }, CLONING],
  [
    "it clones again",
    { ...doing("clone", 2), progress: CLONING },
    `clone, attempt 2; ${CLONING}`,
  ],
  ["mysqld has exited after the clone", { ...doing("clone"), state: "Down" }, "clone"],
  [
    "mysqld is reported as down after the clone",
    { ...doing("clone"), ...waiting("ServerDown", "Down") },
    "ServerDown: text",
  ],
  ["mysqld starts after the clone", { ...doing("clone"), state: "Starting" }, "clone"],
  ["it is between two actions", waiting("Recovering"), "Recovering: text"],
  ["it catches up", { ...doing("catch-up"), progress: BEHIND }, BEHIND],
  [
    "it is recloned",
    { ...doing("reclone-instance"), progress: CLONING },
    `reclone-instance; ${CLONING}`,
  ],
];

function group(joiner: Report, registered = ["main-0", "main-1"]): Pod[] {
  return [
    anOnlinePod(0, 2, { registered }),
    anOnlinePod(1, 2),
    aPod(2, { report: { quorum: false, ...joiner } }),
  ];
}

function annotated(pod: Pod, annotations: Record<string, string> = {}): Pod {
  const { metadata } = pod;
  return {
    ...pod,
    metadata: { ...metadata, annotations: { ...metadata.annotations, ...annotations } },
  };
}

t.test("the conditions, the instance and the plugin show the phase and its progress", async (t) => {
  for (const [name, report, message] of PHASES) {
    const status = statusOf(group(report));
    t.equal(status.instances?.[2]?.message, message, name);
    const expected = {
      Ready: "False Joining",
      Available: "True PrimaryOnline",
      Progressing: "True Joining",
      Degraded: "False AsExpected",
      Stalled: "False AsExpected",
    };
    const types = Object.keys(expected);
    t.strictSame(
      Object.fromEntries(types.map((one) => [one, verdict(status, one)])),
      expected,
      name,
    );
    for (const type of ["Ready", "Progressing"] as const) {
      t.match(explainCondition(status, type), `main-2: ${message}`, name);
    }
    const text = renderClusterStatus(
      { ...healthy, status },
      {
        assessment: { writes: "Working", level: "wait", summary: "", problems: [] },
        lag: new Map(),
        events: [],
        missing: [],
      },
    );
    t.match(
      text.replace(/\n +/g, " ").split("\n").find((line) => line.startsWith("main-2")),
      message,
      name,
    );
  }
});

t.test("only a member that belonged to the group, or is blocked, makes it Degraded", async (t) => {
  const all = ["main-0", "main-1", "main-2"];
  const joining = aCluster(DATA_VOLUME, bootstrapped(statusOf(group(doing("clone")))));
  const findings = [{ reason: "ActionFailing", message: "it cannot catch up" }];
  const rows: [name: string, pods: Pod[], cluster: Cluster, degraded: string][] = [
    ["a returning member", group(doing("catch-up"), all), healthy, "True MemberDown"],
    ["mysqld starts", group(waiting("ServerStarting", "Starting")), joining, "False AsExpected"],
    ["the primary changes", group(waiting("WaitingForPrimary"), []), joining, "False AsExpected"],
    ["it has diverged", group(waiting("Diverged")), joining, "True Diverged"],
    ["it falls behind", group({ ...doing("catch-up"), findings }), joining, "True ActionFailing"],
  ];
  for (const [name, pods, cluster, degraded] of rows) {
    t.equal(verdict(statusOf(pods, cluster), "Degraded"), degraded, name);
  }
});

t.test("a slow shutdown is not reported as a start", async (t) => {
  const pod = aPod(2, { report: waiting("ServerStarting", "Starting"), leaving: true });
  t.match(statusOf([anOnlinePod(0), anOnlinePod(1), pod]).instances?.[2], {
    state: "Down",
    message: "its Pod is stopping, and waits for mysqld to shut down",
  });
});

t.test("a whole copy causes one Normal Event", async (t) => {
  const reports = [
    { state: "Offline" } as const,
    doing("clone"),
    waiting("Recovering"),
    doing("catch-up"),
  ];
  const steps = reports.map((report) => statusOf(group(report)));
  t.strictSame(
    steps.slice(1).flatMap((after, index) => eventsBetween(steps[index] ?? after, after)),
    ["Normal InstanceWaiting: main-2 is Offline: clone"],
  );
});

type Change = { readonly spec?: object; readonly agentImage?: string; readonly only?: number };

/** Plans for Pods that predate the change, or of which `only` one does, after the preflight check. */
function planChange(members: readonly Pod[], { agentImage, only, spec }: Change): ClusterPlan {
  const cluster = aCluster({ ...DATA_VOLUME, ...spec }, bootstrapped());
  const live = liveObjects(cluster);
  const pods = members.map((pod, ordinal) => {
    const objects = (only ?? ordinal) === ordinal ? liveObjects(healthy) : live;
    const { metadata, spec } = (objects.at(-1) as StatefulSet).spec.template;
    const initContainers = (spec.initContainers ?? []).map((one) => (
      agentImage === undefined ? one : { ...one, image: agentImage }
    ));
    const initContainerStatuses = (pod.status?.initContainerStatuses ?? [])
      .map((one) => ({ ...one, containerID: "c1" }));
    const status = { ...pod.status, initContainerStatuses };
    return annotated(
      { ...pod, spec: { ...spec, initContainers }, status },
      {
        ...metadata?.annotations,
        ...(agentImage !== undefined && { [AGENT_IMAGE_ANNOTATION]: agentImage }),
      },
    );
  });
  const snapshot = aSnapshot({ cluster, live, pods });
  const { trial } = planCluster(snapshot, OPTIONS);
  const status = bootstrapped(trial && { trial: { ...trial, state: "Passed" } });
  return planCluster({ ...snapshot, cluster: { ...cluster, status } }, OPTIONS);
}

const CHANGES: readonly [name: string, change: Change][] = [
  ["a rolling restart", { spec: { priorityClassName: "high" } }],
  ["a restart of that member", { spec: { priorityClassName: "high" }, only: 2 }],
  ["a restart of another member", { spec: { priorityClassName: "high" }, only: 1 }],
  ["a MySQL upgrade", { spec: { version: "9.7.5" } }],
  ["an agent upgrade", { agentImage: "registry.example/mysql-operator:0" }],
];

for (const [name, change] of CHANGES) {
  t.test(`${name} waits for a member that copies data`, async (t) => {
    const disruptions = ({ actions }: ClusterPlan) => actions.flatMap(({ event }) => event ?? []);
    const online = [0, 1, 2].map((ordinal) => anOnlinePod(ordinal));
    t.equal(disruptions(planChange(online, change)).length, 1, "it proceeds without one");
    const leaving = online.with(
      2,
      anOnlinePod(2, 3, { ...doing("reclone-instance"), state: "Online" }),
    );
    const rows = PHASES.map(([phase, report]): [string, Pod[]] => [phase, group(report)]);
    for (const [phase, pods] of [...rows, ["it is still in the group", leaving] as const]) {
      const plan = planChange(pods, change);
      t.strictSame(disruptions(plan), [], phase);
      if (change.spec) t.match(plan.rollout?.blocker?.message, /^Waiting for main-2 /, phase);
    }
  });
}

t.test("a requested switchover does not wait for a member that copies data", async (t) => {
  const requesting = (name: string): Cluster => ({
    ...healthy,
    metadata: { ...healthy.metadata, annotations: { [SET_PRIMARY_ANNOTATION]: name } },
  });
  for (const [phase, report] of PHASES) {
    const pods = group(report);
    const isCleared = (name: string): boolean => {
      const snapshot = aSnapshot({ cluster: requesting(name), live: liveObjects(healthy), pods });
      return planCluster(snapshot, OPTIONS).actions.some(({ object }) => object.kind === "Cluster");
    };
    t.equal(verdict(statusOf(pods, requesting("main-1")), "Applied"), "True AsExpected", phase);
    t.strictSame([isCleared("main-1"), isCleared("main-0")], [false, true], phase);
  }
});

t.test("a member is protected from autoscalers only while it copies or recovers data", async (t) => {
  const [karpenter = "", autoscaler = ""] = Object.keys(AUTOSCALER_PROTECTION);
  const added = {
    ...AUTOSCALER_PROTECTION,
    [PROTECTED_BY_ANNOTATION]: `${karpenter},${autoscaler}`,
  };
  const removed = { [karpenter]: null, [autoscaler]: null, [PROTECTED_BY_ANNOTATION]: null };
  const partly = { [karpenter]: "true", [PROTECTED_BY_ANNOTATION]: karpenter };
  const member = (report: Report, options = {}): Pod => aPod(2, { report, ...options });
  const cloning = member(doing("clone"));
  const rows: [name: string, pod: Pod, patch?: object][] = [
    ...PHASES.map(([name, report]): [string, Pod, object] => [name, member(report), added]),
    ["crash recovery", member(waiting("ServerStarting", "Starting")), added],
    ["an older agent's clone", member({ ...doing("add-instance"), state: "Recovering" }), added],
    ["it applies its relay log", member(doing("apply-received")), added],
    ["it has just restarted", member(doing("clone"), { readySince: formatTime(NOW - 29_000) })],
    ["it is protected already", annotated(cloning, added)],
    ["its Pod is stopping", member(doing("clone"), { leaving: true })],
    ["it is ONLINE", annotated(anOnlinePod(2), added), removed],
    ["it has failed", annotated(member(waiting("ActionFailed")), added), removed],
    [
      "its agent is down",
      annotated(member(doing("clone"), { agent: { state: { waiting: {} } } }), added),
      removed,
    ],
    ["the user's value stays", annotated(cloning, { [autoscaler]: "true" }), partly],
    ["the user's protection stays", annotated(anOnlinePod(2), AUTOSCALER_PROTECTION)],
    [
      "only the added key is removed",
      annotated(anOnlinePod(2), { ...partly, [autoscaler]: "false" }),
      { [karpenter]: null, [PROTECTED_BY_ANNOTATION]: null },
    ],
  ];
  for (const [name, pod, annotations] of rows) {
    const instances = deriveInstances("main", 0, aSnapshot({ pods: [pod] }));
    t.strictSame(
      planMemberProtection(instances, NOW).map(({ body }) => body),
      annotations === undefined ? [] : [{ metadata: { annotations } }],
      name,
    );
  }
  const fresh = group({}).with(2, member(doing("clone"), { readySince: formatTime(NOW) }));
  t.match(planChange(fresh, {}), { recheckAfterMs: 5_000 }, "no watch event ends the delay");
  t.match(planChange(group(doing("clone")), {}).actions, [{ reason: /must not evict main-2/ }]);
});
