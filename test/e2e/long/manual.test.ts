// README.md and deploy/README.md, followed line by line as a new user would: in a fresh clone, on a cluster without an operator
// that a kubeconfig names. Its nodes have the local images under the names of the manual. It leaves no operator behind.

import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import t from "tap";
import { tagImage } from "../day-two.ts";
import { kubectl, kubectlArgv, ROOT, run } from "../kubectl.ts";

const LIMIT_MS = 300_000;
const REGISTRY = "localhost/team";
/** They need a Docker engine and public registries, or are what runs this test. */
const NOT_FOLLOWED = /^(docker |\.\/scripts\/(demo|test)\.sh)/;

const home = mkdtempSync(join(tmpdir(), "manual-"));
t.teardown(() => rmSync(home, { recursive: true }));
const [clone = "", bin = "", empty = ""] = ["clone", "bin", "empty"].map((one) => join(home, one));
const [program = "", , KUBECONFIG = ""] = kubectlArgv();
const PATH = [bin, dirname(process.execPath), process.env["PATH"]].join(":");

/** To its end, or until it has printed `until`, as if Ctrl-C was pressed then. @throws with its output when it fails */
function type(line: string, { cwd = clone, until = "" } = {}): Promise<string> {
  const env = { ...process.env, KUBECONFIG, PATH };
  const child = spawn("bash", ["-c", line], { cwd, env, detached: true });
  const end = (signal: string) => child.pid && process.kill(-child.pid, signal);
  const limit = setTimeout(end, LIMIT_MS, "SIGKILL");
  let [said, isSeen] = ["", false];
  for (const output of [child.stdout, child.stderr]) {
    output.on("data", (chunk) => {
      said += chunk;
      if (isSeen || !until || !said.includes(until)) return;
      isSeen = true;
      end("SIGINT");
    });
  }
  return new Promise((resolve, reject) =>
    child.on("close", (code) => {
      clearTimeout(limit);
      if (until ? isSeen : code === 0) resolve(said);
      else reject(new Error(`${line}: ended with ${code}: ${said.slice(-2000)}`));
    })
  );
}

const blocks = ["README.md", "deploy/README.md"]
  .flatMap((page) => [...readFileSync(join(ROOT, page), "utf8").matchAll(/^```sh\n(.*?)\n```$/gms)])
  .map(([, block = ""]) => block.split("\n").filter((line) => !NOT_FOLLOWED.test(line)))
  .filter((lines) => lines.length > 0);

/** The first block with these words that was not followed yet; what its lines have printed. */
async function follow(words: string, cwd = clone): Promise<string> {
  const at = blocks.findIndex((lines) => lines.join().includes(words));
  if (at < 0) throw new Error(`the manual has no more lines with "${words}"`);
  let said = "";
  for (const line of blocks.splice(at, 1).flat()) {
    const own = line.replace("REGISTRY", REGISTRY).replace("/usr/local/bin", bin)
      .replace("URL_OF_THIS_REPOSITORY", `file://${ROOT}`).replace("~/.kube/config", KUBECONFIG);
    const until = /# until STATUS is (\w+)/.exec(line)?.[1] ??
      (line.includes("mysql-operator run") ? "controller started" : "");
    said += await type(own, { cwd, until });
  }
  return said;
}

/** As the manual says, and the volumes too. */
async function remove(how = "kubectl delete -k deploy"): Promise<void> {
  await type("kubectl delete mysqlclusters --all -A && kubectl delete pvc --all");
  await type(how);
}

const ROLLED_OUT = "kubectl -n mysql-operator rollout status deployment/mysql-operator";

t.before(async () => {
  for (const folder of [bin, empty]) mkdirSync(folder);
  const helm = await run(["fixtures/get-package.sh", "kubernetes-helm", "4.2.0"], {
    limitMs: LIMIT_MS,
  });
  symlinkSync(join(helm.stdout.trim(), "bin/helm"), join(bin, "helm"));
  symlinkSync(program, join(bin, "kubectl"));
  await type(`git clone -q . ${clone}`, { cwd: ROOT });
  await tagImage("localhost/mysql-operator:dev", `${REGISTRY}/mysql-operator:0.1.0`);
  const server = /^ARG MYSQL_IMAGE=(.*)/m.exec(await type("cat deploy/Dockerfile"))?.[1] ?? "";
  await tagImage(`localhost/mysql-server:${server.split(":")[1]}`, server);
  await type(`sed -i 's|newName: |&${REGISTRY}/|' deploy/operator/kustomization.yaml`);
  await remove();
});

t.test("the README installs it", async (t) => {
  t.match(await follow("apply -k deploy"), /3\/3 +AllMembersOnline/);
  await follow("kubectl-mysql");
  t.match(await type("kubectl mysql status main", { cwd: empty }), /main-2/);
  await remove();
});

t.test("deploy/README.md installs it", async (t) => {
  t.match(await follow("rollout status"), /3\/3 +AllMembersOnline/);
  await remove();
});

t.test("the demo on that cluster", async (t) => {
  const said = await type("./scripts/demo.sh");
  t.equal(said.match(/\| ONLINE /g)?.length, 3);
  await type(/^Remove it all: (.*)/m.exec(said)?.[1] ?? "false");
});

t.test("with Helm", async (t) => {
  await follow("helm install");
  t.match(await type(ROLLED_OUT), /successfully/);
  await type("helm uninstall mysql-operator -n mysql-operator");
  await remove("kubectl delete -k deploy/crds && kubectl delete namespace mysql-operator");
});

t.test("in chosen namespaces", async (t) => {
  await follow("deploy/namespaced");
  t.match(await type(ROLLED_OUT), /successfully/);
  await remove("kubectl delete -k deploy/namespaced && kubectl delete namespace databases");
});

t.test("without a Pod", async (t) => {
  t.notMatch(await kubectl(["get", "crds"]), /mysqlclusters/, "nothing is installed before");
  t.match(await follow("npx mysql-operator", empty), /controller started/);
});

t.test("no line is left", async (t) => t.strictSame(blocks, []));
