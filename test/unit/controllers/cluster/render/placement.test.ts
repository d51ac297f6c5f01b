// Where the members and a backup's Pod may run.

import t from "tap";
import type { ClusterSpecInput } from "../../../../../src/api/cluster/cluster.ts";
import type { StatefulSet } from "../../../../../src/api/kinds.ts";
import { selectorLabels } from "../../../../../src/api/labels.ts";
import { affinityForCloning } from "../../../../../src/controllers/placement.ts";
import { aCluster, liveObjects } from "../builders.ts";

const PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution";
const labelSelector = { matchLabels: selectorLabels("main") };
const sameArchitecture = { labelSelector, topologyKey: "kubernetes.io/arch" };

function templateFor(spec: ClusterSpecInput): StatefulSet["spec"]["template"] {
  return (liveObjects(aCluster(spec)).at(-1) as StatefulSet).spec.template;
}

t.test("members prefer different zones, unless the spec has its own constraints", async (t) => {
  const spread = (spec: ClusterSpecInput) => templateFor(spec).spec.topologySpreadConstraints;
  const zones = { maxSkew: 1, topologyKey: "topology.kubernetes.io/zone" };
  const racks = { maxSkew: 2, topologyKey: "rack", whenUnsatisfiable: "DoNotSchedule" } as const;
  t.strictSame(spread({}), [{ labelSelector, ...zones, whenUnsatisfiable: "ScheduleAnyway" }]);
  t.strictSame(spread({ topologySpreadConstraints: [racks] }), [{ labelSelector, ...racks }]);
  t.strictSame(spread({ topologySpreadConstraints: [] }), []);
});

t.test("members prefer one architecture beside the spec's affinity, and a clone requires it", async (t) => {
  const nearShop = { weight: 5, podAffinityTerm: { topologyKey: "zone" } };
  const nodeAffinity = { [PREFERRED]: [] };
  const template = templateFor({
    affinity: { nodeAffinity, podAffinity: { [PREFERRED]: [nearShop] } },
  });
  t.strictSame(template.spec.affinity, {
    nodeAffinity,
    podAffinity: { [PREFERRED]: [nearShop, { weight: 40, podAffinityTerm: sameArchitecture }] },
  });
  t.strictSame(affinityForCloning(template), {
    nodeAffinity,
    podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [sameArchitecture] },
  });
});

t.test("preferSameArchitecture: false removes the rule from members and clones", async (t) => {
  t.strictSame(templateFor({ preferSameArchitecture: true }), templateFor({}));
  const template = templateFor({ preferSameArchitecture: false });
  const { podAntiAffinity } = templateFor({}).spec.affinity ?? {};
  t.strictSame(template.spec.affinity, { podAntiAffinity }, "members still prefer different nodes");
  t.strictSame(affinityForCloning(template), {});

  const likeShop = { ...sameArchitecture, labelSelector: { matchLabels: { app: "shop" } } };
  const affinity = { podAffinity: { [PREFERRED]: [{ weight: 5, podAffinityTerm: likeShop }] } };
  const own = templateFor({ preferSameArchitecture: false, affinity });
  t.strictSame(own.spec.affinity, affinity);
  t.strictSame(
    affinityForCloning(own),
    {},
    "a preference for other Pods is not made a requirement",
  );
});
