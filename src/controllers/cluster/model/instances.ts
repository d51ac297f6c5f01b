// The state of each instance, from its agent's report, its Pod, and what the others see of it. Pure.
//
// A report is the last thing an agent said, not the present: the agent may have died since, its node may
// be gone. So an instance counts as Online only if its report says so, its Pod serves (api/cluster/sidecars.ts), and no other such
// instance with the same or a later view of the group has it unreachable or expelled.
// Why this matters: clients, budgets and people act on `onlineMembers`; a dead primary must not count.

import type { InstanceStatus } from "../../../api/cluster/cluster.ts";
import type { InstanceReport, InstanceState } from "../../../api/agent/instance-report.ts";
import { ordinalOf, podName } from "../../../api/names.ts";
import { isServing, unreadySidecars } from "../../../api/cluster/sidecars.ts";
import { formatTime } from "../../../base/clock.ts";
import { isOlderView } from "../../../mysql/replication/view-id.ts";
import type { Node, Pod } from "../../../api/kinds.ts";
import { containerOf, containersWereReady, podProblem, readyCondition } from "../../pod-problem.ts";
import type { ClusterSnapshot } from "./snapshot.ts";
import { leftBehind, stoppedBy } from "./stop-proof.ts";
import { warningFor } from "./pod-warnings.ts";

/** One instance with the facts that conditions are derived from. */
export type Instance = {
  readonly name: string;
  readonly ordinal: number;
  readonly state: InstanceState;
  readonly message?: string;
  readonly pod?: Pod;
  readonly report?: InstanceReport;
  /** Kubernetes' reason why the Pod does not run. */
  readonly problem?: string;
  /** How it is known that its mysqld has ended; looked for only when a plan would leave it behind. */
  readonly stopped?: string;
};

/**
 * Whose turn is next, the lowest first: secondaries by falling ordinal, then the primary. Members with
 * an unready sidecar precede the others, because the PodDisruptionBudget lets no other go.
 */
export function primaryLast({ ordinal, pod, report }: Instance): number {
  const turn = (report?.role === "primary" ? 20 : 0) - ordinal;
  return pod !== undefined && unreadySidecars(pod).length > 0 ? turn - 50 : turn;
}

type Told = { readonly state: InstanceState; readonly message?: string };

/** Every ordinal below `members`, and every further Pod that exists, by ordinal. */
export function deriveInstances(
  clusterName: string,
  members: number,
  { now, pods, reports, nodes, warnings }: Pick<
    ClusterSnapshot,
    "now" | "pods" | "reports" | "nodes" | "warnings"
  >,
): Instance[] {
  const byOrdinal = new Map(pods.flatMap((pod) => {
    const ordinal = ordinalOf(pod.metadata.name);
    const isOurs = ordinal !== undefined && podName(clusterName, ordinal) === pod.metadata.name;
    return isOurs ? [[ordinal, pod] as const] : [];
  }));
  const wanted = Array.from({ length: members }, (_, ordinal) => ordinal);
  const ordinals = [...new Set([...wanted, ...byOrdinal.keys()])];
  const drafts = ordinals.map((ordinal) => {
    const name = podName(clusterName, ordinal);
    const pod = byOrdinal.get(ordinal);
    const warning = warningFor({ name, pod }, clusterName, warnings);
    return draft({ name, ordinal }, { now, pod, warning, report: reports.get(name) });
  });
  const left = leftBehind(drafts.flatMap(({ report }) => report ?? []));
  return drafts
    .map((instance) => contradicted(instance, drafts))
    .map((instance) => left.has(instance.name) ? withProof(instance, nodes) : instance)
    .sort((a, b) => a.ordinal - b.ordinal);
}

function withProof(instance: Instance, nodes: ReadonlyMap<string, Node>): Instance {
  const { pod } = instance;
  const stopped = stoppedBy(pod, nodes.get(pod?.spec.nodeName ?? ""));
  return stopped === undefined ? instance : { ...instance, stopped };
}

/** As stored in the status: `since` is kept while the state is the same. */
export function instanceStatus(
  { name, ordinal, state, message, report, stopped }: Instance,
  previous: readonly InstanceStatus[] | undefined,
  now: number,
): InstanceStatus {
  const before = previous?.find((instance) => instance.name === name);
  const since = before?.state === state && before.since || formatTime(now);
  const role = state === "Online" ? report?.role : undefined;
  return {
    name,
    ordinal,
    state,
    ...(role !== undefined && { role }),
    ...(report?.serverVersion !== undefined && { version: report.serverVersion }),
    since,
    ...(message !== undefined && { message }),
    ...(state !== "Unknown" && report?.waiting && { waiting: report.waiting.reason }),
    ...(stopped !== undefined && { stopped }),
    ...(report !== undefined && report.mysqldRestarts > 0 && { restarts: report.mysqldRestarts }),
  };
}

type Seen = {
  readonly now: number;
  readonly pod: Pod | undefined;
  readonly report: InstanceReport | undefined;
  readonly warning: string | undefined;
};

function draft(
  which: Pick<Instance, "name" | "ordinal">,
  { now, pod, report, warning }: Seen,
): Instance {
  if (pod === undefined) {
    const message = ["its Pod does not exist", warning].filter((part) => part !== undefined);
    const problem = warning === undefined ? {} : { problem: warning };
    return { ...which, state: "Down", message: message.join(": "), ...problem };
  }
  const known = [podProblem(pod), warning].filter((part) => part !== undefined);
  const problem = known.length === 0 ? undefined : known.join("; ");
  const { state, message } = report === undefined
    ? { state: "Starting" as const, message: problem ?? "its agent has not reported yet" }
    : told(pod, report, { now, problem });
  return {
    ...which,
    state,
    pod,
    ...(message !== undefined && { message }),
    ...(report !== undefined && { report }),
    ...(problem !== undefined && { problem }),
  };
}

function told(
  pod: Pod,
  report: InstanceReport,
  { now, problem }: { readonly now: number; readonly problem: string | undefined },
): Told {
  if (!containerOf(pod, "agent")?.state?.running) {
    return { state: "Unknown", message: problem ?? "its agent does not run" };
  }
  if (report.state !== "Online") {
    // The agent knows that mysqld does not answer, the kubelet why.
    const known = [describe(report), problem].filter((part) => part !== undefined);
    return withMessage(report.state, known.length === 0 ? undefined : known.join("; "));
  }
  if (!isServing(pod, now)) return onlineButNotReady(pod, report, problem);
  if (!report.quorum) return withMessage("Unreachable", "it is cut off from the majority");
  const leaving = pod.metadata.deletionTimestamp !== undefined;
  return withMessage("Online", describe(report) ?? (leaving ? "its Pod is stopping" : undefined));
}

/** Either the kubelet is about to ask (the report is newer), or the report is of a lost agent or node. */
function onlineButNotReady(
  pod: Pod,
  report: InstanceReport,
  problem = "its Pod is not Ready yet",
): Told {
  const unreadyAt = readyCondition(pod)?.lastTransitionTime ?? "";
  // Both are RFC 3339 in UTC; Kubernetes' time has no fractions of a second.
  const isNews = report.observedAt.slice(0, 19) >= unreadyAt.slice(0, 19);
  if (isNews && !containersWereReady(pod)) {
    return { state: "Recovering", message: `it is in the group; ${problem}` };
  }
  return { state: "Unknown", message: "it was Online, but its Pod is no longer Ready" };
}

const READ_ONLY =
  "a primary that takes no writes: somebody has set super_read_only. To end that: SET GLOBAL read_only = OFF";

function describe(report: InstanceReport): string | undefined {
  const { waiting, action, progress, readOnly } = report;
  if (readOnly && waiting === undefined && action === undefined) return READ_ONLY;
  const what = waiting !== undefined
    ? `${waiting.reason}: ${waiting.message}`
    : action && (action.attempt > 1 ? `${action.type}, attempt ${action.attempt}` : action.type);
  return progress === undefined ? what : what === undefined ? progress : `${what}; ${progress}`;
}

function withMessage(state: InstanceState, message: string | undefined): Told {
  return message === undefined ? { state } : { state, message };
}

/** An instance that says Online although others, who know at least as much, do not see it. */
function contradicted(instance: Instance, all: readonly Instance[]): Instance {
  const { name, state, report } = instance;
  if (state !== "Online" || report === undefined) return instance;
  for (const other of all) {
    if (other === instance || other.state !== "Online" || other.report === undefined) continue;
    const [own = "", theirs = ""] = [report.viewId, other.report.viewId];
    const isNewer = isOlderView(own, theirs);
    const seen = other.report.members.find(({ host }) => host.split(".")[0] === name);
    const expelled = seen === undefined && isNewer;
    if (expelled || (seen?.state === "UNREACHABLE" && (isNewer || own === theirs))) {
      const message = `${other.name} ${expelled ? "sees it outside the group" : "cannot reach it"}`;
      return { ...instance, state: "Unreachable", message };
    }
  }
  return instance;
}
