import t from "tap";
import type { AgentAction } from "../../../../../src/agent/decide/actions.ts";
import { decide } from "../../../../../src/agent/decide/decide.ts";
import type { RecoveryPlan } from "../../../../../src/api/agent/recovery-plan.ts";
import * as a from "../../builders.ts";

const dropped = a.data({ metadata: undefined });
const decideOn = (ordinal: number, cluster: object = {}) =>
  decide(
    a.facts(ordinal, {
      local: a.up(a.member(ordinal), dropped),
      peers: [a.peer(1 - ordinal, { data: dropped })],
      cluster: a.cluster(cluster),
    }),
  ) as AgentAction & { plan?: RecoveryPlan };

t.test("only the primary rebuilds the metadata, once for each approval", async (t) => {
  t.match(decideOn(0), { reason: "MetadataDamaged", plan: { action: "RebuildMetadata" } });
  const approvedPlan = decideOn(0).plan?.hash;
  const rows: [ordinal: number, cluster: object, type: string][] = [
    [0, {}, "rebuild-metadata"],
    [1, {}, "wait"],
    [0, { paused: true }, "idle"],
    [0, { completedPlan: approvedPlan }, "wait"],
    [0, { spec: { replica: {} } }, "wait"],
    [0, { lastPlan: { action: "Reclone", isCompleted: false } }, "wait"],
  ];
  for (const [ordinal, cluster, type] of rows) {
    t.equal(decideOn(ordinal, { approvedPlan, ...cluster }).type, type, JSON.stringify(cluster));
  }
});
