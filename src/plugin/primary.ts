// `kubectl mysql primary`: requests a switchover, and optionally waits for it.

import type { Cluster } from "../api/cluster/cluster.ts";
import { hasPrimary } from "../api/agent/writes.ts";
import { explainCondition } from "../api/cluster/explain.ts";
import { CLUSTER_LABEL, ROLE_LABEL, SET_PRIMARY_ANNOTATION } from "../api/labels.ts";
import type { KubeObject } from "../kube/object.ts";
import type { FlagValues, PluginCommandResult } from "./cli/command.ts";
import { annotate, getCluster } from "./cluster-commands.ts";
import type { Kubectl } from "./kubectl.ts";
import { prepareWait, type Progress, WAIT_FLAGS, WAIT_IO } from "./wait.ts";

export async function setPrimary(
  kubectl: Kubectl,
  [podName = ""]: readonly string[],
  { timeout, wait = timeout !== undefined }: FlagValues<typeof WAIT_FLAGS>,
  io = WAIT_IO,
): Promise<PluginCommandResult> {
  const waitFor = prepareWait(io, timeout);
  const pod = kubectl.get<KubeObject>("pod", podName);
  const name = pod.metadata.labels?.[CLUSTER_LABEL];
  if (name === undefined || podName.replace(/-\d+$/, "") !== name) {
    return { text: `Pod ${podName} is not a member of a Cluster\n`, code: 1 };
  }
  const cluster = getCluster(kubectl, name);
  // A request for the current primary replaces a pending request for another member.
  if (isPrimary(cluster, pod) && requestOf(cluster) === undefined) {
    return { text: `${podName} is already ${cluster.spec?.multiPrimary ? "a" : "the"} primary\n` };
  }
  const refusal = wait ? findRefusal(cluster) : undefined;
  if (refusal !== undefined) return { text: `no switchover was requested: ${refusal}\n`, code: 1 };
  annotate(kubectl, name, `${SET_PRIMARY_ANNOTATION}=${podName}`);
  if (!wait) return { text: `switchover requested; follow it with kubectl mysql status ${name}\n` };
  const result = await waitFor({
    subject: `the switchover to ${podName}`,
    remedy: "A pending request can still take effect. To withdraw it: kubectl annotate " +
      `-n ${cluster.metadata.namespace} mysqlcluster ${name} ${SET_PRIMARY_ANNOTATION}-`,
    read() {
      const current = getCluster(kubectl, name);
      const text = kubectl.run(["get", "pod", podName, "--ignore-not-found", "--output=json"]);
      return deriveSwitchover(current, text ? JSON.parse(text) : { metadata: { name: podName } });
    },
  });
  return { text: `${result}\n` };
}

export function deriveSwitchover(cluster: Cluster, pod: KubeObject): Progress {
  const { name } = pod.metadata;
  const { conditions = [], instances = [], warnings = [] } = cluster.status ?? {};
  const requested = requestOf(cluster);
  const refusal = findRefusal(cluster);
  if (refusal !== undefined) return { state: "failed", message: refusal };
  if (requested !== undefined && requested !== name) {
    return { state: "failed", message: `another client has requested ${requested}` };
  }
  const available = conditions.find(({ type }) => type === "Available");
  if (requested === undefined && isPrimary(cluster, pod) && hasPrimary(conditions)) {
    return { state: "done", message: `${name} is the primary` };
  }
  const blocked = warnings.find(({ reason }) => reason === "SwitchoverBlocked");
  const state = instances.find((one) => one.name === name)?.state ?? "not a member";
  let cause = "Waiting for the agents to switch over";
  if (blocked) cause = `SwitchoverBlocked: ${blocked.message}`;
  else if (state !== "Online") cause = `Waiting until ${name} is ONLINE; it is ${state}`;
  else if (available && !hasPrimary(conditions)) {
    cause = `${available.reason}: ${explainCondition(cluster.status, "Available")}`;
  } // The operator may remove the request before it updates the status, so this is no failure.
  else if (requested === undefined) {
    cause = `The request is gone, but ${name} is not the primary yet`;
  }
  return { state: "waiting", message: cause };
}

const requestOf = ({ metadata }: Cluster): string | undefined =>
  metadata.annotations?.[SET_PRIMARY_ANNOTATION];

/** The status may be outdated, so the label that routes clients to the Pod must confirm it. */
const isPrimary = ({ status }: Cluster, { metadata: { labels, name } }: KubeObject): boolean =>
  labels?.[ROLE_LABEL] === "primary" && (status?.primary ?? "").split(",").includes(name);

function findRefusal({ spec }: Cluster): string | undefined {
  if (spec?.paused) return "spec.paused is set. Remove it first";
  return spec?.stopped ? "the Cluster is stopped. Start it first" : undefined;
}
