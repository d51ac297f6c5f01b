// Pure: finds the time at which the role labels and the Service matched the new primary.

/**
 * An observed role label of the Pod `of`. If `of` is "Service", the value is the Pod that it
 * selects.
 */
export type Change = { readonly at: number; readonly of: string; readonly value: string };

/**
 * The first time, no earlier than `from`, at which the Service selects `primary` and only that Pod
 * is labelled primary. Undefined if that never happened.
 */
export function publishedAt(
  changes: readonly Change[],
  primary: string,
  from: number,
): number | undefined {
  const seen = new Map<string, string>();
  let rightSince: number | undefined;
  for (const { at, of, value } of changes) {
    seen.set(of, value);
    const labelled = [...seen].filter(([, role]) => role === "primary").map(([pod]) => pod);
    const right = seen.get("Service") === primary && labelled.join() === primary;
    if (!right) rightSince = undefined;
    else rightSince ??= at;
    if (rightSince !== undefined && at >= from) break;
  }
  return rightSince === undefined ? undefined : Math.max(rightSince, from);
}
