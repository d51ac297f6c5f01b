// Finds out which CA certificates a Cluster's members have loaded.

import { readInstanceReport } from "../../api/agent/instance-report.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import { pods } from "../../api/kinds.ts";
import type { Stores } from "../../runtime/stores.ts";

/** By Pod name, the hash of ca.crt. Undefined for a member that does not report it. */
export function findLoadedAuthorities(
  { metadata, status }: Cluster,
  stores: Stores,
): Map<string, string | undefined> {
  return new Map(
    status?.instances?.map(({ name }) => {
      const pod = stores.of(pods).get(`${metadata.namespace}/${name}`);
      return [
        name,
        readInstanceReport(pod)?.caHash,
      ];
    }),
  );
}
