// Generates deploy/crds/*.yaml, the RBAC rules and the manual's tables from the sources, and the
// version strings from package.json. With --check it writes nothing, and fails if a file is out of
// date.

import { mkdir, readFile, writeFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { stringify } from "yaml";
import { fillTables, renderTables } from "./api-tables.ts";
import { deriveManifestRules, fillRules, renderChartFeatures } from "./permission-rules.ts";
import { type Schema, structuralSchema, withNullableObjects } from "./structural-schema.ts";
import { versionedFiles, withVersion } from "./version-strings.ts";
import packageJson from "../package.json" with { type: "json" };
import { CRD_CATEGORY, type CrdDefinition, crdDefinitions } from "../src/api/definition.ts";

const ROOT = fileURLToPath(new URL("../", import.meta.url));
const HEADER =
  "# Generated from src/api by scripts/generate-crds.ts (npm run generate). Do not edit.\n";

/** Oracle's operator has a CRD of the same name, so uninstalling selects ours by this label. */
const BACKUP_CRD_LABELS = { "app.kubernetes.io/part-of": "mysql-cluster-operator" };

/** The CustomResourceDefinition of one kind, ready to be applied. */
export function renderDefinition(definition: CrdDefinition): Schema {
  const { type, singular, shortNames } = definition;
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: {
      name: `${type.plural}.${type.group}`,
      ...(type.kind === "Backup" && { labels: BACKUP_CRD_LABELS }),
    },
    spec: {
      group: type.group,
      scope: type.namespaced ? "Namespaced" : "Cluster",
      names: {
        kind: type.kind,
        listKind: `${type.kind}List`,
        plural: type.plural,
        singular,
        shortNames,
        categories: [CRD_CATEGORY],
      },
      versions: [renderVersion(definition)],
    },
  };
}

function renderVersion(definition: CrdDefinition): Schema {
  const { scale, columns } = definition;
  return {
    name: definition.type.version,
    served: true,
    storage: true,
    subresources: { status: {}, ...(scale && { scale }) },
    additionalPrinterColumns: columns,
    schema: { openAPIV3Schema: renderRoot(definition) },
  };
}

function renderRoot({ description, spec, status, rules }: CrdDefinition): Schema {
  const specSchema = withNullableObjects(structuralSchema(spec));
  // If the spec has no required fields, a missing spec is the same as an empty one.
  const isSpecRequired = specSchema["required"] !== undefined;
  return {
    type: "object",
    description,
    ...(isSpecRequired && { required: ["spec"] }),
    "x-kubernetes-validations": rules.map(({ cel, message, remedy }) => ({
      rule: cel,
      message: `${message}; ${remedy}`,
    })),
    properties: {
      apiVersion: {
        type: "string",
        description: "Version of the API that the object is written in.",
      },
      kind: { type: "string", description: "Kind of the object." },
      metadata: { type: "object" },
      spec: isSpecRequired ? specSchema : { ...specSchema, default: {} },
      // Deployment tools treat an object without a status as reconciled, so default to one that is
      // not.
      status: { ...structuralSchema(status), default: { observedGeneration: -1 } },
    },
  };
}

/** The text of each CRD file, by its path from the root of the repository. */
export function renderFiles(): Map<string, string> {
  const files = new Map<string, string>();
  for (const definition of crdDefinitions) {
    const text = stringify(renderDefinition(definition), { lineWidth: 0 });
    files.set(`deploy/crds/${definition.type.plural}.yaml`, HEADER + text);
  }
  return files;
}

async function main(isCheck: boolean): Promise<void> {
  const files = renderFiles();
  for (const [page, tables] of renderTables()) {
    files.set(page, fillTables(await readFile(ROOT + page, "utf8"), tables));
  }
  for (const [path, rules] of deriveManifestRules()) {
    files.set(path, fillRules(path, await readFile(ROOT + path, "utf8"), rules));
  }
  files.set("deploy/templates/_features.tpl", renderChartFeatures());
  for (const path of versionedFiles(ROOT)) {
    const text = files.get(path) ?? await readFile(ROOT + path, "utf8");
    files.set(path, withVersion(path, text, packageJson.version));
  }
  await mkdir(`${ROOT}deploy/crds`, { recursive: true });
  for (const [path, text] of files) {
    const before = await readFile(ROOT + path, "utf8").catch(() => "");
    if (before === text) continue;
    if (isCheck) {
      process.stderr.write(`${path} is out of date: run npm run generate\n`);
      process.exitCode = 1;
    } else {
      await writeFile(ROOT + path, text);
      process.stdout.write(`wrote ${path}\n`);
    }
  }
}

if (import.meta.main) await main(process.argv.includes("--check"));
