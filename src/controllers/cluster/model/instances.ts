// Derives each instance's state from its agent's report, its Pod, and its peers' reports.
//
// A report can be out of date, because the agent or its node may have died since. Users and tools
// rely on `onlineMembers`, so a dead primary must not be counted. An instance is Online only if:
// 1. Its own report says so.
// 2. Its Pod is Ready, or only a sidecar is unready and the agent is alive.
// 3. Its agent still updates the report (stale-reports.ts).
// 4. No Online peer reports it as unreachable or expelled. Peers with an older view are ignored.

import { AGENT_IMAGE_ANNOTATION, REPLACED_AGENT_ID_ANNOTATION } from "../../../api/labels.ts";
import { formatBinaryQuantity } from "../../../api/quantity.ts";
import type { InstanceStatus } from "../../../api/cluster/cluster.ts";
import type { InstanceReport, InstanceState } from "../../../api/agent/instance-report.ts";
import { listUnprovenMembers } from "../../../api/agent/recovery-plan.ts";
import { ordinalOf, podName } from "../../../api/names.ts";
import { isReadyIgnoringSidecars, unreadySidecars } from "../../../api/cluster/sidecars.ts";
import { withUpdateNumber } from "../../../api/cluster/version.ts";
import { formatTime } from "../../../base/clock.ts";
import { isOlderView } from "../../../mysql/replication/view-id.ts";
import type { Pod } from "../../../api/kinds.ts";
import {
  areAllContainersReady,
  containerStatusOf,
  describePodProblem,
  hasCrashedInService,
  isNodeSilent,
  podReadyCondition,
} from "../../pod-problem.ts";
import { isCopying } from "./catch-up.ts";
import { afterWaitReason, describeReport } from "./describe-report.ts";
import type { ClusterSnapshot } from "./snapshot.ts";
import { isReportFromBeforeGap, isReportOverdue } from "./stale-reports.ts";
import {
  classifyMemberWithoutNode,
  findEvidenceThatMysqldExited,
  lastNodeOf,
  listMembersToProve,
} from "./stop-proof.ts";
import { findPodStartWarning } from "./pod-warnings.ts";

/** One MySQL instance: its derived state, Pod and agent report. Input for the conditions. */
export type Instance = {
  readonly name: string;
  readonly ordinal: number;
  readonly state: InstanceState;
  readonly message?: string;
  readonly pod?: Pod;
  /** See `lastNodeOf`. */
  readonly node?: string | undefined;
  readonly report?: InstanceReport;
  /** The reason that Kubernetes gives for the Pod not starting. */
  readonly problem?: string;
  /**
   * Evidence that this member's mysqld has exited, as a message for the user. It is set only after
   * an outage, for a member that the agents' recovery plan lists as unreachable ("Absent").
   */
  readonly stopped?: string;
};

/**
 * Returns a member's position in the restart order, lowest first:
 * 1. Members with an unready sidecar. Their Pods are unready, so the PodDisruptionBudget blocks the
 * eviction of any other Pod until they are replaced.
 * 2. Secondaries, by descending ordinal.
 * 3. The primary.
 */
export function restartSortKey({ ordinal, pod, report }: Instance): number {
  const order = (report?.role === "primary" ? 20 : 0) - ordinal;
  return pod !== undefined && unreadySidecars(pod).length > 0 ? order - 50 : order;
}

type ReportedState = { readonly state: InstanceState; readonly message?: string };

/**
 * Returns an Instance for each desired member (ordinals 0 to `members` - 1) and for each existing
 * Pod with a higher ordinal, sorted by ordinal.
 */
export function deriveInstances(
  clusterName: string,
  members: number,
  { cluster, now, pods, reports, nodes, warnings }: Pick<
    ClusterSnapshot,
    "cluster" | "now" | "pods" | "reports" | "nodes" | "warnings"
  >,
): Instance[] {
  const byOrdinal = new Map(pods.flatMap((pod) => {
    const ordinal = ordinalOf(pod.metadata.name);
    const isOurs = ordinal !== undefined && podName(clusterName, ordinal) === pod.metadata.name;
    return isOurs ? [[ordinal, pod] as const] : [];
  }));
  const wanted = Array.from({ length: members }, (_, ordinal) => ordinal);
  const ordinals = [...new Set([...wanted, ...byOrdinal.keys()])];
  const unverified = ordinals.map((ordinal) => {
    const name = podName(clusterName, ordinal);
    const pod = byOrdinal.get(ordinal);
    const warning = findPodStartWarning({ name, pod }, clusterName, warnings);
    const node = lastNodeOf(name, { cluster, pods });
    const before = cluster.status?.instances?.find((one) => one.name === name);
    const observed = { before, now, pod, warning, report: reports.get(name) };
    return deriveFromPod({ name, ordinal, node }, observed);
  });
  const checked = withoutFalseOutage(unverified.map((one) => checkAgainstPeers(one, unverified)));
  // Evidence must not outlast its outage.
  const isOutage = !checked.some(({ state }) => state === "Online");
  const absent = listMembersToProve(
    checked.flatMap(({ report }) => report ?? []),
    isOutage ? cluster.status : undefined,
  );
  return checked
    .map((instance) =>
      absent.has(instance.name) ? withStopEvidence(instance, { cluster, nodes, reports }) : instance
    )
    .sort((a, b) => a.ordinal - b.ordinal);
}

function withStopEvidence(
  instance: Instance,
  { cluster, nodes, reports }: Pick<ClusterSnapshot, "cluster" | "nodes" | "reports">,
): Instance {
  const { message, name, node, pod } = instance;
  if (node === undefined) return instance;
  if (nodes.has(node)) {
    const stopped = findEvidenceThatMysqldExited(pod, nodes.get(node));
    return stopped === undefined ? instance : { ...instance, stopped };
  }
  const verdict = classifyMemberWithoutNode({ ...instance, node }, cluster);
  if ("stopped" in verdict) return { ...instance, ...verdict };
  // The agents need no evidence for a member that answers with a new volume.
  const isNeeded = [...reports.values()].some(({ plan }) =>
    plan !== undefined && listUnprovenMembers(plan).includes(name)
  );
  if (!isNeeded) return instance;
  return { ...instance, message: [message ?? [], verdict.remedy].flat().join("; ") };
}

/** Builds an entry of status.instances. `since` changes only when the state changes. */
export function buildInstanceStatus(
  { name, ordinal, node, state, message, report, stopped }: Instance,
  previous: readonly InstanceStatus[] | undefined,
  now: number,
): InstanceStatus {
  const before = previous?.find((instance) => instance.name === name);
  const since = before?.state === state && before.since || formatTime(now);
  const role = state === "Online" ? report?.role : undefined;
  // The agent reports this reason between its copy actions. Keeping it yields one Event for all.
  const waiting = report?.waiting?.reason ?? (isCopying(report) ? "Recovering" : undefined);
  return {
    name,
    ordinal,
    state,
    ...(role !== undefined && { role }),
    ...(node !== undefined && { node }),
    ...(report?.serverVersion !== undefined &&
      { version: withUpdateNumber(report.serverVersion, report.serverUpdate) }),
    since,
    ...(message !== undefined && { message }),
    ...(state !== "Unknown" && waiting !== undefined && { waiting }),
    ...(stopped !== undefined && { stopped }),
    ...(report !== undefined && report.mysqldRestarts > 0 && { restarts: report.mysqldRestarts }),
    ...(report?.sizing !== undefined && { sizes: formatSizes(report.sizing.values) }),
  };
}

function formatSizes(values: Readonly<Record<string, number>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(values).map(([name, value]) => [
      name,
      name === "max_connections" ? String(value) : formatBinaryQuantity(value),
    ]),
  );
}

type InstanceObservation = {
  /** The instance's entry in the stored status. */
  readonly before: InstanceStatus | undefined;
  readonly now: number;
  readonly pod: Pod | undefined;
  readonly report: InstanceReport | undefined;
  readonly warning: string | undefined;
};

function deriveFromPod(
  identity: Pick<Instance, "name" | "ordinal" | "node">,
  { before, now, pod, report, warning }: InstanceObservation,
): Instance {
  if (pod === undefined) {
    const message = ["its Pod does not exist", warning].filter((part) => part !== undefined);
    return { ...identity, state: "Down", message: message.join(": "), problem: warning };
  }
  const known = [describePodProblem(pod), warning].filter((part) => part !== undefined);
  const problem = known.length === 0 ? undefined : known.join("; ");
  const { state, message } = report === undefined
    ? { state: "Starting" as const, message: problem ?? "its agent has not reported yet" }
    : stateFromReport(pod, report, { before, now, problem });
  return {
    ...identity,
    state,
    pod,
    message,
    report,
    ...(problem !== undefined && !hasCrashedInService(pod) && { problem }),
  };
}

/** While the kubelet pulls an upgraded agent's image, the Pod's status may show no pull error. */
function describeStoppedAgent(pod: Pod): string {
  const { annotations = {} } = pod.metadata;
  const stoppedId = containerStatusOf(pod, "agent")?.containerID;
  if (stoppedId === undefined || stoppedId !== annotations[REPLACED_AGENT_ID_ANNOTATION]) {
    return "its agent is not running";
  }
  return `its agent is not running until the image ${
    annotations[AGENT_IMAGE_ANNOTATION]
  } starts. ` +
    "If the Pod's Events show that the image cannot be pulled, push it or correct the agents' image";
}

function stateFromReport(
  pod: Pod,
  report: InstanceReport,
  { before, now, problem }: Pick<InstanceObservation, "before" | "now"> & {
    readonly problem: string | undefined;
  },
): ReportedState {
  if (!containerStatusOf(pod, "agent")?.state?.running) {
    return { state: "Unknown", message: problem ?? describeStoppedAgent(pod) };
  }
  if (isReportFromBeforeGap(pod, report, before) || isReportOverdue(pod, report, now)) {
    const message = "its agent has not reported since the Pod's readiness changed";
    return { state: "Unknown", message: [message, problem ?? []].flat().join("; ") };
  }
  const isTerminating = pod.metadata.deletionTimestamp !== undefined;
  // The agent sees only a mysqld that runs and does not answer.
  if (isTerminating && report.state === "Starting") {
    return { state: "Down", message: "its Pod is stopping, and waits for mysqld to shut down" };
  }
  // A server that leaves the group briefly looks expelled to its agent.
  if (isTerminating && report.state === "Unreachable") {
    return { state: "Unreachable", message: "its Pod is stopping" };
  }
  if (report.state !== "Online") {
    // Add the error from the Pod's status to the agent's message, because the kubelet may know why
    // mysqld is down.
    // Damage explains a crash better than its assertion or exit code does.
    const damage = report.findings?.find(({ reason }) => reason === "PagesDamaged")?.message;
    const known = [describeReport(report), damage ?? problem].filter((part) => part !== undefined);
    return { state: report.state, message: known.length === 0 ? undefined : known.join("; ") };
  }
  if (!isReadyIgnoringSidecars(pod, now)) return stateOfUnreadyOnlineInstance(pod, report, problem);
  if (!report.quorum) {
    const message = afterWaitReason(report, "the member is cut off from the majority of the group");
    return { state: "Unreachable", message };
  }
  const message = describeReport(report) ?? (isTerminating ? "its Pod is stopping" : undefined);
  return { state: "Online", message };
}

/**
 * Returns the state of an instance whose agent reports Online while its Pod is not Ready.
 *
 * If the report was written after the Pod became unready, the agent is alive and the Pod may soon
 * be Ready, so the state is Recovering. Otherwise the agent or its node may have died, so the state
 * is Unknown. The state is also Unknown if the Pod is unready although all its containers are
 * ready.
 */
function stateOfUnreadyOnlineInstance(
  pod: Pod,
  report: InstanceReport,
  problem = "its Pod is not Ready yet",
): ReportedState {
  const unreadyAt = podReadyCondition(pod)?.lastTransitionTime ?? "";
  // Both times are RFC 3339 in UTC. Compare whole seconds, as Kubernetes stores no fractions.
  const isReportNewer = report.observedAt.slice(0, 19) >= unreadyAt.slice(0, 19);
  if (isReportNewer && !areAllContainersReady(pod)) {
    const message = afterWaitReason(report, `the member is in the group; ${problem}`);
    return { state: "Recovering", message };
  }
  const cause = isNodeSilent(pod) ? ", because its node has stopped reporting" : "";
  const message = `the member was Online, but its Pod is no longer Ready${cause}`;
  return { state: "Unknown", message };
}

/**
 * Marks an Online instance as Unreachable if a peer reports it as unreachable or expelled. A peer
 * is ignored if its Group Replication view is older than the instance's view.
 */
function checkAgainstPeers(instance: Instance, all: readonly Instance[]): Instance {
  const { name, state, report } = instance;
  if (state !== "Online" || report === undefined) return instance;
  for (const other of all) {
    if (other === instance || other.state !== "Online" || other.report === undefined) continue;
    const ownViewId = report.viewId ?? "";
    const peerViewId = other.report.viewId ?? "";
    const isNewer = isOlderView(ownViewId, peerViewId);
    const seen = other.report.members.find(({ host }) => host.split(".")[0] === name);
    const expelled = seen === undefined && isNewer;
    if (expelled || (seen?.state === "UNREACHABLE" && (isNewer || ownViewId === peerViewId))) {
      if (expelled && instance.pod?.metadata.deletionTimestamp !== undefined) {
        return { ...instance, state: "Unreachable", message: "its Pod is stopping" };
      }
      const symptom = `${other.name} ${expelled ? "sees it outside the group" : "cannot reach it"}`;
      return { ...instance, state: "Unreachable", message: afterWaitReason(report, symptom) };
    }
  }
  return instance;
}

/**
 * A member that reaches no peer reports a complete outage. While a primary is Online, its plan and
 * its remedy are withheld, because they ask the user to stop the members that still serve.
 */
function withoutFalseOutage(all: readonly Instance[]): Instance[] {
  const primary = all.find(({ report, state }) => state === "Online" && report?.role === "primary");
  return all.map((instance) => {
    if (primary === undefined || instance.report === undefined) return instance;
    const { plan: _, ...report } = instance.report;
    if (report.waiting?.reason !== "CompleteOutage") return instance;
    const message = `${primary.name} reports a running group, which this member has not reached. ` +
      "If this lasts, check the network and the NetworkPolicies between the Pods";
    report.waiting = { ...report.waiting, reason: "WaitingForPeers", message };
    if (instance.state === "Unknown") return { ...instance, report };
    return { ...instance, report, message: describeReport(report) };
  });
}
