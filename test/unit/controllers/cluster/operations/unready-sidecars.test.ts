// The operator's view of members whose Pods are unready only because of a sidecar.

import t from "tap";
import { findCondition } from "../../../../../src/api/conditions.ts";
import type { Pod, Service, StatefulSet } from "../../../../../src/api/kinds.ts";
import { HEARTBEAT_ANNOTATION, ROLE_LABEL } from "../../../../../src/api/labels.ts";
import { formatTime } from "../../../../../src/base/clock.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  OPTIONS,
} from "../builders.ts";

const metrics = (exporterImage: string) =>
  aCluster({ ...DATA_VOLUME, metrics: { exporterImage } }, bootstrapped());
const POD_NAME = "statefulset.kubernetes.io/pod-name";

/** With `heartbeatAge` in seconds its exporter does not run. */
function member(ordinal: number, image: string, heartbeatAge?: number): Pod {
  const pod = anOnlinePod(ordinal);
  const { template } = (liveObjects(metrics(image)).at(-1) as StatefulSet).spec;
  const annotations = {
    ...template.metadata?.annotations,
    ...pod.metadata.annotations,
    [HEARTBEAT_ANNOTATION]: formatTime(NOW - (heartbeatAge ?? 0) * 1000),
  };
  const labels = {
    ...pod.metadata.labels,
    [POD_NAME]: pod.metadata.name,
    [ROLE_LABEL]: ordinal === 0 ? "primary" : "secondary",
  };
  const made = { ...pod, metadata: { ...pod.metadata, annotations, labels } };
  if (heartbeatAge === undefined) return made;
  const state = { waiting: { reason: "ImagePullBackOff" } };
  const exporter = { name: "exporter", ready: false, restartCount: 0, image, imageID: "", state };
  const { conditions = [], containerStatuses = [] } = pod.status ?? {};
  const status = {
    ...pod.status,
    conditions: conditions.map((condition) => ({ ...condition, status: "False" })),
    containerStatuses: [...containerStatuses.map((one) => ({ ...one, started: true })), exporter],
  };
  return { ...made, status };
}

function reconcile(image: string, pods: readonly Pod[]) {
  const cluster = metrics(image);
  const selector = { [POD_NAME]: "main-0", [ROLE_LABEL]: "primary" };
  const live = liveObjects(cluster).map((object) => {
    if (object.metadata.name !== "main-primary") return object;
    const spec = { ...(object as Service).spec, selector, publishNotReadyAddresses: true };
    return { ...object, spec };
  });
  const snapshot = aSnapshot({ cluster, live, pods });
  const plan = planCluster(snapshot, OPTIONS);
  const { conditions } = deriveClusterStatus({ snapshot, plan, now: NOW });
  const order = plan.rollout?.members.map(({ pod }) => pod.metadata.name);
  return { plan, order, available: findCondition(conditions, "Available")?.status };
}

t.test("a Cluster with unready sidecars is available, and the sidecar is reported", async (t) => {
  const { available, plan } = reconcile("wrong", [0, 1, 2].map((n) => member(n, "wrong", 4)));
  t.equal(available, "True");
  t.strictSame(plan.actions, []);
  t.match(plan.waits?.[0], {
    reason: "SidecarNotReady",
    message: /^main-0 .*exporter is not ready/,
  });
});

t.test("an unready primary without a recent heartbeat is unavailable, and leaves its Service", async (t) => {
  const { available, plan } = reconcile("wrong", [0, 1, 2].map((n) => member(n, "wrong", 31)));
  t.equal(available, "False");
  t.strictSame(plan.actions.map(({ body }) => body), [{
    spec: { publishNotReadyAddresses: null, selector: { [ROLE_LABEL]: null } },
  }]);
});

t.test("a rolling restart starts with members whose sidecar is unready, and stops at a new failure", async (t) => {
  const corrected = reconcile("right", [0, 1, 2].map((n) => member(n, "wrong", 4)));
  t.match(
    corrected.plan.rollout?.blocker?.message,
    /preflight/,
    "brings a correction to members that all need it",
  );
  const one = reconcile("right", [member(0, "a"), member(1, "a", 4), member(2, "a")]);
  t.strictSame(one.order, ["main-1", "main-2", "main-0"], "begins where the budget allows it");
  const broken = reconcile("wrong", [member(0, "a"), member(1, "a"), member(2, "wrong", 4)]);
  t.equal(
    broken.plan.rollout?.blocker?.message,
    "Waiting for all containers of main-2 to be ready",
  );
});
