// Pure: which of two views of a group is older. Agents and operator must agree on that.

/** `created:changes` of a group; only the second grows for certain. Undefined outside a group. */
function parseViewId(viewId: string): readonly [bigint, bigint] | undefined {
  const match = /^(\d+):(\d+)$/.exec(viewId);
  return match === null ? undefined : [BigInt(match[1] ?? 0), BigInt(match[2] ?? 0)];
}

/**
 * Whether view `a` is certainly older than `b`. Views of a group that was started again are not compared: the
 * first number is the wall clock of the server that started it, which may be wrong by hours.
 */
export function isOlderView(a: string, b: string): boolean {
  if (a === b) return false; // as nearly always
  const [left, right] = [parseViewId(a), parseViewId(b)];
  if (left === undefined || right === undefined) return false;
  return left[0] === right[0] && left[1] < right[1];
}
