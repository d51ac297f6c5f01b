// The cache of the nodes' zones.

import t from "tap";
import { NodeZoneCache } from "../../../../../src/controllers/cluster/observe/nodes.ts";
import { ApiError } from "../../../../../src/kube/api-error.ts";
import type { KubeClient } from "../../../../../src/kube/client.ts";

t.test("a Node is read once in each period, even if it has no zone or is forbidden", async (t) => {
  let now = 0;
  const reads: string[] = [];
  const get = async ({ name }: { name: string }): Promise<object | undefined> => {
    reads.push(name);
    if (name === "forbidden") throw new ApiError("get Node", 403, { status: {} });
    const labels = name === "zoned" ? { "topology.kubernetes.io/zone": "a" } : {};
    return name === "deleted" ? undefined : { metadata: { name, labels } };
  };
  const client = { of: () => ({ get }) } as unknown as KubeClient;
  const cache = new NodeZoneCache({ monotonic: () => now }, 1000);
  const names = ["zoned", "zoned", "plain", "deleted", "forbidden"];
  for (const [time, count] of [[0, 4], [999, 4], [1000, 8]] as const) {
    now = time;
    const zones = await cache.get(client, names, new AbortController().signal);
    t.strictSame([[...zones], reads.length], [[["zoned", "a"]], count], `after ${time} ms`);
  }
});
