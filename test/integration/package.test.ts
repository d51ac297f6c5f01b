// The project as a package: from a release, and from its git URL, installed into an empty folder. The command reconciles Clusters of a
// real API server, on the oldest and the pinned Node.js. And the kubectl plugin, as krew installs it.

import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import t from "tap";
import { parse } from "yaml";
import packageJson from "../../package.json" with { type: "json" };
import {
  kubectl,
  makeRelease,
  RELEASE_URL,
  ROOT as PROJECT,
  temporaryFolder,
  text,
} from "../contract/release.ts";
import { spawnOperator } from "./operator-process.ts";
import { World } from "./operator-world.ts";

t.setTimeout(600_000);
const release = makeRelease(t);
const OLDEST_NODE = join(PROJECT, "node_modules/node-oldest-linux-x64/bin/node");

t.test("the package", async (t) => {
  const world = await World.start(t);
  // Another user may own the checkout. A local clone reads this exception only from a file.
  const gitConfig = join(temporaryFolder(t), "gitconfig");
  writeFileSync(gitConfig, "[safe]\n\tdirectory = *\n");
  const env = { ...process.env, GIT_CONFIG_GLOBAL: gitConfig };
  const npm = (folder: string, ...args: string[]) =>
    execFileSync("npm", args, { cwd: folder, encoding: "utf8", env, stdio: "pipe" });
  const archive = join(release, `mysql-operator-${packageJson.version}.tgz`);
  const sources = { archive, git: `git+file://${PROJECT}` };
  for (const [name, source] of Object.entries(sources)) {
    await t.test(`installed from ${name}`, async (t) => {
      const folder = t.testdir({ "package.json": '{ "private": true }' });
      npm(folder, "install", "--no-audit", "--no-fund", source);
      t.match(npm(folder, "exec", "--", "mysql-operator", "version"), /^\d+\.\d+\.\d+\n$/);
      const command = join(folder, "node_modules/.bin/mysql-operator");
      for (const runtime of [OLDEST_NODE, process.execPath]) {
        const { child, ended, ports } = spawnOperator(t, {
          ...{ kubeconfig: world.operatorKubeconfig, runtime: [runtime] },
          program: [command, "run"],
        });
        const { healthPort } = await ports();
        t.equal((await fetch(`http://127.0.0.1:${healthPort}/healthz`)).status, 200);
        child.kill("SIGTERM");
        t.equal(await ended, 0, `on ${runtime.split("/").at(-3)} it ends with 0`);
      }
    });
  }
});

const sha256 = (name: string): string =>
  createHash("sha256").update(readFileSync(join(release, name))).digest("hex");

t.test("every file of the release has its checksum", async (t) => {
  const files = readdirSync(release).filter((name) => name !== "SHA256SUMS");
  const lines = readFileSync(join(release, "SHA256SUMS"), "utf8").trim().split("\n");
  t.equal(files.length, 10);
  t.strictSame(lines.sort(), files.map((name) => `${sha256(name)}  ${name}`).sort());
});

t.test("the plugin runs from the archive that the krew manifest names", async (t) => {
  const { metadata, spec } = parse(readFileSync(join(release, "mysql.yaml"), "utf8"));
  const [{ bin, sha256: expected, uri }] = spec.platforms;
  const archive = uri.replace(`${RELEASE_URL}/`, "");
  t.equal(sha256(archive), expected);
  t.notMatch(text("tar", "-tvzf", join(release, archive)), /^[^d-]./m, "krew unpacks no links");
  // Outside of the checkout, whose node_modules would make up for a missing package.
  const home = mkdtempSync(join(tmpdir(), "krew-"));
  t.teardown(() => rmSync(home, { recursive: true }));
  text("tar", "-xzf", join(release, archive), "-C", home);
  symlinkSync(join(home, bin), join(home, `kubectl-${metadata.name}`));
  const path = `PATH=${home}:${process.env["PATH"]}`;
  t.match(text("env", path, kubectl, "mysql", "--help"), /^ +connect CLUSTER /m);
});
