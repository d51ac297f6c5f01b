// Volumes that become larger: the claims of a StatefulSet's template never change with the spec, so each is changed
// itself, while its member runs. Pure.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { persistentVolumeClaims, type StatefulSet } from "../../../api/kinds.ts";
import { dataClaimName, podName } from "../../../api/names.ts";
import { quantityValue } from "../../../api/quantity.ts";
import type { Action } from "../../write/apply.ts";
import type { ClusterSnapshot, Wait } from "../model/snapshot.ts";

type Templates = NonNullable<StatefulSet["spec"]["volumeClaimTemplates"]>;
type Size = string | number | undefined;

/** Size by the name of the claim, for each that the spec wants larger than its StatefulSet made it. */
export function grownClaims(spec: ClusterSpec, statefulSet: StatefulSet): Map<string, string> {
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

/** The writes that give each claim its size. A class that cannot grow refuses them; nothing else waits for that. */
export function growClaims(
  { claims }: ClusterSnapshot,
  sizes: ReadonlyMap<string, string>,
): Action[] {
  return claims.flatMap((claim) => {
    const storage = sizes.get(claim.metadata.name);
    if (storage === undefined || !isLarger(storage, sizeOf(claim))) return [];
    if (claim.status?.phase === "Pending") return []; // Kubernetes changes none before it has a volume
    const body = { spec: { resources: { requests: { storage } } } };
    const reason = `storage ${sizeOf(claim)} → ${storage}`;
    const remedy = "a volume grows only if its StorageClass has allowVolumeExpansion: " +
      `set that, or put ${sizeOf(claim)} back into the spec`;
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

/** The claims whose volume is still smaller than they request. */
export function expansionWaits({ claims, cluster }: ClusterSnapshot): Wait[] {
  const { name, namespace } = cluster.metadata;
  return claims.flatMap((claim): Wait[] => {
    const { capacity, conditions = [] } = claim.status ?? {};
    const has = capacity?.["storage"];
    if (has === undefined || !isLarger(sizeOf(claim), has)) return [];
    const held = conditions.filter(({ status }) => status === "True");
    const error = held.find(({ type }) => type.endsWith("ResizeError"));
    const cause = error !== undefined
      ? `${error.type}: ${error.message ?? "no message"}. Remove the cause; Kubernetes tries again`
      : held.some(({ type }) => type === "FileSystemResizePending")
      ? "the node has yet to expand its file system (FileSystemResizePending). If that lasts, " +
        `the driver needs a restart: kubectl -n ${namespace} rollout restart statefulset ${name}`
      : "the storage driver has not expanded it yet. If that lasts, see the claim's Events";
    const message = `Volume claim ${claim.metadata.name} has ${has} of ${sizeOf(claim)}: ${cause}`;
    return [{ reason: "VolumeExpansionPending", message }];
  });
}

/**
 * The wanted templates as they were made: a larger size is no change of them, and a label that is missing stays. Without
 * what the API server has added, so that the same is sent each time.
 */
export function asMade(wanted: Templates, live: Templates): Templates {
  return wanted.map((template) => {
    const made = live.find(({ metadata }) => metadata?.name === template.metadata?.name);
    if (made === undefined) return template;
    const { metadata = {}, spec = {} } = template;
    const labels = { ...made.metadata?.labels, ...metadata.labels };
    const size = sizeOf(made);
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
