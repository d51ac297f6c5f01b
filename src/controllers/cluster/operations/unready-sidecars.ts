// Handles members whose mysqld is healthy while a sidecar keeps their Pod unready.

import { type Pod, type Service, services } from "../../../api/kinds.ts";
import { primaryServiceName } from "../../../api/names.ts";
import {
  buildPublishNotReadyAddressesPatch,
  primaryPodsBehindService,
  publishesNotReadyAddresses,
  unreadySidecars,
  whyToExcludeUnreadyPods,
} from "../../../api/cluster/sidecars.ts";
import type { KubeWrite } from "../../write/apply.ts";
import type { Instance } from "../model/instances.ts";
import { kindAndNameKey } from "../model/owned-objects.ts";
import { type Rollout, waitingRestartBlocker } from "./rolling-restart.ts";
import type { ClusterSnapshot, PendingOperation } from "../model/snapshot.ts";

const hasUnreadySidecar = (pod: Pod): boolean =>
  pod.metadata.deletionTimestamp === undefined && unreadySidecars(pod).length > 0;

/**
 * Pauses the rolling restart if a member that was already restarted has an unready sidecar. The
 * change that is being rolled out may have broken that sidecar.
 */
export function pauseRolloutIfSidecarUnready(
  rollout: Rollout | undefined,
  instances: readonly Instance[],
): Rollout | undefined {
  if (rollout === undefined || rollout.blocker !== undefined || rollout.isLive) return rollout;
  const { members } = rollout;
  const needsRestart = (pod: Pod) => members.some((member) => member.pod === pod);
  const unready = instances.find(({ pod }) => pod && hasUnreadySidecar(pod) && !needsRestart(pod));
  if (unready === undefined) return rollout;
  return {
    members,
    blocker: waitingRestartBlocker(`Waiting for all containers of ${unready.name} to be ready`),
  };
}

/**
 * Turns off `publishNotReadyAddresses` on the primary Service when it is no longer needed. An agent
 * turns that setting on to keep a healthy primary reachable while a sidecar makes its Pod unready.
 * Normally an agent also turns it off. The operator is the fallback, for example when the only
 * agent of a one-member Cluster has died.
 */
export function planDisablingPublishNotReadyAddresses(
  { cluster, live, now, pods }: ClusterSnapshot,
  multiPrimary: boolean,
): KubeWrite[] {
  const id = kindAndNameKey(services.kind, primaryServiceName(cluster.metadata.name));
  const object = live.get(id) as Service | undefined;
  if (object === undefined || !publishesNotReadyAddresses(object)) return [];
  const why = whyToExcludeUnreadyPods(primaryPodsBehindService(object, pods), now);
  if (why === undefined) return [];
  const body = { spec: buildPublishNotReadyAddressesPatch(false, multiPrimary) };
  const reason = `publishNotReadyAddresses is turned off: ${why}`;
  return [{ type: "patch", resource: services, object, body, reason }];
}

export function unreadySidecarWarnings(instances: readonly Instance[]): PendingOperation[] {
  return instances.flatMap(({ name, pod }): PendingOperation[] => {
    if (pod === undefined || !hasUnreadySidecar(pod)) return [];
    // Leave the kubelet's reason out of the message. That reason changes with every container
    // restart, and each changed message would emit a new Event.
    const describe = `kubectl -n ${pod.metadata.namespace} describe pod ${name}`;
    const message = `${name} runs, but container ${unreadySidecars(pod).join(", ")} is not ready ` +
      `(${describe} shows why). Repair or remove that container: ` +
      "until then the member receives client traffic only if it is the primary, " +
      "and other members cannot be evicted";
    return [{ reason: "SidecarNotReady", message }];
  });
}
