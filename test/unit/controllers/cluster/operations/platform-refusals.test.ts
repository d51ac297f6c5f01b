// A member without a Pod keeps its room in a quota, and a refused dry run holds back an agent.

import t from "tap";
import type { Cluster } from "../../../../../src/api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../../../src/api/kinds.ts";
import { AGENT_IMAGE_ANNOTATION } from "../../../../../src/api/labels.ts";
import { deriveInstances } from "../../../../../src/controllers/cluster/model/instances.ts";
import { ownedStatefulSet } from "../../../../../src/controllers/cluster/model/snapshot.ts";
import {
  pendingResizes,
  planNextPodResize,
} from "../../../../../src/controllers/cluster/operations/in-place/resize-resources.ts";
import { planNextMemberRestart } from "../../../../../src/controllers/cluster/operations/rolling-restart.ts";
import { planCluster } from "../../../../../src/controllers/cluster/plan.ts";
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

function clusterWith(spec: object): Cluster {
  return aCluster({ ...DATA_VOLUME, members: 3, ...spec }, bootstrapped({ members: 3 }));
}

function templateOf(cluster: Cluster): StatefulSet["spec"]["template"] {
  const statefulSet = ownedStatefulSet(aSnapshot({ cluster, live: liveObjects(cluster) }));
  if (statefulSet === undefined) throw new Error("no StatefulSet");
  return statefulSet.spec.template;
}

function podsOf(cluster: Cluster, ordinals: readonly number[]): Pod[] {
  const { metadata, spec } = templateOf(cluster);
  return ordinals.map((ordinal) => {
    const pod = anOnlinePod(ordinal, ordinals.length);
    const annotations = { ...metadata?.annotations, ...pod.metadata.annotations };
    return { ...pod, metadata: { ...pod.metadata, annotations }, spec };
  });
}

t.test("no Pod grows while another member has none", async (t) => {
  const withCpu = (cpu: string) => clusterWith({ resources: { server: { requests: { cpu } } } });
  const resize = (cpu: string, ordinals: number[]) => {
    const snapshot = aSnapshot({ cluster: withCpu(cpu), pods: podsOf(withCpu("2"), ordinals) });
    const instances = deriveInstances("main", 3, snapshot);
    const template = templateOf(withCpu(cpu));
    return {
      writes: planNextPodResize(instances, template, snapshot).map((one) => one.subresource),
      waits: pendingResizes(instances, template, NOW).map(({ message }) => message),
    };
  };
  t.strictSame(resize("3", [0, 1, 2]), { writes: ["resize"], waits: [] });
  t.strictSame(resize("3", [0, 1]).writes, []);
  t.match(resize("3", [0, 1]).waits[0], /once main-2 has a Pod/);
  t.strictSame(resize("1", [0, 1]), { writes: ["resize"], waits: [] }, "a Pod may shrink");
});

t.test("no member is added while another has no Pod", async (t) => {
  const before = clusterWith({});
  const planWith = (ordinals: number[]) => {
    const cluster = clusterWith({ members: 5 });
    const pods = podsOf(before, ordinals);
    return planCluster(aSnapshot({ cluster, live: liveObjects(before), pods }), OPTIONS);
  };
  t.equal(planWith([0, 1, 2]).effective?.statefulSet.spec.replicas, 5);
  t.equal(planWith([0, 2]).effective?.statefulSet.spec.replicas, 3);
  t.match(planWith([0, 2]).waits, [{ message: /added once main-1 has a new Pod/ }]);
});

t.test("an agent is not replaced while its image's new name is unknown", async (t) => {
  const cluster = clusterWith({});
  const seen = { cluster, live: liveObjects(cluster), pods: podsOf(cluster, [0, 1, 2]) };
  const pods = seen.pods.map((pod) => {
    const annotations = { ...pod.metadata.annotations, [AGENT_IMAGE_ANNOTATION]: "operator:0" };
    const initContainers = (pod.spec.initContainers ?? []).map((one) => ({
      ...one,
      image: "mirror/operator:0",
    }));
    const initContainerStatuses = (pod.status?.initContainerStatuses ?? []).map((one) => ({
      ...one,
      ready: true,
      containerID: "old",
    }));
    return {
      ...pod,
      metadata: { ...pod.metadata, annotations },
      spec: { ...pod.spec, initContainers },
      status: { ...pod.status, initContainerStatuses },
    };
  });
  const snapshot = aSnapshot({ ...seen, pods });
  t.strictSame(planCluster(snapshot, OPTIONS).actions.map(({ event }) => event), ["AgentReplaced"]);
  const platformRefusals = { agentImage: { words: "exceeded quota", isTransient: false } };
  const { actions, waits } = planCluster({ ...snapshot, platformRefusals }, OPTIONS);
  t.strictSame(actions, []);
  t.match(waits, [{ reason: "ChangeRefused", message: /exceeded quota/ }]);
});

t.test("a restart without a preflight check says so in its Event", async (t) => {
  const cluster = clusterWith({});
  const members = podsOf(cluster, [2]).map((pod) => ({ pod, why: "the image has changed" }));
  const refusal = { words: "exceeded quota: team", isTransient: false };
  t.match(planNextMemberRestart({ members }, refusal)[0]?.reason, /untested.*exceeded quota: team/);
  t.equal(
    planNextMemberRestart({ members })[0]?.reason,
    "main-2 is restarted: the image has changed",
  );
});
