// Defaults that depend on when a Cluster's data began, and are thus chosen once. The status records
// each choice, and so do the volume claims, which outlive the Cluster.

import { formatSourceAddress, lacksTrust } from "../../../api/agent/replica.ts";
import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import {
  CLUSTER_LABEL,
  HOLDS_EVENTS_ANNOTATION,
  NATIVE_FOREIGN_KEYS_ANNOTATION,
  REQUIRES_TLS_ANNOTATION,
  UNVERIFIED_SOURCE_ANNOTATION,
} from "../../../api/labels.ts";
import { parseJson } from "../../../base/json.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { annotateClaim, isBeingDeleted, isOlderThanCluster } from "../model/claims.ts";
import { type ClusterSnapshot, configMapDataOf, ownedStatefulSet } from "../model/snapshot.ts";
import type { RenderContext } from "../render/context.ts";
import { AGENT_SETTINGS_CONFIG_MAP_KEY } from "../render/objects.ts";

type Choices = Pick<RenderContext, "nativeForeignKeys" | "requiresTls" | "unverifiedSource">;

/** Only new data requires TLS, because the clients of existing data may connect in clear text. */
export function decideRequiredTls(snapshot: ClusterSnapshot): boolean {
  const { bootstrap, requiresTls } = snapshot.cluster.status ?? {};
  if (requiresTls !== undefined) return requiresTls;
  if (findClaimRecord(snapshot, REQUIRES_TLS_ANNOTATION) !== undefined) return true;
  // One patch writes both annotations, so a claim with only this one belongs to existing data.
  if (findClaimRecord(snapshot, NATIVE_FOREIGN_KEYS_ANNOTATION) !== undefined) return false;
  if (bootstrap !== undefined || ownedStatefulSet(snapshot) !== undefined) {
    return agentSettingsOf(snapshot).requiresTls === true;
  }
  return !hasClaimsOfEarlierCluster(snapshot);
}

/** Stored data up to 0.6.0: its source may lack a caBundle. Undefined for newer data. */
export function decideUnverifiedSource(
  snapshot: ClusterSnapshot,
  { replica }: ClusterSpec,
): string | undefined {
  if (decideRequiredTls(snapshot)) return undefined;
  return snapshot.cluster.status?.unverifiedSource ??
    findClaimRecord(snapshot, UNVERIFIED_SOURCE_ANNOTATION) ??
    (replica && lacksTrust(replica.source) ? formatSourceAddress(replica.source) : "");
}

export function findClaimRecord(
  { cluster, dataClaims = [] }: ClusterSnapshot,
  annotation: string,
): string | undefined {
  return dataClaims.filter((claim) => !isBeingDeleted(claim, cluster))
    .flatMap(({ metadata }) => metadata.annotations?.[annotation] ?? [])[0];
}

/** A claim without the label was prepared by the user, and an unbound one has no data. */
export function hasClaimsOfEarlierCluster({ cluster, dataClaims = [] }: ClusterSnapshot): boolean {
  return dataClaims.some((claim) =>
    !isBeingDeleted(claim, cluster) && isOlderThanCluster(claim, cluster) &&
    claim.status?.phase !== "Pending" && claim.metadata.labels?.[CLUSTER_LABEL] !== undefined
  );
}

/** The ConfigMap is written before the StatefulSet, so it has the choices until the status does. */
export function agentSettingsOf(
  snapshot: ClusterSnapshot,
): Choices & { readonly serverVersion?: string } {
  return parseJson(configMapDataOf(snapshot)[AGENT_SETTINGS_CONFIG_MAP_KEY] ?? "") ?? {};
}

export function planDefaultRecords(
  { cluster, dataClaims = [] }: ClusterSnapshot,
  { nativeForeignKeys = false, requiresTls, unverifiedSource }: Choices = {},
): KubeWrite[] {
  const annotations = {
    [NATIVE_FOREIGN_KEYS_ANNOTATION]: String(nativeForeignKeys),
    ...(requiresTls && { [REQUIRES_TLS_ANNOTATION]: "true" }),
    ...(unverifiedSource !== undefined && { [UNVERIFIED_SOURCE_ANNOTATION]: unverifiedSource }),
    ...(cluster.status?.holdsEvents && { [HOLDS_EVENTS_ANNOTATION]: "true" }),
  };
  return dataClaims.filter((claim) =>
    claim.status?.phase === "Bound" && !isBeingDeleted(claim, cluster) &&
    Object.entries(annotations).some(([key, value]) => claim.metadata.annotations?.[key] !== value)
  ).map((claim) => annotateClaim(claim, annotations, "it does not record the Cluster's defaults"));
}
