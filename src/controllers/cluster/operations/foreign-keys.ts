// Chooses a Cluster's default for innodb_native_foreign_keys (mysql/config/foreign-keys.ts), once.
//
// It is ON, unless the data has run on MySQL 9.7 under an operator without that default: change
// capture may then rely on cascaded rows in the binary log. lasting-defaults.ts records the choice.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { NATIVE_FOREIGN_KEYS_ANNOTATION } from "../../../api/labels.ts";
import { hasSqlLayerForeignKeys } from "../../../mysql/config/foreign-keys.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";
import { agentSettingsOf, findClaimRecord, hasClaimsOfEarlierCluster } from "./lasting-defaults.ts";

export function decideNativeForeignKeys(snapshot: ClusterSnapshot, spec: ClusterSpec): boolean {
  const { bootstrap, nativeForeignKeys, version } = snapshot.cluster.status ?? {};
  if (nativeForeignKeys !== undefined) return nativeForeignKeys;
  const recorded = findClaimRecord(snapshot, NATIVE_FOREIGN_KEYS_ANNOTATION);
  if (recorded !== undefined) return recorded === "true";
  if (bootstrap !== undefined || ownedStatefulSet(snapshot) !== undefined) {
    const { nativeForeignKeys, serverVersion = spec.version } = agentSettingsOf(snapshot);
    const running = version === undefined || version === "mixed" ? serverVersion : version;
    return nativeForeignKeys ?? !hasSqlLayerForeignKeys(running);
  }
  return !hasClaimsOfEarlierCluster(snapshot) || !hasSqlLayerForeignKeys(spec.version);
}
