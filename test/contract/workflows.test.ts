// The GitHub workflows pass actionlint and prepare the runner, and publish.sh calls Docker and gh as
// a release needs.

import { spawnSync } from "node:child_process";
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import t, { type Test } from "tap";
import { parse } from "yaml";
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

type Job = { container?: unknown; needs?: string[]; steps?: { run?: string; uses?: string }[] };
type Workflow = { on: { schedule?: { cron: string }[] }; jobs: Record<string, Job> };

const workflow = (name: string): Workflow =>
  parse(readFileSync(join(ROOT, `.github/workflows/${name}.yaml`), "utf8"));
const stepsOf = (job: Job | undefined): string[] =>
  job?.steps?.map(({ run, uses }) => run ?? uses ?? "") ?? [];

t.test("jobs that start mysqld prepare the runner first", async (t) => {
  for (const name of ["test", "long"]) {
    const { suite } = workflow(name).jobs;
    t.equal(suite?.container, undefined, `the steps of ${name} run on the host`);
    t.match(stepsOf(suite).slice(-2), [/setup-micromamba/, /^\.github\/run-suite\.sh /]);
    t.notMatch(suite?.steps?.at(-2), { if: String }, "every suite gets micromamba");
  }
  t.strictSame(stepsOf(workflow("kind").jobs["life"]).slice(-2), [
    ".github/unconfine-mysqld.sh",
    "./scripts/kind.sh test",
  ]);
});

t.test("full runs daily and before a release, and long runs weekly", async (t) => {
  t.match(workflow("test").on.schedule, [{ cron: /^\d+ \d+ \* \* \*$/ }]);
  t.match(workflow("long").on.schedule, [{ cron: /^\d+ \d+ \* \* \d$/ }]);
  const { publish, test } = workflow("release").jobs;
  t.strictSame(publish?.needs, ["test", "kind"]);
  t.strictSame(test, { uses: "./.github/workflows/test.yaml" });
});

t.test("run-suite.sh unloads a loaded profile, and runs the suite in a container", async (t) => {
  const unload = "sudo apparmor_parser --remove /etc/apparmor.d/usr.sbin.mysqld";
  const hosts: [string, string, string[]][] = [
    ["loaded", "echo 'docker-default (enforce)'; echo '/usr/sbin/mysqld (enforce)'", [unload]],
    ["not loaded", "echo 'docker-default (enforce)'", []],
    ["no AppArmor", "false", []],
  ];
  for (const [name, listProfiles, expected] of hosts) {
    const folder = temporaryFolder(t);
    const standIns = {
      "sudo": `if [ "$1" = cat ]; then ${listProfiles}; else echo "sudo $*"; fi`,
      // Runs the container's command in this folder.
      "docker": `echo "$*"; while [ "$1" != sh ]; do shift; done; cd ${folder}; exec "$@"`,
      "git": 'echo "git $*"',
      "micromamba": "",
      "scripts/test.sh": 'echo "test.sh $# $*"; exit 3',
    };
    mkdirSync(join(folder, "scripts"));
    for (const [file, script] of Object.entries(standIns)) {
      writeFileSync(join(folder, file), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
    }
    const options = { ...OPTIONS, env: { PATH: `${folder}:${process.env["PATH"]}` } };
    const { status, stdout } = spawnSync(
      ".github/run-suite.sh",
      ["crds", "e2e:faults"],
      options,
    );
    const calls = stdout.trim().split("\n");
    t.match(calls.splice(-3, 1)[0], `--volume ${folder}/micromamba:/usr/local/bin/micromamba:ro`);
    const inside = ["git config --system --add safe.directory *", "test.sh 2 crds e2e:faults"];
    t.strictSame({ calls, status }, { calls: [...expected, ...inside], status: 3 }, name);
  }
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
