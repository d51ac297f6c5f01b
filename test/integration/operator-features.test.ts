// What the operator loads, watches, starts and requests for each value of --features. Each operator
// is a process of its own, and has only the permissions of its features on a real API server.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { join, relative } from "node:path";
import process from "node:process";
import { fileURLToPath } from "node:url";
import t, { type Test } from "tap";
import { requestToken } from "../../fixtures/apiserver/tokens.ts";
import { permissionsFor } from "../../scripts/permissions.ts";
import { parseFeatures } from "../../src/api/features.ts";
import { clusters } from "../../src/api/group.ts";
import { statefulSets } from "../../src/api/kinds.ts";
import { RESTORE_ANNOTATION } from "../../src/api/labels.ts";
import { clusterWatches } from "../../src/controllers/cluster/controller.ts";
import { classifySource } from "../unit/architecture-features.ts";
import { apply, LIMIT, waitFor, World } from "./operator-world.ts";

const WAIT_MS = 120_000;
/** The command line parser knows the flags of every command. */
const FLAG_DEFINITIONS = /^src\/commands\/.*flags\.ts$/;

type Additions = { code: string[]; kinds: string[]; controllers: string[] };

/** What each selection adds to the core. */
const SELECTIONS: Record<string, Additions> = {
  all: {
    code: ["applications", "backups", "shared", "standby", "verify"],
    kinds: ["Backup", "BackupSchedule", "Database", "Job", "Restore", "User"],
    controllers: ["applications", "backup", "backupschedule", "jobs", "restore", "verification"],
  },
  core: { code: [], kinds: [], controllers: [] },
  standby: { code: ["shared", "standby"], kinds: ["Job"], controllers: ["jobs"] },
  verify: { code: ["shared", "verify"], kinds: ["Job"], controllers: ["jobs", "verification"] },
  applications: {
    code: ["applications"],
    kinds: ["Database", "User"],
    controllers: ["applications"],
  },
  backups: {
    code: ["backups", "shared"],
    kinds: ["Backup", "BackupSchedule", "Job", "Restore"],
    controllers: ["backup", "backupschedule", "jobs", "restore"],
  },
};

t.setTimeout(900_000);
const world = await World.start(t);
const { client } = world;
const namespace = await world.namespace("features");
const distinct = (values: readonly unknown[]): unknown[] => [...new Set(values)].sort();
const kubeconfigOf = (features: string): string => join(world.server.dir, `kubeconfig-${features}`);

async function createAccount(features: string): Promise<void> {
  const name = `operator-${features}`;
  const account = { namespace, name };
  const apiGroup = "rbac.authorization.k8s.io";
  const common = { apiVersion: `${apiGroup}/v1`, metadata: { name } };
  const rules = permissionsFor([...parseFeatures(features)])
    .map(({ group, resources, verbs }) => ({ apiGroups: [group], resources, verbs }));
  const objects = [
    { apiVersion: "v1", kind: "ServiceAccount", metadata: account },
    { ...common, kind: "ClusterRole", rules },
    {
      ...common,
      kind: "ClusterRoleBinding",
      roleRef: { apiGroup, kind: "ClusterRole", name },
      subjects: [{ kind: "ServiceAccount", ...account }],
    },
  ];
  for (const object of objects) await apply(client, object);
  const token = await requestToken(client, account, LIMIT);
  world.server.writeKubeconfig(kubeconfigOf(features), { token });
}

/** Runs an operator until it has reconciled every Cluster. */
async function reconcileAll(
  t: Test,
  features: string,
): Promise<{ modules: string[]; metrics: string }> {
  const reset = { body: { status: { observedGeneration: null } }, subresource: "status" };
  for (const { metadata } of await world.list(clusters, namespace)) {
    await client.of(clusters).patch(metadata, reset, LIMIT);
  }
  const child = spawn(process.execPath, [
    "--import=./test/integration/module-recorder.ts",
    "src/main.ts",
    "operator",
    `--features=${features}`,
    `--kubeconfig=${kubeconfigOf(features)}`,
    "--mysql-agent-image=localhost/mysql-operator:dev",
    "--health-address=127.0.0.1:0",
    "--metrics-address=127.0.0.1:0",
    "--leader-elect=false",
    "--log-format=json",
  ], { env: {} });
  const closed = once(child, "close");
  t.teardown(() => child.kill("SIGKILL"));
  let [urls, log] = ["", ""];
  child.stdout.on("data", (chunk) => urls += chunk);
  child.stderr.on("data", (chunk) => log += chunk);
  await waitFor("a status for every Cluster", WAIT_MS, async () => {
    const all = await world.list(clusters, namespace);
    return all.every(({ status }) => status?.observedGeneration !== undefined) || log;
  });
  const port = /"metricsPort":(\d+)/.exec(log)?.[1];
  const response = await fetch(`http://127.0.0.1:${port}/metrics`, {
    signal: AbortSignal.timeout(WAIT_MS),
  });
  const metrics = await response.text();
  child.kill();
  await closed;
  const files = urls.split("\n").filter((url) => url.startsWith("file:"));
  return { modules: files.map((url) => relative(".", fileURLToPath(url))), metrics };
}

for (const features of Object.keys(SELECTIONS)) await createAccount(features);
const spec = {
  members: 1,
  volumeClaimTemplate: { spec: { resources: { requests: { storage: "1Gi" } } } },
};
const s3 = { bucket: "backups", region: "any", endpoint: "http://127.0.0.1:1" };
await world.create(namespace, {
  ...spec,
  archive: { storageProvider: { s3 } },
  replica: { enabled: true, source: { host: "old", credentialsSecret: { name: "login" } } },
});
await world.create(namespace, { ...spec, initFrom: { clone: { name: "absent" } } }, "cloned");
const restored = await world.create(namespace, {
  ...spec,
  initFrom: { backup: { name: "absent" } },
}, "restored");

for (const [features, added] of Object.entries(SELECTIONS)) {
  await t.test(`--features=${features}`, { timeout: 2 * WAIT_MS }, async (t) => {
    const body = { metadata: { annotations: { [RESTORE_ANNOTATION]: "absent" } } };
    await client.of(clusters).patch(restored.metadata, { body }, LIMIT);
    const { metrics, modules } = await reconcileAll(t, features);
    const labels = (pattern: RegExp) =>
      distinct([...metrics.matchAll(pattern)].map(([, value]) => value));
    const sources = modules.filter((path) =>
      path.startsWith("src/") && !FLAG_DEFINITIONS.test(path)
    );
    t.strictSame(
      distinct(sources.map((path) => classifySource(path).part)),
      distinct(["core", ...added.code]),
      "the loaded code",
    );
    t.strictSame(
      labels(/^watch_restarts_total.*kind="(\w+)"/gm),
      distinct([...clusterWatches([]).map(({ type }) => type.kind), ...added.kinds]),
      "the watched kinds",
    );
    t.strictSame(
      labels(/controller="(\w+)"/g),
      distinct(["authority", "cluster", ...added.controllers]),
      "the controllers",
    );
    const codes = labels(/^rest_client_requests_total.*code="(\d+)"/gm);
    t.ok(codes.includes("200") && !codes.includes("403"), `no forbidden request: ${codes}`);
    const found = await world.list(statefulSets, namespace);
    t.strictSame(
      found.map(({ metadata }) => [metadata.name, metadata.generation]),
      [["main", 1]],
      "the StatefulSet is unchanged, and no Cluster starts without its initial data",
    );
  });
}
