// Chooses the repository of a Cluster's server image.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../api/kinds.ts";
import { SERVER_IMAGE_ANNOTATION } from "../../../api/labels.ts";
import {
  DEFAULT_IMAGE_REPOSITORY,
  ORACLE_IMAGE_REPOSITORY,
} from "../../../api/cluster/repositories.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "./snapshot.ts";

/**
 * Returns the server image repository: `spec.repository`, else the operator's
 * `--mysql-server-image` flag, else the default.
 * Stored data up to 0.2.0: the default was Oracle's repository. A Cluster that already uses that
 * repository keeps it, because a different image name would restart every member.
 */
export function chooseServerImageRepository(
  snapshot: ClusterSnapshot,
  spec: Pick<ClusterSpec, "repository">,
  flag: string | undefined,
): string {
  return spec.repository ?? flag ??
    (currentImages(snapshot).some(isOracleImage)
      ? ORACLE_IMAGE_REPOSITORY
      : DEFAULT_IMAGE_REPOSITORY);
}

/**
 * Returns the server image name that the operator wrote into the StatefulSet, before admission
 * control could rewrite the name. The name is read from a Pod template annotation.
 * Stored data up to 0.2.0: there is no such annotation, so the container's image is used.
 */
export function serverImageOfStatefulSet(statefulSet: StatefulSet | undefined): string | undefined {
  const template = statefulSet?.spec.template;
  return template?.metadata?.annotations?.[SERVER_IMAGE_ANNOTATION] ??
    serverImageOf(template?.spec);
}

function serverImageOf(pod: Pod["spec"] | undefined): string | undefined {
  return pod?.containers.find(({ name }) => name === "mysql")?.image;
}

/**
 * Returns the server images that the Cluster is currently configured with. The sources are, in
 * order of preference: the StatefulSet, `status.image` (if the StatefulSet was deleted), and the
 * Pods. The Pods come last, because they may still have the old image during a rolling restart.
 */
function currentImages(snapshot: ClusterSnapshot): (string | undefined)[] {
  const image = serverImageOfStatefulSet(ownedStatefulSet(snapshot)) ??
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

/** The images as the template named them. */
export function listServerImagesOfPods(pods: readonly Pod[]): string[] {
  return pods.flatMap(({ metadata }) => metadata.annotations?.[SERVER_IMAGE_ANNOTATION] ?? []);
}

/** Returns the image's tag, ignoring a registry port and a digest. */
export function tagOf(image: string): string {
  const last = image.split("@")[0]?.split("/").at(-1) ?? "";
  return last.split(":")[1] ?? "";
}
