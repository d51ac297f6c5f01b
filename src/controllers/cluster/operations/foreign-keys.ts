// Chooses a Cluster's default for innodb_native_foreign_keys (mysql/config/foreign-keys.ts), once.
//
// It is ON, unless the data has run on MySQL 9.7 under an operator without that default: change
// capture may then rely on cascaded rows in the binary log. The status records the choice, and so
// do the volume claims, which outlive the Cluster.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { type ConfigMap, configMaps, persistentVolumeClaims } from "../../../api/kinds.ts";
import {
  CLUSTER_LABEL,
  HOLDS_EVENTS_ANNOTATION,
  NATIVE_FOREIGN_KEYS_ANNOTATION,
} from "../../../api/labels.ts";
import { configMapName } from "../../../api/names.ts";
import { parseJson } from "../../../base/json.ts";
import { hasSqlLayerForeignKeys } from "../../../mysql/config/foreign-keys.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { isBeingDeleted, isOlderThanCluster } from "../model/claims.ts";
import { kindAndNameKey } from "../model/owned-objects.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";
import { AGENT_SETTINGS_CONFIG_MAP_KEY } from "../render/objects.ts";

export function decideNativeForeignKeys(snapshot: ClusterSnapshot, spec: ClusterSpec): boolean {
  const { cluster, dataClaims = [] } = snapshot;
  const { bootstrap, nativeForeignKeys, version } = cluster.status ?? {};
  if (nativeForeignKeys !== undefined) return nativeForeignKeys;
  const claims = dataClaims.filter((claim) => !isBeingDeleted(claim, cluster));
  const [recorded] = claims.flatMap(({ metadata }) =>
    metadata.annotations?.[NATIVE_FOREIGN_KEYS_ANNOTATION] ?? []
  );
  if (recorded !== undefined) return recorded === "true";
  if (bootstrap !== undefined || ownedStatefulSet(snapshot) !== undefined) {
    const { nativeForeignKeys, serverVersion = spec.version } = agentSettingsOf(snapshot);
    const running = version === undefined || version === "mixed" ? serverVersion : version;
    return nativeForeignKeys ?? !hasSqlLayerForeignKeys(running);
  }
  // A claim without the label was prepared by the user, and an unbound one has no data.
  const hadMembers = claims.some((claim) =>
    isOlderThanCluster(claim, cluster) && claim.status?.phase !== "Pending" &&
    claim.metadata.labels?.[CLUSTER_LABEL] !== undefined
  );
  return !hadMembers || !hasSqlLayerForeignKeys(spec.version);
}

/** The ConfigMap is written before the StatefulSet, so it has the choice until the status does. */
function agentSettingsOf(
  { cluster, live }: ClusterSnapshot,
): { readonly nativeForeignKeys?: boolean; readonly serverVersion?: string } {
  const key = kindAndNameKey(configMaps.kind, configMapName(cluster.metadata.name));
  const text = (live.get(key) as ConfigMap | undefined)?.data?.[AGENT_SETTINGS_CONFIG_MAP_KEY];
  return parseJson(text ?? "") ?? {};
}

/** The same patch copies `status.holdsEvents` (held-events.ts). */
export function planForeignKeyRecords(
  { cluster, dataClaims = [] }: ClusterSnapshot,
  isNative: boolean,
): KubeWrite[] {
  const annotations = {
    [NATIVE_FOREIGN_KEYS_ANNOTATION]: String(isNative),
    ...(cluster.status?.holdsEvents && { [HOLDS_EVENTS_ANNOTATION]: "true" }),
  };
  return dataClaims.filter((claim) =>
    claim.status?.phase === "Bound" && !isBeingDeleted(claim, cluster) &&
    Object.entries(annotations).some(([key, value]) => claim.metadata.annotations?.[key] !== value)
  ).map((object) => ({
    type: "patch",
    resource: persistentVolumeClaims,
    object,
    body: { metadata: { annotations } },
    reason: "it does not record the Cluster's defaults",
  }));
}
