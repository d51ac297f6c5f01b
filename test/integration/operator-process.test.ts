// The operator as a process, on Node.js and Deno. It becomes ready and serves its metrics. On
// SIGTERM it releases the Lease and exits with 0.

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import t from "tap";
import { parseAllDocuments } from "yaml";
import { type Pod, pods, statefulSets } from "../../src/api/kinds.ts";
import { leases } from "../../src/kube/resource.ts";
import { spawnOperator } from "./operator-process.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const SECONDS = 60_000;
/** The permissions of the minimal image. */
const DENO_PERMISSIONS = ["--allow-net", "--allow-read", "--allow-env", "--allow-sys"];
const RUNTIMES = {
  node: [process.execPath],
  deno: ["deno", "run", "--no-prompt", ...DENO_PERMISSIONS, "--quiet"],
};

/** The same without an authority: those of the machine count then. */
function withoutAuthority(kubeconfig: string): string {
  const config = JSON.parse(readFileSync(kubeconfig, "utf8"));
  for (const { cluster } of config.clusters) delete cluster["certificate-authority-data"];
  writeFileSync(`${kubeconfig}-bare`, JSON.stringify(config));
  return `${kubeconfig}-bare`;
}

t.test("the operator process becomes ready, serves metrics and exits cleanly on SIGTERM", async (t) => {
  const world = await World.start(t);
  const lease = { namespace: "mysql-operator", name: "mysql-operator" };
  // As the shipped Deployment has it: the agents get the image that an overlay gave to the operator.
  const metadata = { namespace: "mysql-operator", name: "operator-0" };
  const [deployment] = parseAllDocuments(readFileSync("deploy/operator/deployment.yaml", "utf8"));
  const { spec } = deployment?.toJS().spec.template as { spec: Pod["spec"] };
  spec.containers[0]!.image = "mirror.example/operator:7";
  await world.client.of(pods).create({ apiVersion: "v1", kind: "Pod", metadata, spec }, LIMIT);
  const pod = { OPERATOR_IMAGE: "", POD_NAME: "operator-0", POD_NAMESPACE: "mysql-operator" };
  const authority = join(world.server.dir, "ca.crt");
  const env = { ...pod, SSL_CERT_FILE: authority, DENO_CERT: authority };
  for (const [runtime, argv] of Object.entries(RUNTIMES)) {
    await t.test(`on ${runtime}`, async (t) => {
      const kubeconfig = withoutAuthority(world.operatorKubeconfig);
      const { child, log, ended, ports } = spawnOperator(t, { kubeconfig, runtime: argv, env });
      const { healthPort, metricsPort } = await ports();

      await waitFor("ready", SECONDS, async () => {
        const { status } = await fetch(`http://127.0.0.1:${healthPort}/readyz`);
        return status === 200 || `${status}`;
      });
      t.equal((await fetch(`http://127.0.0.1:${healthPort}/healthz`)).status, 200);
      t.equal((await fetch(`http://127.0.0.1:${healthPort}/nothing`)).status, 404);
      await waitFor("it leads", SECONDS, async () => log().includes('"msg":"leading"') || log());
      const namespace = await world.namespace(`process-${runtime}`);
      await world.create(namespace, {});
      await world.untilCondition(namespace, "Ready", "False Creating");
      const [set] = await world.list(statefulSets, namespace);
      const agent = set?.spec.template.spec.initContainers?.find(({ name }) => name === "agent");
      t.equal(agent?.image, "mirror.example/operator:7");
      const metrics = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text();
      t.match(metrics, /^mysql_operator_cluster_clusters\{podName="replica"\} \d/m);
      t.match(metrics, /^leader_election_master_status\{name="mysql-operator"\} 1$/m);
      t.match(metrics, /^controller_runtime_reconcile_total\{controller="cluster",/m);

      child.kill("SIGTERM");
      t.equal(await ended, 0, "it exits with 0");
      const { spec } = await world.client.of(leases).get(lease, LIMIT) ?? {};
      t.equal(spec?.holderIdentity ?? "", "", "the Lease was released");
    });
  }
});
