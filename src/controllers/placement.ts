// Derives the scheduling rules and metadata of Job Pods and of the preflight Pod from the members'
// Pod template. The preflight Pod tests a changed spec before the members get it. Pure.

import type { PodSpec, PodTemplateSpec } from "../api/kinds.ts";
import { RESERVED_LABEL_PREFIXES } from "../api/labels.ts";

type Affinity = NonNullable<PodSpec["affinity"]>;
type Terms = Affinity["podAffinity"];
type Term = NonNullable<
  NonNullable<Terms>["requiredDuringSchedulingIgnoredDuringExecution"]
>[number];
type Selector = Term["labelSelector"];
type SharedMetadata = Record<"labels" | "annotations", Record<string, string>>;

/**
 * Annotations with these prefixes are not copied from the members to other Pods, because they
 * describe a member's ports, volumes and restarts.
 */
const MEMBER_ONLY_PREFIXES = [
  "prometheus.io/",
  "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes",
  "kubectl.kubernetes.io/",
];

/** A readiness gate that no controller ever satisfies, so a Pod that has it never becomes Ready. */
const NEVER_READY = [{ conditionType: "mysql.oracle.com/member" }];

/** The members' Pod spec without containers, volumes, Pod (anti-)affinity and topology spread. */
export function memberPodBaseSpec(template: PodTemplateSpec): PodSpec {
  const {
    affinity: { nodeAffinity } = {},
    topologySpreadConstraints: _spread,
    initContainers: _init,
    volumes: _volumes,
    ...place
  } = template.spec;
  const hasLabels = Object.keys(inheritedPodMetadata(template).labels).length > 0;
  return {
    ...place,
    ...(nodeAffinity !== undefined && { affinity: { nodeAffinity } }),
    // This Pod is not a member, but it has the labels from `spec.podMetadata`. Keep it unready, so
    // that a Service or PodDisruptionBudget that selects by those labels does not count it.
    ...(hasLabels && { readinessGates: NEVER_READY }),
    restartPolicy: "Never",
    containers: [],
  };
}

/**
 * Returns the labels and annotations from `spec.podMetadata` that are copied to non-member Pods,
 * such as Job Pods. Service meshes and policies need them on those Pods too.
 *
 * A label is not copied if the members' affinity or topology spread rules select by it. Otherwise
 * the scheduler would count the Job Pod as a member.
 */
export function inheritedPodMetadata({ metadata, spec }: PodTemplateSpec): SharedMetadata {
  const { podAffinity, podAntiAffinity } = spec.affinity ?? {};
  const rules = [
    ...termsOf(podAffinity),
    ...termsOf(podAntiAffinity),
    ...spec.topologySpreadConstraints ?? [],
  ];
  const schedulingKeys = new Set(rules.flatMap(({ labelSelector }) => keysOf(labelSelector)));
  const hasPrefix = (key: string, prefixes: readonly string[]) =>
    prefixes.some((prefix) => key.startsWith(prefix));
  const without = (map: Record<string, string> | undefined, omit: (key: string) => boolean) =>
    Object.fromEntries(
      Object.entries(map ?? {})
        .filter(([key]) => !hasPrefix(key, RESERVED_LABEL_PREFIXES) && !omit(key)),
    );
  return {
    labels: without(metadata?.labels, (key) => schedulingKeys.has(key)),
    annotations: without(metadata?.annotations, (key) => hasPrefix(key, MEMBER_ONLY_PREFIXES)),
  };
}

/**
 * Returns the affinity for a Pod that is the first to mount a member's PersistentVolumeClaim.
 * Kubernetes provisions the volume where that Pod runs, so the Pod needs the members' affinity. Pod
 * affinity terms that select the members themselves are omitted: no member is running yet, so they
 * could not be satisfied.
 */
export function affinityForVolumeProvisioning({ metadata, spec }: PodTemplateSpec): Affinity {
  const { podAffinity, ...rest } = spec.affinity ?? {};
  const required = podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  const toOthers = required.filter(({ labelSelector }) =>
    !maySelect(labelSelector, metadata?.labels ?? {})
  );
  if (toOthers.length === 0) return rest;
  return { ...rest, podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: toOthers } };
}

/**
 * Returns the affinity for a Pod that clones a running member. MySQL refuses to clone between
 * processor architectures, so the Pod requires the one that the members prefer, if they do.
 */
export function affinityForCloning({ metadata, spec }: PodTemplateSpec): Affinity {
  const { nodeAffinity, podAffinity } = spec.affinity ?? {};
  const term = termsOf(podAffinity).findLast(({ labelSelector, topologyKey }) =>
    topologyKey === "kubernetes.io/arch" && maySelect(labelSelector, metadata?.labels ?? {})
  );
  return {
    ...(nodeAffinity && { nodeAffinity }),
    ...(term && { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } }),
  };
}

function termsOf(terms: Terms): Term[] {
  const preferred = terms?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  return [
    ...terms?.requiredDuringSchedulingIgnoredDuringExecution ?? [],
    ...preferred.map(({ podAffinityTerm }) => podAffinityTerm),
  ];
}

function keysOf({ matchExpressions = [], matchLabels = {} }: Selector = {}): string[] {
  return [...Object.keys(matchLabels), ...matchExpressions.map(({ key }) => key)];
}

/**
 * True if the selector may match `labels`. Only `matchLabels` and expressions with the operator
 * `In` are checked. All other expressions are assumed to match.
 */
function maySelect(selector: Selector, labels: Record<string, string>): boolean {
  const { matchExpressions = [], matchLabels = {} } = selector ?? {};
  return Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values = [] }) =>
      operator !== "In" || values.some((value) => value === labels[key])
    );
}
