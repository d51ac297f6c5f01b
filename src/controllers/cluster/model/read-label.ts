// Decides whether the read Services may select by the read labels.
// Running Pods up to 0.4.0: those agents do not set them.

import { type Service, services } from "../../../api/kinds.ts";
import { READABLE_LABEL, REPLICA_READS_LABEL, ROLE_LABEL } from "../../../api/labels.ts";
import { replicasServiceName } from "../../../api/names.ts";
import { kindAndNameKey } from "./owned-objects.ts";
import type { ClusterSnapshot } from "./snapshot.ts";

/**
 * The Services adopt the label once every ONLINE member has it, so that they lose no endpoint.
 * Running Pods up to 0.4.0: the Services drop it once such an agent reports, which leaves the label
 * on its Pod unchanged.
 */
export function selectsByReadLabel({ cluster, live, pods, reports }: ClusterSnapshot): boolean {
  if ([...reports.values()].some(({ setsReadable }) => !setsReadable)) return false;
  const key = kindAndNameKey(services.kind, replicasServiceName(cluster.metadata.name));
  if ((live.get(key) as Service | undefined)?.spec.selector?.[REPLICA_READS_LABEL]) return true;
  const online = pods.filter(({ metadata }) => metadata.labels?.[ROLE_LABEL]);
  return online.length > 0 && online.every(({ metadata }) => metadata.labels?.[READABLE_LABEL]);
}
