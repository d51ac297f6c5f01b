// Running Pods up to 0.2.0: gives those Pods the hashes by which outdated Pods are recognised.

import { pods, type StatefulSet } from "../../../../api/kinds.ts";
import { POD_SPEC_HASH_ANNOTATION } from "../../../../api/labels.ts";
import type { KubeWrite } from "../../../write/apply.ts";
import { RESTARTED_AT_ANNOTATION, specHashesOf } from "../../model/live-settings.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../../model/snapshot.ts";

/**
 * Adds the missing Pod spec hash annotations.
 * Running Pods up to 0.1.0: those Pods have none, and are assumed to be up to date.
 */
export function planMissingPodSpecHashPatches(
  snapshot: ClusterSnapshot,
  wanted: StatefulSet,
): KubeWrite[] {
  const restartedAt = ownedStatefulSet(snapshot)?.spec.template.metadata?.annotations
    ?.[RESTARTED_AT_ANNOTATION];
  const hashes = specHashesOf(wanted.spec.template);
  return snapshot.pods.flatMap((object) => {
    const own = object.metadata.annotations ?? {};
    const hasHash = own[POD_SPEC_HASH_ANNOTATION] !== undefined;
    // Besides the full hash, a Pod has partial hashes that each leave out one field.
    // Running Pods up to 0.2.0: that operator neither writes nor updates all of them. They can be
    // computed only from the current spec, so correct them only if the Pod is up to date.
    const isOutdated = own[POD_SPEC_HASH_ANNOTATION] !== hashes[POD_SPEC_HASH_ANNOTATION];
    const missing = Object.entries(hashes).filter(([name, hash]) => own[name] !== hash);
    if (hasHash && (isOutdated || missing.length === 0)) return [];
    const annotations = {
      ...Object.fromEntries(missing),
      ...(!hasHash && restartedAt !== undefined && { [RESTARTED_AT_ANNOTATION]: restartedAt }),
    };
    const body = { metadata: { annotations } };
    const reason =
      "the Pod was created by an older operator version and lacks the spec hash annotation";
    return [{ type: "patch", resource: pods, object, body, reason }];
  });
}
