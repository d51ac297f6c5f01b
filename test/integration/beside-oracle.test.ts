// Our installations on a real API server that has the objects of Oracle's current operator, and the operator without its
// Backup CRD.

import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { startApiServer } from "../../fixtures/apiserver/real-apiserver.ts";
import { helm, installVariant, kubectl, ROOT } from "../contract/release.ts";
import { waitFor } from "../e2e/wait.ts";
import { spawnOperator } from "./operator-process.ts";

t.setTimeout(600_000);
const LIMIT_MS = 90_000;
const ORACLE = ["-f", "fixtures/apiserver/oracle-operator.yaml"];
const CRD = "crd/mysqlbackups.mysql.oracle.com";
const NAMESPACE = "mysql-cluster-operator";

const server = await startApiServer(t, { controllers: false });
const OPTIONS = { cwd: ROOT, encoding: "utf8", timeout: LIMIT_MS, stdio: "pipe" } as const;
const flags = ["--kubeconfig", server.kubeconfig, "--cache-dir", join(server.dir, "cache")];
const run = (...args: string[]): string => execFileSync(kubectl, [...flags, ...args], OPTIONS);
const runHelm = (...args: string[]): string =>
  execFileSync(helm, ["--kubeconfig", server.kubeconfig, ...args], OPTIONS);
/** What kubectl prints as errors; empty if it succeeds. */
function refusalOf(...args: string[]): string {
  const { status, stderr } = spawnSync(kubectl, [...flags, ...args], OPTIONS);
  return status === 0 ? "" : stderr;
}

function create(kind: string, name: string, spec: object, version = "v1alpha1"): void {
  const object = { apiVersion: `mysql.oracle.com/${version}`, kind, metadata: { name }, spec };
  execFileSync(kubectl, [...flags, "create", "-f", "-"], {
    ...OPTIONS,
    input: JSON.stringify(object),
  });
}

const AS_STORED = ["-o", "json", "--show-managed-fields"];
const oraclesBackups = (): string =>
  run("get", CRD, "mysqlbackups.v2.mysql.oracle.com/nightly", ...AS_STORED);
const oraclesObjects = (): string => run("get", ...ORACLE, ...AS_STORED) + oraclesBackups();

/**
 * Waits until the API server has a watch cache for every CRD. The first request for a resource
 * starts its cache. If that request comes from the CRD finalizer, it fails with "storage is
 * (re)initializing", and the retry can conflict with the finalizer's own status update. Kubernetes
 * then leaves the CRD terminating until the next resync, for up to five minutes.
 */
async function untilWatchCachesAreReady(): Promise<void> {
  const template = "/apis/{.spec.group}/{.status.storedVersions[0]}/{.spec.names.plural}";
  const paths = run("get", "crds", "-o", `jsonpath={range .items[*]}${template} {end}`);
  for (const path of paths.trim().split(" ")) {
    // Only the cache can serve this list. A plain `kubectl get` falls back to etcd.
    const isReady = async () => refusalOf("get", "--raw", `${path}?resourceVersion=0`) || true;
    await waitFor(`the watch cache of ${path}`, LIMIT_MS, isReady);
  }
}

run("apply", ...ORACLE);
run("wait", "--for=condition=Established", CRD);
create("MySQLBackup", "nightly", { clusterName: "main" }, "v2");
const backups = oraclesBackups();

/** Waits for the deletion of our CRDs, for which kubectl was told not to wait or does not. */
async function untilCrdsAreDeleted(): Promise<void> {
  await waitFor("the deletion of our CRDs", LIMIT_MS, async () => {
    const deleting = ".items[?(@.metadata.deletionTimestamp)]";
    const template = `{range ${deleting}}{.metadata.name} {.status.conditions}{end}`;
    return run("get", "crds", "-o", `jsonpath=${template}`).trim() || true;
  });
}

/** Completes a namespace's deletion, because no controller runs here. */
function finalizeNamespace(name: string): void {
  const namespace = { ...JSON.parse(run("get", "namespace", name, "-o", "json")), spec: {} };
  const request = ["replace", "--raw", `/api/v1/namespaces/${name}/finalize`, "-f", "-"];
  execFileSync(kubectl, [...flags, ...request], { ...OPTIONS, input: JSON.stringify(namespace) });
}

t.test("a new installation changes none of Oracle's objects", async (t) => {
  const before = oraclesObjects();
  run("create", "namespace", "databases");
  for (const how of [[], ["--server-side", "--force-conflicts"]]) {
    const refusal = refusalOf("apply", ...how, "-f", "deploy/crds/mysqlbackups.yaml");
    t.match(refusal, /"mysqlbackups.mysql.oracle.com" is invalid/, `the CRD: apply ${how}`);
  }
  for (const variant of ["", "namespaced", "openshift", "without-backups"]) {
    const folder = variant === "" ? "deploy/install" : installVariant(t, variant);
    run("apply", "-k", folder);
    t.equal(oraclesObjects(), before, `installing ${variant}`);
    run("apply", "--server-side", "--force-conflicts", "-k", folder);
    t.equal(oraclesObjects(), before, `upgrading ${variant}`);
    await untilWatchCachesAreReady();
    run("delete", "--wait=false", "-k", folder);
    run("delete", "crds", "-l", "app.kubernetes.io/part-of=mysql-cluster-operator");
    await untilCrdsAreDeleted();
    finalizeNamespace(NAMESPACE);
    t.equal(oraclesObjects(), before, `uninstalling ${variant}`);
    const left = run("get", "crds,clusterroles,clusterrolebindings", "-o", "name");
    t.strictSame(left.match(/mysql.*/g), ["mysqlbackups.mysql.oracle.com", "mysql-operator"]);
  }
});

t.test("applying deploy by mistake keeps Oracle's CRD, ClusterRole and Deployment", async (t) => {
  const others = ["clusterrole/mysql-operator", "deployment/mysql-operator"];
  const othersOfOracle = () => run("get", "-n", "mysql-operator", ...others, ...AS_STORED);
  const before = othersOfOracle();
  for (const how of [[], ["--server-side", "--force-conflicts"]]) {
    const refusal = refusalOf("apply", ...how, "-k", "deploy");
    t.match(refusal, /"mysqlbackups.mysql.oracle.com" is invalid/, `apply ${how.join(" ")}`);
  }
  const isGuarded = async () => refusalOf("delete", CRD, "--dry-run=server") !== "" || "not active";
  await waitFor("the guard", LIMIT_MS, isGuarded);
  await untilWatchCachesAreReady();
  const refusal = refusalOf("delete", "-k", "deploy");
  t.equal(refusal.match(/may belong to Oracle's MySQL operator/g)?.length, 3, refusal);
  await untilCrdsAreDeleted();
  const serverLog = readFileSync(join(server.dir, "apiserver.log"), "utf8");
  t.equal(serverLog.match(/crd_finalizer.*initializing/g), null, "the finalizer met no cold cache");
  t.equal(oraclesBackups(), backups);
  t.equal(othersOfOracle(), before);
});

t.test("Helm refuses the complete installation, and installs the one without Backups", async (t) => {
  const before = oraclesObjects();
  const install = ["install", "ours", "deploy", "-n", "helm", "--create-namespace"];
  t.throws(() => runHelm(...install), { message: /mysqlbackups\.mysql\.oracle\.com/ });
  t.throws(() => runHelm(...install, "--skip-crds"), { message: /--set backups\.enabled=false/ });
  t.match(runHelm(...install, "--set", "backups.enabled=false"), /STATUS: deployed/);
  runHelm("uninstall", "ours", "-n", "helm");
  t.equal(oraclesObjects(), before, "Oracle's objects are untouched");
});

t.test("deploy/without-backups shares no object with Oracle's operator", async (t) => {
  const before = oraclesObjects();
  run("apply", "-k", "deploy/without-backups");
  const ours = run(
    "get",
    "-k",
    "deploy/without-backups",
    "-o",
    "jsonpath={.items[*].metadata.uid}",
  );
  const theirs = run("get", ...ORACLE, "-o", "jsonpath={.items[*].metadata.uid}").split(" ");
  t.strictSame(theirs.filter((uid) => ours.includes(uid)), [], "kubectl delete finds none of them");
  t.equal(oraclesObjects(), before);
});

/** Waits until an object has this reason in a condition, and a Warning with it. */
async function untilReported(object: string, reason: string): Promise<void> {
  await waitFor(`${object} reports ${reason}`, LIMIT_MS, async () => {
    const reasons = run("get", object, "-o", "jsonpath={.status.conditions[*].reason}");
    if (!reasons.includes(reason)) return reasons;
    const selector = `involvedObject.name=${object.split("/")[1]},reason=${reason},type=Warning`;
    return run("get", "events", "--field-selector", selector, "-o", "name") !== "" || "no Event";
  });
}

const volumeClaimTemplate = { spec: { resources: { requests: { storage: "1Gi" } } } };
const storageProvider = {
  s3: { bucket: "backups", region: "any", endpoint: "http://127.0.0.1:1" },
};

t.test("the operator runs Clusters and reports that backups are disabled", async (t) => {
  // Unlike deploy/without-backups, this has permissions on mysqlbackups. The operator must not use
  // them on Oracle's objects.
  run("apply", "-k", "deploy/install");
  const kubeconfig = join(server.dir, "operator-kubeconfig");
  const token = run("create", "token", "mysql-operator", "-n", NAMESPACE).trim();
  server.writeKubeconfig(kubeconfig, { token });
  const args = ["--leader-elect", `--leader-election-namespace=${NAMESPACE}`];
  const { log, ports } = spawnOperator(t, { kubeconfig, args });
  const [cluster, backup] = [{ name: "main" }, { name: "nightly" }];
  create("Cluster", "main", { volumeClaimTemplate });
  create("Cluster", "copy", { volumeClaimTemplate, initFrom: { backup } });
  create("Cluster", "archived", { volumeClaimTemplate, members: 1, archive: { storageProvider } });
  create("Restore", "back", { cluster, backup });
  create("BackupSchedule", "daily", {
    schedule: "0 3 * * *",
    backupTemplate: { cluster, storageProvider },
  });

  for (const object of ["myr/back", "mybs/daily", "myc/copy", "myc/archived"]) {
    await untilReported(object, "BackupsDisabled");
  }
  await waitFor("the StatefulSet", LIMIT_MS, async () => refusalOf("get", "sts/main") || true);
  t.notMatch(run("get", "myc/main", "-o", "json"), /BackupsDisabled/);
  t.equal((await fetch(`http://127.0.0.1:${(await ports()).healthPort}/readyz`)).status, 200);
  t.equal(log().match(/"msg":"backups are off"/g)?.length, 1);
  t.notMatch(log(), /watch keeps failing/);
  t.equal(oraclesBackups(), backups, "Oracle's backup of the same name is untouched");

  await t.test("backups are enabled without a restart once our CRD is installed", async (t) => {
    run("delete", CRD);
    run("apply", "-f", "deploy/crds/mysqlbackups.yaml");
    await untilReported("myr/back", "BackupNotReady");
    await waitFor("no object reports BackupsDisabled", LIMIT_MS, async () => {
      const reasons = run("get", "myc,mybs", "-o", "jsonpath={..conditions[*].reason}");
      return !reasons.includes("BackupsDisabled") || reasons;
    });
    // kubectl blocks the event loop, so the operator's output may not have been read yet.
    const isLogged = async () => log().includes('"msg":"backups are on"') || log();
    await t.resolves(waitFor("the log line", LIMIT_MS, isLogged));
    const ours = run("get", "crds", "-l", "app.kubernetes.io/part-of=mysql-cluster-operator");
    t.match(ours, /^mysqlbackups\./m, "uninstalling selects our CRD");
  });
});
