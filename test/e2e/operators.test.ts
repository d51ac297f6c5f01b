// Other ways to run the operator, side by side, each for namespaces of its own: as deploy/namespaced installs it, with Roles in
// two namespaces and no right outside of them; and as a plain process with a kubeconfig, on Node.js and on Deno. The one
// on Deno uses an image whose agents run on Deno too.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import t, { type Test } from "tap";
import denoJson from "../../deno.json" with { type: "json" };
import { type Database, getCluster, manifest, waitUntilRight } from "./database.ts";
import { deletePod } from "./faults.ts";
import { apply, kubectl, kubectlArgv, ROOT, run } from "./kubectl.ts";
import { restrictedNamespace } from "./namespace.ts";
import { EARLIER_NAMESPACE, operatorPods } from "./operator.ts";
import { kubeconfig } from "./kubeconfig.ts";
import { install, TODAY } from "./versions.ts";

const ACCOUNT = `system:serviceaccount:${EARLIER_NAMESPACE}:mysql-operator`;
const NODE_IMAGE = "localhost/mysql-operator:dev";
const DENO_IMAGE = "localhost/mysql-operator:dev-deno";
/** `deno task operator` with the minimal image's permissions: only credential plugins need to run. */
const DENO = [
  "deno",
  ...denoJson.tasks.operator.split(" ").slice(1, -1).filter((flag) => flag !== "--allow-run"),
] as const;
const RIGHT_MS = 240_000;

// Guarantee: out-of-cluster
t.test("other ways to run the operator", async (t) => {
  t.teardown(() => install(TODAY));
  const [databases, more, elsewhere, onNode, onDeno] = await Promise.all(
    ["databases", "more-databases", "elsewhere", "process-node", "process-deno"]
      .map(async (name): Promise<Database> => ({
        namespace: await restrictedNamespace(t, name),
        name: "main",
      })),
  ) as [Database, Database, Database, Database, Database];
  await withRolesOnly(t);
  const processes = [
    startOperator(t, ["node", "src/main.ts"], { ...onNode, image: NODE_IMAGE }),
    startOperator(t, DENO, { ...onDeno, image: DENO_IMAGE }),
  ];

  const one = { members: 1 };
  await apply(manifest(onDeno));
  const ofOne = [databases, more, onNode];
  await apply(...[...ofOne, elsewhere].map((database) => manifest(database, one)));
  await Promise.all([
    waitUntilRight(onDeno, 3, RIGHT_MS),
    ...ofOne.map((database) => waitUntilRight(database, 1, RIGHT_MS)),
  ]);
  // A Pod that is gone comes back as a member, with nobody asking.
  await deletePod(databases, "main-0");
  await waitUntilRight(databases, 1, RIGHT_MS);

  t.equal(
    (await getCluster(elsewhere)).status?.conditions,
    undefined,
    "elsewhere nobody did anything",
  );
  for (const { metadata: { name } } of await operatorPods(EARLIER_NAMESPACE)) {
    t.notMatch(await kubectl(["-n", EARLIER_NAMESPACE, "logs", name]), /forbidden/i, name);
  }
  t.equal(await agentImage(onNode), NODE_IMAGE);
  t.equal(await agentImage(onDeno), DENO_IMAGE);
  for (const operator of processes) {
    const ended = once(operator, "exit", { signal: AbortSignal.timeout(30_000) });
    operator.kill("SIGTERM");
    t.strictSame(await ended, [0, null], "SIGTERM ends it with 0");
  }
});

/** The operator as deploy/namespaced has it. */
async function withRolesOnly(t: Test): Promise<void> {
  const overlay = "fixtures/kubernetes/overlay-namespaced";
  await install({ overlay, image: NODE_IMAGE, namespace: EARLIER_NAMESPACE });
  const questions = [["list", "pods"], ["get", "secrets"], ["list", "mysqlclusters"]] as const;
  for (const [verb, resource] of questions) {
    t.equal(await mayEverywhere(verb, resource), "no", `${verb} ${resource} everywhere`);
  }
}

/** What the API server says of the operator's ServiceAccount: yes or no. */
async function mayEverywhere(verb: string, resource: string): Promise<string> {
  const question = ["auth", "can-i", verb, resource, "--all-namespaces", `--as=${ACCOUNT}`];
  // It ends with 1 when the answer is no.
  return (await run([...kubectlArgv(), ...question])).stdout.trim();
}

async function agentImage({ namespace }: Database): Promise<string> {
  const image = "jsonpath={.spec.initContainers[0].image}";
  return await kubectl(["-n", namespace, "get", "pod", "main-0", "-o", image]);
}

function startOperator(
  t: Test,
  [file, ...args]: readonly [string, ...string[]],
  { image, namespace }: { image: string; namespace: string },
): ChildProcess {
  const flags = [
    "operator",
    `--watch-namespaces=${namespace}`,
    `--leader-election-namespace=${namespace}`,
    "--mysql-server-image=localhost/mysql-server",
    `--mysql-agent-image=${image}`,
    "--health-address=127.0.0.1:0",
    "--metrics-address=127.0.0.1:0",
  ];
  const child = spawn(file, [...args, ...flags], {
    cwd: ROOT,
    env: { ...process.env, KUBECONFIG: kubeconfig() },
    stdio: ["ignore", "pipe", "pipe"],
  });
  let output = "";
  child.stdout.on("data", (chunk) => output += chunk);
  child.stderr.on("data", (chunk) => output += chunk);
  t.teardown(() => {
    child.kill("SIGKILL");
    if (!t.passing()) t.comment(output);
  });
  return child;
}
