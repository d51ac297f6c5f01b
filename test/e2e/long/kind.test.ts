// deploy/docs/kind.md, followed in a fresh clone. This file starts a local cluster that resembles
// kind's: one node, and host folders as volumes, which are bound at first use and cannot grow.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import t, { type Test } from "tap";
import { DEFAULT_IMAGE_REPOSITORY } from "../../../src/api/cluster/repositories.ts";
import { DEFAULT_MYSQL_VERSION } from "../../../src/api/cluster/version.ts";
import { apply, cluster, kubectl, kubectlArgv, run } from "../kubectl.ts";
import { manualBlocks, scriptOf } from "../manual.ts";
import { builtMysqlVersion } from "../testbed.ts";

process.env["PREFIX"] = "kind";
const LONG = { limitMs: 660_000 };
t.setTimeout(1_800_000);

const home = mkdtempSync(join(tmpdir(), "kind-"));
const clone = join(home, "clone");
const [program = "", , KUBECONFIG = ""] = kubectlArgv();
const PATH = [home, dirname(process.execPath), process.env["PATH"]].join(":");
const inClone = (
  line: string,
): string[] => [
  "env",
  "-C",
  clone,
  `KUBECONFIG=${KUBECONFIG}`,
  `PATH=${PATH}`,
  "bash",
  "-c",
  `exec ${line}`,
];

async function outputOf(argv: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run(argv, LONG);
  if (status !== 0) throw new Error(`${argv.at(-1)}: ended with ${status}: ${stdout}${stderr}`);
  return stdout;
}

/** Runs the commands of a section and returns their output. The operator keeps running until the test ends. */
async function follow(section: string, t: Test): Promise<string> {
  let output = "";
  for (const line of scriptOf(section).split("\n")) {
    if (!line.startsWith("node ")) {
      output += await outputOf(inClone(line));
      continue;
    }
    const [file = "", ...args] = inClone(line);
    const child = spawn(file, args, { stdio: "ignore" });
    const ended = once(child, "close");
    t.teardown(async () => {
      child.kill("SIGTERM");
      await ended;
    });
  }
  return output;
}

/** Three for each mode. Like those of kind's provisioner, the folders belong to root and are open to all. */
async function makeHostFolders(): Promise<void> {
  const name = "host-folders";
  const isDefault = "storageclass.kubernetes.io/is-default-class";
  await kubectl(["delete", "storageclass/standard"]);
  const paths = Array.from({ length: 6 }, (_, index) => `/volumes/folder-${index}`);
  await cluster(["on", "node1", "mkdir", "-p", "-m", "777", ...paths]);
  const volumes = paths.map((path, index) => ({
    apiVersion: "v1",
    kind: "PersistentVolume",
    metadata: { name: `folder-${index}` },
    spec: {
      storageClassName: name,
      capacity: { storage: "2Gi" },
      accessModes: ["ReadWriteOnce"],
      hostPath: { path, type: "DirectoryOrCreate" },
    },
  }));
  await apply(...volumes, {
    apiVersion: "storage.k8s.io/v1",
    kind: "StorageClass",
    metadata: { name, annotations: { [isDefault]: "true" } },
    provisioner: "kubernetes.io/no-provisioner",
    volumeBindingMode: "WaitForFirstConsumer",
  });
}

t.teardown(async () => {
  await cluster(["down"], LONG);
  rmSync(home, { recursive: true });
});

t.before(async () => {
  symlinkSync(program, join(home, "kubectl"));
  await outputOf(["git", "clone", "-q", ".", clone]);
  const images = ["pause", "mysql-server", "operator", "operator-minimal"];
  const built = await outputOf(["fixtures/images/build.sh", ...images]);
  await cluster(["up", "1", ...built.trim().split("\n")], LONG);
  await kubectl(["apply", "-f", "fixtures/kubernetes/nodes.yaml"]);
  await makeHostFolders();
  const [, loaded = ""] = /^kind load docker-image ([^#]+?) +#/m
    .exec(manualBlocks().map(({ text }) => text).join("\n")) ?? [];
  const tag = ["on", "node1", "ctr", "-n", "k8s.io", "images", "tag"];
  for (const image of loaded.split(" ")) {
    await cluster([...tag, `localhost/${image.split(":")[0]}:dev`, `docker.io/library/${image}`]);
  }
  const official = `${DEFAULT_IMAGE_REPOSITORY}:${DEFAULT_MYSQL_VERSION}`;
  await cluster([...tag, `localhost/mysql-server:${builtMysqlVersion()}`, official]);
});

t.test("the operator in the cluster", async (t) => {
  await follow("deploy/docs/kind.md#the-operator-in-the-cluster", t);
  t.match(await follow("deploy/docs/kind.md#a-cluster", t), /3\/3 +AllMembersOnline/);
  t.match(
    await follow("deploy/docs/kind.md#volumes-do-not-grow", t),
    /allowVolumeExpansion.*back to 2Gi/s,
  );
  t.match(await kubectl(["get", "mysqlclusters"]), /3\/3/, "the Cluster keeps running");
  await kubectl(["apply", "-f", "deploy/examples/cluster.yaml"]);
  await kubectl(["wait", "mysqlcluster/main", "--for=condition=Applied", "--timeout=2m"], LONG);

  await kubectl(["delete", "mysqlcluster/main"], LONG);
  await kubectl(["delete", "persistentvolumeclaims", "--all"], LONG);
  await kubectl(["delete", "-k", "deploy/install"], LONG);
});

t.test("the operator as a process", async (t) => {
  await follow("deploy/docs/kind.md#the-operator-as-a-process", t);
  t.match(await follow("deploy/docs/kind.md#a-cluster", t), /3\/3 +AllMembersOnline/);
});
