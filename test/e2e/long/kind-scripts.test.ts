// Runs `demo.sh kind` and `kind.sh test` with the stand-ins of fixtures/kind. This checks the
// scripts and E2E_KUBECONFIG, but neither Docker nor kind nor the official images.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import t from "tap";
import { kubectlArgv, ROOT, run } from "../kubectl.ts";
import { waitFor } from "../wait.ts";

process.env["PREFIX"] = "kind";
t.setTimeout(3_000_000);

const folder = t.testdir();
const [kubectl = "", , kubeconfig = ""] = kubectlArgv();
symlinkSync(kubectl, join(folder, "kubectl"));
process.env["KIND_STAND_IN"] = folder;
process.env["PATH"] = [join(ROOT, "fixtures/kind"), folder, process.env["PATH"]].join(":");

t.test("demo.sh kind ends with three members, and deletes only its own cluster", async (t) => {
  const demo = spawn("scripts/demo.sh", ["kind"], { cwd: ROOT });
  const exited = once(demo, "exit");
  t.teardown(() => void demo.kill("SIGTERM"));
  let output = "";
  for (const stream of [demo.stdout, demo.stderr]) stream.on("data", (text) => output += text);
  await waitFor("the demo's last line", 1_200_000, async () => {
    return output.includes("running; Ctrl-C") || demo.exitCode !== null || output.slice(-500);
  });
  t.equal(output.match(/\| ONLINE /g)?.length, 3, output.slice(-2000));

  const second = await run(["scripts/demo.sh", "kind"]);
  t.match(second, { status: 1, stderr: /exists already.*kind\.sh down/ });
  t.ok(existsSync(kubeconfig), "the refused demo leaves the cluster running");

  demo.kill("SIGINT");
  t.strictSame(await exited, [130, null]);
  t.notOk(existsSync(kubeconfig), "Ctrl-C deletes the cluster");
});

t.test("kind.sh test runs one Cluster's life through E2E_KUBECONFIG", async (t) => {
  const argv = ["env", "-u", "E2E", "scripts/kind.sh", "test"];
  const { status, stdout, stderr } = await run(argv, { limitMs: 1_500_000 });
  t.equal(status, 0, status === 0 ? "it passes" : stdout + stderr);
  t.match(stdout, /^ok - node test\/e2e\/life\.test\.ts/m);
  t.notOk(existsSync(kubeconfig), "the cluster is deleted");
});
