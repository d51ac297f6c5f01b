// Renders the rules by which the scheduler places the members.
//
// The defaults are only preferences. A Cluster must also start on fewer nodes or zones than it has
// members, and a required rule could leave a member whose volume is bound to one node pending.

import type { PodSpec, TopologySpreadConstraint } from "../../../api/kinds.ts";
import { selectorLabels } from "../../../api/labels.ts";
import type { RenderContext } from "./context.ts";

type Affinity = NonNullable<PodSpec["affinity"]>;

const NODE_WEIGHT = 100;
/** It counts once for each other member, so two of them weigh less than sharing a node. */
const ARCHITECTURE_WEIGHT = 40;
const ZONE_SPREAD = {
  maxSkew: 1,
  topologyKey: "topology.kubernetes.io/zone",
  whenUnsatisfiable: "ScheduleAnyway",
};

export function renderPlacement({ cluster, spec }: RenderContext): Partial<PodSpec> {
  const labelSelector = { matchLabels: selectorLabels(cluster.metadata.name) };
  const preference = (weight: number, topologyKey: string) => ({
    weight,
    podAffinityTerm: { labelSelector, topologyKey },
  });
  const differentNodes = [preference(NODE_WEIGHT, "kubernetes.io/hostname")];
  const affinity: Affinity = (spec.affinity as Affinity | undefined) ??
    { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: differentNodes } };
  // MySQL refuses to clone between processor architectures.
  const podAffinity = {
    ...affinity.podAffinity,
    preferredDuringSchedulingIgnoredDuringExecution: [
      ...affinity.podAffinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [],
      preference(ARCHITECTURE_WEIGHT, "kubernetes.io/arch"),
    ],
  };
  const placement: Partial<PodSpec> = {
    affinity: spec.preferSameArchitecture === false ? affinity : { ...affinity, podAffinity },
    nodeSelector: { "kubernetes.io/os": "linux", ...spec.nodeSelector },
  };
  if (spec.tolerations !== undefined) {
    placement.tolerations = spec.tolerations as Record<string, unknown>[];
  }
  placement.topologySpreadConstraints = (spec.topologySpreadConstraints ?? [ZONE_SPREAD])
    .map((constraint) => ({ labelSelector, ...constraint })) as TopologySpreadConstraint[];
  if (spec.priorityClassName !== undefined) placement.priorityClassName = spec.priorityClassName;
  if (spec.imagePullSecrets.length > 0) placement.imagePullSecrets = spec.imagePullSecrets;
  return placement;
}
