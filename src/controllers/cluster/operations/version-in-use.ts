// Finds the MySQL version that a Cluster's data is at, and checks `spec.version` against it.
//
// A restored or recreated Cluster has no status, and may have no StatefulSet. The data volume claims
// therefore record the version too.

import {
  ACCEPTED_SETTINGS_KEY,
  parseAcceptedSettings,
} from "../../../api/agent/accepted-settings.ts";
import { compareVersions, isSupportedVersion, parseVersion } from "../../../api/cluster/version.ts";
import { SERVER_IMAGE_ANNOTATION, SERVER_VERSION_ANNOTATION } from "../../../api/labels.ts";
import { dataClaimName, serverImage } from "../../../api/names.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { annotateClaim, isBeingDeleted } from "../model/claims.ts";
import type { Instance } from "../model/instances.ts";
import { listServerImagesOfPods, serverImageOfStatefulSet, tagOf } from "../model/repository.ts";
import { type ClusterSnapshot, configMapDataOf, ownedStatefulSet } from "../model/snapshot.ts";
import {
  reportedServerVersions,
  sortVersions,
  upgradeObstacles,
  whyVersionChangeRefused,
} from "./upgrade-mysql.ts";

type KeptVersion = {
  readonly image: string;
  readonly version: string;
  readonly refusal: string;
  readonly isMidUpgrade: boolean;
};

/**
 * If the change to `wanted` is not allowed, returns the image to keep and the refusal message. A
 * change that `awaitsWindow` is not refused for obstacles that are only unknown, as in a failover.
 */
export function checkVersionChange(
  snapshot: ClusterSnapshot,
  repository: string,
  wanted: string,
  awaitsWindow = false,
): KeptVersion | undefined {
  const { cluster: { status }, reports } = snapshot;
  const recorded = listRecordedVersions(snapshot);
  const image = findImageInUse(snapshot, repository, recorded.at(-1));
  if (image === undefined) return undefined;
  const version = tagOf(image);
  if (version === wanted) return undefined;
  const reported = reportedServerVersions(reports.values());
  const from = reported.length > 0 ? reported : sortVersions([version, ...recorded]);
  const obstacles = awaitsWindow
    ? [...reports.values()].flatMap((report) => report.upgradeObstacles ?? [])
    : upgradeObstacles(reports.values(), status?.stopped !== undefined);
  const why = whyVersionChangeRefused(wanted, from, obstacles);
  if (why === undefined) return undefined;
  const refusal = `spec.version ${wanted}: ${why}. The members keep the image ${image}; ` +
    `set spec.version back to ${version}`;
  return { image, version, refusal, isMidUpgrade: reported.length > 1 };
}

/**
 * Returns the image to keep while the change to `wanted` waits for the maintenance window. The Pods
 * decide, because a window may have ended after the StatefulSet got the new image.
 */
export function findWaitingVersionChange(
  snapshot: ClusterSnapshot,
  repository: string,
  wanted: string,
): Pick<KeptVersion, "image" | "version"> | undefined {
  const recorded = listRecordedVersions(snapshot);
  if (snapshot.cluster.status?.bootstrap?.at === undefined && recorded.length === 0) {
    return undefined;
  }
  const ofPods = listServerImagesOfPods(snapshot.pods);
  const hasAllPods = ofPods.length >= (ownedStatefulSet(snapshot)?.spec.replicas ?? 0);
  const image = (hasAllPods ? ofPods[0] : undefined) ??
    findImageInUse(snapshot, repository, recorded.at(-1));
  if (image === undefined || tagOf(image) === wanted) return undefined;
  // No member has ever started with a mistyped version, so its correction is a repair.
  const mayBeMistyped = recorded.length > 0 && !recorded.includes(tagOf(image));
  if (mayBeMistyped && reportedServerVersions(snapshot.reports.values()).length === 0) {
    return undefined;
  }
  return { image, version: tagOf(image) };
}

/** Undefined for a Cluster without data, which may change to any version. */
function findImageInUse(
  snapshot: ClusterSnapshot,
  repository: string,
  recorded: string | undefined,
): string | undefined {
  const { status } = snapshot.cluster;
  const hasGroup = status?.bootstrap !== undefined;
  if (!hasGroup && recorded === undefined) return undefined;
  const image = serverImageOfStatefulSet(ownedStatefulSet(snapshot)) ??
    (hasGroup ? status?.image : undefined);
  if (image !== undefined || recorded === undefined) return image;
  // A digest in the repository would select the wanted version under any tag.
  return serverImage(repository.replace(/@.*/, ""), recorded);
}

/** The versions that have run on the data volumes, oldest first. */
function listRecordedVersions(snapshot: ClusterSnapshot): string[] {
  const { cluster, dataClaims = [] } = snapshot;
  const claims = dataClaims.filter((claim) => !isBeingDeleted(claim, cluster));
  const versions = claims.flatMap(({ metadata }) =>
    metadata.annotations?.[SERVER_VERSION_ANNOTATION] ?? []
  );
  if (claims.length > 0 && versions.length === 0) {
    // Stored data up to 0.5.0: only the ConfigMap has the version that all members last ran.
    const accepted = parseAcceptedSettings(configMapDataOf(snapshot)[ACCEPTED_SETTINGS_KEY]);
    if (accepted !== undefined) versions.push(accepted.version);
  }
  return sortVersions(versions.filter(isSupportedVersion));
}

/** Records a member's image tag on its claim, once that server has opened the data. */
export function planVersionRecords(
  { cluster, dataClaims = [], parsed, pods, reports }: ClusterSnapshot,
): KubeWrite[] {
  if (!parsed.ok || cluster.status?.bootstrap === undefined) return [];
  const volume = parsed.spec.volumeClaimTemplate.metadata.name;
  return pods.flatMap(({ metadata: { annotations, name } }): KubeWrite[] => {
    const image = annotations?.[SERVER_IMAGE_ANNOTATION];
    const claim = dataClaims.find(({ metadata }) => metadata.name === dataClaimName(volume, name));
    if (!image || !claim || !reports.get(name)?.serverVersion) return [];
    const version = tagOf(image);
    const isRecorded = claim.metadata.annotations?.[SERVER_VERSION_ANNOTATION] === version;
    if (isRecorded || isBeingDeleted(claim, cluster)) return [];
    const reason = "it does not record the MySQL version of its data";
    return [annotateClaim(claim, { [SERVER_VERSION_ANNOTATION]: version }, reason)];
  });
}

/** A mirror can have an earlier build under the tag of a security update. */
export function describeMissingUpdates(instances: readonly Instance[]): string[] {
  return instances.flatMap(({ name, pod, report }) => {
    const image = pod?.metadata.annotations?.[SERVER_IMAGE_ANNOTATION] ?? "";
    const wanted = parseVersion(tagOf(image));
    const [version = ""] = reportedServerVersions(report ? [report] : []);
    const running = parseVersion(version);
    if (!wanted?.update || running === undefined || compareVersions(running, wanted) >= 0) {
      return [];
    }
    return `${name} runs MySQL ${version}, so the image ${image} lacks the update that its tag ` +
      "names. Use a repository that has the right build, or correct spec.version";
  });
}
