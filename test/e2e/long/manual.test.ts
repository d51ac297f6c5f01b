// README.md and the pages on installation and upgrades, followed as a new user would: in a fresh clone,
// with real Docker, a registry and a kind cluster. manual-tasks.test.ts follows the other pages.

import {
  bin,
  home,
  KUBECONFIG,
  leavesNothing,
  push,
  REGISTRY,
  startDockerHost,
  type,
} from "./docker-host.ts";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import packageJson from "../../../package.json" with { type: "json" };
import { RELEASE_COMMITS } from "../../releases.ts";
import { manifest } from "../database.ts";
import { apply, kubectl, ROOT } from "../kubectl.ts";
import { manualBlocks, scriptOf, shell, type ShellOptions } from "../manual.ts";
import { haveAgentsOf, lives } from "../versions.ts";

const IMAGE = `${REGISTRY}/mysql-operator:${packageJson.version}`;
const MINIMAL_IMAGE = `${REGISTRY}/mysql-operator-minimal:${packageJson.version}`;
const OLD_TAG = "0.6.0";
const RELEASE = RELEASE_COMMITS[OLD_TAG];
const MAIN = { namespace: "default", name: "main" };

const oldClone = join(home, "old-clone");
const empty = join(home, "empty");
t.setTimeout(5_000_000);

/** Runs a script of this checkout that prints a folder on its last line. */
const folderOf = async (script: string): Promise<string> =>
  (await shell(script)).trim().split("\n").at(-1) ?? "";

/** Runs a section with its placeholders filled in, and returns the output. */
function follow(section: string, options: ShellOptions = {}): Promise<string> {
  const script = scriptOf(section)
    .replaceAll("REGISTRY", REGISTRY)
    .replace("OLD_CHECKOUT", oldClone)
    .replace("OLD_TAG", OLD_TAG)
    .replace("/usr/local/bin", bin)
    .replace("URL_OF_THIS_REPOSITORY", `file://${ROOT}`)
    .replace("~/.kube/config", KUBECONFIG);
  return type(script, options);
}

async function uninstall(): Promise<void> {
  await follow("deploy/docs/install.md#uninstall");
  await follow("deploy/docs/install.md#remove-a-kustomize-installation");
  await type("git checkout deploy");
}

async function uninstallFromDeploy(): Promise<void> {
  await follow("deploy/docs/install.md#uninstall");
  await follow("deploy/docs/install.md#remove-an-installation-made-from-deploy");
}

t.before(async () => {
  await startDockerHost(t);
  mkdirSync(empty);
  const helm = await folderOf("fixtures/get-package.sh kubernetes-helm 4.2.0");
  symlinkSync(join(helm, "bin/helm"), join(bin, "helm"));
  await type("kind create cluster --wait 5m");
});

t.test("installation by the README", async (t) => {
  await follow("README.md#install");
  t.equal(await type("git status --porcelain"), "", "no file of the checkout has changed");
  const contents = scriptOf("deploy/docs/security.md#bill-of-materials").replace("IMAGE", IMAGE);
  await type(contents);
  t.match(await type("cat mysql-operator.spdx.json; rm mysql-operator.spdx.json"), /"spdxVersion"/);
  await type("kubectl wait mysqlcluster/main --for=condition=Ready --timeout=10m");
  const images = await type("kubectl get pods -A -o jsonpath={..spec..image}");
  for (const image of [IMAGE, MINIMAL_IMAGE]) t.ok(images.split(" ").includes(image), image);
  t.match(await type("kubectl get mysqlclusters"), /3\/3 +AllMembersOnline/);
  t.match(await follow("deploy/docs/install.md#install-the-kubectl-plugin"), /main-2/);
  t.match(await type("kubectl mysql status main", { cwd: empty }), /main-2/);
  await uninstall();
  t.equal(await kubectl(["get", "pvc", "-o", "name"]), "", "the volumes are deleted");
  t.notMatch(await kubectl(["get", "crds"]), /mysqlclusters/);
});

t.test("release 0.6.0 is upgraded and downgraded without restarting mysqld", async (t) => {
  const released = await folderOf(`fixtures/images/released.sh ${RELEASE}`);
  const oldImage = `${REGISTRY}/mysql-operator:${OLD_TAG}`;
  await push(join(released, "operator.tar"), `team/mysql-operator:${OLD_TAG}`);
  await type(`
    git clone -q . ${oldClone} && cd ${oldClone} && git checkout -q ${RELEASE}
    sed -i.bak 's|newName: .*|newName: ${REGISTRY}/mysql-operator|' deploy/operator/kustomization.yaml
    kubectl apply -k deploy
    kubectl -n mysql-operator rollout status deployment/mysql-operator`);
  await follow("deploy/docs/install.md#create-a-cluster");
  const servers = await lives(MAIN, "mysql");

  t.match(await follow("deploy/docs/upgrade.md#upgrade"), /^default +main +True /m);
  t.match(
    await follow("deploy/docs/upgrade.md#upgrade-an-installation-made-from-deploy"),
    /successfully/,
  );
  const pods = await follow("deploy/docs/upgrade.md#check-the-upgrade");
  t.equal(pods.match(new RegExp(`^main-\\d +${IMAGE} +\\d+$`, "gm"))?.length, 3, pods);
  await haveAgentsOf({ image: IMAGE }, MAIN);
  t.match(await follow("deploy/docs/upgrade.md#move-to-the-minimal-image"), MINIMAL_IMAGE);
  t.strictSame(await lives(MAIN, "mysql"), servers, "after the upgrade");

  t.match(await follow("deploy/docs/upgrade.md#apply-the-older-release"), /condition met/);
  await haveAgentsOf({ image: oldImage }, MAIN);
  t.strictSame(await lives(MAIN, "mysql"), servers, "after the downgrade");
  await uninstallFromDeploy();
});

t.test("installation with the scripts, which also upgrade it", async (t) => {
  t.match(await follow("deploy/docs/install.md#build-the-image"), `Pushed ${IMAGE}`);
  t.match(
    await follow("deploy/docs/install.md#install-with-the-script"),
    /operator created.*is running/s,
  );
  t.match(
    await follow("deploy/docs/install.md#install-with-the-script"),
    /operator unchanged.*is running/s,
  );
  await uninstall();
});

t.test("installation with kustomize", async (t) => {
  t.match(await follow("deploy/docs/install-variants.md#install-with-kustomize"), /successfully/);
  t.match(await follow("deploy/docs/install.md#create-a-cluster"), /3\/3 +AllMembersOnline/);
  t.match(await follow("deploy/docs/upgrade.md#upgrade-with-kustomize"), /successfully/);
});

t.test("a Cluster with a finalizer is released without an operator", async (t) => {
  await type(`
    kubectl patch mysqlcluster main --type merge -p '{"spec":{"deletionPolicy":"Delete"}}'
    kubectl wait mysqlcluster/main --for=jsonpath='{.metadata.finalizers[0]}' --timeout=1m
    kubectl -n mysql-cluster-operator delete deployment mysql-operator --cascade=foreground
    kubectl delete mysqlcluster main --wait=false`);
  await follow("deploy/docs/install.md#release-a-cluster-that-is-stuck-deleting");
  t.equal(await kubectl(["get", "mysqlclusters", "-o", "name"]), "");
  t.match(await kubectl(["get", "pvc"]), /data-main-0 +Bound/, "its volumes stay");
  await type("kubectl apply -k deploy/install");
  await uninstall();
});

t.test("the demo on that cluster", async (t) => {
  await type(`sed -i.bak 's|newName: .*mysql-operator|newName: ${REGISTRY}/mysql-operator|' \\
    deploy/{operator,install}/kustomization.yaml`);
  const output = await follow("README.md#mysql-operator");
  t.equal(output.match(/\| ONLINE /g)?.length, 3);
  t.match(output, /^wrote\t\d+\tmain-0$[^]*^wrote\t\d+\tmain-2$/m);
  const sample = manualBlocks().find(({ language }) => language === "text")?.text ?? "";
  const withoutFigures = (text: string) => text.replace(/[\d.]+/g, "0").replace(/\s+/g, " ");
  for (const line of sample.split("\n").filter((line) => /^(wrote|main|NAME|apply)/.test(line))) {
    t.match(withoutFigures(output), withoutFigures(line), "the README quotes the demo");
  }
  await type(/^Remove the Cluster and its data: (.*)/m.exec(output)?.[1] ?? "false");
  await type(/to remove it afterwards: (.*)\)/.exec(output)?.[1] ?? "false");
});

t.test("installation and upgrade with Helm", async (t) => {
  t.match(await follow("deploy/docs/install-variants.md#install-with-helm"), /successfully/);
  t.match(await follow("deploy/docs/upgrade.md#upgrade-with-helm"), /REVISION: 2.*successfully/s);
  await follow("deploy/docs/install.md#remove-a-helm-installation");
  t.notMatch(await kubectl(["get", "crds"]), /mysql/);
  await type("kubectl delete namespace mysql-cluster-operator");
});

t.test("installation for selected namespaces", async (t) => {
  await follow("deploy/docs/install-variants.md#watch-selected-namespaces");
  const output = await follow("deploy/docs/install-variants.md#install-with-kustomize");
  t.match(output, /mysql-operator-leader created.*successfully/s);
  await uninstall();
  await type("kubectl delete namespace databases");
});

t.test("the core installation, and the switch to all features", async (t) => {
  t.match(await follow("deploy/docs/install-variants.md#install-only-the-core"), /condition met/);
  await follow("deploy/docs/install.md#remove-the-core-installation");
  t.notMatch(await kubectl(["get", "crds"]), /mysql/);
  await type(`./scripts/install.sh --core databases ${REGISTRY}`);
  t.match(await follow("deploy/docs/install-variants.md#switch-to-or-from-the-core"), /is running/);
  await uninstall();
  await type("kubectl delete namespace databases");
});

t.test("installation without backups", async (t) => {
  t.match(await follow("deploy/docs/install-variants.md#beside-oracles-operator"), /successfully/);
  t.notMatch(await kubectl(["get", "crds"]), /mysqlbackups\./);
  await uninstall();
});

t.test("the variant for OpenShift", async (t) => {
  // The section changes an existing Cluster. This one is paused, so it gets no Pods.
  await type("kubectl apply -k deploy/crds && kubectl wait crd --all --for=condition=Established");
  await apply(manifest(MAIN, { paused: true }));
  t.match(await follow("deploy/docs/install-variants.md#openshift"), /main patched/);
  t.match(await type("kubectl apply -k deploy/install"), /mysql-operator-owners created/);
  await uninstall();
});

t.test("the files of a release", async (t) => {
  t.match(await follow("deploy/docs/install-variants.md#release-files"), /^operator\.yaml: OK/m);
});

t.test("the operator as a process outside Kubernetes", async (t) => {
  t.notMatch(await kubectl(["get", "crds"]), /mysqlclusters/, "nothing is installed before");
  // The Docker host has no network, so an installation outside it fills npm's cache.
  await shell(`npm install --prefix '${join(home, "npm")}' 'git+file://${ROOT}'`);
  const until = "controller started";
  const output = await follow("deploy/docs/install-variants.md#run-outside-kubernetes", {
    cwd: empty,
    until,
  });
  t.match(output, until);
});

t.test("nothing is left", async (t) => {
  await type("kind delete cluster");
  await leavesNothing(t);
});
