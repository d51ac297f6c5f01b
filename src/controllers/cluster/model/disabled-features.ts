// What a Cluster asks of the features that are off. Pure.
//
// The Pods and their agents are the same with every selection of features, so running members are
// never affected. The only effect besides a warning is that members do not start on data which a
// feature has yet to prepare.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { runningRecloneOf } from "../../../api/cluster/reclone.ts";
import { NO_SCHEDULE, verificationOf } from "../../../api/cluster/verification.ts";
import {
  describeDisabledFeature,
  featureOfInitFrom,
  listDisabledFeatures,
} from "../../../api/disabled-features.ts";
import { type Feature, FEATURE_NAMES } from "../../../api/features.ts";
import {
  DIFFERING_ANNOTATION,
  INIT_FROM_ANNOTATION,
  RESTORE_ANNOTATION,
  TIE_ANNOTATION,
  VERIFY_ANNOTATION,
  VERIFY_KEEP_ANNOTATION,
} from "../../../api/labels.ts";
import { dataClaimName, podName } from "../../../api/names.ts";
import { hashOfInitFrom, isBeingDeleted, isOlderThanCluster } from "./claims.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "./snapshot.ts";

/** A feature, and the consequence of its absence. Falsy if the Cluster makes no such request. */
type Request = readonly [feature: Feature, consequence: string] | false | undefined;

/** Why no member may start. Empty if they may. */
export function describeWaitsForFeatures(snapshot: ClusterSnapshot): string[] {
  if (snapshot.features.size === FEATURE_NAMES.length) return [];
  // A Job that replaces the data is created only while the StatefulSet has no replicas. Without
  // its feature, the operator cannot tell whether that Job still writes to the first volume.
  const replacements = ownedStatefulSet(snapshot)?.spec.replicas ? [] : listReplacements(snapshot);
  return describe(snapshot, [...listInitialRequests(snapshot), ...replacements]);
}

/** One message for each request that is not served, including those that keep the members stopped. */
export function describeUnservedRequests(snapshot: ClusterSnapshot): string[] {
  if (snapshot.features.size === FEATURE_NAMES.length) return [];
  return describe(snapshot, [
    ...listInitialRequests(snapshot),
    ...listReplacements(snapshot),
    ...listContinuousRequests(snapshot),
    ...listComparisons(snapshot),
  ]);
}

function describe({ features }: ClusterSnapshot, requests: readonly Request[]): string[] {
  return requests.filter((request) => !!request).flatMap(([feature, consequence]) => {
    const cause = describeDisabledFeature(feature, listDisabledFeatures(features));
    return cause === undefined ? [] : [`${consequence}. ${cause}`];
  });
}

function isNew(snapshot: ClusterSnapshot): boolean {
  return !ownedStatefulSet(snapshot) && snapshot.cluster.status?.bootstrap === undefined;
}

function listInitialRequests(snapshot: ClusterSnapshot): Request[] {
  const { cluster, dataClaims = [], parsed } = snapshot;
  if (!parsed.ok || !isNew(snapshot)) return [];
  const { initFrom, replica } = parsed.spec;
  const initialData = deriveInitialDataRequest(snapshot, parsed.spec);
  // The agents distrust such a volume only once the feature has copied its record to the status.
  const hasUnknownDifference = verificationOf(cluster.status) === undefined &&
    dataClaims.some(({ metadata: { annotations = {} } }) =>
      DIFFERING_ANNOTATION in annotations || TIE_ANNOTATION in annotations
    );
  return [
    initialData,
    replica && !(initialData && initFrom?.source) &&
    ["standby", "A Cluster with spec.replica cannot be created"],
    hasUnknownDifference &&
    ["verify", "The volumes of an earlier Cluster of this name hold data that is known to differ"],
  ];
}

function deriveInitialDataRequest(
  { cluster, dataClaims = [] }: ClusterSnapshot,
  spec: ClusterSpec,
): Request {
  const { initFrom, replica, volumeClaimTemplate } = spec;
  if (initFrom === undefined) return undefined;
  const claims = dataClaims.some((claim) => isBeingDeleted(claim, cluster)) ? [] : dataClaims;
  const name = dataClaimName(volumeClaimTemplate.metadata.name, podName(cluster.metadata.name, 0));
  const first = claims.find(({ metadata }) => metadata.name === name);
  if (first?.metadata.annotations?.[INIT_FROM_ANNOTATION] === hashOfInitFrom(spec)) {
    return undefined;
  }
  // An older claim proves nothing, because a failed restore also leaves one behind.
  const remedy = !replica && claims.some((claim) => isOlderThanCluster(claim, cluster))
    ? ". If an earlier Cluster of this name ran on the existing volume claims, remove " +
      "spec.initFrom to start with their data. On empty volumes, that creates an empty Cluster"
    : "";
  return [featureOfInitFrom(initFrom), `The data in spec.initFrom cannot be loaded${remedy}`];
}

function listReplacements({ cluster: { metadata, status } }: ClusterSnapshot): Request[] {
  const restore = metadata.annotations?.[RESTORE_ANNOTATION];
  return [
    restore !== undefined && ["backups", `Restore ${restore} cannot finish`],
    runningRecloneOf(status) && ["standby", "The standby's reclone cannot finish"],
  ];
}

function listContinuousRequests(snapshot: ClusterSnapshot): Request[] {
  const { cluster: { status }, hasApplications, parsed } = snapshot;
  const { archive, replica } = parsed.ok ? parsed.spec : {};
  const more = snapshot.features.has("backups") ? "" : " or pruned, and no backups are taken";
  return [
    archive && [
      "archive",
      `The agents still follow spec.archive, but the archived logs cannot be restored${more}`,
    ],
    !isNew(snapshot) && (replica !== undefined || status?.replica?.role === "Standby") &&
    ["standby", "The agents still follow spec.replica, but a damaged standby cannot be recloned"],
    hasApplications && [
      "applications",
      "Changes to this Cluster's Databases and Users are ignored, and a deleted User keeps its " +
      "login. Their status and connection Secrets are not updated",
    ],
  ];
}

function listComparisons({ cluster: { metadata, status }, parsed }: ClusterSnapshot): Request[] {
  const { [VERIFY_ANNOTATION]: asked, [VERIFY_KEEP_ANNOTATION]: kept } = metadata.annotations ?? {};
  const { differing = [], request, state, tie } = verificationOf(status) ?? {};
  const consequences = [
    parsed.ok && parsed.spec.verifySchedule && parsed.spec.verifySchedule !== NO_SCHEDULE &&
    "spec.verifySchedule is ignored",
    asked && asked !== request && `The annotation ${VERIFY_ANNOTATION} is ignored`,
    kept !== undefined && `The annotation ${VERIFY_KEEP_ANNOTATION} is ignored`,
    state === "Running" && "The last comparison gets no result",
    (differing.length > 0 || tie) && "DataDiffers stays, even after a repair",
  ].filter(Boolean);
  return [consequences.length > 0 && ["verify", consequences.join(". ")]];
}
