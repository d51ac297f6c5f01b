// Asks autoscalers to leave a member's node alone while the member clones, catches up or recovers.
//
// The PodDisruptionBudget allows the eviction of an unready Pod, so that a broken member never
// blocks a drain. It does protect the other members meanwhile, including the donor.

import { type Pod, pods } from "../../../api/kinds.ts";
import { AUTOSCALER_PROTECTION, PROTECTED_BY_ANNOTATION } from "../../../api/labels.ts";
import { parseTime } from "../../../base/clock.ts";
import { containerStatusOf, podReadyCondition } from "../../pod-problem.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { isRecoveringData } from "../model/catch-up.ts";
import type { Instance } from "../model/instances.ts";

/** An ordinary restart ends sooner, and so causes no write. */
const PROTECTION_DELAY_MS = 30_000;

const PROTECTION_KEYS = Object.keys(AUTOSCALER_PROTECTION);

/** True while a member is in need of protection and does not have it yet. */
export function awaitsProtection(instance: Instance): boolean {
  return needsProtection(instance) &&
    instance.pod?.metadata.annotations?.[PROTECTED_BY_ANNOTATION] === undefined;
}

/** Adds and removes the annotations. A value that another writer has set is never touched. */
export function planMemberProtection(instances: readonly Instance[], now: number): KubeWrite[] {
  return instances.flatMap((instance) => {
    const { pod } = instance;
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return [];
    if (!needsProtection(instance)) return planRemoval(pod);
    const unreadySince = parseTime(podReadyCondition(pod)?.lastTransitionTime) ?? now;
    const isDue = awaitsProtection(instance) && now - unreadySince >= PROTECTION_DELAY_MS;
    return isDue ? [protect(pod)] : [];
  });
}

/** The report of an agent that is not running may be out of date. */
function needsProtection({ pod, report }: Instance): boolean {
  return pod !== undefined && containerStatusOf(pod, "agent")?.state?.running !== undefined &&
    isRecoveringData(report);
}

function protect(pod: Pod): KubeWrite {
  const { annotations: own = {}, name } = pod.metadata;
  const keys = PROTECTION_KEYS.filter((key) => own[key] === undefined);
  const annotations = {
    ...Object.fromEntries(keys.map((key) => [key, AUTOSCALER_PROTECTION[key]])),
    [PROTECTED_BY_ANNOTATION]: keys.join(),
  };
  return {
    type: "patch",
    resource: pods,
    object: pod,
    body: { metadata: { annotations } },
    // An admission policy may forbid these annotations. The member then joins without them.
    refused: { metadata: { annotations: { [PROTECTED_BY_ANNOTATION]: "" } } },
    reason: `autoscalers must not evict ${name} while it copies or recovers data`,
  };
}

function planRemoval(pod: Pod): KubeWrite[] {
  const added = pod.metadata.annotations?.[PROTECTED_BY_ANNOTATION]?.split(",");
  if (added === undefined) return [];
  const keys = [...PROTECTION_KEYS.filter((key) => added.includes(key)), PROTECTED_BY_ANNOTATION];
  const body = { metadata: { annotations: Object.fromEntries(keys.map((key) => [key, null])) } };
  const reason = `autoscalers may evict ${pod.metadata.name} again`;
  return [{ type: "patch", resource: pods, object: pod, body, reason }];
}
