// The advice in the warning PagesDamaged.

import t from "tap";
import { adviceForDamage } from "../../../../../src/agent/decide/recovery/damage.ts";
import * as a from "../../builders.ts";

const SELF = { clusterName: "main", podName: "main-0" };

for (
  const [name, cluster, advisesRestore] of [
    ["an unknown Cluster", undefined, false],
    ["a Cluster of one", { members: 1 }, true],
    ["two of three, in an outage", { damagedMembers: ["main-2"], intactMembers: [] }, false],
    ["all three", { damagedMembers: ["main-1", "main-2"] }, true],
  ] as const
) {
  const advice = adviceForDamage(SELF, cluster && a.cluster(cluster));
  t.equal(/restore a backup/.test(advice), advisesRestore, name);
}
