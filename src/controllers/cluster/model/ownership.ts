// Which objects under the names that a Cluster needs are its own. Pure.
//
// Control is an owner reference with the Cluster's uid; a name or a label alone proves nothing. One that we have made and
// that has lost its owner is taken back: a backup tool restores objects without it, and `kubectl delete --cascade=orphan`
// removes it. It is known by what only we write.

import type { Cluster } from "../../../api/cluster/cluster.ts";
import { APP_MANAGED_BY_LABEL, CLUSTER_LABEL, MANAGED_BY } from "../../../api/labels.ts";
import { isControlledBy } from "../../../api/owner.ts";
import type { KubeObject } from "../../../kube/object.ts";
import { APPLIED_ANNOTATION } from "../../write/fingerprint.ts";

export function isOwn(object: KubeObject, cluster: Cluster): boolean {
  return isControlledBy(object, cluster) || isOrphan(object, cluster);
}

function isOrphan({ kind, metadata }: KubeObject, cluster: Cluster): boolean {
  const { annotations, labels = {}, ownerReferences = [] } = metadata;
  if (ownerReferences.some((reference) => reference.controller)) return false;
  if (labels[CLUSTER_LABEL] !== cluster.metadata.name) return false;
  const isMade = labels[APP_MANAGED_BY_LABEL] === MANAGED_BY;
  // Somebody may have put one back by hand for a group that exists. Secrets are used and never written.
  if (kind === "Secret") return isMade || cluster.status?.bootstrap !== undefined;
  return isMade && annotations?.[APPLIED_ANNOTATION] !== undefined;
}
