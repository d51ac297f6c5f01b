// Lists the kind and name of each object that a Cluster owns, in creation order.
//
// The list determines what is watched, read and checked for name conflicts. The StatefulSet is
// last, because its Pods depend on the other objects.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import { restrictsClients } from "../../../api/cluster/network-fields.ts";
import {
  agentLeaseName,
  agentRoleBindingName,
  agentRoleName,
  agentSecretName,
  agentServiceAccountName,
  configMapName,
  disruptionBudgetName,
  exporterSecretName,
  headlessServiceName,
  networkPolicyName,
  primaryServiceName,
  readableServiceName,
  replicasServiceName,
  rootPasswordSecretName,
  serviceMonitorName,
  statefulSetName,
} from "../../../api/names.ts";
import {
  configMaps,
  networkPolicies,
  podDisruptionBudgets,
  roleBindings,
  roles,
  secrets,
  serviceAccounts,
  serviceMonitors,
  services,
  statefulSets,
} from "../../../api/kinds.ts";
import { leases, type ResourceType } from "../../../kube/resource.ts";
import type { KubeObject } from "../../../kube/object.ts";

export type ObjectIdentity = { readonly type: ResourceType<KubeObject>; readonly name: string };

/**
 * The kinds of owned objects that the operator watches. Secrets are left out, so that their values
 * are never cached.
 */
export const WATCHED_OWNED_KINDS: readonly ResourceType<KubeObject>[] = [
  serviceAccounts,
  roles,
  roleBindings,
  configMaps,
  services,
  podDisruptionBudgets,
  networkPolicies,
  leases,
  statefulSets,
];

/** Returns the API resource type for the kind of an object that a Cluster owns. */
export function resourceTypeOf(object: Pick<KubeObject, "kind">): ResourceType<KubeObject> {
  const type = [...WATCHED_OWNED_KINDS, secrets, serviceMonitors]
    .find(({ kind }) => kind === object.kind);
  if (type === undefined) throw new Error(`A Cluster does not own objects of kind ${object.kind}`);
  return type;
}

/** The key that matches a live object to a desired one, for example `Service main`. */
export function kindAndNameOf(object: KubeObject): string {
  return kindAndNameKey(object.kind, object.metadata.name);
}

export function kindAndNameKey(kind: string, name: string): string {
  return `${kind} ${name}`;
}

/**
 * The names of the generated root and agent password Secrets. They must never be regenerated,
 * because the MySQL accounts keep the original passwords.
 */
export function generatedSecretNames(clusterName: string, spec: ClusterSpec): string[] {
  const agent = agentSecretName(clusterName);
  return spec.rootPasswordSecret === undefined
    ? [rootPasswordSecretName(clusterName, spec), agent]
    : [agent];
}

/**
 * Returns a list with the name of the metrics exporter's Secret, or an empty list if `spec.metrics`
 * is not set. Unlike the root and agent password Secrets, this Secret can be regenerated at any
 * time.
 */
export function exporterSecretNames(clusterName: string, { metrics }: ClusterSpec): string[] {
  return metrics === undefined ? [] : [exporterSecretName(clusterName)];
}

export function requiredOwnedObjects(clusterName: string, spec: ClusterSpec): ObjectIdentity[] {
  const n = clusterName;
  return [
    { type: serviceAccounts, name: agentServiceAccountName(n) },
    { type: roles, name: agentRoleName(n) },
    { type: roleBindings, name: agentRoleBindingName(n) },
    ...[...generatedSecretNames(n, spec), ...exporterSecretNames(n, spec)]
      .map((name) => ({ type: secrets, name })),
    { type: configMaps, name: configMapName(n) },
    { type: services, name: headlessServiceName(n) },
    { type: services, name: primaryServiceName(n) },
    { type: services, name: replicasServiceName(n) },
    { type: services, name: readableServiceName(n) },
    { type: podDisruptionBudgets, name: disruptionBudgetName(n) },
    ...restrictsClients(spec) ? [networkPolicyOf(n)] : [],
    { type: leases, name: agentLeaseName(n) },
    ...spec.metrics?.serviceMonitor ? [serviceMonitorOf(n)] : [],
    { type: statefulSets, name: statefulSetName(n) },
  ];
}

const networkPolicyOf = (clusterName: string): ObjectIdentity => ({
  type: networkPolicies,
  name: networkPolicyName(clusterName),
});

const serviceMonitorOf = (clusterName: string): ObjectIdentity => ({
  type: serviceMonitors,
  name: serviceMonitorName(clusterName),
});

/** Optional objects that the current spec does not need, and that are deleted if they exist. */
export function disabledOptionalObjects(clusterName: string, spec: ClusterSpec): ObjectIdentity[] {
  return [
    ...restrictsClients(spec) ? [] : [networkPolicyOf(clusterName)],
    ...spec.metrics?.serviceMonitor ? [] : [serviceMonitorOf(clusterName)],
  ];
}
