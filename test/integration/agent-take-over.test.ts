// A secondary takes over from a primary whose agent is frozen. That agent runs in a process of its own,
// and the test copies the agents' probes to the Pods' status, as the kubelet does.

import { type ChildProcess, spawn } from "node:child_process";
import process from "node:process";
import { setTimeout as pause } from "node:timers/promises";
import t, { type Test } from "tap";
import { freezeProcess } from "../../fixtures/mysqld/server.ts";
import { POD_NAME_LABEL } from "../../src/agent/publish/roles.ts";
import { pods, services } from "../../src/api/kinds.ts";
import { formatTime } from "../../src/base/clock.ts";
import { leases } from "../../src/kube/resource.ts";
import { buildHeldLeaseSpec } from "../../src/runtime/lease.ts";
import { safety } from "../safety.ts";
import {
  actionsSince,
  FORM_MS,
  HEAL_MS,
  rowsOf,
  startInstances,
  untilApplied,
  untilHealthy,
  untilIdle,
} from "./agent-cluster.ts";
import type { Instance } from "./agent-instance.ts";
import { LIMIT, waitFor, World } from "./operator-world.ts";

const AGENT_PROCESS = new URL("../../scripts/bench/agent-process.ts", import.meta.url).pathname;
const namespace = "take-over";
const FIRST_PORT = 16611;
const HEALTH_PORT = 16619;

t.setTimeout(900_000);

t.test("a frozen agent on the primary", async (t) => {
  const world = await World.start(t);
  const operator = world.operator(t);
  const instances = await startInstances(t, world, { namespace, members: 3, port: FIRST_PORT });
  const [old, hung] = instances as [Instance, Instance];
  await untilHealthy(world, namespace, 2 * FORM_MS);
  await untilIdle(world, namespace);
  await old.session([
    "CREATE DATABASE app",
    "CREATE TABLE app.t (id INT PRIMARY KEY)",
    "INSERT INTO app.t VALUES (0)",
  ]);
  const { pid = 0 } = await moveAgentToProcess(t, hung);
  const urlOf = async (one: Instance) =>
    one === hung ? `http://127.0.0.1:${HEALTH_PORT}/ready` : await one.url("/ready");
  const ready = startProbes(t, world, instances, urlOf);

  const untilWhole = async (): Promise<string> => {
    await waitFor("every Pod is ready", HEAL_MS, async () => ready.size === 3 || `${[...ready]}`);
    await untilIdle(world, namespace);
    return await untilHealthy(world, namespace, HEAL_MS);
  };
  /** Resolves to the member that took a row, when the Service leads to one other than `hung`. */
  const untilWritten = async (id: number): Promise<Instance> => {
    let primary: Instance | undefined;
    await waitFor("a write through the Service", HEAL_MS, async () => {
      const ref = { namespace, name: "main-primary" };
      const pod = (await world.client.of(services).get(ref, LIMIT))?.spec.selector
        ?.[POD_NAME_LABEL];
      primary = instances.find((one) => one.pod === pod && one !== hung && ready.has(one.pod));
      if (primary === undefined) return `the Service selects ${pod}`;
      return await primary.sql(`REPLACE INTO app.t VALUES (${id})`).then(() => true, String);
    });
    return primary as Instance;
  };
  await untilWhole();

  await t.test("that was just elected, holds the Lease, and has no operator", async (t) => {
    await operator.stop();
    await freezeProcess(pid);
    await hung.sql("SET GLOBAL group_replication_member_weight = 100");
    const lease = (await world.list(leases, namespace))[0]!;
    const renewal = { identity: hung.pod, time: "2026-01-01T00:00:00.000000Z", durationMs: 15_000 };
    const spec = buildHeldLeaseSpec(lease.spec ?? {}, renewal);
    await world.client.of(leases).replace({ ...lease, spec }, {}, LIMIT);
    const crashedAt = Date.now();
    await old.killServer();
    await waitFor(`${hung.pod} is elected`, HEAL_MS, async () => {
      const [row] = await hung.sql("SELECT @@super_read_only readOnly");
      return row?.readOnly === 0 || "read-only";
    });
    t.comment(`elected after ${Date.now() - crashedAt} ms`);
    const primary = await untilWritten(1);
    const pauseMs = Date.now() - crashedAt;
    t.ok(pauseMs < 30_000, `writes resume after ${pauseMs} ms`);

    process.kill(pid, "SIGCONT");
    t.equal(await untilWhole(), primary.pod, "the woken agent does not move the Service back");
  });

  await t.test("that had the Service before", async (t) => {
    world.operator(t);
    const [row] = await hung.sql("SELECT @@server_uuid id");
    await hung.sql(`SELECT group_replication_set_as_primary('${row?.id}')`);
    await waitFor(`${hung.pod} has the Service`, HEAL_MS, async () => {
      const primary = await untilWhole();
      return primary === hung.pod || primary;
    });
    const marks = instances.map(({ lines }) => lines.length);
    await freezeProcess(pid);
    const frozenAt = Date.now();
    const primary = await untilWritten(2);
    t.comment(`taken over after ${Date.now() - frozenAt} ms`);
    await waitFor("the status names the agent", HEAL_MS, async () => {
      const { warnings = [] } = (await world.cluster(namespace)).status ?? {};
      const { message = "" } = warnings.find(({ reason }) => reason === "NoReport") ?? {};
      return message.includes(`The agent of ${hung.pod} hangs:`) || message;
    });
    t.notMatch(JSON.stringify((await world.cluster(namespace)).status), /API server/);

    process.kill(pid, "SIGCONT");
    t.equal(await untilWhole(), primary.pod);
    const actions = instances.flatMap((one, n) => actionsSince(one, marks[n] ?? 0));
    t.strictSame(actions, ["set-primary"], "one switchover");
    await untilApplied(primary, instances);
    for (const one of instances) {
      t.strictSame(await rowsOf(one), new Set([0, 1, 2]), safety(`${one.pod} has every row`));
    }
  });
});

async function moveAgentToProcess(t: Test, instance: Instance): Promise<ChildProcess> {
  await instance.stopAgent();
  const launch = await instance.describeAgent();
  const config = { ...launch.config, healthPort: HEALTH_PORT };
  const argv = [...process.execArgv, AGENT_PROCESS, JSON.stringify({ ...launch, config })];
  const child = spawn("setpriv", ["--pdeathsig", "KILL", "--", process.execPath, ...argv], {
    stdio: ["ignore", "ignore", process.env.AGENT_LOG ? "inherit" : "ignore"],
  });
  t.teardown(() => void child.kill("SIGKILL"));
  return child;
}

/** Returns the set of ready Pods, which stays current. The timing is the readiness probe's. */
function startProbes(
  t: Test,
  world: World,
  instances: readonly Instance[],
  urlOf: (instance: Instance) => Promise<string>,
): ReadonlySet<string> {
  const readyPods = new Set<string>();
  const startedAt = formatTime(Date.now());
  let isRunning = true;
  const setReady = async (name: string, ready: boolean): Promise<void> => {
    const state = { running: { startedAt } };
    const container = { image: "x", imageID: "x", restartCount: 0, started: true, ready, state };
    const lastTransitionTime = formatTime(Date.now());
    const status = {
      phase: "Running",
      conditions: [{ type: "Ready", status: ready ? "True" : "False", lastTransitionTime }],
      initContainerStatuses: [{ ...container, name: "agent" }],
      containerStatuses: [{ ...container, name: "mysql" }],
    };
    const options = { body: { status }, subresource: "status" };
    await world.client.of(pods).patch({ namespace, name }, options, LIMIT);
    readyPods[ready ? "add" : "delete"](name);
  };
  const loops = instances.map(async (instance) => {
    for (let failures = 0; isRunning;) {
      const period = pause(2_000);
      const isOk = await fetch(await urlOf(instance), { signal: AbortSignal.timeout(3_000) })
        .then(async (response) => await response.text() !== "" && response.ok, () => false);
      failures = isOk ? 0 : failures + 1;
      const isChanged = readyPods.has(instance.pod) ? failures >= 2 : isOk;
      if (isChanged) await setReady(instance.pod, isOk);
      await period;
    }
  });
  t.teardown(async () => {
    isRunning = false;
    await Promise.all(loops);
  });
  return readyPods;
}
