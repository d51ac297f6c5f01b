// `kubectl mysql maintain` requests only what it has shown.

import t from "tap";
import type { Kubectl } from "../../../src/plugin/kubectl.ts";
import { startMaintenance } from "../../../src/plugin/maintain.ts";

function stage(waiting?: string[], applied = waiting ? "False" : "True") {
  const cluster = {
    metadata: { name: "main", namespace: "db", generation: 1 },
    spec: { maintenanceWindow: { start: "02:00", duration: "1h" } },
    status: {
      observedGeneration: 1,
      maintenance: { waiting },
      conditions: [{ type: "Applied", status: applied }],
    },
  };
  const writes: string[] = [];
  const run = (args: string[]) => writes.push(String(args.at(-1)));
  return {
    cluster,
    writes,
    kubectl: { get: () => structuredClone(cluster), run } as unknown as Kubectl,
  };
}

t.test("it sets the annotation if work waits", async (t) => {
  const [busy, idle] = [stage(["the upgrade of the agents"]), stage()];
  t.match(
    await startMaintenance(busy.kubectl, "main", undefined),
    /Requested the upgrade of the agents/,
  );
  t.match(await startMaintenance(idle.kubectl, "main", undefined), /Nothing waits/);
  t.strictSame([busy.writes, idle.writes], [["mysql.oracle.com/start-maintenance=now"], []]);
});

t.test("a change that the operator is still examining is requested too", async (t) => {
  const { kubectl, writes } = stage(undefined, "False");
  t.match(await startMaintenance(kubectl, "main", undefined), /Requested whatever the latest spec/);
  t.strictSame(writes, ["mysql.oracle.com/start-maintenance=now"]);
});

t.test("a no, or a spec that changes during the question, starts nothing", async (t) => {
  const { cluster, kubectl, writes } = stage(["the change to MySQL 9.7.5"]);
  await t.rejects(startMaintenance(kubectl, "main", async () => false), /was not started/);
  const edit = async () => ++cluster.metadata.generation > 0;
  await t.rejects(startMaintenance(kubectl, "main", edit), /has changed meanwhile/);
  t.strictSame(writes, []);
});
