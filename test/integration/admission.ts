// Real mutating admission on the local API server: MutatingAdmissionPolicies for one namespace.

import { resourceType } from "../../src/kube/resource.ts";
import { LIMIT, type World } from "./operator-world.ts";

const GROUP = "admissionregistration.k8s.io/v1";

export type Mutation = {
  readonly namespace: string;
  /** Such as `pods`, `pods/resize` or `statefulsets`; all of one kind. */
  readonly resources: readonly string[];
  readonly operations: readonly ("CREATE" | "UPDATE")[];
  /** A CEL apply configuration, or a list of `JSONPatch`. */
  readonly expression: string;
};

/** The API server starts to use a policy some moments later: the caller waits for its effect. */
export async function mutate({ client }: World, mutation: Mutation): Promise<void> {
  const { expression, namespace, operations, resources } = mutation;
  const name = `${namespace}-${resources[0]}`;
  const create = async (kind: string, plural: string, spec: object) => {
    const object = { apiVersion: GROUP, kind, metadata: { name }, spec };
    await client.of(resourceType(GROUP, kind, plural, false)).create(object, LIMIT);
  };
  await create("MutatingAdmissionPolicy", "mutatingadmissionpolicies", {
    matchConstraints: {
      namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespace } },
      resourceRules: [{ apiGroups: ["", "apps"], apiVersions: ["v1"], operations, resources }],
    },
    failurePolicy: "Fail",
    reinvocationPolicy: "Never",
    mutations: [
      expression.startsWith("[")
        ? { patchType: "JSONPatch", jsonPatch: { expression } }
        : { patchType: "ApplyConfiguration", applyConfiguration: { expression } },
    ],
  });
  await create("MutatingAdmissionPolicyBinding", "mutatingadmissionpolicybindings", {
    policyName: name,
  });
}

/** What a policy does to each container `c` for which `when` holds. */
export type ContainerChange = { readonly when: string; readonly fields: (type: string) => string };

export const CHANGES = {
  requests: {
    when: "quantity(c.resources.requests['cpu']).isLessThan(quantity('250m'))",
    fields: (type) => `resources: ${type}.resources{requests: {'cpu': '250m'}}`,
  },
  digests: {
    when: "!c.image.contains('@')",
    fields: () => `image: c.image + '@sha256:${"a".repeat(64)}'`,
  },
  registry: {
    when: "!c.image.startsWith('mirror.example/')",
    fields: () => "image: 'mirror.example/' + c.image",
  },
} as const satisfies Record<string, ContainerChange>;

/** The apply configuration for the Pod spec at a path, such as `spec.template.spec`. */
export function changeContainers({ fields, when }: ContainerChange, path: string): string {
  const lists = ["containers", "initContainers"].map((list) => {
    const type = `Object.${path}.${list}`;
    const item = `${type}{name: c.name, ${fields(type)}}`;
    return `${list}: object.${path}.${list}.filter(c, ${when}).map(c, ${item})`;
  });
  const parts = path.split(".");
  const inner = parts.reduceRight(
    (body, part, index) => `${part}: Object.${parts.slice(0, index + 1).join(".")}{${body}}`,
    lists.join(", "),
  );
  return `Object{${inner}}`;
}
