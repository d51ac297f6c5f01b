// Finds a zone or node whose failure would cost the group its quorum.

import type { Instance } from "../model/instances.ts";

/** A smaller group tolerates no failure wherever it runs, and has a warning of its own. */
const MIN_MEMBERS = 3;

/**
 * Returns the messages of the warning MembersNotSpread. It waits until every member has had a node,
 * so that a new Cluster emits each message once.
 */
export function describeSharedFailureDomains(
  { instances, members, zones }: {
    readonly instances: readonly Instance[];
    readonly members: number;
    readonly zones?: ReadonlyMap<string, string> | undefined;
  },
): string[] {
  const placed = instances.flatMap(({ name, node, ordinal }) =>
    ordinal < members && node !== undefined ? [{ name, node, zone: zones?.get(node) }] : []
  );
  if (members < MIN_MEMBERS || placed.length < members) return [];
  return (["node", "zone"] as const).flatMap((domain) =>
    [...Map.groupBy(placed, (member) => member[domain])]
      .filter(([place, there]) => place !== undefined && there.length >= members / 2)
      .map(([place, there]) =>
        `${there.map(({ name }) => name).join(", ")} share the ${domain} ${place}, so its ` +
        `failure would stop all writes. If there are enough ${domain}s, spread the members with ` +
        "spec.topologySpreadConstraints, and replace the volume of a member that cannot move"
      )
  );
}
