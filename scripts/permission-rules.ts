// Derives the RBAC rules of the manifests and the chart from the table in permissions.ts.

import { crdDefinitions } from "../src/api/definition.ts";
import { type Feature, FEATURE_NAMES, FEATURES } from "../src/api/features.ts";
import { API_GROUP, backups } from "../src/api/group.ts";
import { type Permission, PERMISSIONS, permissionsFor, VERBS } from "./permissions.ts";

type Rule = Pick<Permission, "group" | "resources" | "verbs">;
type Rules = readonly Rule[];

const MARKER = "rules: # generated from scripts/permissions.ts";
/** The marker's line, and the lines that are indented under it. */
const BLOCK = new RegExp(`^( *)${MARKER}\\n(?:\\1 .*\\n)*`, "gm");

/** For each manifest, the rules that belong under each of its markers. */
export function deriveManifestRules(): Map<string, readonly Rules[]> {
  const all = operatorRules(FEATURE_NAMES);
  const core = without(operatorRules([]), "nodes");
  const noBackups = without(all, backups.plural, "secrets");
  const only = (resource: string) => all.filter(({ resources }) => resources.includes(resource));
  return new Map([
    ["deploy/everywhere/rbac.yaml", [without(all, "secrets"), only("secrets")]],
    ["deploy/namespaced/watched/role.yaml", [without(all, "nodes")]],
    ["deploy/read-nodes/role.yaml", [only("nodes")]],
    ["deploy/operator/rbac-users.yaml", viewAndEditRules(all)],
    ["deploy/without-backups/kustomization.yaml", [noBackups, ...viewAndEditRules(noBackups)]],
    ["deploy/core/kustomization.yaml", [core, ...viewAndEditRules(core)]],
  ]);
}

/** Rows for the same resources become one rule. */
function operatorRules(selected: readonly Feature[]): Rules {
  const rules = new Map<string, Rule>();
  for (const row of permissionsFor(selected)) {
    const key = row.resources.join();
    const verbs = [...rules.get(key)?.verbs ?? [], ...row.verbs];
    rules.set(key, { ...row, verbs: VERBS.filter((verb) => verbs.includes(verb)) });
  }
  return [...rules.values()];
}

/** Removes resources together with their subresources. */
function without(rules: Rules, ...omitted: string[]): Rules {
  const isKept = (resource: string) => !omitted.includes(resource.replace(/\/.*/, ""));
  return rules.map((rule) => ({ ...rule, resources: rule.resources.filter(isKept) }))
    .filter(({ resources }) => resources.length > 0);
}

/** What the built-in roles `view` and `edit` get on the kinds that this operator reconciles. */
function viewAndEditRules(ofOperator: Rules): [Rules, Rules] {
  const group = API_GROUP;
  const definitions = ofOperator.flatMap(({ resources }) =>
    crdDefinitions.filter(({ type }) => resources.includes(type.plural))
  );
  const kinds = definitions.map(({ type }) => type.plural);
  const subresources = definitions.flatMap(({ scale, type }) =>
    (scale ? ["status", "scale"] : ["status"]).map((name) => `${type.plural}/${name}`)
  );
  const scales = subresources.filter((name) => name.endsWith("/scale"));
  // `kubectl mysql undo` checks a snapshot before it creates its Job, which `view` cannot do.
  const snapshots = ofOperator.filter(({ resources }) => resources.includes("volumesnapshots"));
  return [[
    { group, resources: kinds, verbs: ["get", "list", "watch"] },
    { group, resources: subresources, verbs: ["get"] },
  ], [
    { group, resources: kinds, verbs: ["create", "update", "patch", "delete"] },
    { group, resources: scales, verbs: ["update", "patch"] },
    ...snapshots.map((rule): Rule => ({ ...rule, verbs: ["get"] })),
  ]];
}

const list = (items: readonly string[]): string => `[${items.join(", ")}]`;

export function fillRules(path: string, manifest: string, blocks: readonly Rules[]): string {
  if (manifest.match(BLOCK)?.length !== blocks.length) {
    throw new Error(`${path} must have the line "${MARKER}" ${blocks.length} times`);
  }
  const remaining = [...blocks];
  return manifest.replace(BLOCK, (_, indent: string) => {
    const lines = (remaining.shift() ?? []).flatMap(({ group, resources, verbs }) => [
      `  - apiGroups: [${group || '""'}]`,
      `    resources: ${list(resources)}`,
      `    verbs: ${list(verbs)}`,
    ]);
    return [MARKER, ...lines].map((line) => `${indent}${line}\n`).join("");
  });
}

/** The data with which the chart validates its value `features`, and narrows the rules. */
export function renderChartFeatures(): string {
  const ofCore = permissionsFor([]).flatMap(({ resources }) => resources);
  const optional = PERMISSIONS.filter(({ features }) => features.length > 0)
    .flatMap(({ features, resources, verbs }) =>
      resources
        .flatMap((name) => ofCore.includes(name) ? verbs.map((verb) => `${name} ${verb}`) : name)
        .map((permission) => `  ${permission}: ${list(features)}`)
    );
  return [
    "{{- /* Generated from scripts/permissions.ts and src/api/features.ts (npm run generate). */}}",
    '{{- define "mysql-operator.featureTable" }}',
    "requires:",
    ...FEATURE_NAMES.map((name) => `  ${name}: ${list(FEATURES[name].requires)}`),
    "# A resource, or one verb on it, and the features that need it.",
    "permissions:",
    ...optional,
    "{{- end }}\n",
  ].join("\n");
}
