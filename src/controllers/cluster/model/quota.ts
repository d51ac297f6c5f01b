// Decides whether a member's new Pod fits the namespace's ResourceQuotas once the old Pod is gone.
// A dry run cannot answer that, because it counts both Pods.

import type { Container, Pod, PodSpec } from "../../../api/kinds.ts";
import { quantityValue } from "../../../api/quantity.ts";
import type { KubeObject } from "../../../kube/object.ts";
import { containerStatusOf, sidecarsOf } from "../../pod-problem.ts";
import type { Amounts, ExceededQuota } from "../../write/refusal.ts";

type Scope = {
  readonly scopeName: string;
  readonly operator: string;
  readonly values?: readonly string[];
};

export type ResourceQuota = KubeObject & {
  readonly spec?: {
    readonly scopes?: readonly string[];
    readonly scopeSelector?: { readonly matchExpressions?: readonly Scope[] };
  };
  readonly status?: { readonly hard?: Amounts; readonly used?: Amounts };
};

export type Replacement = {
  readonly old: Pod;
  readonly next: PodSpec;
  /** What the dry run has reported. It names only the first quota that both Pods exceed. */
  readonly exceeded: ExceededQuota;
  /** Empty if the operator may not list them. */
  readonly quotas: readonly ResourceQuota[];
};

/** Returns the quota that the new Pod would exceed even without the old Pod. */
export function findQuotaWithoutRoom(replacement: Replacement): ExceededQuota | undefined {
  const { exceeded, old, quotas } = replacement;
  const next = withAdmittedResources(replacement.next, old.spec);
  const named = quotas.find(({ metadata }) => metadata.name === exceeded.name);
  // A quota with unknown scopes may count only the new Pod's priority class.
  const keepsClass = [undefined, old.spec.priorityClassName].includes(next.priorityClassName);
  const countsOld = named === undefined ? keepsClass : isInScope(old.spec, named);
  const charged = chargedSpec(old);
  if (!hasRoom(exceeded, countsOld ? charged : undefined)) return exceeded;
  for (const quota of quotas) {
    if (quota === named || !isInScope(next, quota)) continue;
    const { hard = {}, used = {} } = quota.status ?? {};
    const requested = Object.fromEntries(
      Object.keys(hard).map((name) => [name, String(usageOf(next, name))]),
    );
    const other = { name: quota.metadata.name, requested, used, hard };
    if (!hasRoom(other, isInScope(old.spec, quota) ? charged : undefined)) return other;
  }
  return undefined;
}

function hasRoom({ hard, requested, used }: ExceededQuota, freed: PodSpec | undefined): boolean {
  return Object.entries(requested).every(([name, amount]) => {
    const wanted = thousandths(amount);
    const released = freed === undefined ? 0 : thousandths(usageOf(freed, name));
    const remaining = Math.max(0, thousandths(used[name]) - released);
    return wanted === 0 || remaining + wanted <= thousandths(hard[name]);
  });
}

/** Whole numbers, so that a sum of CPU amounts that exactly fills a quota has no rounding error. */
function thousandths(amount: string | number | undefined): number {
  return Math.round(1000 * (quantityValue(amount ?? 0) ?? 0));
}

/** What a Pod uses of a quota's resource, such as `pods`, `memory` or `limits.cpu`. */
export function usageOf(spec: PodSpec, quotaResource: string): number {
  if (quotaResource === "pods" || quotaResource === "count/pods") return 1;
  const isLimit = quotaResource.startsWith("limits.");
  const name = quotaResource.replace(/^(limits|requests)\./, "");
  const amountOf = ({ resources: { limits, requests } = {} }: Container): number =>
    quantityValue((isLimit ? limits?.[name] : requests?.[name] ?? limits?.[name]) ?? 0) ?? 0;
  const sidecars = sidecarsOf(spec);
  let running = 0;
  let peak = 0;
  for (const container of spec.initContainers ?? []) {
    if (sidecars.includes(container)) running += amountOf(container);
    else peak = Math.max(peak, running + amountOf(container));
  }
  for (const container of spec.containers) running += amountOf(container);
  return Math.max(peak, running);
}

/** A quota does not charge for a resize that the kubelet has found infeasible. */
function chargedSpec(pod: Pod): PodSpec {
  const isInfeasible = pod.status?.conditions?.some(({ reason }) => reason === "Infeasible");
  if (!isInfeasible) return pod.spec;
  const granted = (container: Container): Container => ({
    ...container,
    resources: containerStatusOf(pod, container.name)?.resources ?? container.resources ?? {},
  });
  const { containers, initContainers = [] } = pod.spec;
  return { containers: containers.map(granted), initContainers: initContainers.map(granted) };
}

/** Assumes that admission gives the new Pod the defaults, such as a LimitRange's, of the old one. */
function withAdmittedResources(next: PodSpec, old: PodSpec): PodSpec {
  const earlier = [...old.initContainers ?? [], ...old.containers];
  const complete = (container: Container): Container => {
    const defaults = earlier.find(({ name }) => name === container.name)?.resources;
    const { limits, requests } = container.resources ?? {};
    return {
      ...container,
      resources: {
        limits: { ...defaults?.limits, ...limits },
        requests: { ...defaults?.requests, ...limits, ...requests },
      },
    };
  };
  const { containers, initContainers = [] } = next;
  return {
    ...next,
    containers: containers.map(complete),
    initContainers: initContainers.map(complete),
  };
}

/** A member's Pod has requests and no deadline, so only its priority class varies. */
function isInScope({ priorityClassName = "" }: PodSpec, { spec }: ResourceQuota): boolean {
  const scopes: Scope[] = [
    ...(spec?.scopes ?? []).map((scopeName) => ({ scopeName, operator: "Exists" })),
    ...spec?.scopeSelector?.matchExpressions ?? [],
  ];
  return scopes.every(({ operator, scopeName, values = [] }) => {
    if (scopeName !== "PriorityClass") {
      return scopeName === "NotTerminating" || scopeName === "NotBestEffort";
    }
    if (operator === "In") return values.includes(priorityClassName);
    if (operator === "NotIn") return !values.includes(priorityClassName);
    return (operator === "Exists") === (priorityClassName !== "");
  });
}
