// Finds out which CA certificates a Cluster's members have loaded.

import { readInstanceReport } from "../../api/agent/instance-report.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { type Pod, pods } from "../../api/kinds.ts";
import type { Stores } from "../../runtime/stores.ts";
import { certificateSourceOf } from "../cluster/model/certificate-authority.ts";

/** By Pod name, the hash of ca.crt. Undefined for a member that does not report it. */
export function findLoadedAuthorities(
  cluster: Cluster,
  stores: Stores,
): Map<string, string | undefined> {
  return new Map(
    findPods(cluster, stores).map(([name, pod]) => [name, readInstanceReport(pod)?.caHash]),
  );
}

export function hasSelfSignedMember(cluster: Cluster, stores: Stores): boolean {
  return findPods(cluster, stores).some(([, pod]) =>
    pod && certificateSourceOf(pod) === "self-signed"
  );
}

function findPods({ metadata, status }: Cluster, stores: Stores): [string, Pod | undefined][] {
  const names = status?.instances?.map(({ name }) => name) ?? [];
  return names.map((name) => [name, stores.of(pods).get(`${metadata.namespace}/${name}`)]);
}
