// Applies changed mysqld settings without a restart (see agent/tasks/variables/live-settings.ts).
//
// 1. The operator announces the new configuration on each Pod. Any change to a Pod makes the
//    kubelet refresh its mounted ConfigMaps, which otherwise takes up to two minutes.
// 2. Each agent reports whether all changed variables are dynamic. If not, the change is rolled out
//    by a rolling restart.
// 3. After the preflight check, the operator approves the configuration on one Pod at a time.
// 4. When the agent reports no pending setting, the operator marks the Pod as up to date.

import { type Pod, pods } from "../../../../api/kinds.ts";
import {
  ANNOUNCED_SETTINGS_ANNOTATION,
  APPLY_SETTINGS_ANNOTATION,
  POD_SPEC_HASH_ANNOTATION,
} from "../../../../api/labels.ts";
import type { KubeWrite } from "../../../write/apply.ts";
import type { Instance } from "../../model/instances.ts";
import { differsAtMostInSettings, specHashesOf } from "../../model/live-settings.ts";
import { changePreventsRejoin, isAppliedByRestart } from "../../model/server-settings.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../../model/snapshot.ts";
import type { Rollout } from "../rolling-restart.ts";

export function planLiveSettings(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
  rollout: Rollout | undefined,
  awaitsWindow = false,
): KubeWrite[] {
  const { configHash } = snapshot;
  const template = ownedStatefulSet(snapshot)?.spec.template;
  if (rollout === undefined || template === undefined || configHash === undefined) return [];
  const hashes = specHashesOf(template);
  return instances.flatMap(({ name, pod, report }) => {
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return [];
    const needsRestart = !differsAtMostInSettings(pod, template);
    if (report?.liveSettings === undefined || needsRestart && !awaitsWindow) return [];
    const own = pod.metadata.annotations ?? {};
    if (report.pendingBy !== configHash) {
      if (own[ANNOUNCED_SETTINGS_ANNOTATION] === configHash) return [];
      const reason = `${name} gets the changed settings`;
      return annotate(pod, { [ANNOUNCED_SETTINGS_ANNOTATION]: configHash }, reason);
    }
    // Such a Pod must stay outdated, so that the change keeps being refused.
    if (report.pending?.some(changePreventsRejoin)) return [];
    if (!report.pending?.some(isAppliedByRestart)) {
      if (needsRestart) return [];
      const isMarked = own[POD_SPEC_HASH_ANNOTATION] === hashes[POD_SPEC_HASH_ANNOTATION];
      const annotations = { ...hashes, [APPLY_SETTINGS_ANNOTATION]: null };
      return isMarked ? [] : annotate(pod, annotations, `${name} has the desired settings`);
    }
    const isNext = rollout.isLive === true && rollout.blocker === undefined &&
      rollout.members[0]?.pod === pod;
    if (!isNext || own[APPLY_SETTINGS_ANNOTATION] === configHash) return [];
    const reason = `${name} applies the changed settings without a restart`;
    return annotate(pod, { [APPLY_SETTINGS_ANNOTATION]: configHash }, reason);
  });
}

function annotate(object: Pod, annotations: object, reason: string): KubeWrite[] {
  const body = { metadata: { annotations } };
  return [{ type: "patch", resource: pods, object, body, reason, skipAfterFailure: true }];
}
