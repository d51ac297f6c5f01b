// Chooses a Cluster's default for innodb_native_foreign_keys (mysql/config/foreign-keys.ts).
//
// It is ON, unless the data has run on MySQL 9.7 under an operator without that default: change
// capture may then rely on cascaded rows in the binary log. lasting-defaults.ts records the choice.
// OFF becomes ON once that is safe. A changed default restarts nothing
// (agent/tasks/settings/pending.ts).

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { coversAllTables, verificationOf } from "../../../api/cluster/verification.ts";
import { NATIVE_FOREIGN_KEYS_ANNOTATION } from "../../../api/labels.ts";
import { podName } from "../../../api/names.ts";
import { parseTime } from "../../../base/clock.ts";
import { hasSqlLayerForeignKeys } from "../../../mysql/config/foreign-keys.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";
import { agentSettingsOf, findClaimRecord, hasClaimsOfEarlierCluster } from "./lasting-defaults.ts";

/** An older result says too little about the data of today. */
const MAX_RESULT_AGE_MS = 86_400_000;

export function decideNativeForeignKeys(snapshot: ClusterSnapshot, spec: ClusterSpec): boolean {
  const { bootstrap, nativeForeignKeys, version } = snapshot.cluster.status ?? {};
  if (nativeForeignKeys !== undefined) return nativeForeignKeys || mayTurnOn(snapshot, spec);
  const recorded = findClaimRecord(snapshot, NATIVE_FOREIGN_KEYS_ANNOTATION);
  if (recorded !== undefined) return recorded === "true";
  if (bootstrap !== undefined || ownedStatefulSet(snapshot) !== undefined) {
    const { nativeForeignKeys, serverVersion = spec.version } = agentSettingsOf(snapshot);
    const running = version === undefined || version === "mixed" ? serverVersion : version;
    return nativeForeignKeys ?? !hasSqlLayerForeignKeys(running);
  }
  return !hasClaimsOfEarlierCluster(snapshot) || !hasSqlLayerForeignKeys(spec.version);
}

/** True if no application reads the binary log, and the members have just been found equal. */
function mayTurnOn({ cluster, now, reports }: ClusterSnapshot, spec: ClusterSpec): boolean {
  const { metadata, status } = cluster;
  const pods = Array.from({ length: spec.members }, (_, at) => podName(metadata.name, at));
  if (!pods.every((pod) => reports.get(pod)?.mayUseNativeKeys)) return false;
  if (status?.instances?.length === 1 && spec.members === 1) return true;
  const last = verificationOf(status);
  return last?.state === "Equal" && coversAllTables(last) &&
    now - (parseTime(last.completedAt) ?? 0) < MAX_RESULT_AGE_MS;
}
