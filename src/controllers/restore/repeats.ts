// Remembers the completed Restores of a Cluster, because `kubectl apply` or a GitOps tool may create
// a deleted Restore again, which would discard every write since its backup.
//
// The record is on the Cluster and on its first member's claim, since either can outlive the other.

import type { Restore } from "../../api/backup/restore.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { clusters } from "../../api/group.ts";
import { type PersistentVolumeClaim, persistentVolumeClaims } from "../../api/kinds.ts";
import { COMPLETED_RESTORES_ANNOTATION } from "../../api/labels.ts";
import type { KubeObject } from "../../kube/object.ts";
import type { KubeWrite } from "../write/apply.ts";
import { fingerprint } from "../write/fingerprint.ts";

const MAX_RECORDED_RESTORES = 400;

type RecordHolders = {
  readonly restore: Restore;
  readonly cluster?: Cluster | undefined;
  readonly firstClaim?: PersistentVolumeClaim | undefined;
};

/** True if a Restore with this name and spec has been completed on the Cluster's data. */
export function hasCompletedBefore({ cluster, firstClaim, restore }: RecordHolders): boolean {
  return [cluster, firstClaim].flatMap(recordOf).includes(hashOf(restore));
}

export function planCompletionRecord({ cluster, firstClaim, restore }: RecordHolders): KubeWrite[] {
  const hash = hashOf(restore);
  const all = new Set([...[cluster, firstClaim].flatMap(recordOf), hash]);
  const value = [...all].slice(-MAX_RECORDED_RESTORES).join();
  const body = { metadata: { annotations: { [COMPLETED_RESTORES_ANNOTATION]: value } } };
  const reason = `Restore ${restore.metadata.name} must not run again`;
  const holders = [[clusters, cluster], [persistentVolumeClaims, firstClaim]] as const;
  return holders.flatMap(([resource, object]): KubeWrite[] => {
    if (object === undefined || recordOf(object).includes(hash)) return [];
    return [{ type: "patch", resource, object, body, reason }];
  });
}

function recordOf(holder: KubeObject | undefined): string[] {
  return holder?.metadata.annotations?.[COMPLETED_RESTORES_ANNOTATION]?.split(",") ?? [];
}

function hashOf({ metadata: { name }, spec }: Restore): string {
  return fingerprint({ name, spec });
}
