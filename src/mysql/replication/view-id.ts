// Pure: orders Group Replication view IDs. The agents and the operator must use the same order.

/**
 * Parses a view ID of the form `timestamp:counter`. Returns undefined for any other text, such as
 * the empty ID of a server outside a group.
 */
function parseViewId(viewId: string): readonly [bigint, bigint] | undefined {
  const match = /^(\d+):(\d+)$/.exec(viewId);
  return match === null ? undefined : [BigInt(match[1] ?? 0), BigInt(match[2] ?? 0)];
}

/**
 * Returns true if the Group Replication view ID `a` is certainly older than `b`. A view ID has the
 * form `timestamp:counter`, and the timestamp changes when the group is rebooted. IDs with the same
 * timestamp are ordered by their counters. For different timestamps the result is always false,
 * because a server's clock may be wrong by hours.
 */
export function isOlderView(a: string, b: string): boolean {
  if (a === b) return false; // the common case
  const left = parseViewId(a);
  const right = parseViewId(b);
  if (left === undefined || right === undefined) return false;
  return left[0] === right[0] && left[1] < right[1];
}
