// Where the Pods of Jobs and the trial Pod run, and which metadata of the members they share. Pure.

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
const MEMBERS_ONLY = [
  "prometheus.io/",
  "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes",
  "kubectl.kubernetes.io/",
];

/** No controller sets this condition, so the Pod is never Ready. */
const NEVER_READY = [{ conditionType: "mysql.oracle.com/member" }];

/** The members' Pod spec without containers, volumes and the rules about other Pods. */
export function placeOf(template: PodTemplateSpec): PodSpec {
  const {
    affinity: { nodeAffinity } = {},
    topologySpreadConstraints: _spread,
    initContainers: _first,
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
 * `spec.podMetadata`, which meshes and policies read. A label by which the members keep apart or
 * together is left out: the scheduler would take this Pod for a member.
 */
export function sharedMetadata({ metadata, spec }: PodTemplateSpec): SharedMetadata {
  const { podAffinity, podAntiAffinity } = spec.affinity ?? {};
  const rules = [
    ...termsOf(podAffinity),
    ...termsOf(podAntiAffinity),
    ...spec.topologySpreadConstraints ?? [],
  ];
  const placing = new Set(rules.flatMap(({ labelSelector }) => keysOf(labelSelector)));
  const hasPrefix = (key: string, prefixes: readonly string[]) =>
    prefixes.some((prefix) => key.startsWith(prefix));
  const without = (map: Record<string, string> | undefined, omit: (key: string) => boolean) =>
    Object.fromEntries(
      Object.entries(map ?? {})
        .filter(([key]) => !hasPrefix(key, RESERVED_LABEL_PREFIXES) && !omit(key)),
    );
  return {
    labels: without(metadata?.labels, (key) => placing.has(key)),
    annotations: without(metadata?.annotations, (key) => hasPrefix(key, MEMBERS_ONLY)),
  };
}

/**
 * For the first Pod on a member's claim, which decides where the volume is created. An affinity that
 * may mean the members themselves is left out: none of them runs yet.
 */
export function firstUserAffinity({ metadata, spec }: PodTemplateSpec): Affinity {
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
