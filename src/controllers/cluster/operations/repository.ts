// The repository of a Cluster's server image. Pure.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../api/kinds.ts";
import { SERVER_IMAGE_ANNOTATION } from "../../../api/labels.ts";
import { DEFAULT_REPOSITORY, ORACLE_REPOSITORY } from "../../../api/cluster/repositories.ts";
import { type ClusterSnapshot, ownStatefulSet } from "../model/snapshot.ts";

/**
 * spec.repository wins over the operator's flag, and the flag over the default. A Cluster that got Oracle's repository as
 * the default of an earlier version keeps it: a different image name would restart every member.
 */
export function chooseRepository(
  snapshot: ClusterSnapshot,
  spec: Pick<ClusterSpec, "repository">,
  flag: string | undefined,
): string {
  return spec.repository ?? flag ??
    (currentImages(snapshot).some(isOracles) ? ORACLE_REPOSITORY : DEFAULT_REPOSITORY);
}

/** The image as the operator rendered it: admission may have rewritten the container's. Older templates lack the annotation. */
export function renderedImageOf(statefulSet: StatefulSet | undefined): string | undefined {
  const template = statefulSet?.spec.template;
  return template?.metadata?.annotations?.[SERVER_IMAGE_ANNOTATION] ??
    serverImageOf(template?.spec);
}

function serverImageOf(pod: Pod["spec"] | undefined): string | undefined {
  return pod?.containers.find(({ name }) => name === "mysql")?.image;
}

/** The status outlives a deleted StatefulSet. Pods come last, because they lag behind during a rolling restart. */
function currentImages(snapshot: ClusterSnapshot): (string | undefined)[] {
  const image = renderedImageOf(ownStatefulSet(snapshot)) ??
    snapshot.cluster.status?.image;
  return image === undefined ? snapshot.pods.map(({ spec }) => serverImageOf(spec)) : [image];
}

/** Judges by the last part of the name, because admission may have put a mirror in front of it. */
function isOracles(image: string | undefined): boolean {
  return /\/community-server[:@][^/]*$/.test(image ?? "");
}
