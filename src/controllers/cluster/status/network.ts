// The problems that a broken network or a refusing API server causes: members that cannot connect to
// each other, and agents that cannot report.

import { CONNECTION_STEPS, isConnectionStep, isServerUp } from "../../../api/agent/unreachable.ts";
import { containerStatusOf } from "../../pod-problem.ts";
import type { Instance } from "../model/instances.ts";
import type { Problem } from "../model/problem.ts";
import { isReportOverdue } from "../model/stale-reports.ts";
import { isNamedByPeer, listMembersOnSilentNodes } from "../model/stranded.ts";

/** The agent of `from` reports a fault on the way to `to`. */
type Fault = { from: Instance; to: Instance; step: string; detail: string };

const RUNBOOK = "see deploy/docs/network.md";

export function findNetworkProblems(
  instances: readonly Instance[],
  now: number,
): Problem[] {
  const faults = listFaults(instances);
  const hung = instances.filter((one) => hasHungAgent(one, instances, now));
  const broken = faults.filter(({ step }) => step !== "api" && step !== "agent");
  return [
    ...hung.map(describeHungAgent),
    ...describeRefusedReports(instances),
    ...describeSilentAgents(instances.filter((one) => !hung.includes(one)), faults, now),
    ...listMembersOnSilentNodes(instances).map(describeSilentNode),
    ...describeBrokenConnections(instances, broken),
  ];
}

/** A fault counts only between two members whose servers are known to run. */
function listFaults(instances: readonly Instance[]): Fault[] {
  const running = instances.filter(isRunning);
  return running.flatMap((from) =>
    (from.report?.unreachable ?? []).flatMap(({ detail, pod, step }) => {
      const to = running.find(({ name }) => name === pod);
      return to === undefined ? [] : [{ from, to, step, detail }];
    })
  );
}

function isRunning({ pod, state }: Instance): boolean {
  return isServerUp(state) && pod?.metadata.deletionTimestamp === undefined;
}

function describeRefusedReports(instances: readonly Instance[]): Problem[] {
  const refused = instances.filter(({ report, state }) => report?.refusal && state !== "Unknown");
  const error = refused[0]?.report?.refusal?.error;
  if (error === undefined) return [];
  const names = refused.map(({ name }) => name).join(", ");
  const message = `The API server refuses updates of the Pods ${names}, so their labels, which ` +
    `the Services select, are outdated: ${error}. Repair the admission webhook or policy, or ` +
    `exempt the Cluster's Pods and Services from it; ${RUNBOOK}`;
  return [{ reason: "NoReport", message, effect: "unready" }];
}

function hasHungAgent(one: Instance, all: readonly Instance[], now: number): boolean {
  if (one.pod === undefined || !isReportOverdue(one.pod, one.report, now)) return false;
  const isProbeFailing = containerStatusOf(one.pod, "agent")?.ready === false;
  return isProbeFailing && isNamedByPeer(one, "agent", all) && !isNamedByPeer(one, "api", all);
}

function describeHungAgent({ name, node, pod }: Instance): Problem {
  const agent = pod?.spec.initContainers?.find((container) => container.name === "agent");
  // Running Pods up to 0.6.0: their probe has no grace period of its own.
  const remedy = agent?.livenessProbe?.terminationGracePeriodSeconds === undefined
    ? "In this Pod, Kubernetes kills a frozen agent only after the Pod's grace period. To end it " +
      `sooner, stop the container agent on the node ${node}`
    : "Kubernetes restarts it within two minutes";
  const message = `The agent of ${name} hangs: it neither reports nor passes its probe, although ` +
    "its mysqld answers the other members. If it is the primary, a secondary takes over. " +
    `${remedy}; ${RUNBOOK}`;
  return { reason: "NoReport", message, members: [name], effect: "unready" };
}

function describeSilentAgents(
  instances: readonly Instance[],
  faults: readonly Fault[],
  now: number,
): Problem[] {
  const silent = instances.filter((one) => {
    const isCutOff = faults.some(({ step, to }) => step === "api" && to === one);
    return isCutOff || one.pod !== undefined && isReportOverdue(one.pod, one.report, now);
  });
  if (silent.length === 0) return [];
  const names = silent.map(({ name }) => name).join(", ");
  // Another agent that can report would name them.
  const mayBeAll = silent.length < instances.length && faults.length === 0;
  const others = mayBeAll ? "The other members' states may be outdated for the same cause. " : "";
  const isProven = silent.every((one) => isNamedByPeer(one, "api", instances));
  const cause = `cannot reach the API server${isProven ? "" : " or hangs"}`;
  const message = `The agent of ${names} ${cause}, so it can neither report, ` +
    `move the primary Service nor reboot the group. ${others}Read the error in its log, and check ` +
    `that NetworkPolicies and firewalls let the Pod connect to the API server; ${RUNBOOK}`;
  return [{ reason: "NoReport", message, effect: "unready" }];
}

function describeSilentNode({ name, node }: Instance): Problem {
  const message = `${name} is ONLINE in the group, but its node ${node} no longer reports to the ` +
    "API server, so the member has left the Services. Check that node's kubelet and its " +
    "connection to the API server. If the node is down, the other agents' reports are outdated: " +
    `check that they can reach the API server; ${RUNBOOK}`;
  return { reason: "NoReport", message, effect: "unready" };
}

function describeBrokenConnections(
  instances: readonly Instance[],
  faults: readonly Fault[],
): Problem[] {
  if (faults.length === 0) return [];
  const sentences = [...Map.groupBy(faults, ({ step }) => step)].flatMap(([step, alike]) => {
    const pairs = [...Map.groupBy(alike, ({ from }) => from.name)].map(([from, own]) =>
      `${from} cannot reach ${own.map(({ to }) => to.name).join(", ")}`
    );
    const advice = isConnectionStep(step) ? [CONNECTION_STEPS[step]] : [];
    return [
      `Connections fail at the step "${step}" (${alike[0]?.detail}): ${pairs.join("; ")}`,
      ...advice,
    ];
  });
  const odd = findOddMember(instances, faults);
  if (odd !== undefined) {
    sentences.push(
      `Only connections of ${odd.name} fail, so begin with its Pod and node ${odd.node}`,
    );
  }
  // While all are ONLINE, the open connections still work.
  const isMemberOut = faults.some(({ from, to }) =>
    from.state !== "Online" || to.state !== "Online"
  );
  return [{
    reason: "MemberUnreachable",
    message: `${sentences.join(". ")}; ${RUNBOOK}`,
    effect: isMemberOut ? "unready" : "degraded",
  }];
}

/** The only member that every fault involves, provided that two others reach each other. */
function findOddMember(
  instances: readonly Instance[],
  faults: readonly Fault[],
): Instance | undefined {
  const running = instances.filter(isRunning);
  const common = running.filter((one) =>
    faults.every(({ from, to }) => from === one || to === one)
  );
  return common.length === 1 && running.length > 2 ? common[0] : undefined;
}
