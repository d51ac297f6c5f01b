// Stands in for `verify`: lists the members whose rows differ in the Cluster's status.

import { formatTime } from "../../src/base/clock.ts";
import { CLUSTER, PATHS } from "./objects.ts";
import type { World } from "./world.ts";

/** Replaces status.verification with the result of a comparison that takes no time. */
export function compareMembers({ api, clock, instances }: World): void {
  const cluster = api.get(PATHS.cluster);
  if (cluster === undefined) return;
  const differing = instances.filter(({ server }) => server.volume.differs)
    .map(({ ordinal }) => ({ name: `${CLUSTER}-${ordinal}`, since: formatTime(clock.now()) }));
  const verification = { state: differing.length > 0 ? "Different" : "Equal", differing };
  api.put(PATHS.cluster, { ...cluster, status: { ...cluster.status, verification } });
}
