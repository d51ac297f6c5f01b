// Volume expansion. A StatefulSet's claim templates are immutable, so each claim is patched
// directly while its member keeps running.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { persistentVolumeClaims, type StatefulSet } from "../../../api/kinds.ts";
import { dataClaimName, podName } from "../../../api/names.ts";
import { quantityValue } from "../../../api/quantity.ts";
import type { KubeWrite } from "../../write/apply.ts";
import type { ClusterSnapshot, PendingOperation } from "../model/snapshot.ts";

type Templates = NonNullable<StatefulSet["spec"]["volumeClaimTemplates"]>;
type Size = string | number | undefined;

/**
 * Maps the name of each claim that must be expanded to its desired size. A claim is included if the
 * size in the spec exceeds the size in the StatefulSet's claim template.
 */
export function desiredSizesOfClaimsToExpand(
  spec: ClusterSpec,
  statefulSet: StatefulSet,
): Map<string, string> {
  const { replicas = 0, volumeClaimTemplates = [] } = statefulSet.spec;
  const wanted = [spec.volumeClaimTemplate, spec.backupVolumeClaimTemplate];
  return new Map(volumeClaimTemplates.flatMap((template) => {
    const { name } = template.metadata ?? {};
    const size = wanted.find((one) => one?.metadata.name === name)?.spec.resources
      .requests["storage"];
    if (size === undefined || !isLarger(size, sizeOf(template))) return [];
    return Array.from(
      { length: replicas },
      (_, ordinal) =>
        [dataClaimName(name, podName(statefulSet.metadata.name, ordinal)), String(size)] as const,
    );
  }));
}

/** Patches each claim that is too small. A failed patch does not block other writes. */
export function planVolumeClaimExpansion(
  { claims }: ClusterSnapshot,
  sizes: ReadonlyMap<string, string>,
): KubeWrite[] {
  return claims.flatMap((claim) => {
    const storage = sizes.get(claim.metadata.name);
    if (storage === undefined || !isLarger(storage, sizeOf(claim))) return [];
    if (claim.status?.phase === "Pending") return []; // an unbound claim cannot be resized
    const body = { spec: { resources: { requests: { storage } } } };
    const reason = `storage ${sizeOf(claim)} → ${storage}`;
    const remedy = "volume expansion requires allowVolumeExpansion in the StorageClass: " +
      `enable it, or set the size in the spec back to ${sizeOf(claim)}`;
    return [{
      type: "patch",
      resource: persistentVolumeClaims,
      object: claim,
      body,
      reason,
      remedy,
    }];
  });
}

/** Reports the claims whose capacity is still below their requested size. */
export function pendingVolumeExpansions({ claims, cluster }: ClusterSnapshot): PendingOperation[] {
  const { name, namespace } = cluster.metadata;
  return claims.flatMap((claim): PendingOperation[] => {
    const { capacity, conditions = [] } = claim.status ?? {};
    const has = capacity?.["storage"];
    if (has === undefined || !isLarger(sizeOf(claim), has)) return [];
    const activeConditions = conditions.filter(({ status }) => status === "True");
    const error = activeConditions.find(({ type }) => type.endsWith("ResizeError"));
    const cause = error !== undefined
      ? `${error.type}: ${error.message ?? "no message"}. Fix the cause; Kubernetes will retry`
      : activeConditions.some(({ type }) => type === "FileSystemResizePending")
      ? "the node has yet to expand the volume's file system (FileSystemResizePending). " +
        "If this persists, restart the Pods, which some storage drivers require: " +
        `kubectl -n ${namespace} rollout restart statefulset ${name}`
      : "the storage driver has not expanded the volume yet. " +
        "If this persists, see the claim's Events";
    const sizes = `${has} of the requested ${sizeOf(claim)}`;
    const message = `Volume claim ${claim.metadata.name} has ${sizes}: ${cause}`;
    return [{ reason: "VolumeExpansionPending", message }];
  });
}

/**
 * Adjusts the desired claim templates (`wanted`) to match the StatefulSet's existing ones (`live`),
 * which are immutable. Each template gets the existing labels, and a larger size is reset to the
 * existing size. A smaller size is not reset, so that the caller can detect and refuse it.
 *
 * Defaults that the API server added to `live` are not copied, so that every apply sends the same
 * object.
 */
export function claimTemplatesWithLiveSizeAndLabels(wanted: Templates, live: Templates): Templates {
  return wanted.map((template) => {
    const liveTemplate = live.find(({ metadata }) => metadata?.name === template.metadata?.name);
    if (liveTemplate === undefined) return template;
    const { metadata = {}, spec = {} } = template;
    const labels = { ...liveTemplate.metadata?.labels, ...metadata.labels };
    const size = sizeOf(liveTemplate);
    const grows = size !== undefined && !isLarger(size, sizeOf(template));
    const requests = { ...spec.resources?.requests, ...(grows && { storage: size }) };
    return {
      ...template,
      metadata: { ...metadata, ...(Object.keys(labels).length > 0 && { labels }) },
      spec: { ...spec, resources: { ...spec.resources, requests } },
    };
  });
}

function sizeOf(claim: Pick<Templates[number], "spec"> | undefined): string | undefined {
  return claim?.spec?.resources?.requests?.["storage"];
}

function isLarger(size: Size, other: Size): boolean {
  return (quantityValue(size ?? 0) ?? 0) > (quantityValue(other ?? 0) ?? 0);
}
