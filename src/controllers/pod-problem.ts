// Explains why a Pod is not running, by quoting the scheduler, the kubelet or the failed container.
// Pure.

import type { Container, ContainerStatus, Pod, PodSpec } from "../api/kinds.ts";
import { parseTime } from "../base/clock.ts";
import { withoutRelayedValues, withoutStoredValues } from "../mysql/error-text.ts";

/** Waiting reasons of a normal container start. Any other reason is a problem. */
const NORMAL_WAITING_REASONS = new Set(["PodInitializing", "ContainerCreating"]);

const IN_SERVICE_AFTER_MS = 30_000;

/** The scheduler's message does not mention the usual cause. */
const UNBOUND_CLAIM_REMEDY = "if the claim stays Pending, check that it names a StorageClass " +
  "that exists, or that Kubernetes has a default StorageClass";
const REUSED_CLAIM_REMEDY =
  "A recreated Cluster reuses its claims, so delete a Pending one that has a wrong class";

/** Describes why the Pod is not running, or returns undefined if its status shows no problem. */
export function describePodProblem(pod: Pod): string | undefined {
  const scheduled = pod.status?.conditions?.find(({ type }) => type === "PodScheduled");
  // The condition outlasts the last gate until the scheduler has seen the Pod.
  const isReleased = scheduled?.reason === "SchedulingGated" && !pod.spec.schedulingGates?.length;
  if (scheduled?.status === "False" && !isReleased) {
    const problem = describeProblem("its Pod cannot be scheduled", scheduled);
    const claims = claimNamesOf(pod);
    const remedies: string[] = [];
    if (problem.includes("unbound immediate PersistentVolumeClaims")) {
      remedies.push(UNBOUND_CLAIM_REMEDY);
      if (claims.length > 1) remedies.push(`It mounts ${claims.join(", ")}`, REUSED_CLAIM_REMEDY);
    } else if (claims.length > 1 && /volume('s)? node affinity/i.test(problem)) {
      remedies.push(`one node must be able to mount the claims ${claims.join(" and ")}`);
    }
    return remedies.length === 0 ? problem : `${problem} (${remedies.join(". ")})`;
  }
  for (const status of containersOf(pod)) {
    const mustExit = pod.spec?.initContainers?.some(({ name, restartPolicy }) =>
      name === status.name && restartPolicy !== "Always"
    );
    const ended = describeExit(status, mustExit);
    if (ended !== undefined) return ended;
    const { waiting } = status.state ?? {};
    if (waiting && !NORMAL_WAITING_REASONS.has(waiting.reason ?? "")) {
      return describeProblem(`its Pod's container ${status.name} is waiting`, waiting);
    }
  }
  return pod.status?.phase === "Failed"
    ? describeProblem("its Pod has failed", pod.status)
    : undefined;
}

export function claimNamesOf({ spec }: Pod): string[] {
  return spec.volumes?.flatMap((volume) => volume.persistentVolumeClaim?.claimName ?? []) ?? [];
}

/** True once the mysql container has started, which implies that the init containers succeeded. */
export function hasMysqlContainerStarted(pod: Pod): boolean {
  return containerStatusOf(pod, "mysql")?.started === true;
}

/** True if the mysql container last ran for a while, so that its end was no failure to start. */
export function hasCrashedInService(pod: Pod): boolean {
  const { lastState, state } = containerStatusOf(pod, "mysql") ?? {};
  const { finishedAt, startedAt } = state?.terminated ?? lastState?.terminated ?? {};
  return (parseTime(finishedAt) ?? 0) - (parseTime(startedAt) ?? Infinity) >= IN_SERVICE_AFTER_MS;
}

/** Describes a container's last failure, unless it has started since, or exited if it must. */
function describeExit(
  { name, started, state = {}, lastState = {} }: ContainerStatus,
  mustExit = false,
): string | undefined {
  const { terminated: now, running } = state;
  const ended = now ?? (running && started && !mustExit ? undefined : lastState.terminated);
  if (ended === undefined || ended.exitCode === 0) return undefined;
  if (ended.reason === "OOMKilled") {
    return `its Pod's container ${name} was killed because it exceeded its memory limit`;
  }
  const cause = failureCauseFromLog(ended.message ?? "");
  return `its Pod's container ${name} exited with code ${ended.exitCode}` +
    (cause === "" ? "" : `: ${cause}`);
}

/** Generic errors that mysqld logs after any fatal error, and that do not name the cause. */
const GENERIC_ERRORS = /MY-010119|MY-013236|MY-010020|MY-010946/;
/** What this program had last logged when it was killed is no cause. */
const ROUTINE_RECORD = /^\{"time":"[^"]+","level":"(debug|info)"/;
const MAX_CAUSE_LENGTH = 500;

/** Picks the cause from the end of a log: mysqld's first specific error, or else the last line. */
export function failureCauseFromLog(log: string): string {
  const lines = log.split("\n").map((line) => line.trim()).filter((line) => line !== "");
  const errors = lines.filter((line) => line.includes("[ERROR]"));
  const line = errors.find((line) => !GENERIC_ERRORS.test(line)) ?? errors[0] ?? lines.at(-1) ?? "";
  if (ROUTINE_RECORD.test(line)) return "";
  // Strip the timestamp, thread and severity.
  const bare = line.replace(/^.*?\[ERROR\] */, "").replace(/^\[(MY-\d+)\] *\[\w+\] */, "$1 ");
  // Running Pods up to 0.6.0: those scripts and Jobs log values.
  const text = line.includes("[MY-") ? withoutRelayedValues(bare) : withoutStoredValues(bare);
  return text.length <= MAX_CAUSE_LENGTH ? text : `${text.slice(0, MAX_CAUSE_LENGTH - 1)}…`;
}

/** The native sidecars: init containers that keep running alongside the main containers. */
export function sidecarsOf({ initContainers = [] }: PodSpec): Container[] {
  return initContainers.filter(({ restartPolicy }) => restartPolicy === "Always");
}

/** The status of the named container or init container. */
export function containerStatusOf(pod: Pod, container: string): ContainerStatus | undefined {
  return containersOf(pod).find(({ name }) => name === container);
}

export function podReadyCondition(pod: Pod) {
  return pod.status?.conditions?.find(({ type }) => type === "Ready");
}

/**
 * True if the kubelet last reported every container as ready, including sidecars. An init container
 * that has succeeded counts as ready. A Pod can be unready even so, for example if its node is
 * unreachable.
 */
export function areAllContainersReady(pod: Pod): boolean {
  const statuses = containersOf(pod);
  return statuses.length > 0 && statuses.every(({ ready }) => ready);
}

/**
 * True if the Pod's node has stopped reporting. Apart from a readiness gate, only the node controller
 * makes a Pod unready whose containers are ready.
 */
export function isNodeSilent(pod: Pod): boolean {
  const { reason, status } = podReadyCondition(pod) ?? {};
  return status !== "True" && reason !== "ReadinessGatesNotReady" && areAllContainersReady(pod);
}

export function containersOf(pod: Pod): ContainerStatus[] {
  return [...pod.status?.initContainerStatuses ?? [], ...pod.status?.containerStatuses ?? []];
}

type Cause = { readonly reason?: string | undefined; readonly message?: string | undefined };

function describeProblem(what: string, { reason, message }: Cause): string {
  const why = [reason, message].filter((part) => part !== undefined && part !== "").join(": ");
  return why === "" ? what : `${what}: ${why}`;
}
