// Runs the real snapshot controller, and the CSI host path driver with its sidecars, as processes
// beside the local cluster. The driver serves only the first node.
//
// The controller acts on the snapshots of every driver, and only it removes its finalizers. So no
// other test may use snapshots meanwhile, and it stops only when its objects are gone.

import { copyFileSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Test } from "tap";
import { enterNode } from "../../../fixtures/kubernetes/node-exec.ts";
import { Processes } from "../../../fixtures/kubernetes/processes.ts";
import { apply, kubectl, kubectlJson, ROOT, run } from "../kubectl.ts";
import { currentPaths } from "../local-cluster.ts";
import { waitFor } from "../wait.ts";

export const HOST_PATH_DRIVER = "hostpath.csi.k8s.io";
/** The name of both the StorageClass and the VolumeSnapshotClass. */
export const HOST_PATH_CLASS = "host-path";

const NODE = "node1";
const FOLDER = "csi";
const BUILD_LIMIT_MS = 2_400_000;
const CLEANUP_LIMIT_MS = 400_000;
const NODE_PROGRAMS = ["hostpathplugin", "csi-node-driver-registrar"];
const PROGRAMS = [...NODE_PROGRAMS, "csi-provisioner", "csi-snapshotter", "snapshot-controller"];
const DIES_WITH_PARENT = ["setpriv", "--pdeathsig", "KILL"];

const OBJECTS = [{
  apiVersion: "storage.k8s.io/v1",
  kind: "CSIDriver",
  metadata: { name: HOST_PATH_DRIVER },
  spec: { attachRequired: false, fsGroupPolicy: "File" },
}, {
  apiVersion: "storage.k8s.io/v1",
  kind: "StorageClass",
  metadata: { name: HOST_PATH_CLASS },
  provisioner: HOST_PATH_DRIVER,
  volumeBindingMode: "WaitForFirstConsumer",
  allowedTopologies: [{
    matchLabelExpressions: [{ key: "topology.hostpath.csi/node", values: [NODE] }],
  }],
}, {
  apiVersion: "snapshot.storage.k8s.io/v1",
  kind: "VolumeSnapshotClass",
  metadata: { name: HOST_PATH_CLASS },
  driver: HOST_PATH_DRIVER,
  deletionPolicy: "Delete",
}];

/**
 * Returns the folder in which the driver keeps its volumes and snapshots. Call it before creating
 * the test's namespace, so that the namespace is deleted while the driver still runs.
 */
export async function startHostPathDriver(t: Test): Promise<string> {
  const built = await run([join(ROOT, "fixtures/csi/get.sh")], { limitMs: BUILD_LIMIT_MS });
  if (built.status !== 0) throw new Error(`the CSI programs cannot be built: ${built.stderr}`);
  await waitFor("the end of other tests' snapshots", CLEANUP_LIMIT_MS, async () => {
    const left = await kubectl(["get", "volumesnapshots", "--all-namespaces", "-o", "name"]);
    return left === "" || left;
  });

  const processes = new Processes(currentPaths().run);
  t.teardown(async () => {
    try {
      await waitUntilUnused();
    } finally {
      if (!t.passing()) {
        for (const name of PROGRAMS) {
          t.comment(`${name}:\n${readFileSync(processes.log(name), "utf8").slice(-3_000)}`);
        }
      }
      await stop(processes);
    }
    rmSync(join(currentPaths().run, FOLDER), { recursive: true });
  });
  await apply(...OBJECTS);
  start(processes, built.stdout.trim());
  await waitFor("the driver's registration", 120_000, async () => {
    if (processes.exited.length > 0) return `these have exited: ${processes.exited}`;
    const drivers = await kubectl(["get", "csinode", NODE, "-o", "jsonpath={.spec.drivers}"]);
    return drivers.includes(HOST_PATH_DRIVER) || `the node has the drivers ${drivers}`;
  });
  return join(currentPaths().run, FOLDER, "data");
}

function start(processes: Processes, programs: string): void {
  const { run: cluster } = currentPaths();
  const onHost = join(cluster, FOLDER);
  // Each node mounts the cluster's folder at /cluster.
  const onNode = join("/cluster", FOLDER);
  mkdirSync(join(onHost, "data"), { recursive: true });

  const startOnNode = (name: string, args: readonly string[]): void => {
    copyFileSync(join(programs, name), join(onHost, name));
    // nsenter forks, so both it and its child need the signal.
    const enter = [...DIES_WITH_PARENT, ...enterNode(NODE, cluster), ...DIES_WITH_PARENT];
    processes.start(name, [...enter, join(onNode, name), ...args]);
  };
  startOnNode("hostpathplugin", [
    `--endpoint=unix://${onNode}/socket`,
    `--statedir=${onNode}/data`,
    `--nodeid=${NODE}`,
  ]);
  startOnNode("csi-node-driver-registrar", [
    `--csi-address=${onNode}/socket`,
    `--kubelet-registration-path=${onNode}/socket`,
    "--plugin-registration-path=/var/lib/kubelet/plugins_registry",
    "--timeout=30s",
  ]);

  const startOnHost = (name: string, args: readonly string[]): void => {
    const kubeconfig = `--kubeconfig=${join(cluster, "kubeconfig")}`;
    processes.start(name, [...DIES_WITH_PARENT, join(programs, name), kubeconfig, ...args]);
  };
  // The driver answers only after it has packed or unpacked a whole volume.
  const sidecar = [`--csi-address=${onHost}/socket`, "--timeout=5m"];
  const withoutGroups = "--feature-gates=CSIVolumeGroupSnapshot=false";
  startOnHost("csi-provisioner", sidecar);
  startOnHost("csi-snapshotter", [...sidecar, withoutGroups]);
  startOnHost("snapshot-controller", [withoutGroups]);
}

function waitUntilUnused(): Promise<void> {
  type Item = { metadata: { name: string }; spec: { driver?: string; csi?: { driver: string } } };
  return waitFor("the deletion of the driver's objects", CLEANUP_LIMIT_MS, async () => {
    const kinds = "persistentvolumes,volumesnapshotcontents";
    const { items } = await kubectlJson<{ items: Item[] }>(["get", kinds]);
    const own = items.filter(({ spec }) => (spec.driver ?? spec.csi?.driver) === HOST_PATH_DRIVER);
    const snapshots = await kubectl(["get", "volumesnapshots", "--all-namespaces", "-o", "name"]);
    const left = own.map(({ metadata }) => metadata.name).join(" ") + snapshots;
    return left === "" || left;
  });
}

async function stop(processes: Processes): Promise<void> {
  for (const name of PROGRAMS.toReversed()) await processes.kill(name);
  // The kubelet forgets the driver when this socket is gone.
  const registry = join(currentPaths().run, NODE, "kubelet/plugins_registry");
  rmSync(join(registry, `${HOST_PATH_DRIVER}-reg.sock`), { force: true });
  // The controller has also protected the retained contents of earlier tests.
  const contents = await kubectl(["get", "volumesnapshotcontents", "-o", "name"]);
  for (const content of contents.split("\n").filter(Boolean)) {
    await kubectl(["patch", content, "--type=merge", "-p", '{"metadata":{"finalizers":null}}']);
  }
  await kubectl(["delete", ...OBJECTS.map(({ kind, metadata }) => `${kind}/${metadata.name}`)]);
}
