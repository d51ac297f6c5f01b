// Decides whether a Cluster's servers get their certificates from an authority of the Cluster's own.

import type { Cluster, ClusterSpec } from "../../../api/cluster/cluster.ts";
import type { StatefulSet } from "../../../api/kinds.ts";

export const CA_VOLUME_NAME = "operator-ca";

/**
 * Without spec.generateCertificates, a new Cluster gets an authority, and any other Cluster keeps
 * what it has. The status remembers that in case the StatefulSet is deleted.
 */
export function hasCertificateAuthority(
  { status }: Cluster,
  { generateCertificates, sslSecret }: ClusterSpec,
  statefulSet: StatefulSet | undefined,
): boolean {
  if (sslSecret !== undefined) return false;
  if (generateCertificates !== undefined) return generateCertificates;
  if (statefulSet === undefined) return status?.bootstrap === undefined || !!status.caSecret;
  return statefulSet.spec.template.spec.volumes?.some(({ name }) => name === CA_VOLUME_NAME) ??
    false;
}
