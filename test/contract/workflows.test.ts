// The GitHub workflows pass actionlint, and publish.sh calls Docker and gh as a release needs.

import { spawnSync } from "node:child_process";
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import t, { type Test } from "tap";
import packageJson from "../../package.json" with { type: "json" };
import { helm, kubectl, ROOT, temporaryFolder, text } from "./release.ts";

t.setTimeout(600_000);
const { version } = packageJson;
const OPTIONS = { cwd: ROOT, encoding: "utf8", timeout: 280_000 } as const;

t.test("actionlint accepts the workflows", async (t) => {
  const actionlint = join(
    text("fixtures/get-package.sh", "actionlint", "1.7.12").trim(),
    "bin/actionlint",
  );
  const files = globSync(".github/workflows/*", { cwd: ROOT });
  t.not(files.length, 0);
  const { status, stdout, stderr } = spawnSync(actionlint, files, OPTIONS);
  t.strictSame({ status, output: stdout + stderr }, { status: 0, output: "" });
});

/** Runs publish.sh with a docker and a gh that only record their arguments. */
function publish(t: Test, tag: string, dockerExitCode = 0) {
  const folder = temporaryFolder(t);
  const log = join(folder, "calls");
  for (const [name, code] of Object.entries({ docker: dockerExitCode, gh: 0 })) {
    const script = `#!/bin/sh\necho "${name} $*" >>${log}\nexit ${code}\n`;
    writeFileSync(join(folder, name), script, { mode: 0o755 });
  }
  const PATH = [folder, dirname(helm), process.env["PATH"], dirname(kubectl)].join(":");
  const options = { ...OPTIONS, env: { ...process.env, PATH } };
  const { status, stderr } = spawnSync(
    "scripts/publish.sh",
    [tag, "registry.example/Team"],
    options,
  );
  const calls = existsSync(log) ? readFileSync(log, "utf8").trim().split("\n") : [];
  return { status, stderr, calls };
}

t.test("a release pushes both images for both processors, and then its files", async (t) => {
  const { calls, status, stderr } = publish(t, `v${version}`);
  t.equal(status, 0, stderr);
  const push = "docker buildx build -f deploy/Dockerfile --platform linux/amd64,linux/arm64 --push";
  t.strictSame(calls.slice(0, -1), [
    `${push} -t registry.example/team/mysql-operator:${version} .`,
    `${push} -t registry.example/team/mysql-operator-minimal:${version} --target operator .`,
  ]);
  for (const part of [`gh release create v${version} `, "/install.yaml", "/SHA256SUMS"]) {
    t.match(calls.at(-1), part);
  }
});

t.test("a tag that differs from package.json publishes nothing", async (t) => {
  const { calls, status, stderr } = publish(t, "v0.0.1");
  t.strictSame({ calls, status }, { calls: [], status: 1 });
  t.match(stderr, `tag it v${version}`);
});

t.test("a failed push creates no release", async (t) => {
  const { calls, status } = publish(t, `v${version}`, 1);
  t.equal(status, 1);
  t.strictSame(calls.map((call) => call.split(" ")[0]), ["docker"]);
});
