// What a Cluster is made of, besides its StatefulSet: the agents' identity and rights, what they are told, Services,
// the PodDisruptionBudget, who may connect, the agents' Lease, and the Secrets with generated passwords. In this order they
// are made.

import { asBlock } from "../../../api/cluster/address-block.ts";
import { clusters, GROUP } from "../../../api/group.ts";
import {
  type ConfigMap,
  configMaps,
  networkPolicies,
  type NetworkPolicy,
  type PodDisruptionBudget,
  podDisruptionBudgets,
  type Role,
  type RoleBinding,
  roleBindings,
  roles,
  type Secret,
  secrets,
  type Service,
  type ServiceAccount,
  serviceAccounts,
  services,
} from "../../../api/kinds.ts";
import { CLIENT_LABEL, ROLE_LABEL, selectorLabels } from "../../../api/labels.ts";
import {
  agentRoleBindingName,
  agentRoleName,
  agentServiceAccountName,
  configMapName,
  dataClaimName,
  disruptionBudgetName,
  headlessServiceName,
  leaseName,
  networkPolicyName,
  PASSWORD_KEY,
  podName,
  primaryServiceName,
  replicasServiceName,
} from "../../../api/names.ts";
import { EXPORTER_PORT, MYSQL_PORT } from "../../../api/agent/pod-paths.ts";
import type { Secret as Hidden } from "../../../base/secret.ts";
import type { KubeObject } from "../../../kube/object.ts";
import { leases } from "../../../kube/resource.ts";
import { envelope, type RenderContext } from "./context.ts";
import { EXPORTER } from "./exporter.ts";

const PORTS = [{ name: "mysql", port: MYSQL_PORT, targetPort: "mysql", protocol: "TCP" }];
/** Of the agents' ConfigMap. */
export const SETTINGS_KEY = "cluster.json";

/** Everything that the StatefulSet's Pods need, but for Secrets. */
export function renderObjects(context: RenderContext): KubeObject[] {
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
    // By it the agents agree on who may create the group, add a member or restart the group. They fill it; that the
    // operator makes it spares them the right to create Leases.
    envelope(context, { type: leases, name: leaseName(context.cluster.metadata.name) }),
  ];
}

/**
 * A Secret with a generated password. It is created once and never written again: the password is in the members'
 * data, and another one here would lock everybody out.
 */
export function renderPasswordSecret(
  context: Pick<RenderContext, "cluster" | "settings">,
  name: string,
  password: Hidden,
): Secret {
  return {
    ...envelope(context, { type: secrets, name }),
    type: "Opaque",
    stringData: { [PASSWORD_KEY]: password.reveal() },
  };
}

function renderServiceAccount(context: RenderContext): ServiceAccount {
  const name = agentServiceAccountName(context.cluster.metadata.name);
  // The token is mounted explicitly into the one container that needs it (volumes.ts).
  return {
    ...envelope(context, { type: serviceAccounts, name }),
    automountServiceAccountToken: false,
  };
}

/**
 * What the agents may do. Every right is on a named object, so that an agent of one Cluster can touch nothing of another
 * in the same namespace. None on Secrets: the kubelet mounts them.
 * Why this matters: an agent stands beside a database that is open to its users; what it may do is what someone who
 * breaks out of mysqld may do.
 */
function renderRole(context: RenderContext): Role {
  const { cluster, spec, members } = context;
  const name = cluster.metadata.name;
  const podNames = Array.from({ length: members }, (_, ordinal) => podName(name, ordinal));
  const template = spec.volumeClaimTemplate;
  const rules = [
    named([GROUP, clusters.plural, [name]], ["get", "list", "watch"]),
    named([GROUP, `${clusters.plural}/status`, [name]], ["patch"]),
    named(["", "pods", podNames], ["get", "patch"]),
    named(["coordination.k8s.io", "leases", [leaseName(name)]], ["get", "update"]),
    named(["", "services", [primaryServiceName(name)]], ["get", "patch"]),
  ];
  if (template !== undefined) {
    const claims = podNames.map((pod) => dataClaimName(template.metadata.name, pod));
    rules.push(named(["", "persistentvolumeclaims", claims], ["get"]));
  }
  return { ...envelope(context, { type: roles, name: agentRoleName(name) }), rules };
}

function named(
  [group, resource, resourceNames]: readonly [string, string, string[]],
  verbs: string[],
): Role["rules"][number] {
  return { apiGroups: [group], resources: [resource], resourceNames, verbs };
}

function renderRoleBinding(context: RenderContext): RoleBinding {
  const { name, namespace } = context.cluster.metadata;
  const subject = { kind: "ServiceAccount", name: agentServiceAccountName(name) };
  return {
    ...envelope(context, { type: roleBindings, name: agentRoleBindingName(name) }),
    roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name: agentRoleName(name) },
    subjects: [namespace === undefined ? subject : { ...subject, namespace }],
  };
}

/**
 * How the agents run their instance: one JSON document (src/agent/settings.ts). The number of members is not in it:
 * scaling would change what a starting Pod does. That, and what may change while a Pod runs, they read from the Cluster.
 */
function renderConfigMap(context: RenderContext): ConfigMap {
  const { cluster: { metadata: { name, uid } }, spec } = context;
  const settings = {
    clusterUid: uid,
    serverVersion: spec.version,
    baseServerId: spec.baseServerId,
    multiPrimary: spec.multiPrimary,
    groupReplication: sorted(spec.groupReplication),
    mysqld: sorted(spec.mysqld ?? {}),
    dataClaim: spec.volumeClaimTemplate?.metadata.name ?? null,
    primaryService: spec.multiPrimary ? null : primaryServiceName(name),
    leaseName: leaseName(name),
    tls: spec.sslSecret !== undefined,
    // Only where there is one: the text for all others stays as earlier versions have written it.
    ...(spec.archive !== undefined && { archive: spec.archive }),
  };
  return {
    ...envelope(context, { type: configMaps, name: configMapName(name) }),
    data: { [SETTINGS_KEY]: `${JSON.stringify(settings, null, 2)}\n` },
  };
}

function sorted(map: object): Record<string, unknown> {
  return Object.fromEntries(Object.entries(map).sort(([a], [b]) => a < b ? -1 : 1));
}

const EXPORTER_PORTS = [
  { name: EXPORTER, port: EXPORTER_PORT, targetPort: EXPORTER, protocol: "TCP" },
];

/** NAME: every member's own DNS name. */
function renderHeadlessService(context: RenderContext): Service {
  const name = context.cluster.metadata.name;
  return {
    ...envelope(context, { type: services, name: headlessServiceName(name) }),
    spec: {
      clusterIP: "None",
      // Members must find each other before they are ready: readiness means being in the group.
      publishNotReadyAddresses: true,
      selector: selectorLabels(name),
      ports: context.spec.metrics === undefined ? PORTS : [...PORTS, ...EXPORTER_PORTS],
    },
  };
}

/**
 * NAME-primary: where to write. With a single primary it is applied without a selector: the agent of the primary sets
 * that to one Pod by name, in one write, because moving a role label from Pod to Pod takes ten times as long to arrive.
 * What is never sent from here, server-side apply leaves to the agents. With several primaries it follows the role label.
 */
function renderPrimaryService(context: RenderContext): Service {
  const { cluster, spec } = context;
  const name = primaryServiceName(cluster.metadata.name);
  const selector = spec.multiPrimary ? { selector: withRole(context, "primary") } : {};
  return clientService(context, { name, options: spec.services.primary, selector });
}

/** NAME-replicas: where to read. */
function renderReplicasService(context: RenderContext): Service {
  const { cluster, spec } = context;
  const name = replicasServiceName(cluster.metadata.name);
  const selector = { selector: withRole(context, spec.multiPrimary ? "primary" : "secondary") };
  return clientService(context, { name, options: spec.services.replicas, selector });
}

function withRole({ cluster }: RenderContext, role: string): Record<string, string> {
  return { ...selectorLabels(cluster.metadata.name), [ROLE_LABEL]: role };
}

type ClientService = {
  readonly name: string;
  readonly options: RenderContext["spec"]["services"]["primary"];
  readonly selector: Pick<Service["spec"], "selector">;
};

function clientService(context: RenderContext, wanted: ClientService): Service {
  const { annotations, externalTrafficPolicy, type, loadBalancerSourceRanges: ranges } =
    wanted.options;
  // The API server refuses source ranges on a Service that is no load balancer.
  const sources = type === "LoadBalancer" && ranges
    ? { loadBalancerSourceRanges: ranges.map(asBlock) }
    : {};
  // It also refuses a traffic policy on a Service that is not reachable from outside.
  const traffic = type !== "ClusterIP" && externalTrafficPolicy ? { externalTrafficPolicy } : {};
  return {
    ...envelope(context, { type: services, name: wanted.name }, annotations),
    spec: { type, ...sources, ...traffic, ...wanted.selector, ports: PORTS },
  };
}

/**
 * Draining a node moves one member, waits until it is ONLINE again, and only then the next: a quorum is always there.
 * A Pod that is not ready may always go, or it would hold up a drain, and its own replacement, for ever; but not where
 * the data of a group lives in its Pods, and another one may be needed for what it holds.
 */
function renderDisruptionBudget(context: RenderContext): PodDisruptionBudget {
  const { cluster: { metadata, status }, spec } = context;
  const mayLose = spec.volumeClaimTemplate !== undefined || status?.bootstrap === undefined;
  return {
    ...envelope(context, { type: podDisruptionBudgets, name: disruptionBudgetName(metadata.name) }),
    spec: {
      maxUnavailable: 1,
      selector: { matchLabels: selectorLabels(metadata.name) },
      ...(mayLose && { unhealthyPodEvictionPolicy: "AlwaysAllow" }),
    },
  };
}

/**
 * spec.ipAllowlist: with a network policy everybody else is kept out, but for the kubelet of a member's own node, which
 * Kubernetes always lets in. The members have to reach each other, and a backup is copied from one of them.
 */
function renderNetworkPolicy(context: RenderContext): NetworkPolicy[] {
  const { cluster: { metadata: { name } }, spec: { ipAllowlist } } = context;
  if (ipAllowlist === undefined) return [];
  const members = { matchLabels: selectorLabels(name) };
  const from = [
    { podSelector: members },
    { podSelector: { matchLabels: { [CLIENT_LABEL]: name } } },
    ...ipAllowlist.map((address) => ({ ipBlock: { cidr: asBlock(address) } })),
  ];
  return [{
    ...envelope(context, { type: networkPolicies, name: networkPolicyName(name) }),
    spec: { podSelector: members, policyTypes: ["Ingress"], ingress: [{ from }] },
  }];
}
