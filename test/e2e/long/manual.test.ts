// README.md and deploy/docs/install.md, followed as a new user would: in a fresh clone, on a cluster
// without an operator. Its nodes have the local images under the manual's names. The test leaves no
// operator behind. manual-tasks.test.ts follows the other pages.

import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import t from "tap";
import { manifest } from "../database.ts";
import { tagImage } from "../day-two.ts";
import { apply, kubectl, kubectlArgv, ROOT, run } from "../kubectl.ts";
import { scriptOf, shell, type ShellOptions } from "../manual.ts";

const REGISTRY = "localhost/team";

const home = mkdtempSync(join(tmpdir(), "manual-"));
t.teardown(() => rmSync(home, { recursive: true }));
const clone = join(home, "clone");
const bin = join(home, "bin");
const empty = join(home, "empty");
const [program = "", , KUBECONFIG = ""] = kubectlArgv();
const PATH = [bin, dirname(process.execPath), process.env["PATH"]].join(":");

function type(script: string, options: ShellOptions = {}): Promise<string> {
  return shell(script, { cwd: clone, env: { KUBECONFIG, PATH }, ...options });
}

/** Runs a section with its placeholders filled in, and returns the output. */
function follow(section: string, options: ShellOptions = {}): Promise<string> {
  const script = scriptOf(section)
    .replaceAll("REGISTRY", REGISTRY)
    .replace("/usr/local/bin", bin)
    .replace("URL_OF_THIS_REPOSITORY", `file://${ROOT}`)
    .replace("~/.kube/config", KUBECONFIG);
  return type(script, options);
}

async function uninstall(): Promise<string> {
  await follow("deploy/docs/install.md#uninstall");
  return await follow("deploy/docs/install.md#remove-a-kustomize-installation");
}

t.before(async () => {
  for (const folder of [bin, empty]) mkdirSync(folder);
  const helm = await run(["fixtures/get-package.sh", "kubernetes-helm", "4.2.0"], {
    limitMs: 300_000,
  });
  symlinkSync(join(helm.stdout.trim(), "bin/helm"), join(bin, "helm"));
  symlinkSync(program, join(bin, "kubectl"));
  await type(`git clone -q . ${clone}`, { cwd: ROOT });
  await tagImage("localhost/mysql-operator:dev", `${REGISTRY}/mysql-operator:0.1.0`);
  const server = /^ARG MYSQL_IMAGE=(.*)/m.exec(await type("cat deploy/Dockerfile"))?.[1] ?? "";
  await tagImage(`localhost/mysql-server:${server.split(":")[1]}`, server);
  await uninstall();
});

t.test("the README installs it", async (t) => {
  await follow("README.md#install");
  t.match(await type("kubectl get mysqlclusters"), /3\/3 +AllMembersOnline/);
  t.match(await follow("deploy/docs/install.md#install-the-kubectl-plugin"), /main-2/);
  t.match(await type("kubectl mysql status main", { cwd: empty }), /main-2/);
  await uninstall();
  t.equal(await kubectl(["get", "pvc", "-o", "name"]), "", "the volumes are deleted");
  t.notMatch(await kubectl(["get", "crds"]), /mysqlclusters/);
});

t.test("with kustomize", async (t) => {
  await type("git checkout deploy/operator/kustomization.yaml");
  await follow("deploy/docs/install.md#install-with-kustomize");
  t.match(await follow("deploy/docs/install.md#create-a-cluster"), /3\/3 +AllMembersOnline/);
  t.match(await follow("deploy/docs/install.md#upgrade-the-operator"), /successfully/);
});

t.test("a Cluster with a finalizer is released without an operator", async (t) => {
  await type(`
    kubectl patch mysqlcluster main --type merge -p '{"spec":{"deletionPolicy":"Delete"}}'
    kubectl wait mysqlcluster/main --for=jsonpath='{.metadata.finalizers[0]}' --timeout=1m
    kubectl -n mysql-operator delete deployment mysql-operator --cascade=foreground
    kubectl delete mysqlcluster main --wait=false`);
  await follow("deploy/docs/install.md#release-a-cluster-that-is-stuck-deleting");
  t.equal(await kubectl(["get", "mysqlclusters", "-o", "name"]), "");
  t.match(await kubectl(["get", "pvc"]), /data-main-0 +Bound/, "its volumes stay");
  await type("kubectl apply -k deploy");
  await uninstall();
});

t.test("the demo on that cluster", async (t) => {
  const output = await follow("README.md#mysql-operator");
  t.equal(output.match(/\| ONLINE /g)?.length, 3);
  t.match(output, /^wrote\t\d+\tmain-0$[^]*^wrote\t\d+\tmain-2$/m);
  await type(/^Remove it all: (.*)/m.exec(output)?.[1] ?? "false");
});

t.test("with Helm", async (t) => {
  t.match(await follow("deploy/docs/install.md#install-with-helm"), /successfully/);
  await follow("deploy/docs/install.md#remove-a-helm-installation");
  await type("kubectl delete namespace mysql-operator");
});

t.test("in chosen namespaces", async (t) => {
  t.match(await follow("deploy/docs/install.md#watch-selected-namespaces"), /successfully/);
  await type("kubectl delete -k deploy/namespaced && kubectl delete namespace databases");
});

t.test("without backups", async (t) => {
  t.match(await follow("deploy/docs/install.md#beside-oracles-operator"), /successfully/);
  t.notMatch(await kubectl(["get", "crds"]), /mysqlbackups\./);
  await type("kubectl delete -k deploy/without-backups");
});

t.test("the variant for OpenShift", async (t) => {
  // The section changes an existing Cluster. This one is paused, so it gets no Pods.
  await type("kubectl apply -k deploy/crds && kubectl wait crd --all --for=condition=Established");
  await apply(manifest({ namespace: "default", name: "main" }, { paused: true }));
  const output = await follow("deploy/docs/install.md#openshift");
  t.match(output, /^mysql-operator +\d\/2.*main patched/ms);
  await type("kubectl delete -k deploy/openshift");
});

t.test("the files of a release", async (t) => {
  await type("git checkout deploy/operator/kustomization.yaml");
  t.match(await follow("deploy/docs/install.md#release-files"), /install\.yaml: OK/);
});

t.test("without a Pod", async (t) => {
  t.notMatch(await kubectl(["get", "crds"]), /mysqlclusters/, "nothing is installed before");
  const until = "controller started";
  const output = await follow("deploy/docs/install.md#run-outside-kubernetes", {
    cwd: empty,
    until,
  });
  t.match(output, until);
});
