// Decides whether an unreachable member's mysqld is known to have exited.
//
// Only two things prove it: the kubelet of a Ready node reports that the container exited, or an
// administrator has given the node the out-of-service taint. A NotReady node, an unreachable
// address, or a missing or force-deleted Pod proves nothing: two members that the API server cannot
// see may still form a majority and accept writes.

import type { InstanceReport } from "../../../api/agent/instance-report.ts";
import type { Cluster } from "../../../api/cluster/cluster.ts";
import type { Node, Pod } from "../../../api/kinds.ts";

const OUT_OF_SERVICE_TAINT = "node.kubernetes.io/out-of-service";

/**
 * The node on which a member's Pod was last scheduled. The status remembers it, because Kubernetes
 * deletes the Pods of an out-of-service node, and the next Pod may never be scheduled.
 */
export function lastNodeOf(
  member: string,
  { cluster, pods }: { readonly cluster: Cluster; readonly pods: readonly Pod[] },
): string | undefined {
  return pods.find(({ metadata }) => metadata.name === member)?.spec.nodeName ??
    cluster.status?.instances?.find(({ name }) => name === member)?.node;
}

/** Describes the evidence that mysqld has exited; undefined if there is none. */
export function findEvidenceThatMysqldExited(
  pod: Pod | undefined,
  node: Node | undefined,
): string | undefined {
  if (node === undefined) return undefined;
  const { name } = node.metadata;
  const alive = node.status?.conditions?.some(({ type, status }) =>
    type === "Ready" && status === "True"
  );
  // Like Kubernetes, honour the taint only while the node is not Ready.
  if (!alive && node.spec?.taints?.some(({ key }) => key === OUT_OF_SERVICE_TAINT)) {
    return `node ${name} is not Ready and has the taint ${OUT_OF_SERVICE_TAINT}`;
  }
  const container = pod?.status?.containerStatuses?.find(({ name }) => name === "mysql");
  const { state = {}, lastState = {} } = container ?? {};
  const ended = state.terminated ?? (state.waiting && lastState.terminated);
  if (alive !== true || ended === undefined) return undefined;
  return `the kubelet of ${name} reported that mysqld exited`;
}

/**
 * Returns the names of the members that the agents could not reach after an outage. The agents'
 * recovery plans list these members as "Absent".
 */
export function membersMarkedAbsentInRecoveryPlans(
  reports: readonly InstanceReport[],
): Set<string> {
  return new Set(
    reports.flatMap((report) => report.plan?.members ?? [])
      .filter(({ fate }) => fate === "Absent").map(({ name }) => name),
  );
}
