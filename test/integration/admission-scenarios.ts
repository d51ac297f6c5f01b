// The life of a Cluster under a mutating admission policy: a version change, operator upgrades, a
// resize, and a quiet period whose writes are counted in the API server's audit log.

import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import type { Test } from "tap";
import { clusters } from "../../src/api/group.ts";
import { type Pod, pods, statefulSets } from "../../src/api/kinds.ts";
import { quantityValue } from "../../src/api/quantity.ts";
import { changeContainers, CHANGES, mutate } from "./admission.ts";
import { containerIn, Members } from "./admission-members.ts";
import { LIMIT, type RunningOperator, waitFor, World } from "./operator-world.ts";

export type Scenario = {
  readonly change: keyof typeof CHANGES;
  /** `templates` changes StatefulSets and Pods, `pods` only Pods, `new-pods` only their creation. */
  readonly of: "templates" | "pods" | "new-pods";
};

type Stage = {
  readonly world: World;
  readonly writesIn: (namespace: string) => string[];
  /** The quiet period lasts this long, and for three reconciles at least. */
  readonly quietMs: number;
};

const SPEC = {
  version: "9.7.3",
  resources: { server: { limits: { cpu: "2", memory: "4Gi" }, requests: { cpu: "1" } } },
  volumeClaimTemplate: {
    metadata: { name: "data" },
    spec: { resources: { requests: { storage: "1Gi" } } },
  },
};

export async function runScenarios(
  t: Test,
  scenarios: readonly Scenario[],
  quietMs: number,
): Promise<void> {
  const audit = join(tmpdir(), `audit-${process.pid}`);
  const [policy, trail] = [`${audit}-policy.json`, `${audit}.log`];
  const rules = [{
    level: "Metadata",
    users: ["system:serviceaccount:mysql-operator:mysql-operator"],
    verbs: ["create", "update", "patch", "delete"],
    omitStages: ["ResponseStarted", "ResponseComplete"],
  }];
  writeFileSync(policy, JSON.stringify({ apiVersion: "audit.k8s.io/v1", kind: "Policy", rules }));
  t.teardown(() => [policy, trail].forEach((file) => rmSync(file, { force: true })));
  const flags = [`--audit-policy-file=${policy}`, `--audit-log-path=${trail}`];
  const world = await World.start(t, { flags });
  const writesIn = (namespace: string): string[] =>
    readFileSync(trail, "utf8").split("\n").slice(0, -1)
      .map((line) => (JSON.parse(line) as { requestURI: string }).requestURI)
      .filter((uri) => uri.includes(`/namespaces/${namespace}/`));
  t.jobs = scenarios.length;
  await Promise.all(scenarios.map((scenario) =>
    t.test(
      `${scenario.change} in ${scenario.of}`,
      (t) => live(t, { world, writesIn, quietMs }, scenario),
    )
  ));
}

async function live(t: Test, stage: Stage, scenario: Scenario): Promise<void> {
  const { world } = stage;
  const namespace = await world.namespace(`${scenario.change}-${scenario.of}`);
  const main = { namespace, name: "main" };
  await install(world, namespace, scenario);
  const start = (version: number) =>
    world.operator(t, [`--namespace=${namespace}`, `--mysql-agent-image=reg/operator:v${version}`]);
  const has = (name: string, text: string) => (pod: Pod) =>
    containerIn(pod, name)?.image?.includes(text) === true;
  let operator = start(1);
  await world.create(namespace, SPEC);
  await world.untilCondition(namespace, "Ready", "False Creating");
  await world.pretendBootstrapped(namespace);
  const members = new Members(world, namespace);
  await members.until("the members run", () => true);

  await world.client.of(clusters).patch(main, { body: { spec: { version: "9.7.4" } } }, LIMIT);
  await members.until("the new version runs", has("mysql", ":9.7.4"));
  const rolled = ["main-2 mysqld", "main-1 mysqld", "main-0 mysqld"];
  t.strictSame(members.restarts.splice(0), rolled, "a version change rolls once");

  for (const version of [2, 3]) {
    await operator.stop();
    if (version === 2) await makeOfEarlierOperator(world, namespace);
    operator = start(version);
    const upgraded = await members.until("the new agents run", has("agent", `:v${version}`));
    t.strictSame(
      members.restarts.splice(0).toSorted(),
      ["main-0 agent", "main-1 agent", "main-2 agent"],
      `operator ${version} replaces each agent once, and restarts no mysqld`,
    );
    if (scenario.change === "registry") {
      t.ok(upgraded.every(has("agent", "mirror.example/")), "the agents come from the mirror");
    }
  }

  const resources = { server: { limits: { memory: "2Gi" } } };
  await world.client.of(clusters).patch(main, { body: { spec: { resources } } }, LIMIT);
  await members.until(
    "the Pods occupy less memory",
    (pod) =>
      ["mysql", "initialize"].every((name) =>
        quantityValue(containerIn(pod, name)?.resources?.requests?.["memory"] ?? 0) === 2 ** 31
      ),
  );
  await reconcile(world, namespace, operator, 3);
  const before = stage.writesIn(namespace).length;
  t.ok(before > 0, "the audit log has the operator's writes");
  const end = Date.now() + stage.quietMs;
  do await reconcile(world, namespace, operator, 3); while (Date.now() < end);
  t.strictSame(stage.writesIn(namespace).slice(before), [], "a quiet period has no write");
  await members.until("nothing has changed", () => true);
  t.strictSame(members.restarts, [], "neither the resize nor anything else has restarted a member");
}

async function install(world: World, namespace: string, { change, of }: Scenario): Promise<void> {
  const both = ["CREATE", "UPDATE"] as const;
  if (of === "templates") {
    const expression = changeContainers(CHANGES[change], "spec.template.spec");
    await mutate(world, { namespace, resources: ["statefulsets"], operations: both, expression });
  }
  await mutate(world, {
    namespace,
    resources: ["pods", "pods/resize"],
    operations: of === "new-pods" ? ["CREATE"] : both,
    expression: changeContainers(CHANGES[change], "spec"),
  });
  const container = (
    name: string,
  ) => [{ name, image: "a", resources: { requests: { cpu: "1m" } } }];
  const spec = { containers: container("a"), initContainers: container("b") };
  const labels = { a: "b" };
  const metadata = { namespace, name: "probe" };
  const options = { fieldManager: "test", dryRun: true };
  const isChanged = ([first]: Pod["spec"]["containers"]) =>
    first?.image !== "a" || first.resources?.requests?.["cpu"] !== "1m";
  await waitFor("the policies are in force", 60_000, async () => {
    const pod = { apiVersion: "v1", kind: "Pod", metadata, spec };
    const made = await world.client.of(pods).apply(pod, options, LIMIT);
    if (!isChanged(made.spec.containers)) return "not for Pods";
    if (of !== "templates") return true;
    const template = { metadata: { labels }, spec };
    const set = await world.client.of(statefulSets).apply(
      {
        apiVersion: "apps/v1",
        kind: "StatefulSet",
        metadata,
        spec: { serviceName: "a", selector: { matchLabels: labels }, template },
      },
      options,
      LIMIT,
    );
    return isChanged(set.spec.template.spec.containers) || "not for templates";
  });
}

/** Removes the annotations that the released operators did not write. */
async function makeOfEarlierOperator(world: World, namespace: string): Promise<void> {
  const annotations = {
    "mysql.oracle.com/agent-image": null,
    "mysql.oracle.com/server-image": null,
  };
  const body = { spec: { template: { metadata: { annotations } } } };
  await world.client.of(statefulSets).patch({ namespace, name: "main" }, { body }, LIMIT);
  for (const { metadata } of await world.list(pods, namespace)) {
    await world.client.of(pods).patch(metadata, { body: { metadata: { annotations } } }, LIMIT);
  }
}

/** Forces reconciles by changing the StatefulSet's status, which also changes its resourceVersion. */
async function reconcile(
  world: World,
  namespace: string,
  { lines }: RunningOperator,
  times: number,
): Promise<void> {
  const count = () => lines.filter(({ msg }) => msg === "reconcile started").length;
  for (let time = 0; time < times; time++) {
    const before = count();
    const conditions = [{ type: "Touched", status: "True", message: `${before}` }];
    const options = { body: { status: { conditions } }, subresource: "status" };
    await world.client.of(statefulSets).patch({ namespace, name: "main" }, options, LIMIT);
    await waitFor("a reconcile", 60_000, async () => count() > before || `${before} so far`);
  }
}
