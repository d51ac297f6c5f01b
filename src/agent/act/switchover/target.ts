// Checks whether a member may become the primary, and chooses one when the user has not named one.

import { type Distrust, findUnfitness } from "../../../api/agent/fitness.ts";
import { readInstanceReport } from "../../../api/agent/instance-report.ts";
import { reportsLag } from "../../../api/agent/lag.ts";
import { isUnreadyIgnoringSidecars, unreadySidecars } from "../../../api/cluster/sidecars.ts";
import { clusters } from "../../../api/group.ts";
import { type Pod, pods, services } from "../../../api/kinds.ts";
import { FORCE_SWITCHOVER_ANNOTATION } from "../../../api/labels.ts";
import { primaryServiceName } from "../../../api/names.ts";
import { describeError } from "../../../base/errors.ts";
import { ApiError, isNotFound } from "../../../kube/api-error.ts";
import type { ViewMember } from "../../../mysql/queries.ts";
import { isDiskReason } from "../../../api/agent/wait-reasons.ts";
import type { ContextFields } from "../../context.ts";
import { type LocalServerState, ownMemberRow } from "../../decide/facts.ts";
import { POD_NAME_LABEL } from "../../publish/roles.ts";
import { podNameOfMember } from "../../settings.ts";

/** ONLINE members other than this one, the most up to date first. */
export function switchoverCandidates(local: LocalServerState): readonly ViewMember[] {
  if (local.server !== "up") return [];
  const own = ownMemberRow(local.member);
  return local.member.members
    .filter(({ state, uuid }) => state === "ONLINE" && uuid !== own?.uuid)
    .toSorted((a, b) => a.queued - b.queued);
}

type Unfitness = Distrust | { readonly cause: "space" | "unready"; readonly message: string };
type Reader = ContextFields<"client" | "identity">;

/** The chosen member. If there is none, `unfit` explains the candidates that were refused. */
export type SwitchoverChoice = {
  readonly target?: ViewMember | undefined;
  readonly unfit: readonly Unfitness[];
  /** True if `target` was chosen only because there is no better member. */
  readonly isFallback?: boolean;
  /** A member that was refused only because it is low on space, and that can still write. */
  readonly lastResort?: ViewMember | undefined;
};

/**
 * Chooses the first candidate that is fit, and whose Pod is ready and is not being deleted. A member
 * that lags, had a slow disk, is still reloading its buffer pool, or has an unready sidecar, is
 * chosen only if there is no other.
 * @throws if the API server is unavailable
 */
export async function chooseSwitchoverTarget(
  { client, clock, identity }: Reader & ContextFields<"clock">,
  candidates: readonly ViewMember[],
  signal: AbortSignal,
): Promise<SwitchoverChoice> {
  const { clusterName, namespace } = identity;
  const cluster = await client.of(clusters).get({ namespace, name: clusterName }, signal);
  const unfit: Unfitness[] = [];
  let fallback: ViewMember | undefined;
  let lastResort: ViewMember | undefined;
  for (const target of candidates) {
    const name = podNameOfMember(identity, target);
    if (name === undefined) return { target, unfit };
    const pod = await client.of(pods).get({ namespace, name }, signal);
    const report = readInstanceReport(pod);
    const primary = { namespace, name: cluster?.status?.primary ?? identity.podName };
    // If the primary lacks space too, a switchover makes nothing worse.
    const lacksSpace = isLowOnSpace(pod) &&
      !isLowOnSpace(await client.of(pods).get(primary, signal));
    const unfitness = findUnreadiness(pod, clock.now()) ??
      findUnfitness(name, report, cluster?.status) ??
      (lacksSpace
        ? { cause: "space", message: `the volume of ${name} is low on space. Expand it` } as const
        : undefined);
    if (unfitness !== undefined) unfit.push(unfitness);
    const isStaying = pod !== undefined && pod.metadata.deletionTimestamp === undefined;
    const mayWrite = !isDiskReason(report?.waiting?.reason);
    if (unfitness?.cause === "space" && isStaying && mayWrite) lastResort ??= target;
    if (unfitness || !isStaying) continue;
    const isSlow = report?.warmingUp === true || reportsLag(report) || !mayWrite ||
      report?.findings?.some(({ reason }) => reason === "DiskSlow");
    if (!isSlow && unreadySidecars(pod).length === 0) return { target, unfit };
    fallback ??= target;
  }
  return { target: fallback, unfit, lastResort, ...fallback && { isFallback: true } };
}

/** Explains why a switchover has no target, with the remedies. */
export function describeMissingTarget({ unfit }: SwitchoverChoice): string {
  if (unfit.length === 0) return "the switchover waits, because the new primary's Pod is stopping";
  const text = `the switchover waits, because ${
    unfit.map(({ message }) => message).join("; and ")
  }`;
  if (unfit.every(({ cause }) => cause === "unready")) return text;
  return `${text}. The annotation ${FORCE_SWITCHOVER_ANNOTATION} overrides this for a requested switchover`;
}

/**
 * Explains why the primary Service could not follow a switchover to `target`, as a dry run shows.
 * @throws if the API server is unavailable
 */
export async function findServiceObstacle(
  { client, identity }: Reader,
  target: ViewMember,
  signal: AbortSignal,
): Promise<string | undefined> {
  const name = primaryServiceName(identity.clusterName);
  const body = { spec: { selector: { [POD_NAME_LABEL]: podNameOfMember(identity, target) } } };
  try {
    const ref = { namespace: identity.namespace, name };
    await client.of(services).patch(ref, { body, dryRun: true }, signal);
    return undefined;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (isNotFound(error)) return undefined;
    return `the switchover waits, because the API server refuses to move the Service ${name}: ` +
      `${describeError(error)}. Repair the admission webhook or policy, or exempt the Cluster ` +
      "from it; see deploy/docs/network.md";
  }
}

/** The primary Service would not lead to such a Pod, so a secondary would take over again. */
function findUnreadiness(pod: Pod | undefined, now: number): Unfitness | undefined {
  const isStaying = pod !== undefined && pod.metadata.deletionTimestamp === undefined;
  if (!isStaying || !isUnreadyIgnoringSidecars(pod, now)) return undefined;
  return { cause: "unready", message: `the Pod ${pod.metadata.name} is not ready` };
}

function isLowOnSpace(pod: Pod | undefined): boolean {
  const report = readInstanceReport(pod);
  return report?.findings?.some(({ reason }) => reason === "VolumeSpaceLow") === true;
}
