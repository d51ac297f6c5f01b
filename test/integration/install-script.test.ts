// scripts/install.sh on a real API server without nodes: what it installs, and what it refuses.
// e2e/long/manual runs it with nodes.

import { spawnSync } from "node:child_process";
import { cpSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import t, { type Test } from "tap";
import { startApiServer } from "../../fixtures/apiserver/real-apiserver.ts";
import { CLUSTER_LABEL, OPERATOR_VERSION_LABEL } from "../../src/api/labels.ts";
import {
  helm,
  installVariant,
  kubectl,
  REGISTRY,
  RELEASED_IMAGE,
  RELEASED_MINIMAL_IMAGE,
  ROOT,
  temporaryFolder,
  text,
} from "../contract/release.ts";
import { waitFor } from "../e2e/wait.ts";
import { spawnOperator } from "./operator-process.ts";

t.setTimeout(850_000);
const DEPLOYMENT = ["-n", "mysql-cluster-operator", "deployment/mysql-operator"];

async function startCluster(t: Test) {
  const server = await startApiServer(t, { controllers: false });
  const home = temporaryFolder(t);
  symlinkSync(kubectl, join(home, "kubectl"));
  const PATH = `${home}:${process.env["PATH"]}`;
  const env = { PATH, HOME: home, KUBECONFIG: server.kubeconfig, TIMEOUT: "1s" };
  const install = (registry = REGISTRY, root = ROOT, ...options: string[]) =>
    spawnSync(join(root, "scripts/install.sh"), [...options, registry], {
      env,
      encoding: "utf8",
      timeout: 120_000,
    });
  const flags = ["--kubeconfig", server.kubeconfig, "--cache-dir", join(home, "cache")];
  const run = (...args: string[]) => text(kubectl, ...flags, ...args);
  const refuses = (cause: RegExp, root = ROOT, ...options: string[]) => {
    const versions = () =>
      run(
        "get",
        "deployments,clusterroles,namespaces",
        "-A",
        "-o",
        "jsonpath={.items[*].metadata.resourceVersion}",
      );
    const before = versions();
    t.match(install(REGISTRY, root, ...options), { status: 1, stderr: cause });
    t.equal(versions(), before, "nothing is changed");
  };
  return { install, refuses, run, server };
}

t.test("it installs both images, and succeeds only once the operator is ready", async (t) => {
  const { install, refuses, run } = await startCluster(t);
  t.match(install("https://registry.example"), { status: 1, stderr: /without a scheme/ });
  t.match(install("wrong.example"), {
    status: 1,
    stderr: /not become ready.*pull wrong\.example/s,
  });
  t.match(install(`${REGISTRY}/`), {
    status: 1,
    stdout: "deployment.apps/mysql-operator configured",
  });
  const { metadata, spec: { template } } = JSON.parse(run("get", ...DEPLOYMENT, "-o", "json"));
  t.equal(template.spec.containers[0].image, RELEASED_MINIMAL_IMAGE);
  t.equal(template.metadata.annotations["mysql.oracle.com/agent-image"], RELEASED_IMAGE);
  t.match(run("get", "crds"), "mysqlbackups.mysql.oracle.com");

  const counts = { replicas: 2, updatedReplicas: 2, readyReplicas: 2, availableReplicas: 2 };
  const ready = JSON.stringify({ status: { ...counts, observedGeneration: metadata.generation } });
  run("patch", ...DEPLOYMENT, "--subresource=status", "--type=merge", "-p", ready);
  t.match(install(), { status: 0, stdout: /is running/, stderr: /no default StorageClass/ });
  const folder = t.testdir({
    "class.json": JSON.stringify({
      apiVersion: "storage.k8s.io/v1",
      kind: "StorageClass",
      metadata: {
        name: "a",
        annotations: { "storageclass.kubernetes.io/is-default-class": "true" },
      },
      provisioner: "example.com/none",
    }),
  });
  run("apply", "-f", folder);
  const { status, stderr } = install();
  t.strictSame({ status, stderr }, { status: 0, stderr: "" });

  run("create", "namespace", "databases");
  refuses(/installed with "scripts\/install.sh REGISTRY"/, ROOT, "--core=databases");
  run("apply", "-k", installVariant(t, "namespaced"));
  refuses(/namespace mysql-cluster-operator has an operator that this script did not install/);
  run("delete", ...DEPLOYMENT);
  refuses(/permissions in all namespaces/, ROOT, "--core=databases");
});

t.test("it refuses while a Cluster has Pods of a release before 0.6.0", async (t) => {
  const { install, refuses, run } = await startCluster(t);
  const create = (object: object) =>
    run("create", "-f", t.testdir({ "object.json": JSON.stringify(object) }));
  const labels = { [CLUSTER_LABEL]: "main" };
  const server = { name: "mysql", image: "mysql" };
  const createPod = (mountPath: string) =>
    create({
      apiVersion: "v1",
      kind: "Pod",
      metadata: {
        name: "main-0",
        labels: { ...labels, "statefulset.kubernetes.io/pod-name": "a" },
      },
      spec: {
        containers: [{ ...server, volumeMounts: [{ name: "a", mountPath }] }],
        volumes: [{ name: "a", emptyDir: {} }],
      },
    });
  const isAccepted = () => t.match(install(), { stderr: /not become ready/ });
  const refusal = /before 0\.6\.0 created the Pods of these Clusters: default\/main\. Nothing/;
  run("create", "serviceaccount", "default");
  createPod("/var/lib/mysql");
  refuses(refusal);
  run("delete", "pod", "main-0");
  createPod("/etc/hosts");
  create({
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: { name: "main", labels: { ...labels, [OPERATOR_VERSION_LABEL]: "0.5.0" } },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [server] } },
    },
  });
  isAccepted();
  run("patch", "sts/main", "--subresource=status", "--type=merge", '-p={"status":{"replicas":1}}');
  refuses(refusal);
  run("label", "--overwrite", "sts/main", `${OPERATOR_VERSION_LABEL}=0.6.0`);
  isAccepted();
});

t.test("--core installs an operator that manages one namespace", async (t) => {
  const { install, refuses, run, server } = await startCluster(t);
  refuses(/name of one namespace/, ROOT, "--core", "a,b");
  refuses(/namespace shop does not exist/, ROOT, "--core", "shop");
  run("create", "namespace", "shop");
  for (const stdout of [/apps\/mysql-operator created/, /apps\/mysql-operator unchanged/]) {
    t.match(install(REGISTRY, ROOT, "--core", "shop"), { stdout, stderr: /not become ready/ });
  }
  refuses(/installed with "scripts\/install.sh --core shop REGISTRY"/);
  t.strictSame(run("get", "crds", "-o", "name").match(/\/\w+/g), ["/mysqlclusters"]);

  const { metadata, spec } = JSON.parse(run("get", ...DEPLOYMENT, "-o", "json"));
  const [{ args: program, image }] = spec.template.spec.containers;
  t.equal(image, RELEASED_MINIMAL_IMAGE);
  const kubeconfig = join(server.dir, "operator-kubeconfig");
  const token = run("create", "token", "mysql-operator", "-n", metadata.namespace).trim();
  server.writeKubeconfig(kubeconfig, { token });
  const { log } = spawnOperator(t, {
    kubeconfig,
    program: ["src/main.ts", ...program],
    args: [`--leader-election-namespace=${metadata.namespace}`, "--log-level=debug"],
  });
  const inShop = (...args: string[]) => run("-n", "shop", ...args);
  const until = (object: string, part: string) =>
    waitFor(object, 90_000, async () => inShop("get", object, "-oyaml").includes(part) || log());
  inShop("apply", "-f", "deploy/examples/cluster.yaml");
  await until("statefulsets", "name: main");
  // This is the core's only use of its permission to patch Secrets.
  inShop("annotate", "mysqlcluster/main", "mysql.oracle.com/replace-ca=prepare");
  await until("secret/main-operator-ca", "next.key");
  t.notMatch(log(), /forbidden/i);

  inShop("create", "secret", "generic", "other");
  const asOperator = `--as=system:serviceaccount:${metadata.namespace}:mysql-operator`;
  t.throws(
    () => inShop("label", "secret/other", "a=b", asOperator),
    /only connection Secrets and generated CAs/,
    "the admission policy also recognizes the core's operator",
  );
});

t.test("it refuses to replace or to duplicate another installation", async (t) => {
  const { refuses, run, server } = await startCluster(t);
  const release = ["--kubeconfig", server.kubeconfig, "-n", "elsewhere"];
  text(helm, "install", "ours", "./deploy", ...release, "--create-namespace");
  refuses(/namespace elsewhere has an operator.*#upgrade-the-operator/);
  text(helm, "uninstall", "ours", ...release);
  run("apply", "-k", "deploy");
  refuses(/namespace mysql-operator has an operator/);
});

t.test("it refuses a selected variant, and to run beside Oracle's operator", async (t) => {
  const { refuses, run } = await startCluster(t);
  const checkout = temporaryFolder(t);
  for (const name of ["scripts", "package.json"]) {
    cpSync(join(ROOT, name), join(checkout, name), { recursive: true });
  }
  symlinkSync(dirname(installVariant(t, "namespaced")), join(checkout, "deploy"));
  refuses(/selects a variant/, checkout);
  run("apply", "-f", "fixtures/apiserver/oracle-operator.yaml");
  refuses(/Oracle's operator is installed.*#beside-oracles-operator/);
});
