// Pure: recognises a Cluster that still runs on Pods of a release before 0.6.0. The operator writes
// only the status of such a Cluster, and its agents go on healing it. A StatefulSet without Pods is
// stored data, which every release opens. scripts/install.sh makes the same check.

import { HOSTS_VOLUME_NAME } from "../api/agent/pod-paths.ts";
import type { InstanceReport } from "../api/agent/instance-report.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import { isOnEmptyDir, MIN_MEMBERS_FOR_CLONE } from "../api/cluster/volume-move.ts";
import type { Pod, StatefulSet } from "../api/kinds.ts";
import { AGENT_REPLACED_AT_ANNOTATION, OPERATOR_VERSION_LABEL } from "../api/labels.ts";
import { ordinalOf, podName } from "../api/names.ts";
import { isEtcHostsMount } from "./cluster/render/hosts.ts";

const OLDEST_RELEASE = "0.6.0";
const OLDER_VERSION = /^0\.[0-5]\./;

type RunningCluster = {
  readonly cluster: Cluster;
  readonly pods: readonly Pod[];
  readonly reports: ReadonlyMap<string, InstanceReport>;
};

/** The oldest agents name no version. */
export function isOlderAgent({ agentVersion }: InstanceReport): boolean {
  return agentVersion === undefined || OLDER_VERSION.test(agentVersion);
}

export function isOlderStatefulSet(statefulSet: StatefulSet | undefined): boolean {
  return OLDER_VERSION.test(statefulSet?.metadata.labels?.[OPERATOR_VERSION_LABEL] ?? "");
}

/** For the controllers that see the Cluster's status, but not its Pods. */
export function isHeldAsOlder({ status }: Cluster): boolean {
  return status?.conditions?.some(({ reason }) => reason === "ReleaseTooOld") === true;
}

/** An agent's version is no proof, because agents are replaced in running Pods. */
function isOlderPod({ metadata, spec }: Pod, report: InstanceReport | undefined): boolean {
  const mounts = spec.containers.find(({ name }) => name === "mysql")?.volumeMounts;
  if (mounts === undefined) return false;
  const hosts = mounts.find(isEtcHostsMount);
  if (hosts === undefined) return true;
  // This operator writes that annotation, and only to a Pod that has passed this check.
  const hasPassed = metadata.annotations?.[AGENT_REPLACED_AT_ANNOTATION] !== undefined;
  if (hosts.name === HOSTS_VOLUME_NAME || hasPassed) return false;
  // With the user's own /etc/hosts, only the Pod's first agent tells. `config` keeps its image.
  const imageOf = (container: string): string | undefined =>
    spec.initContainers?.find(({ name }) => name === container)?.image;
  return imageOf("config") !== imageOf("agent") || report !== undefined && isOlderAgent(report);
}

/** Returns the cause and the remedy, or undefined if the operator may manage the Cluster. */
export function describeOlderRelease(
  { cluster, pods, reports }: RunningCluster,
  statefulSet: StatefulSet | undefined,
): string | undefined {
  const hasOlderTemplate = isOlderStatefulSet(statefulSet);
  const { name, namespace } = cluster.metadata;
  // A user's own Pod may have the Cluster's label.
  const members = pods.filter(({ metadata }) =>
    metadata.name === podName(name, ordinalOf(metadata.name) ?? 0)
  );
  const names = members
    .filter((pod) => hasOlderTemplate || isOlderPod(pod, reports.get(pod.metadata.name)))
    .map(({ metadata }) => metadata.name).sort();
  if (names.length === 0) return undefined;
  const cause = `A release before ${OLDEST_RELEASE} created ${names.join(", ")}, so the ` +
    "operator changes nothing. The agents still handle failovers";
  if (members.some(isOnEmptyDir)) {
    const restart = members.length < MIN_MEMBERS_FOR_CLONE
      ? ""
      : `. Or install ${OLDEST_RELEASE}, and request a rolling restart with it`;
    return `${cause}. Do not delete a Pod, because they have no volumes. Stop your writers, run ` +
      `kubectl mysql export ${name} FILE -n ${namespace}, and import that into a new Cluster${restart}`;
  }
  if (hasOlderTemplate) {
    return `${cause}. To upgrade with a short outage, run kubectl scale statefulset ${name} ` +
      `--replicas=0 -n ${namespace}; the members start again on their volumes. To avoid the ` +
      `outage, install ${OLDEST_RELEASE} first, and request a rolling restart with it`;
  }
  return `${cause}. Delete these Pods one at a time, the primary last, and wait after each ` +
    "until all members are ONLINE. Their volumes are kept";
}
