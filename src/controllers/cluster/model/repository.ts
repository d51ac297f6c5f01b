// Chooses the repository of a Cluster's server image.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../api/kinds.ts";
import { SERVER_IMAGE_ANNOTATION } from "../../../api/labels.ts";
import { DEFAULT_REPOSITORY, ORACLE_REPOSITORY } from "../../../api/cluster/repositories.ts";
import { type ClusterSnapshot, ownStatefulSet } from "./snapshot.ts";

/**
 * spec.repository overrides the operator's flag, which overrides the default. A Cluster that got
 * Oracle's repository as an older operator's default keeps it, because a different image name would
 * restart every member.
 */
export function chooseRepository(
  snapshot: ClusterSnapshot,
  spec: Pick<ClusterSpec, "repository">,
  flag: string | undefined,
): string {
  return spec.repository ?? flag ??
    (currentImages(snapshot).some(isOracleImage) ? ORACLE_REPOSITORY : DEFAULT_REPOSITORY);
}

/**
 * The server image as the operator rendered it, before admission control could rewrite it. Older
 * templates lack the annotation.
 */
export function renderedImageOf(statefulSet: StatefulSet | undefined): string | undefined {
  const template = statefulSet?.spec.template;
  return template?.metadata?.annotations?.[SERVER_IMAGE_ANNOTATION] ??
    serverImageOf(template?.spec);
}

function serverImageOf(pod: Pod["spec"] | undefined): string | undefined {
  return pod?.containers.find(({ name }) => name === "mysql")?.image;
}

/**
 * Prefers the StatefulSet's image, then the status, which survives a deleted StatefulSet. Pods are
 * the last resort, because they lag behind during a rolling restart.
 */
function currentImages(snapshot: ClusterSnapshot): (string | undefined)[] {
  const image = renderedImageOf(ownStatefulSet(snapshot)) ??
    snapshot.cluster.status?.image;
  return image === undefined ? snapshot.pods.map(({ spec }) => serverImageOf(spec)) : [image];
}

/** Matches only the end of the name, because admission control may have added a mirror. */
function isOracleImage(image: string | undefined): boolean {
  return /\/community-server[:@][^/]*$/.test(image ?? "");
}
