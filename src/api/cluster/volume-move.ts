// Pure: finds the data volumes that only a replacement can bring to spec.volumeClaimTemplate. The
// operator reports them, and `kubectl mysql move-volumes` replaces them.
//
// A claim that is larger than the spec may have grown automatically or by hand. It must shrink only
// if the user has lowered the size in the spec, so the earlier size must be known. That is the one
// in the claim's SPEC_SIZE_ANNOTATION, or else in the StatefulSet's claim template.

import { POD_PATHS } from "../agent/pod-paths.ts";
import type { PersistentVolumeClaim, PodSpec, StatefulSet } from "../kinds.ts";
import { SPEC_SIZE_ANNOTATION } from "../labels.ts";
import { quantityValue } from "../quantity.ts";
import { DEFAULT_DATA_CLAIM, type VolumeClaimTemplate } from "./volume-claim.ts";

/** A claim, or a template for claims. */
type Claim = {
  readonly spec?: {
    readonly storageClassName?: string | undefined;
    readonly volumeAttributesClassName?: string | undefined;
    readonly resources?: { readonly requests?: Readonly<Record<string, string | number>> };
  };
};

/** With this many members, two keep the data while one loses its copy and is cloned. */
export const MIN_MEMBERS_FOR_CLONE = 3;

/** A Pod, or a template for Pods. */
type PodLike = { readonly spec: PodSpec };

export type VolumeMove = {
  /** True if the StatefulSet must be recreated first, because its claim templates are immutable. */
  readonly isTemplateOutdated: boolean;
  /** The claims to replace. They include a deleted one that a running Pod still holds. */
  readonly claims: readonly PersistentVolumeClaim[];
};

/** Stored data up to 0.6.0: a Cluster without spec.volumeClaimTemplate got no volumes. */
export function isOnEmptyDir(pod: PodLike | undefined): boolean {
  const data = pod?.spec.containers.find(({ name }) => name === "mysql")?.volumeMounts
    ?.find(({ mountPath }) => mountPath === POD_PATHS.volume);
  return pod?.spec.volumes?.find(({ name }) => name === data?.name)?.emptyDir !== undefined;
}

/** True if new Pods get no volume. A claim template takes precedence over an emptyDir of its name. */
export function createsEmptyDirs(statefulSet: StatefulSet | undefined): boolean {
  return isOnEmptyDir(statefulSet?.spec.template) &&
    dataTemplateOf(statefulSet, DEFAULT_DATA_CLAIM) === undefined;
}

export function findVolumeMove(
  wanted: VolumeClaimTemplate,
  statefulSet: StatefulSet | undefined,
  dataClaims: readonly PersistentVolumeClaim[],
  pods: readonly PodLike[],
): VolumeMove | undefined {
  const template = dataTemplateOf(statefulSet, wanted) ?? wanted;
  const size = requestedBytes(wanted);
  const claims = dataClaims.filter((claim) => {
    const mustShrink = size < Math.min(requestedBytes(claim), lastSpecBytes(claim, template));
    const isDeleted = claim.metadata.deletionTimestamp !== undefined;
    return mustShrink || isDeleted || isInOtherClass(claim, wanted);
  });
  const differsIn = (field: "storageClassName" | "volumeAttributesClassName"): boolean =>
    template.spec?.[field] !== wanted.spec[field];
  // These two changes alone need no move, but a new volume should have them from the start.
  const lacksChange = size > requestedBytes(template) || differsIn("volumeAttributesClassName");
  const isTemplateOutdated = differsIn("storageClassName") || size < requestedBytes(template) ||
    claims.length > 0 && lacksChange || createsEmptyDirs(statefulSet);
  const isNeeded = isTemplateOutdated || claims.length > 0 || pods.some(isOnEmptyDir);
  return isNeeded ? { isTemplateOutdated, claims } : undefined;
}

export function dataTemplateOf(
  statefulSet: StatefulSet | undefined,
  { metadata: { name } }: VolumeClaimTemplate,
): Claim | undefined {
  return statefulSet?.spec.volumeClaimTemplates?.find(({ metadata }) => metadata?.name === name);
}

/** A spec that names no StorageClass accepts any. */
export function isInOtherClass(claim: Claim | undefined, { spec }: VolumeClaimTemplate): boolean {
  return spec.storageClassName !== undefined &&
    spec.storageClassName !== (claim?.spec?.storageClassName ?? "");
}

/** The size that the spec had when the claim was created, or was last expanded for it. */
export function lastSpecBytes(claim: PersistentVolumeClaim, template: Claim | undefined): number {
  const recorded = claim.metadata.annotations?.[SPEC_SIZE_ANNOTATION];
  return quantityValue(recorded ?? "") ?? requestedBytes(template);
}

export function requestedBytes(claim: Claim | undefined): number {
  return quantityValue(claim?.spec?.resources?.requests?.["storage"] ?? 0) ?? 0;
}

/** Such as "10Gi in the class fast". */
export function describeVolume({ spec }: Claim): string {
  const { resources, storageClassName: name } = spec ?? {};
  const size = resources?.requests?.["storage"];
  if (name === undefined) return `${size} in the default class`;
  return name === "" ? `${size} without a class` : `${size} in the class ${name}`;
}
