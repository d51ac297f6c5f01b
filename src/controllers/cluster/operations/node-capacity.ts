// Refuses to restart a member whose new Pod would not fit on its node. Such a Pod may never start,
// because its volume may bind it to that node. The user can state that the member is to move.

import type { Pod, PodSpec } from "../../../api/kinds.ts";
import { LARGER_NODES_ANNOTATION } from "../../../api/labels.ts";
import { quantityValue } from "../../../api/quantity.ts";
import { sidecarsOf } from "../../pod-problem.ts";
import { describeFirstDifference } from "../../write/difference.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";

/** Returns a message if the recreated Pod would request more than its node can allocate. */
export function checkNodeCapacity(pod: Pod, snapshot: ClusterSnapshot): string | undefined {
  const { annotations, name, namespace } = snapshot.cluster.metadata;
  const node = snapshot.nodes.get(pod.spec.nodeName ?? "");
  const spec = ownedStatefulSet(snapshot)?.spec.template.spec ?? { containers: [] };
  if (annotations?.[LARGER_NODES_ANNOTATION] === "true" || selectsOtherNodes(spec, pod.spec)) {
    return undefined;
  }
  const running = [...spec.containers, ...sidecarsOf(spec)];
  for (const [what, has] of Object.entries(node?.status?.allocatable ?? {})) {
    const wanted = running.reduce(
      (sum, { resources }) => sum + (quantityValue(resources?.requests?.[what] ?? 0) ?? 0),
      0,
    );
    if (wanted > (quantityValue(has) ?? Infinity)) {
      return `Rolling restart blocked: the Pod would request more ${what} than node ` +
        `${node?.metadata.name} can allocate (${has}). Lower the request in spec.resources. ` +
        "If the volumes can move to larger nodes, select those in spec.nodeSelector, or run: " +
        `kubectl annotate --overwrite -n ${namespace} mysqlcluster ${name} ` +
        `${LARGER_NODES_ANNOTATION}=true`;
    }
  }
  return undefined;
}

/** Ignores what only the Pod has, because admission adds selectors and tolerations to Pods. */
function selectsOtherNodes(template: PodSpec, pod: PodSpec): boolean {
  // Under the name nodeSelector, a key that only the Pod has would count.
  const selection = ({ affinity, nodeSelector }: PodSpec): object => ({
    labels: nodeSelector,
    required: affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution,
  });
  const hasNewToleration = (template.tolerations ?? []).some((wanted) =>
    !pod.tolerations?.some((own) => describeFirstDifference(wanted, own) === undefined)
  );
  return hasNewToleration ||
    describeFirstDifference(selection(template), selection(pod)) !== undefined;
}
