// A volume claim for spec.archive that not every member can mount.

import t from "tap";
import { type Cluster, parseClusterSpec } from "../../../../../src/api/cluster/cluster.ts";
import type { StatefulSet } from "../../../../../src/api/kinds.ts";
import { checkReferencedObjects } from "../../../../../src/controllers/cluster/observe/references.ts";
import type { KubeClient } from "../../../../../src/kube/client.ts";
import { aCluster, DATA_VOLUME, liveObjects } from "../builders.ts";

type Spec = Cluster["spec"] & object;

const archive = { storageProvider: { persistentVolumeClaim: { claimName: "logs" } } };
const oneNode = { nodeSelector: { "kubernetes.io/hostname": "a" } };

const rows: { name: string; mode: string; spec?: Spec; before?: Spec; isRefused?: true }[] = [
  { name: "a shared claim", mode: "ReadWriteMany" },
  { name: "a ReadWriteOnce claim", mode: "ReadWriteOnce", isRefused: true },
  { name: "one member", mode: "ReadWriteOnce", spec: { members: 1 } },
  { name: "all members on one node", mode: "ReadWriteOnce", spec: oneNode },
  { name: "a claim for one Pod", mode: "ReadWriteOncePod", spec: oneNode, isRefused: true },
  { name: "added to a running Cluster", mode: "ReadWriteOnce", before: {}, isRefused: true },
  { name: "three members mount it already", mode: "ReadWriteOnce", before: { archive } },
  {
    name: "one member becomes three",
    mode: "ReadWriteOnce",
    before: { archive, members: 1 },
    isRefused: true,
  },
];

for (const { name, mode, spec, before, isRefused } of rows) {
  t.test(`the archive's claim: ${name}`, async (t) => {
    const cluster = aCluster({ ...DATA_VOLUME, archive, ...spec });
    const parsed = parseClusterSpec(cluster.spec);
    if (!parsed.ok) throw new Error("the spec is invalid");
    const claim = { metadata: { name: "logs", namespace: "db" }, spec: { accessModes: [mode] } };
    const client = { of: () => ({ get: async () => claim }) } as unknown as KubeClient;
    const running = before && liveObjects(aCluster({ ...DATA_VOLUME, ...before })).at(-1);
    const { missingReferences } = await checkReferencedObjects(client, cluster, {
      spec: parsed.spec,
      running: running as StatefulSet | undefined,
      getSecret: async () => undefined,
      signal: new AbortController().signal,
    });
    t.equal(missingReferences.length, isRefused ? 1 : 0);
    if (isRefused) t.match(missingReferences[0], /db\/logs.*use a ReadWriteMany claim/);
  });
}
