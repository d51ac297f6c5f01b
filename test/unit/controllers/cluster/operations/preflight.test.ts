// The preflight check: a change is tested in a separate Pod before any member is restarted for it.

import t from "tap";
import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import { parseClusterSpec } from "../../../../../src/api/cluster/cluster.ts";
import type { PreflightStatus } from "../../../../../src/api/cluster/status.ts";
import type { Pod, StatefulSet } from "../../../../../src/api/kinds.ts";
import {
  AGENT_IMAGE_ANNOTATION,
  HASH_WITHOUT_MYSQLD_ANNOTATION,
  HASH_WITHOUT_RESOURCES_ANNOTATION,
  POD_SPEC_HASH_ANNOTATION,
  PREFLIGHT_HASH_ANNOTATION,
} from "../../../../../src/api/labels.ts";
import { eventsForStatusChange } from "../../../../../src/controllers/cluster/status/events.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { podSpecHash } from "../../../../../src/controllers/cluster/render/pod-spec-hash.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NO_PENDING_CHANGES,
  NOW,
  OPTIONS,
} from "../builders.ts";

const asked = (spec: Cluster["spec"] & object): string => {
  const parsed = parseClusterSpec(spec);
  return parsed.ok ? podSpecHash(parsed.spec) : "";
};
const CHANGED = {
  ...DATA_VOLUME,
  config: { name: "shop" },
  priorityClassName: "database",
  podMetadata: { labels: { "sidecar.istio.io/inject": "false" }, annotations: { mesh: "no" } },
  affinity: { nodeAffinity: {} },
};

/** One reconcile of a Cluster whose members were created for another spec. */
function pass(
  more: { trial?: PreflightStatus; preflightPod?: Pod; userText?: string; made?: string } = {},
  extensions: object = {},
) {
  const { made = asked(DATA_VOLUME), trial, ...seen } = more;
  const cluster = aCluster({ ...CHANGED, ...extensions }, bootstrapped(trial && { trial }));
  const live = liveObjects(cluster).map((object) =>
    object.kind === "StatefulSet" ? { ...object, status: { replicas: 3 } } as StatefulSet : object
  );
  const pods = [0, 1, 2].map((ordinal) => {
    const pod = anOnlinePod(ordinal);
    const annotations = {
      ...pod.metadata.annotations,
      [AGENT_IMAGE_ANNOTATION]: OPTIONS.settings.agentImage,
      ...{ [POD_SPEC_HASH_ANNOTATION]: made, [HASH_WITHOUT_RESOURCES_ANNOTATION]: made },
      [HASH_WITHOUT_MYSQLD_ANNOTATION]: made,
    };
    return { ...pod, metadata: { ...pod.metadata, annotations } };
  });
  const snapshot = aSnapshot({ cluster, live, pods, configHash: "wanted", ...seen });
  const plan = planCluster(snapshot, OPTIONS);
  const after = deriveClusterStatus({ snapshot, plan, now: NOW });
  const change = {
    before: cluster.status,
    after,
    verdict: plan.verdict,
    performed: { done: [] },
    pending: NO_PENDING_CHANGES,
  };
  const events = eventsForStatusChange(change).filter(({ type }) => type === "Warning");
  const actions = plan.actions.map(({ type, object }) => `${type} ${object.metadata.name}`);
  return { plan, after, actions, told: events.map(({ reason }) => reason) };
}

/** The preflight Pod in the given phase. */
function ended(phase: string, message?: string, code = 1): Pod {
  const { plan } = pass();
  const made = plan.actions.find(({ type }) => type === "create")?.object as Pod;
  const terminated = { exitCode: phase === "Succeeded" ? 0 : code, ...(message && { message }) };
  const container = { name: "mysql", image: "", imageID: "", ready: false, restartCount: 0 };
  const containerStatuses = phase === "Pending" ? [] : [{ ...container, state: { terminated } }];
  return { ...made, status: { phase, containerStatuses } };
}

t.test("the preflight Pod runs mysqld with the first member's configuration, and on no member's volume", async (t) => {
  const { actions, after, plan } = pass();
  t.same(actions, ["create main-trial"]);
  t.match(after.trial, { state: "Running" });
  t.match(plan.rollout?.blocker?.message, /^Waiting for the preflight check in Pod main-trial$/);
  const { metadata, spec } = plan.actions[0]?.object as Pod;
  t.notOk(
    metadata.labels?.["v1alpha1.mysql.oracle.com/cluster"],
    "no Service, budget or StatefulSet takes it for a member",
  );
  t.match(spec.containers, [{
    image: /mysql-server/,
    command: ["/bin/sh", "-c", /--validate-config$/],
  }]);
  t.match(spec.initContainers, [{ name: "config", args: ["agent", "init"] }]);
  t.match(spec.initContainers?.[0]?.env?.find(({ name }) => name === "POD_NAME"), {
    value: "main-0",
  });
  t.match(spec.volumes?.find(({ name }) => name === "data"), { emptyDir: {} });
  const mounted = [...spec.containers, ...spec.initContainers ?? []]
    .flatMap(({ volumeMounts = [] }) => volumeMounts.map(({ name }) => name));
  const names = new Set(spec.volumes?.map(({ name }) => name));
  t.same(mounted.filter((name) => !names.has(name)), [], "each mount has its volume");
});

t.test("members restart only after the preflight check passes", async (t) => {
  const of = pass().after.trial?.of ?? "";
  const waiting = pass({ trial: { of, state: "Running" }, preflightPod: ended("Pending") });
  t.same([waiting.actions, waiting.after.trial?.state], [[], "Running"]);

  const passed = pass({ trial: { of, state: "Running" }, preflightPod: ended("Succeeded") });
  t.same([passed.actions, passed.after.trial], [["evict main-trial"], { of, state: "Passed" }]);
  t.same(
    pass({ trial: { of, state: "Passed" } }).actions,
    ["evict main-2"],
    "then members restart",
  );

  const killed = pass({ trial: { of, state: "Running" }, preflightPod: ended("Failed", "", 137) });
  t.same([killed.actions, killed.after.trial], [["evict main-trial"], { of, state: "Running" }]);

  const line = "2026 0 [ERROR] [MY-000067] [Server] unknown variable 'x=1'.";
  const failed = pass({ trial: { of, state: "Running" }, preflightPod: ended("Failed", line) });
  t.same([failed.actions, failed.told], [["evict main-trial"], ["ChangeRefused"]]);
  const { trial } = failed.after;
  t.match(trial, { state: "Failed", message: /unknown variable 'x=1'/ });
  const again = pass({ trial: trial! });
  t.same(again.actions, [], "no member is evicted");
  const ready = again.after.conditions.find(({ type }) => type === "Ready");
  t.match(ready, { status: "False", reason: "ChangeRefused", message: /unknown variable 'x=1'/ });
  t.match(ready?.message, /^The preflight check .*'\. Correct the change now, .* new Pods/);

  const corrected = pass({ trial: trial!, userText: "[mysqld]\n" });
  t.same(corrected.actions, ["create main-trial"], "a corrected change is checked again");
  const old = { ...ended("Failed", line) };
  old.metadata = { ...old.metadata, annotations: { [PREFLIGHT_HASH_ANNOTATION]: "another" } };
  t.same(pass({ trial: { of, state: "Running" }, preflightPod: old }).actions, [
    "evict main-trial",
  ]);
});

t.test("reverting a change removes its preflight Pod and status", async (t) => {
  const trial = { of: "x", state: "Running" as const };
  const back = pass({ trial, preflightPod: ended("Pending"), made: asked(CHANGED) });
  t.same([back.actions, back.after.trial], [["evict main-trial"], undefined]);
});

t.test("the preflight Pod gets a service mesh's opt-out, and only mysqld's exit code decides", async (t) => {
  const { metadata, spec } = ended("Pending");
  t.strictSame(metadata.labels, CHANGED.podMetadata.labels);
  t.match(metadata.annotations, CHANGED.podMetadata.annotations);
  t.strictSame(spec.affinity, CHANGED.affinity);
  const trial = { of: pass().after.trial?.of ?? "", state: "Running" } as const;
  for (const [code, state] of [[0, "Passed"], [1, "Failed"], [137, "Running"]] as const) {
    const { actions, after } = pass({ trial, preflightPod: ended("Running", "", code) });
    t.same([actions, after.trial?.state], [["evict main-trial"], state], `exit code ${code}`);
  }
});

t.test("a sidecar must start in the preflight Pod, and may then exit", async (t) => {
  const sidecars = [{ name: "side", image: "side", readinessProbe: { tcpSocket: { port: 1 } } }];
  const first = pass({}, { sidecars });
  const made = first.plan.actions[0]?.object as Pod;
  t.match(made.spec.containers[1], {
    name: "side",
    securityContext: { readOnlyRootFilesystem: true },
  });
  t.notOk(made.spec.containers[1]?.readinessProbe);
  const trial = { of: first.after.trial?.of ?? "", state: "Running" } as const;
  const exited = (exitCode: number, more = {}) => ({ terminated: { exitCode, ...more } });
  const rows: [string, object, object, RegExp][] = [
    ["Running", exited(0), { running: {} }, /^Passed/],
    ["Failed", exited(0), exited(1), /^Passed/],
    ["Pending", exited(0), { waiting: { reason: "ContainerCreating" } }, /^Running: undefined/],
    [
      "Pending",
      exited(0),
      { waiting: { reason: "ErrImagePull" } },
      /^Running: .*side.*ErrImagePull/,
    ],
    [
      "Failed",
      exited(0),
      exited(128, { reason: "StartError", message: "no file" }),
      /^Failed: .*no file/,
    ],
    ["Running", exited(1, { message: "bad" }), { running: {} }, /^Failed: .*mysql.*bad/],
    ["Failed", exited(137), exited(1), /^Running: undefined/],
  ];
  for (const [phase, mysql, side, expected] of rows) {
    const containerStatuses = [{ name: "side", state: side }, { name: "mysql", state: mysql }];
    const preflightPod = { ...made, status: { phase, containerStatuses } } as Pod;
    const result = pass({ trial, preflightPod }, { sidecars }).after.trial;
    t.match(`${result?.state}: ${result?.message}`, expected);
  }
});

t.test("a node with stale ConfigMaps neither passes nor fails the check", async (t) => {
  const made = ended("Pending");
  const [config] = made.spec.initContainers ?? [];
  t.strictSame(config?.env?.at(-1), { name: "MYSQL_CONFIG_HASH", value: "wanted" });
  const trial = { of: pass().after.trial?.of ?? "", state: "Running" } as const;
  const withConfigContainer = (phase: string, state: object) => {
    const status = { phase, initContainerStatuses: [{ name: "config", state }] };
    const spec = { ...made.spec, nodeName: "node2" };
    return pass({ trial, preflightPod: { ...made, spec, status } as Pod });
  };
  const waiting = withConfigContainer("Pending", { running: {} });
  t.strictSame([waiting.actions, waiting.after.trial], [[], trial]);
  t.match(waiting.plan.rollout?.blocker?.message, /needs the current ConfigMaps on node node2/);
  const stale = withConfigContainer("Failed", { terminated: { exitCode: 4 } });
  t.strictSame([stale.actions, stale.after.trial], [["evict main-trial"], trial]);
  const invalid = withConfigContainer("Failed", { terminated: { exitCode: 1 } });
  t.equal(invalid.after.trial?.state, "Failed");
});
