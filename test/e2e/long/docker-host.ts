// The machine of fixtures/kind/host.sh, with real Docker, kind and a registry, and a fresh clone on it.
// Import this file first: it directs the helpers of test/e2e to the kind cluster in KUBECONFIG.

import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import process from "node:process";
import type { Test } from "tap";
import { readPaths } from "../../../fixtures/kubernetes/paths.ts";
import { shell, type ShellOptions } from "../manual.ts";

const HOST = resolve(import.meta.dirname, "../../../fixtures/kind/host.sh");
export const REGISTRY = "10.201.0.1:5000/team";

export const home = mkdtempSync(join(tmpdir(), "docker-host-"));
export const clone = join(home, "clone");
/** On the PATH. */
export const bin = join(home, "bin");
export const KUBECONFIG = join(home, "kubeconfig");

mkdirSync(bin);
writeFileSync(join(bin, "kubectl"), `#!/bin/sh\nexec '${HOST}' run kubectl "$@"\n`, {
  mode: 0o755,
});
Object.assign(process.env, {
  PREFIX: "kind",
  E2E_KUBECONFIG: KUBECONFIG,
  PATH: [bin, dirname(process.execPath), process.env["PATH"]].join(":"),
});

/** Runs a script on that machine, in the clone. kind's default node image cannot be pulled there. */
export function type(script: string, options: ShellOptions = {}): Promise<string> {
  const withImage = script.replace(/^kind create cluster\b/m, '$& --image "$KIND_NODE_IMAGE"');
  return shell(withImage, { within: [HOST, "run"], cwd: clone, env: { KUBECONFIG }, ...options });
}

/** Puts an OCI archive into the registry, as `name` without the host. */
export const push = (archive: string, name: string): Promise<string> =>
  shell(`'${HOST}' push '${archive}' '${name}'`);

export async function startDockerHost(t: Test): Promise<void> {
  t.teardown(async () => {
    await shell(`'${HOST}' down`);
    rmSync(home, { recursive: true });
  });
  await shell(`'${HOST}' up && git clone -q . '${clone}'`);
}

/** Asserts that the commands have left nothing in Docker, and the machine nothing on this one. */
export async function leavesNothing(t: Test): Promise<void> {
  t.equal(
    await type("docker ps --all --quiet; docker volume ls --quiet"),
    "",
    "containers and volumes",
  );
  const folder = join(readPaths().cache, "run/kind-docker");
  const pid = readFileSync(join(folder, "pid"), "utf8").trim();
  await shell(`'${HOST}' down`);
  const left = globSync([folder, `/proc/${pid}`, "/sys/fs/cgroup/{,*/}kind-docker"]);
  t.strictSame(left, [], "files, processes and cgroups");
  t.notMatch(readFileSync("/proc/mounts", "utf8"), folder);
}
