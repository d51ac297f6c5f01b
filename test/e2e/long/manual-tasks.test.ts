// The day-two pages of deploy/docs, followed on a demo that this file starts as the manual says.
// manual.test.ts follows the installation pages.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import t from "tap";
import { ACCESS_KEY, SECRET_KEY } from "../../../fixtures/objectstore/s3-server.ts";
import { planFor } from "../approval.ts";
import { getClusterStatus, s3ForPods, secret } from "../backups.ts";
import { manifest, primaryOf, waitUntilRight } from "../database.ts";
import { killServer } from "../faults.ts";
import { apply, cluster, patchSpec, ROOT, run } from "../kubectl.ts";
import { scriptOf, shell } from "../manual.ts";
import { SERVICE_MONITORS } from "../service-monitors.ts";
import { waitFor } from "../wait.ts";

process.env["PREFIX"] = "manual";
const MINUTE = 60_000;
const MAIN = { namespace: "demo", name: "main" };
const ALL_ONLINE = /3\/3 +AllMembersOnline/;
const EXAMPLE_TIME = "2026-01-02T14:29:59Z";
t.setTimeout(58 * MINUTE);

const home = mkdtempSync(join(tmpdir(), "manual-tasks-"));
/** The PATH and KUBECONFIG of the reader's second terminal, once it is set up. */
const env: Record<string, string> = { TMPDIR: home };
let demoExited: Promise<unknown> | undefined;

const type = (script: string): Promise<string> => shell(script, { env });

/** Runs a section with these placeholders replaced, and returns the output. */
function follow(section: string, placeholders: Record<string, string> = {}): Promise<string> {
  let script = scriptOf(section);
  for (const [placeholder, value] of Object.entries(placeholders)) {
    script = script.replaceAll(placeholder, () => value);
  }
  return type(script);
}

/** Replaces all Clusters by the example, so that a failed test does not fail the later ones. */
async function startOver(): Promise<void> {
  await type(`
    kubectl uncordon node1 node2 node3
    kubectl delete mysqlbackupschedules,mysqlrestores,mysqlbackups,mysqlclusters,mysqldatabases,mysqlusers --all --cascade=foreground
    kubectl delete pvc --all
    kubectl apply -f deploy/examples/cluster.yaml`);
  await waitUntilRight(MAIN, 3, 5 * MINUTE);
}

/** Returns what the demo has printed. */
async function startDemo(): Promise<string> {
  const script = scriptOf("deploy/docs/README.md#use-the-demo");
  const demo = spawn("bash", ["-c", `unset KUBECONFIG; ${script}`], { cwd: ROOT, stdio: "pipe" });
  demoExited = once(demo, "exit");
  let output = "";
  await new Promise<void>((resolve, reject) => {
    demo.on("exit", () => reject(new Error(`the demo has ended: ${output.slice(-2000)}`)));
    for (const stream of [demo.stdout, demo.stderr]) {
      stream.on("data", (chunk) => {
        output += chunk;
        if (output.includes("running; Ctrl-C")) resolve();
      });
    }
  });
  return output;
}

t.teardown(async () => {
  // The demo exits when its cluster is gone.
  await cluster(["down"], { limitMs: 10 * MINUTE });
  await demoExited;
  rmSync(home, { recursive: true });
});

t.before(async () => {
  const setUp = /^ +(source .*)$/m.exec(await startDemo())?.[1] ?? "false";
  const output = await type(`${setUp}\necho "PATH=$PATH"; echo "KUBECONFIG=$KUBECONFIG"`);
  for (const [, name = "", value = ""] of output.matchAll(/^(PATH|KUBECONFIG)=(.*)$/gm)) {
    env[name] = value;
  }
  const helm = await run(["fixtures/get-package.sh", "kubernetes-helm", "4.2.0"], {
    limitMs: 5 * MINUTE,
  });
  symlinkSync(join(helm.stdout.trim(), "bin/helm"), join(home, "helm"));
  env["PATH"] = `${home}:${env["PATH"]}`;
});

t.test("upgrade MySQL", async (t) => {
  t.match(await follow("deploy/docs/upgrade-mysql.md#check-first"), /8\.4\.2.*9\.7/);
  t.match(await follow("deploy/docs/upgrade-mysql.md#upgrade"), /AllMembersOnline +\S+ +9\.7\.4/);
});

t.test("connect an application, and import data", async (t) => {
  await startOver();
  t.match(await follow("deploy/docs/connect.md#create-a-user"), /shop@%\s+main-\d/);
  await type("kubectl mysql connect main <<<'CREATE TABLE shop.orders (id INT PRIMARY KEY)'");
  // The source is this Cluster, and mysqldump is the one in the MySQL image.
  const login = "kubectl get secret main-root-password " +
    `-o go-template='[client]{{"\\n"}}password={{.data.password | base64decode}}{{"\\n"}}'`;
  const output = await follow("deploy/docs/import.md#load-a-dump", {
    "mysqldump -h SOURCE -u USER -p": `${login} | kubectl exec -i main-0 -c mysql -- ` +
      "mysqldump --defaults-file=/dev/stdin -h main-primary -u root",
    "dump.sql": join(home, "dump.sql"),
  });
  t.match(output, /confirmed on main-0, main-1, main-2/);
  const file = { "shop.sql.gz": join(home, "shop.sql.gz") };
  t.match(await follow("deploy/docs/import.md#export", file), /Exported shop to/);
  t.match(await follow("deploy/docs/import.md#load-under-another-name", file), /their checksums/);
});

t.test("change a running Cluster", async (t) => {
  t.match(await follow("deploy/docs/configure.md#change-a-server-setting"), /^500$/m);
  await follow("deploy/docs/gitops.md#wait-in-a-script");
  t.match(await follow("deploy/docs/operations.md#resize-cpu-and-memory"), /memory: +768Mi/);
  const claims = await follow("deploy/docs/volumes.md#expand-volumes");
  t.equal(claims.match(/^data-main-\d .* 3Gi /gm)?.length, 3);
  const uids = () => type("kubectl get pod main-{0,1,2} -o jsonpath='{.items[*].metadata.uid}'");
  const before = (await uids()).split(" ");
  await follow("deploy/docs/operations.md#rolling-restart");
  t.strictSame((await uids()).split(" ").filter((uid) => before.includes(uid)), []);
  t.match(await follow("deploy/docs/verify.md#compare-the-data"), /^Equal: /m);
  t.match(await follow("deploy/docs/verify.md#compare-without-the-plugin"), /^Equal$/m);
  await follow("deploy/docs/operations.md#switchover");
  await waitUntilRight(MAIN, 3);
  t.equal(await primaryOf(MAIN), "main-1");
  await follow("deploy/docs/operations.md#force-a-switchover");
  await waitUntilRight(MAIN, 3);
  t.equal(await primaryOf(MAIN), "main-2");
  t.match(await follow("deploy/docs/operations.md#stop-and-start"), /^main +\S+ +Stopped/m);
  t.match(await follow("deploy/docs/operations.md#rotate-passwords"), /^1$/m);
  t.match(await follow("deploy/docs/operations.md#scale"), /5\/5 +AllMembersOnline/);
});

t.test("diagnose and repair", async (t) => {
  await startOver();
  await type("kubectl cordon node1 node2 node3 && kubectl delete pod main-2");
  await type(`kubectl wait mysqlcluster/main --timeout=2m \\
    --for=jsonpath='{.status.conditions[?(@.type=="Ready")].reason}'=PodPending`);
  t.match(await follow("deploy/docs/troubleshooting.md#find-the-cause"), /2\/3 +PodPending/);
  t.match(
    await follow("deploy/docs/troubleshooting.md#a-member-does-not-start"),
    /unschedulable/,
  );
  await type("kubectl uncordon node1 node2 node3");
  await waitUntilRight(MAIN, 3, 5 * MINUTE);

  await follow("deploy/docs/troubleshooting.md#replace-a-members-volume");
  await waitUntilRight(MAIN, 3, 5 * MINUTE);

  await patchSpec(MAIN, { recovery: { completeOutage: "Manual" } });
  await follow("deploy/docs/gitops.md#wait-in-a-script");
  await Promise.all(["main-0", "main-1", "main-2"].map((pod) => killServer(MAIN, pod)));
  // Stalled means that the plan includes every member, so its hash no longer changes.
  await type("kubectl wait mysqlcluster/main --for=condition=Stalled --timeout=5m");
  const { hash } = await planFor(MAIN, { reason: "CompleteOutage" });
  const approval = await follow("deploy/docs/troubleshooting.md#approve-a-recovery-plan", {
    HASH: hash,
  });
  t.match(approval, hash);
  await waitUntilRight(MAIN, 3, 5 * MINUTE);
  t.match(await type("kubectl get mysqlclusters"), ALL_ONLINE);
});

t.test("rebuild the metadata", async (t) => {
  await follow("deploy/docs/troubleshooting.md#rebuild-the-metadata-by-hand");
  await waitUntilRight(MAIN, 3, 5 * MINUTE);
  t.match(await type("kubectl get mysqlclusters"), ALL_ONLINE);
});

t.test("back up to S3, and restore", async (t) => {
  await startOver();
  const { endpoint } = await s3ForPods(t);
  const s3 = {
    ACCESS_KEY,
    SECRET_KEY,
    "region: eu-central-1": `region: us-east-1, endpoint: "${endpoint}", forcePathStyle: true`,
  };
  await apply(secret("demo", "backup-keys", { accessKey: ACCESS_KEY, secretKey: SECRET_KEY }));
  await follow("deploy/docs/archive.md#point-in-time-recovery", s3);
  await follow("deploy/docs/backup-restore.md#back-up", s3);
  const copy = await follow("deploy/docs/restore.md#restore-into-a-new-cluster");
  t.match(copy, /gtidExecuted/);
  await type("kubectl delete mysqlcluster copy");

  /** Creates the databases `kept` and `undone`, and restores to a time between the two. */
  const restoresBetween = async (kept: string, restoreTo: (target: string) => Promise<string>) => {
    // A backup's time is rounded up to a second, and must not lie after the target.
    await type(`sleep 2; kubectl mysql connect main <<<'CREATE DATABASE ${kept}'`);
    const target = new Date().toISOString();
    await type("kubectl mysql connect main <<<'CREATE DATABASE undone'");
    await waitFor("an archive that reaches past the target", 5 * MINUTE, async () => {
      const { latest = "" } = (await getClusterStatus(MAIN)).recoveryWindow ?? {};
      return Date.parse(latest) > Date.parse(target) || latest;
    });
    t.match(await restoreTo(target), /gtidExecuted/);
    await waitUntilRight(MAIN, 3, 5 * MINUTE);
    const databases = await type("kubectl mysql connect main <<<'SHOW DATABASES'");
    t.match(databases, new RegExp(`^${kept}$`, "m"));
    t.notMatch(databases, /undone/);
  };
  await restoresBetween(
    "kept",
    (time) => follow("deploy/docs/restore.md#restore-in-place", { [EXAMPLE_TIME]: time }),
  );
  t.match(await follow("deploy/docs/restore.md#read-the-previous-data"), /^undone$/m);

  await follow("deploy/docs/backup-restore.md#schedule-backups", s3);
  await restoresBetween(
    "later",
    (time) =>
      follow("deploy/docs/restore.md#restore-in-place", {
        [EXAMPLE_TIME]: time,
        "backup: { name: before-release }": "",
        undo: "by-time",
      }),
  );
  t.match(await follow("deploy/docs/backup-restore.md#encryption"), /created/);
  await type("kubectl delete mysqlbackupschedules,mysqlclusters --all");
});

t.test("a Helm release with a Cluster", async (t) => {
  const chart = join(home, "chart");
  mkdirSync(join(chart, "templates"), { recursive: true });
  writeFileSync(join(chart, "Chart.yaml"), "apiVersion: v2\nname: db\nversion: 1.0.0\n");
  const charted = manifest({ namespace: "demo", name: "charted" }, { members: 1 });
  writeFileSync(join(chart, "templates/cluster.yaml"), JSON.stringify(charted, null, 2));
  await follow("deploy/docs/gitops.md#helm-and-flux", { "./chart": chart });
  t.match(await type("kubectl get mysqlcluster charted"), /1\/1 +AllMembersOnline/);
});

t.test("alerts and the dashboard", async (t) => {
  // Stand-ins for the CRDs of Prometheus Operator.
  const definitions = ["PodMonitor", "PrometheusRule"].map((kind) => {
    const plural = `${kind.toLowerCase()}s`;
    const { spec } = SERVICE_MONITORS;
    const metadata = { name: `${plural}.${spec.group}` };
    return { ...SERVICE_MONITORS, metadata, spec: { ...spec, names: { kind, plural } } };
  });
  await apply(...definitions);
  await type("kubectl wait crd --all --for=condition=Established");
  await type("kubectl create namespace monitoring");
  const output = await follow("deploy/docs/monitoring.md#install-alerts-and-the-dashboard");
  t.match(output, /^podmonitor\S+mysql-agents +\d/m);
});

t.test("uninstall", async (t) => {
  await follow("deploy/docs/install.md#uninstall");
  await follow("deploy/docs/install.md#remove-a-kustomize-installation");
  t.notMatch(await type("kubectl get crds"), /mysqlclusters/);
  t.notMatch(await type("kubectl get pvc"), /^data-/m);
});
