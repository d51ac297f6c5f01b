// deploy/docs/kind.md, followed in a fresh clone with real Docker and kind.

import { leavesNothing, startDockerHost, type } from "./docker-host.ts";
import t from "tap";
import { scriptOf } from "../manual.ts";

const LIMIT = { timeout: 1_200_000 };
const ALL_ONLINE = /3\/3 +AllMembersOnline/;
t.setTimeout(3 * LIMIT.timeout);
await startDockerHost(t);

const follow = (section: string): Promise<string> => type(scriptOf(section));

await t.test("the operator in the cluster", LIMIT, async (t) => {
  await follow("deploy/docs/kind.md#the-cluster-and-the-images");
  await follow("deploy/docs/kind.md#the-operator-in-the-cluster");
  t.match(await follow("deploy/docs/kind.md#a-cluster"), ALL_ONLINE);
  t.match(
    await follow("deploy/docs/kind.md#volumes-do-not-grow"),
    /allowVolumeExpansion.*back to 2Gi/s,
  );
  t.match(await type("kubectl get mysqlclusters"), /3\/3/, "the Cluster keeps running");
  await type(`
    kubectl apply -f deploy/examples/cluster.yaml
    kubectl wait mysqlcluster/main --for=condition=Applied --timeout=2m
    kubectl delete mysqlcluster/main
    kubectl delete persistentvolumeclaims --all
    kubectl delete -k deploy/install`);
});

await t.test("the operator as a process", LIMIT, async (t) => {
  await type(scriptOf("scripts/README.md#the-operator-as-a-process"), {
    until: "controller started",
    meanwhile: async () => void t.match(await follow("deploy/docs/kind.md#a-cluster"), ALL_ONLINE),
  });
});

await t.test("nothing is left", async (t) => {
  await follow("deploy/docs/kind.md#remove-the-cluster-and-its-data");
  await leavesNothing(t);
});
