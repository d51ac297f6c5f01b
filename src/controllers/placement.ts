// Scheduling rules and metadata for Job Pods and the preflight Pod, derived from the members' Pod
// template. Pure.

import type { PodSpec, PodTemplateSpec } from "../api/kinds.ts";
import { RESERVED_LABEL_PREFIXES } from "../api/labels.ts";

type Affinity = NonNullable<PodSpec["affinity"]>;
type Terms = Affinity["podAffinity"];
type Term = NonNullable<
  NonNullable<Terms>["requiredDuringSchedulingIgnoredDuringExecution"]
>[number];
type Selector = Term["labelSelector"];
type SharedMetadata = Record<"labels" | "annotations", Record<string, string>>;

/** Annotations that describe a member's ports, volumes and restarts. */
const MEMBER_ONLY_PREFIXES = [
  "prometheus.io/",
  "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes",
  "kubectl.kubernetes.io/",
];

/** No controller sets this condition, so the Pod is never Ready. */
const NEVER_READY = [{ conditionType: "mysql.oracle.com/member" }];

/** The members' Pod spec without containers, volumes and the rules about other Pods. */
export function basePodSpec(template: PodTemplateSpec): PodSpec {
  const {
    affinity: { nodeAffinity } = {},
    topologySpreadConstraints: _spread,
    initContainers: _init,
    volumes: _volumes,
    ...place
  } = template.spec;
  const hasLabels = Object.keys(sharedMetadata(template).labels).length > 0;
  return {
    ...place,
    ...(nodeAffinity !== undefined && { affinity: { nodeAffinity } }),
    // A user's Service or PodDisruptionBudget that selects by those labels must not count this Pod.
    ...(hasLabels && { readinessGates: NEVER_READY }),
    restartPolicy: "Never",
    containers: [],
  };
}

/**
 * The labels and annotations of `spec.podMetadata`, which service meshes and policies read. Labels
 * used by the members' affinity or spread rules are omitted, or the scheduler would count this Pod
 * as a member.
 */
export function sharedMetadata({ metadata, spec }: PodTemplateSpec): SharedMetadata {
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
 * Affinity for the first Pod that mounts a member's claim, which decides where the volume is
 * provisioned. Pod affinity terms that may select the members are omitted, because none runs yet.
 */
export function provisioningAffinity({ metadata, spec }: PodTemplateSpec): Affinity {
  const { podAffinity, ...rest } = spec.affinity ?? {};
  const required = podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  const toOthers = required.filter(({ labelSelector }) =>
    !maySelect(labelSelector, metadata?.labels ?? {})
  );
  if (toOthers.length === 0) return rest;
  return { ...rest, podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: toOthers } };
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

/** False only if the selector asks for a label value that these labels lack. */
function maySelect(selector: Selector, labels: Record<string, string>): boolean {
  const { matchExpressions = [], matchLabels = {} } = selector ?? {};
  return Object.entries(matchLabels).every(([key, value]) => labels[key] === value) &&
    matchExpressions.every(({ key, operator, values = [] }) =>
      operator !== "In" || values.some((value) => value === labels[key])
    );
}
