// The kustomize entry points on a real API server: those of release 0.6.0 upgrade in place, and
// applying the wrong one never yields a second active operator.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import t, { type Test } from "tap";
import { parseAllDocuments } from "yaml";
import { startApiServer } from "../../fixtures/apiserver/real-apiserver.ts";
import packageJson from "../../package.json" with { type: "json" };
import { earlierRelease, installVariant, kubectl, ROOT, text } from "../contract/release.ts";
import { waitFor } from "../e2e/wait.ts";
import { spawnOperator } from "./operator-process.ts";

t.setTimeout(600_000);
const LIMIT_MS = 90_000;
const NAMESPACE = "mysql-cluster-operator";

const released = earlierRelease(t, "0.6.0");

async function startCluster(t: Test) {
  const server = await startApiServer(t, { controllers: false });
  const flags = ["--kubeconfig", server.kubeconfig, "--cache-dir", join(server.dir, "cache")];
  const attempt = (...args: string[]) =>
    spawnSync(kubectl, [...flags, ...args], { cwd: ROOT, encoding: "utf8", timeout: LIMIT_MS });
  const run = (...args: string[]) => text(kubectl, ...flags, ...args);
  const may = (namespace: string, ...request: string[]) => {
    const account = `--as=system:serviceaccount:${namespace}:mysql-operator`;
    return attempt("auth", "can-i", ...request, account).stdout.trim() === "yes";
  };
  run("create", "namespace", "databases");
  return { server, attempt, run, may };
}

function namesIn(folder: string): string[] {
  return parseAllDocuments(text(kubectl, "kustomize", folder))
    .map((document) => document.toJS())
    .map(({ kind, metadata }) => `${kind} ${metadata.namespace ?? ""}/${metadata.name}`);
}

t.test("an upgrade leaves no object over", async (t) => {
  for (const variant of ["", "install", "openshift", "namespaced", "without-backups"]) {
    const folder = join("deploy", variant);
    const kept = namesIn(folder);
    const before = namesIn(join(released, folder));
    t.strictSame(before.filter((name) => !kept.includes(name)), [], folder);
  }
});

t.test("deploy/install upgrades an installation of release 0.6.0 in place", async (t) => {
  const { run, may } = await startCluster(t);
  const deployments = (path: string) => run("get", "deployments", "-A", "-o", `jsonpath={${path}}`);
  run("apply", "-k", join(released, "deploy/install"));
  const before = deployments("..metadata.uid");
  run("apply", "-k", "deploy/install");
  t.equal(deployments("..metadata.uid"), before);
  t.equal(deployments("..containers[0].image"), `mysql-operator-minimal:${packageJson.version}`);
  t.ok(may(NAMESPACE, "patch", "mysqlclusters", "-A"));
});

t.test("an installation of release 0.6.0 from deploy", async (t) => {
  const { server, run, may } = await startCluster(t);
  const deployments = () => run("get", "deployments", "-A", "-o", "jsonpath={..metadata.uid}");
  run("apply", "-k", join(released, "deploy"));

  await t.test("deploy upgrades it in place", async (t) => {
    const before = deployments();
    run("apply", "-k", "deploy");
    t.equal(deployments(), before);
    t.ok(may("mysql-operator", "patch", "mysqlclusters", "-A"));
  });

  await t.test("deploy/install takes none of its permissions", async (t) => {
    for (const folder of [installVariant(t, "namespaced"), "deploy/install"]) {
      run("apply", "-k", folder);
      for (const namespace of ["mysql-operator", NAMESPACE]) {
        t.ok(may(namespace, "patch", "mysqlclusters", "-n", "databases"), namespace);
        t.ok(may(namespace, "get", "secrets", "-n", "databases"), namespace);
      }
    }
  });

  await t.test("the second operator is inactive until the first is deleted", async (t) => {
    const kubeconfig = join(server.dir, "operator-kubeconfig");
    const token = run("create", "token", "mysql-operator", "-n", NAMESPACE).trim();
    server.writeKubeconfig(kubeconfig, { token });
    const args = ["--leader-elect", `--leader-election-namespace=${NAMESPACE}`];
    const { log } = spawnOperator(t, { kubeconfig, args });
    const untilLogged = (line: string) =>
      waitFor(line, LIMIT_MS, async () => log().includes(line) || log());
    await untilLogged("another one is installed in the namespace mysql-operator");
    t.notMatch(log(), /controller started/);
    t.equal(run("get", "leases", "-n", NAMESPACE, "-o", "name"), "");
    run("delete", "deployment", "mysql-operator", "-n", "mysql-operator");
    await t.resolves(untilLogged("controller started"));
  });
});

t.test("deploy is refused over deploy/install, and Oracle's operator is not", async (t) => {
  const { attempt, run, may } = await startCluster(t);
  run("apply", "-k", "deploy/install");
  run("create", "namespace", "mysql-operator");
  const probe = ["create", "--dry-run=server", "-f", "deploy/operator/deployment.yaml"];
  await waitFor("the policy", LIMIT_MS, async () => attempt(...probe).status !== 0 || "not active");
  for (const folder of ["deploy", join(released, "deploy")]) {
    t.match(attempt("apply", "-k", folder).stderr, /already installed.*apply deploy\/install/);
  }
  t.equal(run("get", "deployments", "-n", "mysql-operator", "-o", "name"), "");
  t.ok(may(NAMESPACE, "get", "secrets", "-A"), "the installation keeps its permissions");
  const { stdout } = attempt("apply", "-f", "fixtures/apiserver/oracle-operator.yaml");
  t.match(stdout, "deployment.apps/mysql-operator created");
});
