import t from "tap";
import { resolveClusterName } from "../../../src/plugin/cluster-commands.ts";
import type { Kubectl } from "../../../src/plugin/kubectl.ts";

const withClusters = (...names: string[]): Kubectl =>
  ({ get: () => ({ items: names.map((name) => ({ metadata: { name } })) }) }) as unknown as Kubectl;

t.test("a Cluster's name is optional only if the namespace has exactly one", async (t) => {
  t.equal(resolveClusterName(withClusters("a", "b"), "main"), "main");
  t.equal(resolveClusterName(withClusters("a"), undefined), "a");
  t.throws(() => resolveClusterName(withClusters(), undefined), /has no Cluster/);
  t.throws(() => resolveClusterName(withClusters("a", "b"), undefined), /Clusters a, b$/);
});
