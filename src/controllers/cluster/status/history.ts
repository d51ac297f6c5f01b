// Maintains `status.history`, which lists the members' latest state changes and keeps them after
// Events have expired. Only changes of state or role are recorded, not changes of messages or
// counters.

import type {
  ClusterStatus,
  InstanceStateChange,
  InstanceStatus,
} from "../../../api/cluster/cluster.ts";
import { formatTime } from "../../../base/clock.ts";
import { withoutStoredValues } from "../../../mysql/error-text.ts";

export const MAX_HISTORY_ENTRIES = 20;

/**
 * Returns the stored history plus the state changes seen in this reconcile, oldest first. `now` is
 * in milliseconds since 1970.
 */
export function deriveMemberStateHistory(
  before: ClusterStatus | undefined,
  instances: readonly InstanceStatus[],
  now: number,
): InstanceStateChange[] {
  const at = formatTime(now);
  const changes = instances.flatMap((instance): InstanceStateChange[] => {
    const { name, message } = instance;
    const was = before?.instances?.find((one) => one.name === name);
    const from = was && describe(was);
    const to = describe(instance);
    if (from === to) return [];
    return [{ at, name, from, to, message }];
  });
  const stored = (before?.history ?? [])
    .map((one) => one.message ? { ...one, message: withoutStoredValues(one.message) } : one);
  return [...stored, ...changes].slice(-MAX_HISTORY_ENTRIES);
}

function describe({ state, role }: InstanceStatus): string {
  return role === undefined ? state : `${state} ${role}`;
}
