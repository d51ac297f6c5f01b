// Renders a Cluster's Services and its NetworkPolicy.

import { toCidrBlock } from "../../../api/address-block.ts";
import { restrictsClients } from "../../../api/cluster/network-fields.ts";
import { networkPolicies, type NetworkPolicy, type Service, services } from "../../../api/kinds.ts";
import {
  ALLOWED_CLIENT_LABEL,
  READABLE_LABEL,
  REPLICA_READS_LABEL,
  ROLE_LABEL,
  selectorLabels,
} from "../../../api/labels.ts";
import {
  headlessServiceName,
  networkPolicyName,
  primaryServiceName,
  readableServiceName,
  replicasServiceName,
} from "../../../api/names.ts";
import { EXPORTER_PORT, MYSQL_PORT } from "../../../api/agent/pod-paths.ts";
import { type RenderContext, renderObjectMetadata } from "./context.ts";
import { METRICS_EXPORTER_NAME } from "./exporter.ts";

const MYSQL_SERVICE_PORTS = [{
  name: "mysql",
  port: MYSQL_PORT,
  targetPort: "mysql",
  protocol: "TCP",
}];

const REPLICA_READS = { [REPLICA_READS_LABEL]: "true" };
const READABLE = { [READABLE_LABEL]: "true" };

const EXPORTER_PORTS = [
  {
    name: METRICS_EXPORTER_NAME,
    port: EXPORTER_PORT,
    targetPort: METRICS_EXPORTER_NAME,
    protocol: "TCP",
  },
];

/** The headless Service, which has the Cluster's name and gives each member a DNS name. */
export function renderHeadlessService(context: RenderContext): Service {
  const name = context.cluster.metadata.name;
  return {
    ...renderObjectMetadata(context, { type: services, name: headlessServiceName(name) }),
    spec: {
      clusterIP: "None",
      // Members must resolve each other before they are Ready, because a Pod becomes Ready only
      // after its member has joined the group.
      publishNotReadyAddresses: true,
      selector: selectorLabels(name),
      ports: context.spec.metrics === undefined
        ? MYSQL_SERVICE_PORTS
        : [...MYSQL_SERVICE_PORTS, ...EXPORTER_PORTS],
    },
  };
}

/**
 * Renders the Service `<cluster>-primary`, which clients use for writes.
 *
 * In single-primary mode the operator leaves the selector out, and the primary's agent sets it to
 * select the primary's Pod by name. This redirects clients ten times faster than moving a role
 * label between Pods. In multi-primary mode the Service selects Pods by their role label.
 */
export function renderPrimaryService(context: RenderContext): Service {
  const { cluster, spec } = context;
  const name = primaryServiceName(cluster.metadata.name);
  const selector = spec.multiPrimary ? { selector: selectorForRole(context, "primary") } : {};
  return clientService(context, { name, options: spec.services.primary, selector });
}

/** The Service `<cluster>-replicas`, for reads. */
export function renderReplicasService(context: RenderContext): Service {
  const { cluster, spec } = context;
  const name = replicasServiceName(cluster.metadata.name);
  const byRole = selectorForRole(context, spec.multiPrimary ? "primary" : "secondary");
  const selector = { selector: { ...byRole, ...REPLICA_READS } };
  return clientService(context, { name, options: spec.services.replicas, selector });
}

/** The Service `<cluster>-readable` selects the members that the agents have labelled. */
export function renderReadableService(context: RenderContext): Service {
  const { name } = context.cluster.metadata;
  return clientService(context, {
    name: readableServiceName(name),
    options: { type: "ClusterIP", ...context.spec.services.readable },
    selector: { selector: { ...selectorLabels(name), ...READABLE } },
  });
}

function selectorForRole({ cluster }: RenderContext, role: string): Record<string, string> {
  return { ...selectorLabels(cluster.metadata.name), [ROLE_LABEL]: role };
}

type ClientService = {
  readonly name: string;
  readonly options: RenderContext["spec"]["services"]["replicas"];
  readonly selector: Pick<Service["spec"], "selector">;
};

function clientService(context: RenderContext, wanted: ClientService): Service {
  const { annotations, externalTrafficPolicy, type, loadBalancerSourceRanges: ranges } =
    wanted.options;
  const { trafficDistribution } = wanted.options;
  // The API server refuses source ranges on a Service that is not a load balancer.
  const sources = type === "LoadBalancer" && ranges
    ? { loadBalancerSourceRanges: ranges.map(toCidrBlock) }
    : {};
  // The API server refuses `externalTrafficPolicy` on a ClusterIP Service.
  const traffic = type !== "ClusterIP" && externalTrafficPolicy ? { externalTrafficPolicy } : {};
  return {
    ...renderObjectMetadata(context, { type: services, name: wanted.name }, annotations),
    spec: {
      type,
      ...sources,
      ...traffic,
      ...(trafficDistribution && { trafficDistribution }),
      // The default is set so that an edit is corrected. "Local" cuts off clients on other nodes.
      internalTrafficPolicy: "Cluster",
      ...wanted.selector,
      ports: MYSQL_SERVICE_PORTS,
    },
  };
}

/**
 * Renders the NetworkPolicy for `ipAllowlist` and `allowedClients`. It also allows traffic from
 * the members and from backup Jobs. The kubelet's probes need no rule, because Kubernetes always
 * allows traffic from a Pod's own node.
 */
export function renderNetworkPolicy(context: RenderContext): NetworkPolicy[] {
  const { cluster: { metadata: { name } }, spec } = context;
  if (!restrictsClients(spec)) return [];
  const { allowedClients = [], ipAllowlist = [] } = spec;
  const members = { matchLabels: selectorLabels(name) };
  const from = [
    { podSelector: members },
    { podSelector: { matchLabels: { [ALLOWED_CLIENT_LABEL]: name } } },
    ...allowedClients.map(({ namespaceSelector, podSelector }) => ({
      ...(namespaceSelector && { namespaceSelector }),
      ...(podSelector && { podSelector }),
    })),
    ...ipAllowlist.map((address) => ({ ipBlock: { cidr: toCidrBlock(address) } })),
  ];
  return [{
    ...renderObjectMetadata(context, { type: networkPolicies, name: networkPolicyName(name) }),
    spec: { podSelector: members, policyTypes: ["Ingress"], ingress: [{ from }] },
  }];
}
