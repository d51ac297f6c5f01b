// Removes nodes from the user's list of powered-off nodes once no missing member was last on them.
// Node names are reused, so an entry that stayed could pass as evidence in a later outage.

import { POWERED_OFF_ANNOTATION } from "../../../api/labels.ts";
import type { KubeWrite } from "../../write/apply.ts";
import type { Instance } from "../model/instances.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import { listPoweredOffNodes } from "../model/stop-proof.ts";
import { annotationPatch } from "./switchover.ts";

export function planPoweredOffNodeRemoval(
  { cluster }: Pick<ClusterSnapshot, "cluster">,
  instances: readonly Instance[],
): KubeWrite[] {
  const stated = listPoweredOffNodes(cluster);
  const kept = stated.filter((name) =>
    instances.some(({ node, state }) => node === name && state !== "Online")
  );
  if (kept.length === stated.length) return [];
  const removed = stated.filter((name) => !kept.includes(name)).join(", ");
  const reason = `${removed} is removed from ${POWERED_OFF_ANNOTATION}, ` +
    "because no missing member was last on such a node";
  return [annotationPatch(cluster, { [POWERED_OFF_ANNOTATION]: kept.join() || null }, reason)];
}
