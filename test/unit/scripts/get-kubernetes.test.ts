// Where scripts/get-kubernetes.sh takes Kubernetes from, with stand-ins for micromamba and Go.

import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import process from "node:process";
import t, { type Test } from "tap";

const SCRIPT = resolve(import.meta.dirname, "../../../scripts/get-kubernetes.sh");
const skip = process.platform !== "linux" && "the local cluster needs Linux";
const TOOLS =
  "bash cat chmod cut dirname date find flock grep mkdir mv rm sed sha256sum sleep tail timeout uname wc";
const RELEASE = "kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy";

/** `install VERSION FOLDER PROGRAM...` writes programs that print that version. */
const INSTALL = `version=$1 folder=$2; shift 2; mkdir -p "$folder"
for name; do printf '#!/bin/sh\\necho Kubernetes %s\\n' "$version" >"$folder/$name"; chmod +x "$folder/$name"; done`;
const MICROMAMBA = `echo download >>"$HOME/calls"
[ -z "$OFFLINE" ] || { echo "no network"; exit 1; }
while [ "$1" != -p ]; do shift; done
install v1 "$2/bin" ${RELEASE} coredns`;
const GO = `case $1 in
  env) echo go1.27.0 ;;
  list) echo v2 ;;
  build) out=$5; shift 7; echo "build $#" >>"$HOME/calls"; install v2 "$out" "\${@##*/}" ;;
esac`;

function machine(t: Test, { hasMicromamba }: { hasMicromamba: boolean }) {
  const HOME = t.testdir({});
  const PATH = join(HOME, "bin");
  mkdirSync(PATH);
  const found = spawnSync("bash", ["-c", `type -P ${TOOLS}`], { encoding: "utf8" }).stdout;
  for (const path of found.trim().split("\n")) {
    symlinkSync(path, join(PATH, path.replace(/.*\//, "")));
  }
  const scripts = { install: INSTALL, go: GO, ...(hasMicromamba && { micromamba: MICROMAMBA }) };
  for (const [name, text] of Object.entries(scripts)) {
    writeFileSync(join(PATH, name), `#!/usr/bin/env bash\n${text}\n`, { mode: 0o755 });
  }
  const start = (command: string, env: Record<string, string> = {}) =>
    spawnSync("env", [
      "-i",
      ...Object.entries({ HOME, PATH, ...env }).map((pair) => pair.join("=")),
      "bash",
      "-c",
      command,
    ], { cwd: HOME, encoding: "utf8", timeout: 60_000 });
  return {
    start,
    /** Returns the result, with the downloads and builds of this run. */
    get(env: Record<string, string> = {}) {
      const file = join(HOME, "calls");
      rmSync(file, { force: true });
      const result = start(`'${SCRIPT}'`, env);
      return {
        ...result,
        calls: `[${existsSync(file) ? readFileSync(file, "utf8").trim().replace("\n", ", ") : ""}]`,
      };
    },
  };
}

t.test("with micromamba it downloads once, and builds only on request", { skip }, async (t) => {
  const { get, start } = machine(t, { hasMicromamba: true });
  const { stdout } = start(`'${SCRIPT}' --print`);
  t.match(get(), { status: 0, calls: "[download]", stderr: "v1, from conda-forge", stdout });
  t.match(get({ KUBERNETES_FROM: "source" }), { calls: "[build 6]", stderr: "v2, from source" });
  t.match(get(), { status: 0, calls: "[]", stderr: "v1, from conda-forge", stdout });
});

t.test("without micromamba it builds", { skip }, async (t) => {
  const { get } = machine(t, { hasMicromamba: false });
  t.match(get(), { status: 0, calls: "[build 6]", stderr: /micromamba is not.*v2, from source/s });
});

t.test("after a failed download it builds, and tries again an hour later", { skip }, async (t) => {
  const { get, start } = machine(t, { hasMicromamba: true });
  const failed = get({ OFFLINE: "1" });
  t.match(failed, { status: 0, calls: "[download, build 6]", stderr: "v2, from source" });
  const log = /warning: the download.* The log is (.*)/.exec(failed.stderr)?.[1] ?? "";
  t.equal(start(`cat '${log}'`).stdout, "no network\n");
  t.match(get(), { status: 0, calls: "[]", stderr: "v2, from source" });
  spawnSync("touch", ["-d", "61 minutes ago", log]);
  t.match(get(), { status: 0, calls: "[download]", stderr: "v1, from conda-forge" });
});

t.test("a folder needs no CoreDNS, but every other program", { skip }, async (t) => {
  for (const [hasMicromamba, calls] of [[true, "[download]"], [false, "[build 1]"]] as const) {
    await t.test(calls, async (t) => {
      const { get, start } = machine(t, { hasMicromamba });
      const env = { KUBERNETES_FROM: "my release" };
      t.match(get(env), { status: 1, calls: "[]", stderr: "my release is no folder" });
      start("install v3 'my release' kube-apiserver kube-scheduler kubelet");
      t.match(get(env), {
        status: 1,
        calls: "[]",
        stderr: ": kube-controller-manager kube-proxy\n",
      });
      start(`install v3 'my release' ${RELEASE}`);
      t.match(get(env), { status: 0, calls, stderr: /v3, from the folder \/.*my release/ });
      t.match(get(env), { status: 0, calls: "[]" });
    });
  }
});
