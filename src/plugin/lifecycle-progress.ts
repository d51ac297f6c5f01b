// Pure: decides whether a restart, stop or start can begin, and whether it has finished.

import { parseInstanceReport } from "../api/agent/instance-report.ts";
import type { Cluster } from "../api/cluster/cluster.ts";
import { hasPrimary } from "../api/agent/writes.ts";
import { explainCondition } from "../api/cluster/explain.ts";
import type { Pod } from "../api/kinds.ts";
import { AGENT_REPORT_ANNOTATION } from "../api/labels.ts";
import type { Progress } from "./wait.ts";

export type LifecycleAction = "restart" | "stop" | "start";
export type Observation = { readonly cluster: Cluster; readonly pods: readonly Pod[] };

const conditionOf = ({ status }: Cluster, type: string) =>
  status?.conditions?.find((one) => one.type === type);

/** Why the operator would not carry out the action. */
export function findRefusal(action: LifecycleAction, cluster: Cluster): string | undefined {
  const { metadata: { name }, spec = {}, status } = cluster;
  if (spec.paused) return "spec.paused is set. Remove it first";
  if (action === "start") return undefined;
  if (action === "restart" && spec.stopped) return `it is stopped. Run kubectl mysql start ${name}`;
  const keepsCopies = action === "restart" && (status?.members ?? 0) >= 3;
  const ephemeral = status?.warnings?.find(({ reason }) => reason === "EphemeralStorage");
  if (ephemeral && !keepsCopies) return ephemeral.message;
  return action === "restart" ? findStall(cluster) : undefined;
}

/** A Cluster that is Stalled but Ready, by an overridden setting, still restarts and stops. */
function findStall(cluster: Cluster): string | undefined {
  const stalled = conditionOf(cluster, "Stalled");
  return stalled?.status === "True" && conditionOf(cluster, "Ready")?.status === "False"
    ? `${stalled.reason}: ${explainCondition(cluster.status, "Stalled")}`
    : undefined;
}

/** The status may be outdated, so the Pods must confirm it. `before` are the Pods at the request. */
export function deriveProgress(
  action: LifecycleAction,
  { cluster, pods }: Observation,
  before: readonly Pod[],
): Progress {
  const { metadata, spec, status } = cluster;
  if (spec?.paused || Boolean(spec?.stopped) !== (action === "stop")) {
    const field = spec?.paused ? "paused" : "stopped";
    return { state: "failed", message: `another client has changed spec.${field}` };
  }
  if (status === undefined || status.observedGeneration !== metadata.generation) {
    return { state: "waiting", message: "Waiting for the operator to see the request" };
  }
  const { message = "", reason } = conditionOf(cluster, "Progressing") ?? {};
  const stall = findStall(cluster);
  if (action === "stop") {
    if (pods.length === 0 && status.stopped !== undefined) {
      return { state: "done", message: "no member is running, and the volumes are kept" };
    }
    return stall === undefined || reason === "Stopped"
      ? { state: "waiting", message }
      : { state: "failed", message: stall };
  }
  const outdated = new Set(action === "restart" ? before.map(({ metadata }) => metadata.uid) : []);
  const online =
    pods.filter(({ metadata: { annotations, deletionTimestamp, uid } }) =>
      !outdated.has(uid) && deletionTimestamp === undefined &&
      parseInstanceReport(annotations?.[AGENT_REPORT_ANNOTATION])?.state === "Online"
    ).length;
  const count = `${online} of ${status.members} members are ${
    action === "restart" ? "restarted and " : ""
  }ONLINE`;
  if (stall !== undefined) return { state: "failed", message: stall };
  const isServing = hasPrimary(status.conditions);
  if (isServing && [pods.length, status.members, status.onlineMembers].every((n) => n === online)) {
    return { state: "done", message: count };
  }
  if (reason === "Stable") return { state: "waiting", message: count };
  const lead = online === status.members ? "The status still says: " : "";
  return {
    state: "waiting",
    message: `${count}. ${lead}${explainCondition(status, "Progressing")}`,
  };
}
