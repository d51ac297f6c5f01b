// Why a Pod fails to start, as the Cluster's status reports it.

import t from "tap";
import type { ContainerStatus, Event, Pod, StatefulSet } from "../../../src/api/kinds.ts";
import { deriveInstances } from "../../../src/controllers/cluster/model/instances.ts";
import { describePodProblem, failureCauseFromLog } from "../../../src/controllers/pod-problem.ts";
import {
  fetchPodWarningEvents,
  latestWarningEventByObject,
} from "../../../src/controllers/cluster/observe/pod-warnings.ts";
import type { KubeClient } from "../../../src/kube/client.ts";
import { aPod, aSnapshot, NOW } from "./cluster/builders.ts";

const UNKNOWN =
  `2026-12-22T09:30:14.1Z 0 [System] [MY-013169] [Server] initializing of server in progress
2026-12-22T09:30:14.2Z 0 [ERROR] [MY-000067] [Server] unknown variable 'default_authentication_plugin=x'.
2026-12-22T09:30:14.3Z 0 [ERROR] [MY-013236] [Server] The designated data directory is unusable.
2026-12-22T09:30:14.4Z 0 [ERROR] [MY-010119] [Server] Aborting
initialize: mysqld --initialize-insecure failed with exit code 1; its messages are above`;

t.test("failureCauseFromLog() finds the error that made mysqld exit", async (t) => {
  t.equal(
    failureCauseFromLog(UNKNOWN),
    "MY-000067 unknown variable 'default_authentication_plugin=x'.",
  );
  t.equal(
    failureCauseFromLog("initialize: /data belongs to another Cluster\n"),
    "initialize: /data belongs to another Cluster",
  );
  t.equal(failureCauseFromLog("x 0 [ERROR] [MY-010119] [Server] Aborting"), "MY-010119 Aborting");
  t.equal(failureCauseFromLog(""), "");
  const record = (level: string) => JSON.stringify({ time: "2026-01-01T00:00Z", level, msg: "m" });
  t.equal(failureCauseFromLog(record("info")), "", "a killed agent's last line");
  t.equal(failureCauseFromLog(record("error")), record("error"));
  t.equal(failureCauseFromLog("x".repeat(2000)).length, 500);
});

const ended = (exitCode: number, reason: string, message = "") => ({
  terminated: { exitCode, reason, message },
});
const server = (status: Partial<ContainerStatus>): Pod =>
  aPod(0, { containers: status, agent: { started: true, state: { running: {} }, lastState: {} } });

t.test("describePodProblem() gives the same cause throughout a crash loop", async (t) => {
  const why = /^its Pod's container mysql exited with code 1: MY-000067 unknown variable/;
  const last = ended(1, "Error", UNKNOWN);
  const tries: Partial<ContainerStatus>[] = [
    { state: last },
    {
      state: { waiting: { reason: "CrashLoopBackOff", message: "back-off 40s" } },
      lastState: last,
    },
    { state: { running: {} }, started: false, lastState: last },
  ];
  for (const status of tries) t.match(describePodProblem(server(status)), why);
  t.equal(
    describePodProblem(server({ state: { running: {} }, started: true, lastState: last })),
    undefined,
  );
  const killed = server({ state: { waiting: {} }, lastState: ended(137, "OOMKilled") });
  t.match(describePodProblem(killed), /mysql was killed because it exceeded its memory limit/);
});

const event = (
  object: [kind: string, name: string, uid?: string],
  reason: string,
  message: string,
  at: number,
): Event => ({
  apiVersion: "v1",
  kind: "Event",
  metadata: { name: `${reason}.${at}`, namespace: "db" },
  involvedObject: { kind: object[0], name: object[1], uid: object[2] ?? "current" },
  ...{ type: "Warning", reason, message, lastTimestamp: `2026-01-01T00:00:0${at}Z` },
});

t.test("the last warning about each object is quoted", async (t) => {
  const warnings = latestWarningEventByObject([
    event(["StatefulSet", "main"], "FailedCreate", "exceeded quota: small", 5),
    event(["StatefulSet", "main"], "FailedCreate", "an older one", 2),
    event(["Pod", "main-0"], "FailedMount", 'secret "tls" not found', 3),
    event(["Pod", "main-0"], "Unhealthy", "probe failed", 4),
    event(["PersistentVolumeClaim", "data-main-0"], "ProvisioningFailed", 'class "x" not found', 1),
    event(["Pod", "other-0"], "FailedMount", "of somebody else", 6),
  ]);
  const waiting = aPod(0, { containers: { state: { waiting: { reason: "ContainerCreating" } } } });
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data-main-0" } }];
  const pod = { ...waiting, spec: { ...waiting.spec, volumes } };
  const told = deriveInstances("main", 2, aSnapshot({ pods: [pod], warnings })).map(({ message }) =>
    message
  );
  t.strictSame(told, [
    'FailedMount: secret "tls" not found; ProvisioningFailed: class "x" not found',
    "its Pod does not exist: FailedCreate: exceeded quota: small",
  ]);
});

t.test("an old failure to create a Pod is not quoted for a member that was stopped", async (t) => {
  const items = [event(["StatefulSet", "main"], "FailedCreate", "pvc is being deleted", 1)];
  const client = {
    of: () => ({ list: () => Promise.resolve({ items }) }),
  } as unknown as KubeClient;
  const pods = [aPod(0, { containers: { state: { waiting: { reason: "ContainerCreating" } } } })];
  const metadata = { uid: "current", creationTimestamp: "2026-01-01T00:00:00Z" };
  for (const [replicas, quoted] of [[1, 0], [2, 1]]) {
    const seen = { pods, statefulSet: { metadata, spec: { replicas } } as StatefulSet, now: NOW };
    t.equal((await fetchPodWarningEvents(client, seen, new AbortController().signal)).size, quoted);
  }
});

t.test("only Events of the current Pod, unbound claim and StatefulSet are quoted", async (t) => {
  const waiting = aPod(0, { containers: { state: { waiting: { reason: "ContainerCreating" } } } });
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data-main-0" } }];
  const metadata = { uid: "set", creationTimestamp: "2026-01-01T00:00:00Z" };
  const seen = {
    pods: [{
      ...waiting,
      metadata: { ...waiting.metadata, uid: "pod" },
      spec: { ...waiting.spec, volumes },
    }],
    statefulSet: { metadata, spec: { replicas: 2 } } as StatefulSet,
    now: NOW,
  };
  const rows: [kind: string, name: string, uid: string, phase: string, quoted: string[]][] = [
    ["Pod", "main-0", "pod", "Pending", ["Failed: current"]],
    ["StatefulSet", "main", "set", "Pending", ["Failed: current"]],
    ["PersistentVolumeClaim", "data-main-0", "claim", "Pending", ["Failed: current"]],
    ["PersistentVolumeClaim", "data-main-0", "claim", "Bound", []],
  ];
  for (const [kind, name, uid, phase, expected] of rows) {
    const quoted = async (...items: Event[]) => {
      const get = async () => ({ metadata: { uid: "claim" }, status: { phase } });
      const client = {
        of: () => ({ get, list: async () => ({ items }) }),
      } as unknown as KubeClient;
      return [
        ...(await fetchPodWarningEvents(client, seen, new AbortController().signal)).values(),
      ];
    };
    const former = event([kind, name, "former"], "Failed", "former", 2);
    t.strictSame(await quoted(former), [], `a former ${kind}`);
    t.strictSame(await quoted(event([kind, name, uid], "Failed", "current", 1), former), expected);
  }
});

t.test("describePodProblem() points to the StorageClass only for an unbound claim", async (t) => {
  const unschedulable = (message: string): Pod => {
    const conditions = [{
      type: "PodScheduled",
      status: "False",
      reason: "Unschedulable",
      message,
    }];
    return { ...aPod(0), status: { phase: "Pending", conditions } };
  };
  const unbound = "0/3 nodes are available: pod has unbound immediate PersistentVolumeClaims.";
  t.match(describePodProblem(unschedulable(unbound)), /Claims\. \(if .* a default StorageClass\)$/);
  t.equal(
    describePodProblem(unschedulable("3 Insufficient cpu.")),
    "its Pod cannot be scheduled: Unschedulable: 3 Insufficient cpu.",
  );
});
