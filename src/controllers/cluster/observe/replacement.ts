// Asks the API server, by dry runs, whether it would accept the Pod that replaces a member's Pod.
// The dry runs precede every write that restarts or resizes a member, in the same reconcile.

import { type Pod, pods, type StatefulSet } from "../../../api/kinds.ts";
import { AGENT_IMAGE_ANNOTATION } from "../../../api/labels.ts";
import { ApiError, isAlreadyExists, isTooManyRequests } from "../../../kube/api-error.ts";
import type { KubeClient } from "../../../kube/client.ts";
import type { KubeObject } from "../../../kube/object.ts";
import type { ResourceType } from "../../../kube/resource.ts";
import { containerStatusOf } from "../../pod-problem.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { parseExceededQuota } from "../../write/refusal.ts";
import { findQuotaWithoutRoom, type ResourceQuota } from "../model/quota.ts";
import {
  type ClusterSnapshot,
  ownedStatefulSet,
  type PlatformRefusal,
  type PlatformRefusals,
} from "../model/snapshot.ts";
import { renderMemberPod } from "../../member-template.ts";
import type { ClusterPlan } from "../operations/cluster-plan.ts";
import { createPodAsDryRun, renderDryRunPod } from "./admission.ts";

const resourceQuotas: ResourceType<ResourceQuota> = {
  group: "",
  version: "v1",
  kind: "ResourceQuota",
  plural: "resourcequotas",
  namespaced: true,
};

type Subject = { readonly old: Pod; readonly statefulSet: StatefulSet };

/** Returns undefined if the plan touches no member, or if nothing is refused. */
export async function fetchPlatformRefusals(
  client: KubeClient,
  { plan, snapshot }: { readonly plan: ClusterPlan; readonly snapshot: ClusterSnapshot },
  signal: AbortSignal,
): Promise<PlatformRefusals | undefined> {
  const { actions, rollout } = plan;
  const statefulSet = ownedStatefulSet(snapshot);
  if (statefulSet === undefined) return undefined;
  const resize = actions.find(({ subresource }) => subresource === "resize");
  if (resize !== undefined) {
    if (await isResizeAccepted(client, resize, signal)) return undefined;
    const subject = { old: resize.object as Pod, statefulSet };
    const replacement = await fetchReplacementRefusal(client, subject, signal);
    return replacement && { replacement };
  }
  const upgrade = actions.find(({ event }) => event === "AgentReplaced");
  if (upgrade !== undefined && runsRewrittenAgent(upgrade.object as Pod)) {
    const error = await refusalOf(client, renderDryRunPod(statefulSet), signal);
    return error && { agentImage: quote(error) };
  }
  const old = rollout?.members[0]?.pod;
  const preflight = actions.find(({ resource, type }) => type === "create" && resource === pods);
  const restarts = actions.some(({ event }) => event === "MemberRestarted");
  if (old === undefined || !restarts && preflight === undefined) return undefined;
  const replacement = rollout?.isLive
    ? undefined
    : await fetchReplacementRefusal(client, { old, statefulSet }, signal);
  if (replacement !== undefined) return { replacement };
  const error = preflight && await refusalOf(client, preflight.object, signal);
  return error && { preflight: quote(error) };
}

/** For an operation that stops all members. Returns why they could not start again, with the remedy. */
export async function fetchRestartObstacle(
  client: KubeClient,
  { members: [old], statefulSet }: {
    readonly members: readonly Pod[];
    readonly statefulSet: StatefulSet | undefined;
  },
  signal: AbortSignal,
): Promise<string | undefined> {
  if (old === undefined || statefulSet === undefined) return undefined;
  const refusal = await fetchReplacementRefusal(client, { old, statefulSet }, signal);
  if (refusal === undefined) return undefined;
  return `Kubernetes would refuse their new Pods: ${refusal.words}. Remove that obstacle`;
}

/** Such a Pod's node may be unable to pull the new image under its original name. */
function runsRewrittenAgent(pod: Pod): boolean {
  const image = pod.spec.initContainers?.find(({ name }) => name === "agent")?.image;
  const isRunning = containerStatusOf(pod, "agent")?.state?.running !== undefined;
  return isRunning && image !== (pod.metadata.annotations?.[AGENT_IMAGE_ANNOTATION] ?? image);
}

async function isResizeAccepted(
  client: KubeClient,
  { body, object }: KubeWrite,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const options = { body, subresource: "resize", dryRun: true };
    await client.of(pods).patch(object.metadata, options, signal);
    return true;
  } catch (error) {
    if (error instanceof ApiError) return false;
    throw error;
  }
}

async function fetchReplacementRefusal(
  client: KubeClient,
  { old, statefulSet }: Subject,
  signal: AbortSignal,
): Promise<PlatformRefusal | undefined> {
  const next = renderMemberPod(statefulSet, old.metadata.name);
  const error = await refusalOf(client, next, signal);
  if (error === undefined) return undefined;
  // Quotas are checked last, so all other admission has accepted a Pod that exceeds one.
  const exceeded = parseExceededQuota(error);
  if (exceeded === undefined) return quote(error);
  const { namespace } = old.metadata;
  const { items: quotas } = await client.of(resourceQuotas).list({ namespace }, signal);
  const full = findQuotaWithoutRoom({ old, next: next.spec, exceeded, quotas });
  if (full === undefined) return undefined;
  const list = (amounts: object): string =>
    Object.entries(amounts).map((pair) => pair.join("=")).join(",");
  const words = full === exceeded
    ? quote(error).words
    : `exceeded quota: ${full.name}, used: ${list(full.used)}, limited: ${list(full.hard)}`;
  return {
    words: `${words}. The room that ${old.metadata.name} would free is not enough`,
    isTransient: false,
  };
}

async function refusalOf(
  client: KubeClient,
  pod: KubeObject,
  signal: AbortSignal,
): Promise<ApiError | undefined> {
  try {
    await createPodAsDryRun(client, pod, signal);
    return undefined;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    // The name is checked after admission.
    return isAlreadyExists(error) ? undefined : error;
  }
}

function quote(error: ApiError): PlatformRefusal {
  return {
    words: (error.status.message ?? error.message).replace(/\.$/, ""),
    isTransient: error.httpStatus >= 500 || isTooManyRequests(error),
  };
}
