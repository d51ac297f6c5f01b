// Compares the generated CRDs and the examples in deploy/ with src/api.

import { readdirSync, readFileSync } from "node:fs";
import t from "tap";
import { parse, parseAllDocuments } from "yaml";
import { renderFiles } from "../../../scripts/generate-crds.ts";
import { parseScheduleSpec } from "../../../src/api/backup/backup-schedule.ts";
import { clusterNameIssues, parseClusterSpec } from "../../../src/api/cluster/cluster.ts";
import { crdDefinitions } from "../../../src/api/definition.ts";
import { API_GROUP, API_VERSION } from "../../../src/api/group.ts";
import { specSchema } from "../api/cluster/invalid-specs.ts";

const DEPLOY = new URL("../../../deploy/", import.meta.url);
const read = (path: string): string => readFileSync(new URL(path, DEPLOY), "utf8");

t.test("deploy/crds matches src/api (npm run generate)", async (t) => {
  const files = renderFiles();
  const present = readdirSync(new URL("crds/", DEPLOY))
    .filter((name) => name !== "kustomization.yaml").map((name) => `deploy/crds/${name}`);
  t.strictSame(present.sort(), [...files.keys()].sort());
  for (const [path, text] of files) t.ok(read(`../${path}`) === text, path);
  const lines = [...files.values()].join("").split("\n").length;
  t.ok(lines <= 4320, `${lines} lines of CRDs`);
  t.equal(files.size, crdDefinitions.length);
});

type Node = {
  type?: string;
  description?: string;
  default?: unknown;
  properties?: Record<string, Node>;
  items?: Node;
};

function fieldsOf(node: Node, path: string): [string, Node][] {
  const own = Object.entries(node.properties ?? {});
  const below = own.flatMap(([name, child]) => fieldsOf(child, `${path}.${name}`));
  const items = node.items === undefined ? [] : fieldsOf(node.items, `${path}[]`);
  return [
    ...own.map(([name, child]): [string, Node] => [`${path}.${name}`, child]),
    ...below,
    ...items,
  ];
}

t.test("every field has a description, which states the default if there is one", async (t) => {
  for (const { type, spec } of parsedCrds()) {
    const root = spec.versions[0]?.schema.openAPIV3Schema ?? {};
    const { metadata: _, ...properties } = root.properties ?? {};
    for (const [path, node] of fieldsOf({ properties }, type)) {
      t.ok((node.description ?? "").length > 10, `${path} has a description`);
    }
  }
  for (const [path, { default: value, description = "" }] of fieldsOf(specSchema as Node, "spec")) {
    if (value === undefined || typeof value === "object") continue;
    t.match(description, new RegExp(`Default: \\[?${value}\\b`), `${path} states its default`);
  }
});

function parsedCrds(): {
  type: string;
  spec: { versions: { schema: { openAPIV3Schema: Node } }[] };
}[] {
  return [...renderFiles()].map(([type, text]) => ({ type, ...parse(text) }));
}

t.test("every example starts with a valid Cluster, and no two have the same name", async (t) => {
  const names: string[] = [];
  for (
    const file of readdirSync(new URL("examples/", DEPLOY)).filter((name) => name.endsWith(".yaml"))
  ) {
    const { apiVersion, kind, metadata, spec } = parseAllDocuments(read(`examples/${file}`))[0]
      ?.toJS();
    t.strictSame([apiVersion, kind], [`${API_GROUP}/${API_VERSION}`, "Cluster"], file);
    t.strictSame(clusterNameIssues(metadata.name), [], file);
    t.match(parseClusterSpec(spec), { ok: true }, file);
    names.push(metadata.name);
  }
  t.strictSame([...new Set(names)], names);
  t.equal(
    read("examples/cluster.yaml").trimEnd().split("\n").length,
    12,
    "the README's first manifest",
  );
});

t.test("the production example backs up to the storage of its archive", async (t) => {
  const [cluster, schedule] = parseAllDocuments(read("examples/production.yaml"))
    .map((document) => document.toJS());
  t.match(parseScheduleSpec(schedule.spec), { ok: true });
  t.strictSame(schedule.spec.backupTemplate, {
    cluster: { name: cluster.metadata.name },
    storageProvider: cluster.spec.archive.storageProvider,
  });
});
