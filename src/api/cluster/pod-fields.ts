// The fields of Cluster.spec that have Kubernetes' own types and are copied to the Pod template.
//
// Only the parts that we rely on or can usefully validate have a schema. The rest passes through as
// x-kubernetes-preserve-unknown-fields: the full types would take thousands of lines, and the API
// server validates them when the StatefulSet is applied.

import { z } from "zod";
import { RESERVED_LABEL_PREFIXES } from "../labels.ts";
import { quantitySchema, quantityValue } from "../quantity.ts";
import {
  boundedMapSchema,
  stringMapSchema,
  type ValidationRule,
  withValidationRules,
} from "../rule.ts";

const passedThrough = (description: string) => z.looseObject({}).describe(description);

/** A Secret or ConfigMap in the Cluster's namespace. */
export const localObjectReferenceSchema = (description: string) =>
  z.object({
    name: z.string().min(1).max(253).regex(/^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$/)
      .describe("Name of the object, in the Cluster's namespace."),
  }).describe(description);

export const pullSecretsSchema = (description: string) =>
  z.array(localObjectReferenceSchema("A Secret of type kubernetes.io/dockerconfigjson.")).max(16)
    .meta({ description, "x-kubernetes-list-type": "map", "x-kubernetes-list-map-keys": ["name"] });

export const nodeSelectorSchema = stringMapSchema({ maxEntries: 64, maxLength: 63 }).meta({
  description: "Labels that a node must have to run a member. Default: none.",
});

export const affinitySchema = z.object({
  nodeAffinity: passedThrough("Node affinity, as in a Pod.").optional(),
  podAffinity: passedThrough("Pod affinity, as in a Pod.").optional(),
  podAntiAffinity: passedThrough("Pod anti-affinity, as in a Pod.").optional(),
}).describe(
  "Affinity of the Pods. Replaces the default, under which members prefer different nodes.",
);

const tolerationSchema = withValidationRules(
  z.object({
    key: z.string().max(316).describe(
      'Taint key. An empty key with the operator "Exists" matches every taint.',
    )
      .optional(),
    operator: z.enum(["Exists", "Equal", "Lt", "Gt"]).describe(
      "How the value is compared. Default: Equal. Lt and Gt compare numbers, from Kubernetes 1.35 on.",
    )
      .optional(),
    value: z.string().max(63).describe('Taint value. Omit it with the operator "Exists".')
      .optional(),
    effect: z.enum(["NoSchedule", "PreferNoSchedule", "NoExecute"])
      .describe("Taint effect; absent means all.").optional(),
    tolerationSeconds: z.int().min(0)
      .describe("Seconds that a NoExecute taint is tolerated; absent means forever.").optional(),
  }),
  [{
    cel: "has(self.key) && self.key != '' || has(self.operator) && self.operator == 'Exists'",
    check: (value) => (value.key ?? "") !== "" || value.operator === "Exists",
    at: "key",
    message: "a toleration without a key must have operator: Exists, which matches every taint",
    remedy: "set a key, or set operator: Exists",
  }, {
    cel: "!has(self.operator) || self.operator != 'Exists' || !has(self.value) || self.value == ''",
    check: (value) => value.operator !== "Exists" || (value.value ?? "") === "",
    at: "value",
    message: "a toleration with operator: Exists must not have a value",
    remedy: "remove value, or use operator: Equal",
  }],
);

export const tolerationsSchema = z.array(
  tolerationSchema.describe("One tolerated taint, as in a Pod."),
)
  .max(32).meta({
    description: "Taints that the Pods tolerate. Default: none.",
    "x-kubernetes-list-type": "atomic",
  });

export const topologySpreadSchema = z.array(
  z.looseObject({
    maxSkew: z.int().min(1).max(9).describe("Largest allowed difference in Pod count."),
    topologyKey: z.string().min(1).max(316).describe(
      "Key of the node label that identifies a node's zone.",
    ),
    whenUnsatisfiable: z.enum(["DoNotSchedule", "ScheduleAnyway"])
      .describe("What to do if the constraint cannot be met."),
    labelSelector: passedThrough("The Pods to count. Default: the members of this Cluster.")
      .optional(),
  }).describe("One topology spread constraint, as in a Pod."),
).max(8).meta({
  description: "How the Pods spread over zones or nodes. Default: they prefer different zones.",
  "x-kubernetes-list-type": "atomic",
});

const amounts = (description: string) =>
  boundedMapSchema(quantitySchema, 16).meta({ maxProperties: 16, description });

type Resources = {
  requests?: Record<string, string | number> | undefined;
  limits?: Record<string, string | number> | undefined;
};

/**
 * The resources for which the CRD checks that the request does not exceed the limit. A CEL rule
 * that covered all resources would be too expensive for the API server to accept. Kubernetes checks
 * the other resources when it creates the Pods.
 */
const COMPARED_RESOURCES = ["cpu", "memory", "ephemeral-storage"];

const requestsWithinLimits: ValidationRule<Resources> = {
  cel:
    `!has(self.requests) || !has(self.limits) || ['${COMPARED_RESOURCES.join("', '")}'].all(k, ` +
    "!(k in self.requests) || !(k in self.limits) || " +
    "quantity(string(self.requests[k])).compareTo(quantity(string(self.limits[k]))) <= 0)",
  check: ({ requests = {}, limits = {} }) =>
    COMPARED_RESOURCES.every((key) => {
      const request = requests[key];
      const limit = limits[key];
      return request === undefined || limit === undefined ||
        (quantityValue(request) ?? 0) <= (quantityValue(limit) ?? 0);
    }),
  at: "requests",
  message: "a resource request is larger than its limit",
  remedy: "lower the request or raise the limit",
};

export const containerResources = (description: string) =>
  withValidationRules(
    z.object({
      requests: amounts("Resource requests, as in a container.").optional(),
      limits: amounts("Resource limits, as in a container.").optional(),
    }),
    [requestsWithinLimits],
  ).describe(description);

export const resourcesSchema = z.object({
  server: containerResources(
    "Resources of mysqld. Default: requests of 100m CPU and 640Mi memory, no limits. With " +
      "a memory limit below 640Mi, even an idle server is OOM-killed.",
  )
    .optional(),
  agent: containerResources(
    "Resources of the agent. Default: requests of 20m CPU and 128Mi memory, no limits.",
  ).optional(),
}).describe(
  "Compute resources by container. Changes are applied in place, or by a rolling restart if " +
    "Kubernetes refuses that.",
);

export const jobResourcesSchema = z.object({
  server: containerResources("Resources of a Job's temporary mysqld.").optional(),
  program: containerResources("Resources of a Job's other containers.").optional(),
}).describe("Compute resources of new Jobs. Default: derived from resources.server.");

export const securityContextSchema = z.looseObject({
  runAsUser: z.int().min(1).describe("User id of all processes, never 0. Default: 27.").optional(),
  runAsGroup: z.int().min(1).describe("Group id of all processes, never 0. Default: 27.")
    .optional(),
  fsGroup: z.int().min(1).describe("Group that owns the volumes. Default: 27.").optional(),
  seccompProfile: z.looseObject({
    type: z.enum(["RuntimeDefault", "Localhost"]).describe(
      "Type of seccomp profile. Unconfined is not allowed.",
    ),
  }).describe("Seccomp profile, as in a Pod. Default: RuntimeDefault.").optional(),
  runAsNonRoot: z.literal(true).describe(
    "Containers must run as non-root, so only true is allowed.",
  ).optional(),
}).describe(
  "Pod security context, merged over defaults that meet the restricted Pod Security " +
    "Standard. Containers always drop all capabilities and have a read-only root file system.",
);

const isReserved = (key: string): boolean =>
  RESERVED_LABEL_PREFIXES.some((prefix) => key.startsWith(prefix));
const reservedCel = RESERVED_LABEL_PREFIXES.map((prefix) => `k.startsWith('${prefix}')`).join(
  " || ",
);

const noReservedKeys = (kind: "label" | "annotation"): ValidationRule<Record<string, string>> => ({
  cel: `self.all(k, !(${reservedCel}))`,
  check: (map) => !Object.keys(map).some(isReserved),
  message: `a Pod ${kind} uses a key that is reserved for the operator or Kubernetes`,
  remedy: "use a key with a prefix of your own",
});

export const podMetadataSchema = z.object({
  labels: withValidationRules(
    stringMapSchema({
      maxEntries: 32,
      maxLength: 63,
      pattern: "^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$",
    }),
    [noReservedKeys("label")],
  ).describe("Extra Pod labels. Keys that the operator or Kubernetes uses are rejected.")
    .optional(),
  annotations: withValidationRules(stringMapSchema({ maxEntries: 32, maxLength: 4096 }), [
    noReservedKeys("annotation"),
  ])
    .describe("Extra Pod annotations. Keys that the operator or Kubernetes uses are rejected.")
    .optional(),
}).describe(
  "Labels and annotations added to the Pods. A change causes a rolling restart. Default: none.",
);
