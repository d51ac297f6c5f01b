// Which Clusters the operator leaves alone as too old, and what it tells their users.

import t from "tap";
import type { Cluster } from "../../../src/api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../src/api/kinds.ts";
import { AGENT_REPLACED_AT_ANNOTATION, OPERATOR_VERSION_LABEL } from "../../../src/api/labels.ts";
import { planCluster } from "../../../src/controllers/cluster/plan.ts";
import { eventsForStatusChange } from "../../../src/controllers/cluster/status/events.ts";
import { deriveClusterStatus } from "../../../src/controllers/cluster/status/status.ts";
import { checkClusterReadyForJob } from "../../../src/controllers/jobs/job-controller.ts";
import { describeOlderRelease, isHeldAsOlder } from "../../../src/controllers/older-release.ts";
import {
  aCluster,
  anOnlinePod,
  aSnapshot,
  bootstrapped,
  liveObjects,
  NO_PENDING_CHANGES,
  NOW,
  onEmptyDir,
  OPTIONS,
} from "./cluster/builders.ts";

const cluster = aCluster({}, bootstrapped({ onlineMembers: 3 }));

function setOf(version: string): StatefulSet {
  const set = liveObjects(cluster).at(-1) as StatefulSet;
  const labels = { ...set.metadata.labels, [OPERATOR_VERSION_LABEL]: version };
  return { ...set, metadata: { ...set.metadata, labels } };
}

type Member = { hosts?: string; agentVersion?: string; config?: string; hasPassed?: boolean };

function aMemberPod(ordinal: number, member: Member, size = 3): Pod {
  const { agentVersion, config = "agent:1", hasPassed, hosts } = member;
  const pod = anOnlinePod(ordinal, size, { agentVersion });
  const volumeMounts = hosts === undefined ? [] : [{ name: hosts, mountPath: "/etc/hosts" }];
  if (hasPassed) pod.metadata.annotations![AGENT_REPLACED_AT_ANNOTATION] = "2026-01-01T00:00:00Z";
  const initContainers = [{ name: "config", image: config }, { name: "agent", image: "agent:1" }];
  return { ...pod, spec: { initContainers, containers: [{ name: "mysql", volumeMounts }] } };
}

const OLD = { agentVersion: "0.6.0" };
const CURRENT = { hosts: "operator-hosts", agentVersion: "0.6.0" };
const describe = (version: string, pods: Pod[]) =>
  describeOlderRelease(aSnapshot({ cluster, pods }), setOf(version));

t.test("a Pod is judged by the release that created it", async (t) => {
  const rows: [what: string, Member, isOlder: boolean][] = [
    ["a Pod of 0.6.0", CURRENT, false],
    ["with a wrong image for its agent", { ...CURRENT, agentVersion: "0.5.0" }, false],
    ["an older Pod with an agent of 0.6.0", OLD, true],
    ["the user's hosts file", { hosts: "own", agentVersion: "0.6.0" }, false],
    ["and an agent of 0.10.0", { hosts: "own", agentVersion: "0.10.0" }, false],
    ["and an older agent", { hosts: "own", agentVersion: "0.5.0" }, true],
    ["and an agent without a version", { hosts: "own" }, true],
    ["and an agent that 0.6.0 has replaced", { ...OLD, hosts: "own", config: "agent:0" }, true],
    ["or this release", { ...OLD, hosts: "own", config: "agent:0", hasPassed: true }, false],
  ];
  for (const [what, member, isOlder] of rows) {
    t.equal(describe("0.6.0", [aMemberPod(0, member)]) !== undefined, isOlder, what);
  }
  const client = aMemberPod(0, OLD);
  client.metadata.name = "client-0";
  t.equal(describe("0.6.0", [client]), undefined, "a user's Pod with the Cluster's label");
  t.equal(describe("0.1.0", []), undefined, "a StatefulSet without Pods is stored data");
});

t.test("the remedy never deletes a Pod without a volume", async (t) => {
  const mixed = [aMemberPod(2, OLD), aMemberPod(1, CURRENT), aMemberPod(0, OLD)];
  t.match(describe("0.6.0", mixed), /created main-0, main-2, so .* Delete these Pods one at a/);
  t.match(describe("0.5.0", mixed), /main-0, main-1, main-2.*scale statefulset main --replicas=0/);
  for (const size of [1, 2, 3]) {
    const pods = Array.from({ length: size }, (_, ordinal) => onEmptyDir(anOnlinePod(ordinal)));
    const message = describe("0.5.0", pods) ?? "";
    t.match(message, /Do not delete a Pod.*kubectl mysql export main FILE -n db/);
    t.notMatch(message, /Delete these|scale/);
    t.equal(message.includes("rolling restart"), size === 3, `a restart of ${size} members`);
  }
});

t.test("only the status of an older Cluster is written", async (t) => {
  const pods = [0, 1, 2].map((ordinal) => aMemberPod(ordinal, { agentVersion: "0.5.0" }));
  for (const spec of [{}, { members: 5 }, { stopped: true }, { members: -1 }]) {
    const changed: Cluster = { ...cluster, spec };
    // All other objects are missing, which the operator would otherwise repair.
    const snapshot = aSnapshot({ cluster: changed, pods, live: [setOf("0.5.0")] });
    const plan = planCluster(snapshot, OPTIONS);
    t.strictSame(plan.actions, [], JSON.stringify(spec));
    const status = deriveClusterStatus({ snapshot, plan, now: NOW });
    const condition = (name: string) => status.conditions.find(({ type }) => type === name);
    t.match(condition("Ready"), { status: "False", reason: "ReleaseTooOld" });
    t.match(condition("Available"), { status: "True" });
    t.match(condition("Stalled"), { status: "True" });
    const change = { before: cluster.status, after: status, verdict: plan.verdict };
    const events = eventsForStatusChange({
      ...change,
      performed: { done: [] },
      pending: NO_PENDING_CHANGES,
    });
    t.match(events, [{ reason: "ChangeRefused", message: condition("Ready")?.message }]);
    t.ok(isHeldAsOlder({ ...changed, status }));
  }
});

t.test("no Job runs the image of an older StatefulSet", async (t) => {
  const check = (version: string) =>
    checkClusterReadyForJob({ cluster, statefulSet: setOf(version) }, "db/main");
  t.equal(check("0.5.0"), "Cluster db/main is of an older release; see its conditions");
  t.type(check("0.6.0"), "object");
});
