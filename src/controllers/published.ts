// Reads which Databases and Users a Cluster's agents were last given. This needs no permission on
// those kinds, so it also works while their feature is off.

import { APPLICATIONS_KEY, parseWantedApplications } from "../api/agent/applications.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import type { ConfigMap } from "../api/kinds.ts";
import { applicationsName } from "../api/names.ts";
import type { KubeObject } from "../kube/object.ts";
import { keyOf, type Store } from "../kube/store.ts";

export function hasPublished(
  kinds: readonly ("databases" | "users")[],
  cluster: Cluster,
  configMaps: Pick<Store<KubeObject>, "get">,
): boolean {
  const found = configMaps.get(applicationsName(keyOf(cluster))) as ConfigMap | undefined;
  const published = found && parseWantedApplications(found.data?.[APPLICATIONS_KEY]);
  return kinds.some((kind) => published?.[kind].length);
}
