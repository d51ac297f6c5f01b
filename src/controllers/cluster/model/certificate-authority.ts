// Decides whether a Cluster's servers get their certificates from an authority of the Cluster's own.

import type { CertificateSource } from "../../../api/agent/pod-paths.ts";
import type { Cluster, ClusterSpec } from "../../../api/cluster/cluster.ts";
import type { Pod, StatefulSet } from "../../../api/kinds.ts";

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

export function certificateSourceOf({ spec: { volumes = [] } }: Pod): CertificateSource {
  if (volumes.some(({ name }) => name === "ssl")) return "given";
  return volumes.some(({ name }) => name === CA_VOLUME_NAME) ? "generated" : "self-signed";
}

/**
 * The text of CERTIFICATE_SOURCES_FILE. Undefined if every Pod has the source that the spec asks
 * for.
 */
export function describeCertificateSources(
  pods: readonly Pod[],
  { hasAuthority, spec }: { readonly hasAuthority?: boolean; readonly spec: ClusterSpec },
): string | undefined {
  const wanted = spec.sslSecret ? "given" : hasAuthority ? "generated" : "self-signed";
  const sources = [...new Set(pods.map(certificateSourceOf))].sort();
  return sources.every((source) => source === wanted) ? undefined : sources.join();
}
