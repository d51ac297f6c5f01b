// The fields of Cluster.spec that control how clients reach the members.

import { z } from "zod";
import { parseAddressBytes } from "../address-block.ts";
import { stringMapSchema, withValidationRules } from "../rule.ts";

const ADDRESS_PATTERN = "^([0-9.]{7,15}|[0-9a-fA-F:.]{2,45})(/[0-9]{1,3})?$";
const addressOrBlock = z.union([z.ipv4(), z.ipv6(), z.cidrv4(), z.cidrv6()]);

const readServiceFields = {
  trafficDistribution: z.enum(["PreferSameZone", "PreferSameNode", "PreferClose"]).describe(
    "Sends a client to a member in its zone or on its node, if the Service has one there. " +
      "Before Kubernetes 1.34, use PreferClose for zones. Default: any member.",
  ).optional(),
};

const serviceSchema = z.object({
  type: z.enum(["ClusterIP", "NodePort", "LoadBalancer"])
    .describe("Type of the Service. Default: ClusterIP.")
    .default("ClusterIP"),
  annotations: stringMapSchema({ maxEntries: 32, maxLength: 4096 })
    .describe("Annotations for the Service, for example to configure a cloud load balancer.")
    .optional(),
  loadBalancerSourceRanges: z.array(z.string().max(49).regex(new RegExp(ADDRESS_PATTERN))).max(64)
    .meta({ "x-kubernetes-list-type": "atomic" })
    .describe("CIDR blocks that may use the load balancer. Default: all.").optional(),
  externalTrafficPolicy: z.enum(["Cluster", "Local"]).describe(
    'For NodePort and LoadBalancer. "Local" preserves the client\'s address for ' +
      "ipAllowlist, but only the selected Pods' nodes answer. Default: Cluster.",
  ).optional(),
});

export const servicesSchema = z.object({
  primary: serviceSchema.describe("The Service NAME-primary, which routes to the primary.")
    .prefault({}),
  replicas: serviceSchema.extend(readServiceFields)
    .describe("The Service NAME-replicas, which routes to the ONLINE secondaries.").prefault({}),
  readable: z.object(readServiceFields).describe("The Service NAME-readable.").optional(),
}).describe("The Services for clients. Default: ClusterIP Services.")
  .prefault({});

export const ipAllowlistSchema = z.array(withValidationRules(
  z.string().max(49).regex(new RegExp(ADDRESS_PATTERN), {
    error: "must be an IP address or a CIDR block",
  }),
  [{
    cel: "isIP(self) || isCIDR(self)",
    check: (text) => addressOrBlock.safeParse(text).success,
    message: "this is not a valid IP address or CIDR block",
    remedy: "write it as 10.1.2.3, 10.1.0.0/16 or 2001:db8::/32",
  }],
)).max(64).meta({ "x-kubernetes-list-type": "atomic" })
  .describe(
    "Addresses or CIDR blocks that may connect from outside; for Pods, use allowedClients. " +
      "Pods labelled mysql.oracle.com/client-of: NAME are also allowed. Works only if the " +
      "network plugin enforces NetworkPolicies. Default: all.",
  );

const labelsSchema = stringMapSchema({ maxEntries: 16, maxLength: 63 });
const selectorSchema = (description: string) =>
  z.object({ matchLabels: labelsSchema.describe("Labels that must all match.") }).describe(
    description,
  ).optional();

export const allowedClientsSchema = z.array(
  withValidationRules(
    z.object({
      namespaceSelector: selectorSchema("Default: the Cluster's namespace."),
      podSelector: selectorSchema("Default: all Pods."),
    }),
    [{
      cel: "has(self.namespaceSelector) || has(self.podSelector)",
      check: (peer) => (peer.namespaceSelector ?? peer.podSelector) !== undefined,
      message: "the entry selects nothing",
      remedy: "set namespaceSelector, podSelector or both",
    }],
  ).describe("Pods that match both selectors."),
).max(64).describe(
  "Pods that may connect, besides ipAllowlist; include your monitoring. Default: all, unless ipAllowlist is set.",
);

const DNS_NAME_PATTERN = "^([*][.])?([A-Za-z0-9][-A-Za-z0-9]*[.])*[A-Za-z][-A-Za-z0-9]*$";

export const certificateNamesSchema = z.array(withValidationRules(z.string().max(253), [{
  cel: `isIP(self) || self.matches('${DNS_NAME_PATTERN}')`,
  check: (name) => parseAddressBytes(name) !== undefined || new RegExp(DNS_NAME_PATTERN).test(name),
  message: "this is neither a DNS name nor an IP address",
  remedy: "write it as db.example.com or 203.0.113.7, without a port",
}])).max(32).describe(
  "Further DNS names and IP addresses for generated certificates. Default: none.",
);

export function restrictsClients(
  spec: { readonly allowedClients?: unknown; readonly ipAllowlist?: unknown },
): boolean {
  return (spec.ipAllowlist ?? spec.allowedClients) !== undefined;
}
