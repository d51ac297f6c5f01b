// Reads the RBAC rules of manifests and Roles.

import { parseAllDocuments } from "yaml";
import { permissionsFor } from "../../../scripts/permissions.ts";
import type { Feature } from "../../../src/api/features.ts";
import type { Role } from "../../../src/api/kinds.ts";
import { read } from "../docs/markdown.ts";

export type Rule = Role["rules"][number];

export type Granting = {
  kind: string;
  metadata: { name: string };
  rules?: Rule[];
  roleRef?: { kind: string; name: string };
  subjects?: object[];
};

/** By a file's path from the root of the repository. */
export const objectsOf = (file: string): Granting[] =>
  parseAllDocuments(read(file)).map((document) => document.toJS() as Granting);
export const rulesOf = (file: string): Rule[] =>
  objectsOf(file).flatMap(({ rules }) => rules ?? []);

/** The operator's rules for these features, according to the permission table. */
export const rulesFor = (features: readonly Feature[]): Rule[] =>
  permissionsFor(features).map(({ group, resources, verbs }) => (
    { apiGroups: [group], resources: [...resources], verbs: [...verbs] }
  ));

/** One line for each permission: `apps/statefulsets get`. */
export function rightsOf(rules: readonly Rule[]): Set<string> {
  return new Set(
    rules.flatMap(({ apiGroups = [], resources = [], verbs }) =>
      apiGroups.flatMap((group) =>
        resources.flatMap((resource) => verbs.map((verb) => `${group}/${resource} ${verb}`))
      )
    ),
  );
}
