// What deployment tools see, with the real Helm and API server: `--wait` ends when a change is done
// or refused, and not before. The test writes what kubelets and agents would report.

import { execFile, execFileSync } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import t from "tap";
import { parseClusterSpec } from "../../src/api/cluster/cluster.ts";
import { backups, backupSchedules, clusters, restores } from "../../src/api/group.ts";
import { pods } from "../../src/api/kinds.ts";
import { podSpecHash } from "../../src/controllers/cluster/render/pod-spec-hash.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const WAIT_MS = 60_000;
const apiVersion = "mysql.oracle.com/v1alpha1";
const world = await World.start(t);
const helmRoot = execFileSync("fixtures/get-package.sh", ["kubernetes-helm", "4.2.0"]);
const chart = t.testdir({
  "Chart.yaml": "{ apiVersion: v2, name: db, version: 1.0.0 }",
  templates: {
    "cluster.yaml": `apiVersion: ${apiVersion}
kind: Cluster
metadata: { name: main }
spec:
  members: 1
  volumeClaimTemplate: { spec: { resources: { requests: { storage: 1Gi } } } }
  mysqld: {{ toJson (.Values.mysqld | default dict) }}
`,
  },
});

/** Starts Helm. `result` stays undefined until it has ended. */
function helm(...args: string[]) {
  const flags = ["--kubeconfig", world.server.kubeconfig, "--wait", "--timeout", "60s"];
  const run = { result: undefined as string | undefined, ended: Promise.resolve("") };
  run.ended = promisify(execFile)(
    join(String(helmRoot).trim(), "bin/helm"),
    ["upgrade", "--install", "db", chart, "--namespace", "helm", ...flags, ...args],
    { env: { HOME: chart }, timeout: 2 * WAIT_MS },
  ).then(() => "deployed", (error) => error.stderr).then((result) => run.result = result);
  return run;
}

async function podUid(name: string, before?: string): Promise<string> {
  let uid = "";
  await waitFor(`a new Pod ${name}`, WAIT_MS, async () => {
    const pod = await world.client.of(pods).get({ namespace: "helm", name }, LIMIT);
    uid = pod?.metadata.uid ?? "";
    return uid !== "" && uid !== before || "none";
  });
  return uid;
}

async function endTrial(exitCode: number, before?: string): Promise<string> {
  const uid = await podUid("main-trial", before);
  const ref = { namespace: "helm", name: "main-trial" };
  const pod = await world.client.of(pods).get(ref, LIMIT);
  const containerStatuses = pod?.spec.containers.map(({ name, image }) => ({
    ...{ name, image, imageID: "x", ready: false, restartCount: 0 },
    state: { terminated: { exitCode, message: exitCode === 0 ? "" : "unknown variable" } },
  }));
  const status = { phase: exitCode === 0 ? "Succeeded" : "Failed", containerStatuses };
  await world.client.of(pods).patch(ref, { body: { status }, subresource: "status" }, LIMIT);
  return uid;
}

const comeOnline = () => world.pretendOnline("helm", "main-0", { role: "primary" });

t.test("a server-side apply can remove the last entry of every map", async (t) => {
  const namespace = await world.namespace("emptied");
  const emptied: [object, object][] = [
    [{ mysqld: { max_connections: 200 } }, { mysqld: {} }],
    [{ nodeSelector: { disk: "ssd" } }, { nodeSelector: {} }],
    [{ nodeSelector: { disk: "ssd" } }, { nodeSelector: null }],
    [{ resources: { server: { limits: { cpu: 1 } } } }, { resources: {} }],
    [{ resources: { server: { limits: { cpu: 1 } } } }, { resources: { server: { limits: {} } } }],
    [{ podMetadata: { annotations: { a: "b" } } }, { podMetadata: { annotations: {} } }],
    [{ securityContext: { fsGroup: 5 } }, { securityContext: {} }],
    [{ affinity: { nodeAffinity: { a: [] } } }, { affinity: { nodeAffinity: {} } }],
    [
      { services: { primary: { annotations: { a: "b" } } } },
      { services: { primary: { annotations: {} } } },
    ],
    [{ tolerations: [{ operator: "Exists" }] }, { tolerations: [] }],
  ];
  for (const [index, [before, after]] of emptied.entries()) {
    const metadata = { name: `emptied-${index}`, namespace };
    const apply = async (spec: object) => {
      const object = { apiVersion, kind: "Cluster", metadata, spec };
      const stored = await world.client.of(clusters).apply(object, { fieldManager: "helm" }, LIMIT);
      const parsed = parseClusterSpec(stored.spec);
      if (!parsed.ok) throw new Error(JSON.stringify(parsed.issues));
      return podSpecHash(parsed.spec);
    };
    await apply(before);
    const first = await apply(after);
    t.equal(await apply(after), first, `${JSON.stringify(after)} again restarts nothing`);
    await world.client.of(clusters).delete(metadata, {}, LIMIT);
  }
});

t.test("helm --wait returns only when a change is complete or refused", async (t) => {
  await world.namespace("helm");
  const install = helm();
  await waitFor(
    "the Cluster",
    WAIT_MS,
    async () => (await world.list(clusters, "helm")).length === 1 || "none",
  );
  t.strictSame((await world.cluster("helm")).status, { observedGeneration: -1 });
  world.operator(t);
  await world.untilCondition("helm", "Reconciling", "True Creating");
  const first = await podUid("main-0");
  await world.pretendBootstrapped("helm");
  t.equal(install.result, undefined, "waits for the member");
  await comeOnline();
  t.equal(await install.ended, "deployed");

  const bad = helm("--set", "mysqld.query_cache_size=0");
  await world.untilCondition("helm", "Reconciling", "True Updating");
  const failedTrial = await endTrial(1);
  await world.untilCondition("helm", "Stalled", "True ChangeRefused");
  t.match(await bad.ended, /UPGRADE FAILED.*Failed.*unknown variable/s, "a refused change fails");
  t.equal(await helm("--reset-values").ended, "deployed", "the setting can be removed again");

  const good = helm("--set", "mysqld.max_connections=500");
  await endTrial(0, failedTrial);
  await podUid("main-0", first);
  t.equal(good.result, undefined, "waits for the rolling restart");
  await comeOnline();
  t.equal(await good.ended, "deployed");
});

t.test("Backups, Restores and schedules count as in progress until the operator reconciles them", async (t) => {
  const namespace = await world.namespace("others");
  const cluster = { name: "absent" };
  const backupTemplate = { cluster, storageProvider: { s3: { bucket: "b" } } };
  const rows = [
    [backups, backupTemplate, "Reconciling"],
    [restores, { cluster, backup: { name: "b" }, scheduledMember: "old-0" }, "Stalled"],
    [backupSchedules, { schedule: "61 * * * *", backupTemplate }, "Stalled"],
  ] as const;
  world.operator(t);
  for (const [type, spec, expected] of rows) {
    const objects = world.client.of(type as typeof backups);
    const metadata = { namespace, name: "one" };
    const made = await objects.create(
      { apiVersion, kind: type.kind, metadata, spec } as never,
      LIMIT,
    );
    t.strictSame(made.status, { observedGeneration: -1 }, type.kind);
    await waitFor(`the ${type.kind} is ${expected}`, WAIT_MS, async () => {
      const { status } = await objects.get(metadata, LIMIT) ?? {};
      const condition = status?.conditions?.find(({ type }) => type === expected);
      return status?.observedGeneration === 1 && condition?.status === "True" ||
        JSON.stringify(status);
    });
  }
});
