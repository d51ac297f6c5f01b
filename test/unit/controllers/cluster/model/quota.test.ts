// Whether a new Pod fits the quotas once the old Pod is gone.

import t from "tap";
import type { Pod, PodSpec } from "../../../../../src/api/kinds.ts";
import {
  findQuotaWithoutRoom,
  type Replacement,
  type ResourceQuota,
  usageOf,
} from "../../../../../src/controllers/cluster/model/quota.ts";

const asking = (name: string, cpu: string) => ({ name, resources: { requests: { cpu } } });
const specOf = (cpu: string): PodSpec => ({ containers: [asking("mysql", cpu)] });
const old: Pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "a" }, spec: specOf("100m") };

function cpuQuota(hard: string, spec: ResourceQuota["spec"] = {}): ResourceQuota {
  const status = { hard: { cpu: hard }, used: { cpu: "300m" } };
  return { apiVersion: "v1", kind: "ResourceQuota", metadata: { name: "cpu" }, spec, status };
}

function exceededCpu(hard: string): Replacement["exceeded"] {
  return { name: "cpu", requested: { cpu: "200m" }, used: { cpu: "300m" }, hard: { cpu: hard } };
}

t.test("the old Pod's room counts in every quota that has it in scope", async (t) => {
  const one = { pods: "1" };
  const exceeded = { name: "count", requested: one, used: one, hard: one };
  const high = { ...specOf("200m"), priorityClassName: "high" };
  const onlyHigh = {
    scopeSelector: {
      matchExpressions: [{ scopeName: "PriorityClass", operator: "In", values: ["high"] }],
    },
  };
  const rows: [string, Partial<Replacement>, string | undefined][] = [
    ["a full count of Pods", {}, undefined],
    ["an exact fit", { exceeded: exceededCpu("400m") }, undefined],
    ["one millicore too many", { exceeded: exceededCpu("399m") }, "cpu"],
    ["a second quota with room", { quotas: [cpuQuota("400m")] }, undefined],
    ["a second quota without room", { quotas: [cpuQuota("399m")] }, "cpu"],
    ["a quota for Jobs", { quotas: [cpuQuota("1m", { scopes: ["Terminating"] })] }, undefined],
    ["a quota for another class", { quotas: [cpuQuota("1m", onlyHigh)] }, undefined],
    ["a new class, unknown scopes", { exceeded: exceededCpu("400m"), next: high }, "cpu"],
    [
      "a new class with its own quota",
      { exceeded: exceededCpu("400m"), next: high, quotas: [cpuQuota("400m", onlyHigh)] },
      "cpu",
    ],
    [
      "a new class in the same quota",
      { exceeded: exceededCpu("400m"), next: high, quotas: [cpuQuota("400m")] },
      undefined,
    ],
  ];
  for (const [name, row, expected] of rows) {
    const full = findQuotaWithoutRoom({ old, next: specOf("200m"), exceeded, quotas: [], ...row });
    t.equal(full?.name, expected, name);
  }
});

t.test("sidecars add to a Pod's usage, and an init container sets a minimum", async (t) => {
  const agent = { ...asking("agent", "1"), restartPolicy: "Always" };
  const usage = (init: string) =>
    usageOf({ ...specOf("2"), initContainers: [asking("config", init), agent] }, "requests.cpu");
  t.equal(usage("1"), 3);
  t.equal(usage("5"), 5);
});
