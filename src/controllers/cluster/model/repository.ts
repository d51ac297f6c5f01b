// Chooses the repository of a Cluster's server image.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../api/kinds.ts";
import { SERVER_IMAGE_ANNOTATION } from "../../../api/labels.ts";
import { DEFAULT_REPOSITORY, ORACLE_REPOSITORY } from "../../../api/cluster/repositories.ts";
import { type ClusterSnapshot, ownStatefulSet } from "./snapshot.ts";

/**
 * Returns the server image repository: `spec.repository`, else the operator's
 * `--mysql-server-image` flag, else the default. Older operators defaulted to Oracle's repository.
 * A Cluster that already uses that repository keeps it, because a different image name would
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
 * The server image as the operator rendered it, before admission control could rewrite it. It is
 * read from a Pod template annotation, or from the container if an older operator wrote none.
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
 * The server images that the Cluster uses now. They come from the StatefulSet or, if that was
 * deleted, from `status.image`. The Pods' images are the last resort, because they lag behind
 * during a rolling restart.
 */
function currentImages(snapshot: ClusterSnapshot): (string | undefined)[] {
  const image = renderedImageOf(ownStatefulSet(snapshot)) ??
    snapshot.cluster.status?.image;
  return image === undefined ? snapshot.pods.map(({ spec }) => serverImageOf(spec)) : [image];
}

/**
 * True for Oracle's `community-server` image. Only the end of the image name is matched, because
 * admission control may have replaced the registry with a mirror.
 */
function isOracleImage(image: string | undefined): boolean {
  return /\/community-server[:@][^/]*$/.test(image ?? "");
}
