// The plugin as kubectl runs it, with a real API server and the operator. The test writes what the
// kubelet and the agent would report.

import { execFile } from "node:child_process";
import { symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import process from "node:process";
import { promisify } from "node:util";
import t from "tap";
import { parse } from "yaml";
import { kubernetesBinaries } from "../../fixtures/apiserver/binaries.ts";
import { pods } from "../../src/api/kinds.ts";
import { OPERATOR_VERSION } from "../../src/commands/config.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const TIMEOUT_MS = 120_000;
t.setTimeout(600_000);
const world = await World.start(t);
const namespace = await world.namespace("plugin");
const { dir, kubeconfig } = world.server;
const { kubectl } = kubernetesBinaries();
symlinkSync(resolve("src/package-main.js"), join(dir, "kubectl-mysql"));
const PATH = [dir, dirname(process.execPath), dirname(kubectl), process.env["PATH"]].join(":");
const options = { env: { PATH, HOME: dir, KUBECONFIG: kubeconfig }, timeout: TIMEOUT_MS };
const start = (...args: string[]) => promisify(execFile)(kubectl, args, options);
const plugin = async (line: string): Promise<string> =>
  (await start("mysql", ...line.split(" "), "-n", namespace)).stdout;
const volumeClaimTemplate = {
  metadata: { name: "data" },
  spec: { resources: { requests: { storage: "1Gi" } } },
};

const joined = new Set<string | undefined>();

/** Lets preflight Pods pass and new members come ONLINE, until the command ends. */
async function withKubelet(line: string): Promise<string> {
  let hasEnded = false;
  const kubelet = waitFor(line, TIMEOUT_MS, async () => {
    for (const { metadata } of await world.list(pods, namespace)) {
      if (metadata.name === "main-trial") {
        const request = { body: { status: { phase: "Succeeded" } }, subresource: "status" };
        await world.client.of(pods).patch(metadata, request, LIMIT);
      } else if (!joined.has(metadata.uid)) {
        const host = `main-0.main.${namespace}.svc.cluster.local`;
        await world.pretendOnline(namespace, metadata.name, {
          role: "primary",
          viewId: "1:1",
          members: [{ host, serverUuid: "u", state: "ONLINE", role: "PRIMARY" }],
        });
        joined.add(metadata.uid);
      }
    }
    return hasEnded || "it is running";
  });
  return (await Promise.all([plugin(line).finally(() => hasEnded = true), kubelet]))[0];
}

await t.test("restart, stop and start end with their result", { timeout: 400_000 }, async (t) => {
  await world.create(namespace, { members: 1, volumeClaimTemplate });
  await t.rejects(plugin("start main --timeout 1ms"), {
    code: 1,
    stderr: /Waiting for the operator/,
  });
  world.operator(t);
  await waitFor(
    "a Pod",
    TIMEOUT_MS,
    async () => (await world.list(pods, namespace)).length > 0 || "none",
  );
  await world.pretendBootstrapped(namespace);
  t.match(await withKubelet("start main"), "plugin/main started: 1 of 1 members are ONLINE");
  t.match(await withKubelet("restart main -y"), "plugin/main restarted");
  t.equal(joined.size, 2);

  const watch = start("mysql", "status", "main", "-n", namespace, "--watch");
  watch.catch(() => {}); // it ends only when it is killed
  t.teardown(() => watch.child.kill());
  let watched = "";
  watch.child.stdout?.on("data", (chunk) => watched += chunk);
  await waitFor(
    "the first status",
    TIMEOUT_MS,
    async () => watched.includes("Writes work") || watched,
  );
  t.match(await plugin("stop main -y"), "plugin/main stopped");
  t.strictSame(await world.list(pods, namespace), []);
  await waitFor(
    "the next status",
    TIMEOUT_MS,
    async () => /---\n.*stopped/.test(watched) || watched,
  );
  watch.child.kill();
  t.match(await withKubelet("start main"), "plugin/main started");
  t.equal(joined.size, 3);
});

await t.test(
  "status, version, logs and completion read the Cluster",
  { timeout: 200_000 },
  async (t) => {
    t.equal(
      parse(await plugin("status main -o yaml --request-timeout=60s")).status.primary,
      "main-0",
    );
    t.match(JSON.parse(await plugin("version -o json")), {
      plugin: OPERATOR_VERSION,
      kubernetes: /^v/,
      members: [{ name: "main-0", mysql: "9.7.4", agent: OPERATOR_VERSION }],
    });
    await t.resolves(plugin("logs main --tail 5 --since 1d -c agent --timestamps"));
    await t.rejects(plugin("logs other"), { code: 1, stderr: /"other" not found/ });
    writeFileSync(join(dir, "kubectl_complete-mysql"), await plugin("completion"), { mode: 0o755 });
    const tab = async (line: string) =>
      (await start("__complete", "mysql", ...line.split(" "))).stdout;
    t.equal(await tab("status -n plugin "), "main\n:4\n");
    t.equal(await tab("-n plugin connect main --member m"), "main-0\n:4\n");
  },
);

await t.test("backup now uses the archive's storage and key", { timeout: 200_000 }, async (t) => {
  const archive = {
    storageProvider: { persistentVolumeClaim: { claimName: "logs" } },
    encryptionKeySecret: { name: "key" },
  };
  await world.create(namespace, { archive, volumeClaimTemplate }, "shop");
  const { spec } = JSON.parse(await plugin("backup now shop -o json"));
  t.has(spec, { cluster: { name: "shop" }, ...archive });
  await t.rejects(plugin("backup now shop --schedule x"), /no BackupSchedule "x"/);
});
