// Holds back a restart or resize while Kubernetes would refuse the member's new Pod, for example
// because of a quota, a LimitRange, Pod Security or a webhook. observe/replacement.ts finds that out.

import { AGENT_IMAGE_ANNOTATION, SERVER_IMAGE_ANNOTATION } from "../../../api/labels.ts";
import type { Pod, PodTemplateSpec } from "../../../api/kinds.ts";
import { describeFirstDifference } from "../../write/difference.ts";
import {
  type ClusterSnapshot,
  ownedStatefulSet,
  type PendingOperation,
  type PlatformRefusal,
} from "../model/snapshot.ts";
import type { RestartPreflightPlan } from "./preflight.ts";
import type { RestartBlocker, Rollout } from "./rolling-restart.ts";

/** A group of this size keeps its quorum if a bad change stops its first member. */
const MIN_MEMBERS_WITHOUT_PREFLIGHT = 3;

export function describeRefusedReplacement({ words }: PlatformRefusal): string {
  return `The members keep running as they are now, because Kubernetes would refuse a new Pod: ${words}. ` +
    "Remove that obstacle or revert the change, and delete no member's Pod until then";
}

export function pendingAgentUpgrade({ platformRefusals }: ClusterSnapshot): PendingOperation[] {
  const refusal = platformRefusals?.agentImage;
  if (refusal === undefined) return [];
  const message =
    "The members keep running unchanged, because Kubernetes refuses the dry run that " +
    `shows how a policy rewrites the agent's new image: ${refusal.words}. Remove that obstacle`;
  return [{ reason: "ChangeRefused", message }];
}

/** Amends the step of the preflight check, which is the last gate before a member's restart. */
export function applyPlatformRefusals(
  snapshot: ClusterSnapshot,
  rollout: Rollout | undefined,
  preflight: RestartPreflightPlan,
): RestartPreflightPlan {
  const { cluster: { status }, platformRefusals, preflightPod } = snapshot;
  const refusal = platformRefusals?.replacement ?? platformRefusals?.preflight;
  if (rollout === undefined || refusal === undefined) return preflight;
  const isReplacement = refusal === platformRefusals?.replacement;
  if (!isReplacement && !refusal.isTransient && maySkipPreflight(snapshot, rollout)) {
    return { actions: [] };
  }
  const message = isReplacement
    ? describeRefusedReplacement(refusal)
    : `The members keep running unchanged, because Kubernetes refuses the preflight Pod: ` +
      `${refusal.words}. Remove that obstacle or revert the change`;
  // A preflight Pod that is still terminating may hold the missing room.
  const isTransient = refusal.isTransient || preflightPod !== undefined;
  const blocker: RestartBlocker = { kind: isTransient ? "waiting" : "refused", message };
  return {
    actions: preflight.actions.filter(({ type }) => type !== "create"),
    blocker,
    ...(status?.trial?.state === "Passed" && { trial: status.trial }),
  };
}

/**
 * A change that fits must not need room for one more Pod. But an untested image or setting must not
 * stop a member that the group cannot spare.
 */
function maySkipPreflight(snapshot: ClusterSnapshot, { isLive, members }: Rollout): boolean {
  const { replicas = 0, template } = ownedStatefulSet(snapshot)?.spec ?? {};
  if (isLive || replicas >= MIN_MEMBERS_WITHOUT_PREFLIGHT) return true;
  return members.every(({ pod }) => {
    const { pending = [], pendingBy = snapshot.configHash } =
      snapshot.reports.get(pod.metadata.name) ?? {};
    const hasSameSettings = pending.length === 0 && pendingBy === snapshot.configHash;
    return hasSameSettings && template !== undefined && runsSamePrograms(pod, template);
  });
}

function runsSamePrograms(pod: Pod, { metadata, spec }: PodTemplateSpec): boolean {
  const hasSameImages = [SERVER_IMAGE_ANNOTATION, AGENT_IMAGE_ANNOTATION].every((key) =>
    pod.metadata.annotations?.[key] === metadata?.annotations?.[key]
  );
  // Admission may have rewritten the server's image, which the annotation has covered.
  const containers = spec.containers.map(({ args, command, env, image, name }) => (
    { name, args, command, env, ...(name !== "mysql" && { image }) }
  ));
  return hasSameImages && describeFirstDifference({ containers }, pod.spec) === undefined;
}
