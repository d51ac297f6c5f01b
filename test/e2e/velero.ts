// Runs Velero's server as a process beside the local API server, with the test's S3 server as its
// store. The local volumes have no snapshots, so Velero handles only the objects.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import type { Test } from "tap";
import { inNamespace } from "../../fixtures/kubernetes/network.ts";
import { IPV4 } from "../../fixtures/kubernetes/plan.ts";
import { ACCESS_KEY, type S3Server, SECRET_KEY } from "../../fixtures/objectstore/s3-server.ts";
import { read } from "./api.ts";
import { apply, kubectl, ROOT, run } from "./kubectl.ts";
import { currentPaths, currentPrefix } from "./local-cluster.ts";
import { makeNamespace } from "./namespace.ts";
import { waitFor } from "./wait.ts";

export const VELERO_BUCKET = "velero";
const NAMESPACE = "velero";
const BUILD_LIMIT_MS = 2_400_000;

const manifestOf = (kind: string, name: string, spec: object): object => (
  { apiVersion: "velero.io/v1", kind, metadata: { name, namespace: NAMESPACE }, spec }
);

/** The server's store is the bucket VELERO_BUCKET. */
export async function startVelero(t: Test, { endpoint }: S3Server): Promise<void> {
  const built = await run([join(ROOT, "fixtures/velero/get.sh")], { limitMs: BUILD_LIMIT_MS });
  if (built.status !== 0) throw new Error(`Velero cannot be built: ${built.stderr}`);
  const programs = built.stdout.trim();
  const crds = join(programs, "crds");
  await kubectl(["apply", "--server-side", "-f", crds]);
  await kubectl(["wait", "--for=condition=Established", "-f", crds]);
  await makeNamespace(NAMESPACE);
  // A restore reads the server's image from this Deployment.
  await kubectl([
    "-n",
    NAMESPACE,
    "create",
    "deployment",
    "velero",
    "--image=velero",
    "--replicas=0",
  ]);
  await apply(manifestOf("BackupStorageLocation", "default", {
    provider: "aws",
    default: true,
    objectStorage: { bucket: VELERO_BUCKET },
    config: {
      region: "us-east-1",
      s3Url: endpoint,
      s3ForcePathStyle: "true",
      checksumAlgorithm: "",
    },
  }));

  const home = mkdtempSync(join(tmpdir(), "velero-"));
  const [file = "", ...args] = [
    ...inNamespace(`${currentPrefix()}-cp`),
    ...["setpriv", "--pdeathsig", "KILL", join(programs, "velero"), "server"],
    `--plugin-dir=${join(programs, "plugins")}`,
    "--metrics-address=127.0.0.1:0",
    "--profiler-address=",
    "--disable-informer-cache",
    "--log-level=warning",
  ];
  const server = spawn(file, args, { env: prepareEnvironment(home), stdio: "pipe" });
  const ended = once(server, "exit");
  let log = "";
  for (const output of [server.stdout, server.stderr]) output.on("data", (text) => log += text);
  t.teardown(async () => {
    if (!t.passing()) t.comment(log.slice(-8_000));
    // Only the server removes the finalizers of its Restores.
    await kubectl(["-n", NAMESPACE, "delete", "restores.velero.io", "--all"]);
    server.kill("SIGKILL");
    await ended;
    rmSync(home, { recursive: true, force: true });
    await kubectl(["delete", "namespace", NAMESPACE, "--wait=false"]);
  });
  await waitFor("Velero's store", 60_000, async () => {
    const { phase } = await statusOf("backupstoragelocations/default");
    return phase === "Available" || `${phase}: ${log.slice(-2_000)}`;
  });
}

function prepareEnvironment(home: string): NodeJS.ProcessEnv {
  const [kubeconfig, credentials] = [join(home, "kubeconfig"), join(home, "aws")];
  const outside = readFileSync(join(currentPaths().run, "kubeconfig"), "utf8");
  writeFileSync(kubeconfig, outside.replace(/127\.0\.0\.1:\d+/, `${IPV4.api}:6443`));
  writeFileSync(
    credentials,
    `[default]\naws_access_key_id=${ACCESS_KEY}\naws_secret_access_key=${SECRET_KEY}\n`,
  );
  return {
    PATH: process.env["PATH"],
    HOME: home,
    TMPDIR: home,
    KUBECONFIG: kubeconfig,
    VELERO_NAMESPACE: NAMESPACE,
    AWS_SHARED_CREDENTIALS_FILE: credentials,
    AWS_EC2_METADATA_DISABLED: "true",
  };
}

async function statusOf(path: string): Promise<{ phase?: string }> {
  const url = `/apis/velero.io/v1/namespaces/${NAMESPACE}/${path}`;
  return (await read<{ status?: { phase?: string } }>(url)).status ?? {};
}

async function complete(kind: "Backup" | "Restore", name: string, spec: object): Promise<void> {
  await apply(manifestOf(kind, name, spec));
  let status: { phase?: string } = {};
  await waitFor(`Velero's ${kind} ${name}`, 120_000, async () => {
    status = await statusOf(`${kind.toLowerCase()}s/${name}`);
    return /^(Completed|PartiallyFailed|Failed)/.test(status.phase ?? "") || JSON.stringify(status);
  });
  if (status.phase !== "Completed") throw new Error(`${kind} ${name}: ${JSON.stringify(status)}`);
}

/** The backup gets the name of the namespace. */
export function backUpNamespace(namespace: string): Promise<void> {
  return complete("Backup", namespace, {
    includedNamespaces: [namespace],
    includeClusterResources: false,
    snapshotVolumes: false,
  });
}

let restores = 0;

/** `spec` has further fields of Velero's Restore, such as includedResources. */
export function restoreNamespace(namespace: string, spec: object): Promise<void> {
  return complete("Restore", `${namespace}-${++restores}`, { backupName: namespace, ...spec });
}
