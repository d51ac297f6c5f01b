// Jobs and their Pods as Kubernetes shows them, for tables of situations.

import type { Job, Pod } from "../../../src/api/kinds.ts";

export type End = "running" | "complete" | "failed";

export function aJob(name: string, end: End = "running", message = ""): Job {
  const type = end === "complete" ? "Complete" : "Failed";
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name, namespace: "db", creationTimestamp: "2026-01-02T03:04:06Z" },
    spec: { template: {} },
    status: { conditions: end === "running" ? [] : [{ type, status: "True", message }] },
  };
}

/**
 * The Pod of a Job's attempt number `age`. With `end`, its container has exited with that code and
 * message.
 */
export function aTry(
  container: string,
  age: number,
  end?: readonly [code: number, message: string],
): Pod {
  const [exitCode, message] = end ?? [];
  const state = exitCode === undefined ? { running: {} } : { terminated: { exitCode, message } };
  const status = { name: container, image: "", imageID: "", ready: false, restartCount: 0 };
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: `try-${age}`, creationTimestamp: `2026-01-02T03:05:0${age}Z` },
    spec: { containers: [] },
    status: {
      phase: exitCode === undefined ? "Running" : exitCode === 0 ? "Succeeded" : "Failed",
      containerStatuses: [{ ...status, state } as never],
    },
  };
}

/** A Pod that cannot be scheduled. */
export function unscheduled(message: string): Pod {
  const pod = aTry("any", 9);
  const conditions = [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message }];
  return { ...pod, status: { phase: "Pending", conditions } };
}
