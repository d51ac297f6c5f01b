// Decides whether an unreachable member's mysqld is known to have exited.
//
// Only two things prove it: the kubelet of a Ready node reports that the container exited, or an
// administrator states that the machine is off. That statement is the out-of-service taint or,
// without a Node to taint, an annotation on the Cluster. A NotReady or deleted Node, an unreachable
// address, or a missing or force-deleted Pod proves nothing: two members that the API server cannot
// see may still form a majority and accept writes.

import type { InstanceReport } from "../../../api/agent/instance-report.ts";
import type { Cluster } from "../../../api/cluster/cluster.ts";
import type { Node, Pod } from "../../../api/kinds.ts";
import { POWERED_OFF_ANNOTATION } from "../../../api/labels.ts";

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
    return describeTaint(name);
  }
  const container = pod?.status?.containerStatuses?.find(({ name }) => name === "mysql");
  const { state = {}, lastState = {} } = container ?? {};
  const ended = state.terminated ?? (state.waiting && lastState.terminated);
  if (alive !== true || ended === undefined) return undefined;
  return `the kubelet of ${name} reported that mysqld exited`;
}

function describeTaint(node: string): string {
  return `node ${node} is not Ready and has the taint ${OUT_OF_SERVICE_TAINT}`;
}

export function listPoweredOffNodes({ metadata }: Cluster): string[] {
  const value = metadata.annotations?.[POWERED_OFF_ANNOTATION] ?? "";
  return value.split(",").map((name) => name.trim()).filter((name) => name !== "");
}

/**
 * Judges a member whose last Node is deleted or cannot be read. Returns the evidence that its mysqld
 * has exited, or else how to give that evidence.
 */
export function classifyMemberWithoutNode(
  { name, node, pod }: { readonly name: string; readonly node: string; readonly pod?: Pod },
  cluster: Cluster,
): { readonly stopped: string } | { readonly remedy: string } {
  const stated = listPoweredOffNodes(cluster);
  const problem = `its node ${node} is deleted, or the operator may not read it`;
  // A machine that returns would start such a Pod again.
  const isPodBound = pod?.spec.nodeName !== undefined &&
    pod.metadata.deletionTimestamp === undefined;
  const before = cluster.status?.instances?.find((one) => one.name === name)?.stopped;
  if (!isPodBound && before === describeTaint(node)) return { stopped: before };
  if (!stated.includes(node)) {
    const { name: clusterName, namespace } = cluster.metadata;
    const command = `kubectl annotate --overwrite -n ${namespace} mysqlcluster ${clusterName} ` +
      `${POWERED_OFF_ANNOTATION}=${[...stated, node].join()}`;
    return { remedy: `${problem}. Only if that machine is powered off, run: ${command}` };
  }
  return isPodBound
    ? { remedy: `${problem}, and is stated to be powered off. Delete Pod ${name}` }
    : { stopped: `the annotation ${POWERED_OFF_ANNOTATION} names its node ${node}` };
}

/**
 * The members that a recovery plan lists as "Absent", and those for which `status` has evidence. An agent
 * reports no plan while it acts or restarts, and the taint of a deleted Node cannot be read again.
 */
export function listMembersToProve(
  reports: Iterable<InstanceReport>,
  status: Cluster["status"],
): Set<string> {
  const absent = [...reports].flatMap(({ plan }) => plan?.members ?? []).filter(({ fate }) =>
    fate === "Absent"
  );
  const proven = status?.instances?.filter(({ stopped }) => stopped !== undefined) ?? [];
  return new Set([...absent, ...proven].map(({ name }) => name));
}
