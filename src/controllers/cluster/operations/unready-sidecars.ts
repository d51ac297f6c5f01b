// Members that serve although a sidecar keeps their Pod unready. Pure.

import { type Pod, type Service, services } from "../../../api/kinds.ts";
import { primaryServiceName } from "../../../api/names.ts";
import {
  hasOverride,
  overridePatch,
  selectedPrimaries,
  unreadySidecars,
  whyOverrideEnds,
} from "../../../api/cluster/sidecars.ts";
import type { Action } from "../../write/apply.ts";
import type { Instance } from "../model/instances.ts";
import { idOf } from "../model/owned-objects.ts";
import type { Rollout } from "./rolling-restart.ts";
import type { ClusterSnapshot, Wait } from "../model/snapshot.ts";

const hasUnready = (pod: Pod): boolean =>
  pod.metadata.deletionTimestamp === undefined && unreadySidecars(pod).length > 0;

/** Stops the restart if a member has the change and an unready sidecar: the change may be the cause. */
export function holdForSidecars(
  rollout: Rollout | undefined,
  instances: readonly Instance[],
): Rollout | undefined {
  if (rollout === undefined || rollout.hold !== undefined) return rollout;
  const { members } = rollout;
  const isDue = (pod: Pod) => members.some((member) => member.pod === pod);
  const blocker = instances.find(({ pod }) => pod && hasUnready(pod) && !isDue(pod));
  if (blocker === undefined) return rollout;
  return { members, hold: `once all containers of ${blocker.name} are ready` };
}

/** The agents do this too, but a single member has no peer to notice that its agent is gone. */
export function endOverride(
  { cluster, live, now, pods }: ClusterSnapshot,
  multiPrimary: boolean,
): Action[] {
  const id = idOf(services.kind, primaryServiceName(cluster.metadata.name));
  const object = live.get(id) as Service | undefined;
  if (object === undefined || !hasOverride(object)) return [];
  const why = whyOverrideEnds(selectedPrimaries(object, pods), now);
  if (why === undefined) return [];
  const body = { spec: overridePatch(false, multiPrimary) };
  const reason = `the readiness override ends: ${why}`;
  return [{ type: "patch", resource: services, object, body, reason }];
}

export function sidecarWaits(instances: readonly Instance[]): Wait[] {
  return instances.flatMap(({ name, pod }): Wait[] => {
    if (pod === undefined || !hasUnready(pod)) return [];
    // The kubelet's reason alternates with every retry, and each change would be another Event.
    const describe = `kubectl -n ${pod.metadata.namespace} describe pod ${name}`;
    const message = `${name} runs, but container ${unreadySidecars(pod).join(", ")} is not ready ` +
      `(${describe} shows why). Repair or remove that container: ` +
      "until then the member gets clients only as a primary, and other members cannot be evicted";
    return [{ reason: "SidecarNotReady", message }];
  });
}
