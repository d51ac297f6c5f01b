// What of the spec has not reached the members, and what brings it there. Pure.
//
// A server reads its settings when it starts, so a change waits for its restart (operations/rolling-restart.ts). What the
// operator decides, and what mysqld would not read, never counts.

import type { Instance } from "../model/instances.ts";
import { runsOtherwise } from "../operations/replace-stuck-pods.ts";
import type { Rollout } from "../operations/rolling-restart.ts";
import { adviceFor, EQUAL_FOR_CLONES, isAppliedByRestart } from "../model/server-settings.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";

/** Stands between what has changed and who has not taken it yet. */
export const NOT_YET = ". Not yet in ";

/** Which changes wait for which members' restart, and what brings them there; undefined if none does. */
export function pendingChanges(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
  rollout: Rollout | undefined,
): string | undefined {
  const late = instances.flatMap(({ name, pod, report }) => {
    if (pod === undefined || pod.metadata.deletionTimestamp !== undefined) return [];
    const template = runsOtherwise(pod, snapshot) ? ["the Pod template"] : [];
    const changes = [...report?.pending ?? [], ...template];
    return changes.length === 0 ? [] : [{ name, changes }];
  });
  if (late.length === 0) return undefined;
  const changes = [...new Set(late.flatMap((one) => one.changes))].sort();
  const names = late.map(({ name }) => name).join(", ");
  const advice = adviceFor(changes);
  if (rollout !== undefined) advice.push(describeRollout(rollout));
  else if (changes.some(isAppliedByRestart)) advice.push(remedy(snapshot));
  const cloned = changes.filter((change) => EQUAL_FOR_CLONES.has(change));
  if (cloned.length > 0) {
    const what = `Until every member has the same ${cloned.join(" and ")}`;
    advice.push(`${what}, none can get its data from another: lose no volume meanwhile`);
  }
  return `Changed: ${changes.join(", ")}${NOT_YET}${names}: ${advice.join(". ")}`;
}

function describeRollout({ hold, members }: Rollout): string {
  const names = members.map(({ pod }) => pod.metadata.name).join(", ");
  const how = members.length > 1
    ? `${names} are restarted one after the other`
    : `${names} is restarted`;
  return hold === undefined ? how : `${how}, ${hold}`;
}

function remedy({ cluster, parsed }: ClusterSnapshot): string {
  const { namespace } = cluster.metadata;
  const isOnVolume = parsed.ok && parsed.spec.volumeClaimTemplate !== undefined;
  if (!isOnVolume && parsed.ok && parsed.spec.members === 1) {
    return "its next Pod has the change, and without spec.volumeClaimTemplate the data is lost with this one";
  }
  return `each has the change once its Pod is made anew. kubectl -n ${namespace} rollout restart ` +
    `statefulset ${cluster.metadata.name} has them restarted one after the other`;
}
