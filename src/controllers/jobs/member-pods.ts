// Lists a Cluster's member Pods from the API server. Code that replaces the members' data must not
// rely on the watch cache, which may be stale.

import { type Pod, pods } from "../../api/kinds.ts";
import { formatSelector, selectorLabels } from "../../api/labels.ts";
import { ordinalOf, podName } from "../../api/names.ts";
import type { KubeClient } from "../../kube/client.ts";

export async function listMemberPods(
  client: KubeClient,
  { namespace, name }: { readonly namespace: string | undefined; readonly name: string },
  signal: AbortSignal,
): Promise<Pod[]> {
  const labelSelector = formatSelector(selectorLabels(name));
  const { items } = await client.of(pods).list({ namespace, labelSelector }, signal);
  return items.filter(({ metadata }) =>
    metadata.name === podName(name, ordinalOf(metadata.name) ?? -1)
  );
}
