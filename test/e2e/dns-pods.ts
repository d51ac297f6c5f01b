// The CoreDNS Pods of the local cluster.

import { read } from "./api.ts";
import { waitFor } from "./wait.ts";

type Endpoint = { nodeName: string; conditions: { ready: boolean } };
const SLICES = "/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices";

/** Waits until two Pods serve DNS, and returns their nodes. */
export async function dnsNodes(): Promise<string[]> {
  let nodes: string[] = [];
  await waitFor("two CoreDNS Pods", 120_000, async () => {
    const { items } = await read<{ items: { endpoints: Endpoint[] | null }[] }>(SLICES);
    nodes = items.flatMap(({ endpoints }) => endpoints ?? [])
      .filter(({ conditions }) => conditions.ready).map(({ nodeName }) => nodeName).sort();
    return nodes.length === 2 || `they are ready on [${nodes}]`;
  });
  return nodes;
}
