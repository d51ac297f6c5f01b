// Renders the objects that a Cluster's Pods depend on: the agents' ServiceAccount, RBAC, ConfigMap
// and Lease, the PodDisruptionBudget, the generated Secrets, and the objects of network.ts.

import { CERTIFICATE_SOURCES_FILE } from "../../../api/agent/pod-paths.ts";
import { ACCEPTED_SETTINGS_KEY } from "../../../api/agent/accepted-settings.ts";
import { API_GROUP, clusters } from "../../../api/group.ts";
import {
  type ConfigMap,
  configMaps,
  type PodDisruptionBudget,
  podDisruptionBudgets,
  type Role,
  type RoleBinding,
  roleBindings,
  roles,
  type Secret,
  secrets,
  type ServiceAccount,
  serviceAccounts,
} from "../../../api/kinds.ts";
import { selectorLabels } from "../../../api/labels.ts";
import {
  agentLeaseName,
  agentRoleBindingName,
  agentRoleName,
  agentServiceAccountName,
  caSecretName,
  configMapName,
  dataClaimName,
  disruptionBudgetName,
  PASSWORD_KEY,
  podName,
  primaryServiceName,
} from "../../../api/names.ts";
import type { Secret as SecretValue } from "../../../base/secret.ts";
import type { KubeObject } from "../../../kube/object.ts";
import { leases } from "../../../kube/resource.ts";
import { hasSqlLayerForeignKeys } from "../../../mysql/config/foreign-keys.ts";
import type { Authority } from "../../../pki/certificates.ts";
import { type RenderContext, renderObjectMetadata } from "./context.ts";
import {
  renderHeadlessService,
  renderNetworkPolicy,
  renderPrimaryService,
  renderReplicasService,
} from "./network.ts";

/** The key of the settings file in the agents' ConfigMap. */
export const AGENT_SETTINGS_CONFIG_MAP_KEY = "cluster.json";

/** The objects that the Pods depend on, except Secrets, in creation order. */
export function renderSupportingObjects(context: RenderContext): KubeObject[] {
  return [
    renderServiceAccount(context),
    renderRole(context),
    renderRoleBinding(context),
    renderConfigMap(context),
    renderHeadlessService(context),
    renderPrimaryService(context),
    renderReplicasService(context),
    renderDisruptionBudget(context),
    ...renderNetworkPolicy(context),
    // The agents use this Lease as a lock for creating the group, adding a member and rebooting the
    // group. The operator creates it empty, so that agents need no permission to create Leases.
    renderObjectMetadata(context, {
      type: leases,
      name: agentLeaseName(context.cluster.metadata.name),
    }),
  ];
}

/**
 * Renders a Secret with a generated password. The Secret is created once and never updated. The
 * MySQL account keeps the original password, so a new value would lock out the agents or root.
 */
export function renderPasswordSecret(
  context: Pick<RenderContext, "cluster" | "settings">,
  name: string,
  password: SecretValue,
): Secret {
  return {
    ...renderObjectMetadata(context, { type: secrets, name }),
    type: "Opaque",
    stringData: { [PASSWORD_KEY]: password.reveal() },
  };
}

/** Unlike a password, a lost authority can be replaced: the agents then issue new certificates. */
export function renderAuthoritySecret(
  context: Pick<RenderContext, "cluster" | "settings">,
  { certificate, key }: Authority,
): Secret {
  const name = caSecretName(context.cluster.metadata.name);
  return {
    ...renderObjectMetadata(context, { type: secrets, name }),
    type: "Opaque",
    stringData: { "ca.crt": certificate, "ca.key": key.reveal() },
  };
}

function renderServiceAccount(context: RenderContext): ServiceAccount {
  const name = agentServiceAccountName(context.cluster.metadata.name);
  const { annotations } = context.spec.serviceAccountMetadata ?? {};
  // The ServiceAccount token is mounted explicitly, into the agent container only (volumes.ts).
  return {
    ...renderObjectMetadata(context, { type: serviceAccounts, name }, annotations),
    automountServiceAccountToken: false,
  };
}

/**
 * Renders the agents' Role. Every rule lists `resourceNames`, so an agent cannot touch another
 * Cluster in the namespace. The kubelet mounts all Secrets but that of `spec.replica`, which the
 * agents read through the API so that a new source needs no restart.
 * The rules are minimal, because an attacker who breaks out of mysqld could gain these permissions.
 */
function renderRole(context: RenderContext): Role {
  const { cluster, spec, members } = context;
  const name = cluster.metadata.name;
  const podNames = Array.from({ length: members }, (_, ordinal) => podName(name, ordinal));
  const rules = [
    ruleForNames([API_GROUP, clusters.plural, [name]], ["get", "list", "watch"]),
    ruleForNames([API_GROUP, `${clusters.plural}/status`, [name]], ["patch"]),
    ruleForNames(["", "pods", podNames], ["get", "patch"]),
    ruleForNames(["coordination.k8s.io", "leases", [agentLeaseName(name)]], ["get", "update"]),
    ruleForNames(["", "services", [primaryServiceName(name)]], ["get", "list", "watch", "patch"]),
  ];
  if (!context.usesEmptyDir) {
    const claims = podNames.map((pod) =>
      dataClaimName(spec.volumeClaimTemplate.metadata.name, pod)
    );
    rules.push(ruleForNames(["", "persistentvolumeclaims", claims], ["get"]));
  }
  if (spec.replica !== undefined) {
    rules.push(
      ruleForNames(["", "secrets", [spec.replica.source.credentialsSecret.name]], ["get"]),
    );
  }
  return { ...renderObjectMetadata(context, { type: roles, name: agentRoleName(name) }), rules };
}

function ruleForNames(
  [group, resource, resourceNames]: readonly [string, string, string[]],
  verbs: string[],
): Role["rules"][number] {
  return { apiGroups: [group], resources: [resource], resourceNames, verbs };
}

function renderRoleBinding(context: RenderContext): RoleBinding {
  const { name, namespace } = context.cluster.metadata;
  const subject = { kind: "ServiceAccount", name: agentServiceAccountName(name) };
  return {
    ...renderObjectMetadata(context, { type: roleBindings, name: agentRoleBindingName(name) }),
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name: agentRoleName(name) },
    subjects: [namespace === undefined ? subject : { ...subject, namespace }],
  };
}

/**
 * Renders the ConfigMap with the agents' settings, as one JSON file (see src/agent/settings.ts).
 * The file omits the number of members, so that scaling does not change the configuration of a Pod
 * that is starting. Agents read that number, and all other values that may change while a Pod runs,
 * from the Cluster object.
 */
function renderConfigMap(context: RenderContext): ConfigMap {
  const { cluster: { metadata: { name, uid } }, spec } = context;
  const settings = {
    clusterUid: uid,
    serverVersion: spec.version,
    baseServerId: spec.baseServerId,
    multiPrimary: spec.multiPrimary,
    groupReplication: withSortedKeys(spec.groupReplication),
    mysqld: withSortedKeys(spec.mysqld ?? {}),
    dataClaim: context.usesEmptyDir ? null : spec.volumeClaimTemplate.metadata.name,
    primaryService: spec.multiPrimary ? null : primaryServiceName(name),
    leaseName: agentLeaseName(name),
    tls: spec.sslSecret !== undefined,
    // Omit the "archive" key if `spec.archive` is not set. Stored data up to 0.4.0: the file has no
    // such key either, so an operator upgrade does not change it.
    ...(spec.archive !== undefined && { archive: spec.archive }),
    ...(context.nativeForeignKeys && hasSqlLayerForeignKeys(spec.version) &&
      { nativeForeignKeys: true }),
    ...(context.requiresTls && { requiresTls: true }),
    ...(context.holdsEvents && { holdsEvents: true }),
  };
  return {
    ...renderObjectMetadata(context, { type: configMaps, name: configMapName(name) }),
    data: {
      [AGENT_SETTINGS_CONFIG_MAP_KEY]: `${JSON.stringify(settings, null, 2)}\n`,
      ...(context.certificateSources && { [CERTIFICATE_SOURCES_FILE]: context.certificateSources }),
      ...(context.acceptedSettings &&
        { [ACCEPTED_SETTINGS_KEY]: JSON.stringify(context.acceptedSettings) }),
    },
  };
}

function withSortedKeys(map: object): Record<string, unknown> {
  return Object.fromEntries(Object.entries(map).sort(([a], [b]) => a < b ? -1 : 1));
}

/**
 * Renders the PodDisruptionBudget. It keeps the quorum during node drains: a drain evicts one
 * member, and then waits until that member is ONLINE again.
 *
 * The budget always allows the eviction of an unready Pod, so that such a Pod can be replaced and
 * does not block a drain. This rule is left out for a group without persistent volumes, because
 * evicting a Pod there destroys data that may still be needed.
 */
function renderDisruptionBudget(context: RenderContext): PodDisruptionBudget {
  const { cluster: { metadata, status }, forbidsEviction, hasEphemeralData } = context;
  const mayEvictUnready = !hasEphemeralData || status?.bootstrap === undefined;
  return {
    ...renderObjectMetadata(context, {
      type: podDisruptionBudgets,
      name: disruptionBudgetName(metadata.name),
    }),
    spec: {
      maxUnavailable: forbidsEviction ? 0 : 1,
      selector: { matchLabels: selectorLabels(metadata.name) },
      ...(mayEvictUnready && { unhealthyPodEvictionPolicy: "AlwaysAllow" }),
    },
  };
}
