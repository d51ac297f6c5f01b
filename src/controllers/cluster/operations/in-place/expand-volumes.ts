// Volume expansion. A StatefulSet's claim templates are immutable, so each claim is patched
// directly while its member keeps running. Automatic expansion never writes the Cluster's spec,
// which a GitOps tool would revert.

import type { Cluster, ClusterSpec } from "../../../../api/cluster/cluster.ts";
import {
  dataTemplateOf,
  isInOtherClass,
  lastSpecBytes,
  requestedBytes,
} from "../../../../api/cluster/volume-move.ts";
import {
  type PersistentVolumeClaim,
  persistentVolumeClaims,
  type StatefulSet,
} from "../../../../api/kinds.ts";
import { SPEC_SIZE_ANNOTATION } from "../../../../api/labels.ts";
import { dataClaimNames } from "../../../../api/names.ts";
import { formatBinaryQuantity, quantityValue } from "../../../../api/quantity.ts";
import type { KubeWrite } from "../../../write/apply.ts";
import { annotateClaim, listDataClaims } from "../../model/claims.ts";
import {
  type ClusterSnapshot,
  ownedStatefulSet,
  type PendingOperation,
} from "../../model/snapshot.ts";
import { findPendingVolumeMove } from "../move-volumes.ts";

type Templates = NonNullable<StatefulSet["spec"]["volumeClaimTemplates"]>;
type Size = string | number | undefined;

/** The claims that may need an expansion. They are not watched, so each reconcile reads them. */
export function namesOfClaimsToExpand(
  { status }: Cluster,
  spec: ClusterSpec,
  statefulSet: StatefulSet,
): string[] {
  const mayOutgrowSpec = spec.volumeAutoExpansion !== undefined || status?.volumeSize !== undefined;
  return [
    ...new Set([
      ...sizesInSpec(spec, statefulSet).keys(),
      ...mayOutgrowSpec ? claimNames(statefulSet, spec.volumeClaimTemplate?.metadata.name) : [],
    ]),
  ];
}

/** Maps each claim to its size in the spec, if that exceeds the StatefulSet's claim template. */
function sizesInSpec(spec: ClusterSpec, statefulSet: StatefulSet): Map<string, string> {
  const wanted = [spec.volumeClaimTemplate, spec.backupVolumeClaimTemplate];
  return new Map((statefulSet.spec.volumeClaimTemplates ?? []).flatMap((template) => {
    const { name } = template.metadata ?? {};
    const size = wanted.find((one) => one?.metadata.name === name)?.spec.resources
      .requests["storage"];
    if (size === undefined || !isLarger(size, sizeOf(template))) return [];
    return claimNames(statefulSet, name).map((claim) => [claim, String(size)] as const);
  }));
}

function claimNames({ metadata, spec }: StatefulSet, template: string | undefined): string[] {
  return template === undefined ? [] : dataClaimNames(template, metadata.name, spec.replicas ?? 0);
}

/**
 * The size that the largest data volume has reached, if automatic expansion took it beyond the
 * spec, or if it has yet to shrink. New members and the temporary volumes of backups need that size.
 */
export function deriveGrownVolumeSize(snapshot: ClusterSnapshot): string | undefined {
  const { cluster: { status }, parsed } = snapshot;
  if (!parsed.ok) return status?.volumeSize;
  const { volumeAutoExpansion, volumeClaimTemplate: template } = parsed.spec;
  // In a move and at its end, only the claims count. The earlier size would grow the new ones.
  const isMove = findPendingVolumeMove(snapshot) !== undefined ||
    status?.warnings?.some(({ reason }) => reason === "VolumeMovePending");
  const known = isMove ? undefined : status?.volumeSize;
  const claims = volumeAutoExpansion || isMove ? listDataClaims(snapshot) : [];
  // A provisioner may give a claim more than it requests. That is not an expansion.
  const sizes = claims.map((claim) =>
    Math.min(bytesOf(sizeOf(claim)), bytesOf(claim.status?.capacity?.["storage"]))
  );
  const largest = Math.max(bytesOf(known), ...sizes);
  const isGrown = largest > bytesOf(template?.spec.resources.requests["storage"]);
  return isGrown ? formatBinaryQuantity(largest) : undefined;
}

/** The size for a data volume: what one of them has reached, or what an agent asks for. */
function automaticSize(
  snapshot: ClusterSnapshot,
  { volumeAutoExpansion }: ClusterSpec,
  claim: PersistentVolumeClaim,
): number {
  const needed = [...snapshot.reports.values()].map((report) => report.neededVolumeBytes ?? 0);
  const allowed = Math.min(Math.max(0, ...needed), bytesOf(volumeAutoExpansion?.maxSize));
  const move = findPendingVolumeMove(snapshot);
  // A claim that needs no move must not grow to the size of those that have yet to shrink.
  const isMoved = move !== undefined && !move.claims.includes(claim);
  return isMoved ? allowed : Math.max(allowed, bytesOf(deriveGrownVolumeSize(snapshot)));
}

/** Patches each claim that is too small. A failed patch does not block other writes. */
export function planVolumeClaimExpansion(
  snapshot: ClusterSnapshot,
  spec: ClusterSpec,
): KubeWrite[] {
  const statefulSet = ownedStatefulSet(snapshot);
  if (statefulSet === undefined) return [];
  const sizes = sizesInSpec(spec, statefulSet);
  const wanted = spec.volumeClaimTemplate;
  const template = wanted && dataTemplateOf(statefulSet, wanted);
  const dataClaims = listDataClaims(snapshot);
  return snapshot.claims.flatMap((claim) => {
    const isData = wanted !== undefined && dataClaims.includes(claim);
    // The larger size is meant for the new class. The old one may be unable to expand.
    const awaitsMove = isData && isInOtherClass(template, wanted) && isInOtherClass(claim, wanted);
    const inSpec = awaitsMove ? undefined : sizes.get(claim.metadata.name);
    const automatic = isData ? automaticSize(snapshot, spec, claim) : 0;
    if (!isLarger(automatic, inSpec)) {
      if (inSpec === undefined) return [];
      const isUnrecorded = isData && isLarger(inSpec, lastSpecBytes(claim, template));
      const isExpanded = requestedBytes(claim) >= bytesOf(inSpec);
      return isUnrecorded && isExpanded
        ? [planSizeRecord(claim, inSpec)]
        : planClaimPatch(claim, inSpec);
    }
    const undo = "free up space and remove spec.volumeAutoExpansion";
    return planClaimPatch(claim, formatBinaryQuantity(automatic), undo).map((patch) => ({
      ...patch,
      reason: `${claim.metadata.name}: ${patch.reason}`,
      event: "VolumeExpanding",
    }));
  });
}

/** Without this record, a later decrease in the spec would look like a claim's own growth. */
function planSizeRecord(object: PersistentVolumeClaim, size: string): KubeWrite {
  const reason = "it does not record the size in the spec";
  return annotateClaim(object, { [SPEC_SIZE_ANNOTATION]: size }, reason);
}

/** Patches a claim that is smaller than `storage`. `undo` says how to take the request back. */
export function planClaimPatch(
  claim: PersistentVolumeClaim,
  storage: string,
  undo = `set the size in the spec back to ${sizeOf(claim)}`,
): KubeWrite[] {
  if (!isLarger(storage, sizeOf(claim))) return [];
  if (claim.status?.phase === "Pending") return []; // an unbound claim cannot be resized
  const body = { spec: { resources: { requests: { storage } } } };
  const reason = `storage ${sizeOf(claim)} → ${storage}`;
  return [{ type: "patch", resource: persistentVolumeClaims, object: claim, body, reason, undo }];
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

function sizeOf(claim: Pick<Templates[number], "spec"> | undefined): string | undefined {
  return claim?.spec?.resources?.requests?.["storage"];
}

function isLarger(size: Size, other: Size): boolean {
  return bytesOf(size) > bytesOf(other);
}

function bytesOf(size: Size): number {
  return quantityValue(size ?? 0) ?? 0;
}
