// Compares the API reference in deploy/docs/reference with the code, in both directions.

import { globSync } from "node:fs";
import { resolve } from "node:path";
import t from "tap";
import { fillTables, renderTables } from "../../../scripts/api-tables.ts";
import { SNAPSHOT_LABEL } from "../../../src/api/backup/volume-snapshot.ts";
import { clusterSpecSchema } from "../../../src/api/cluster/spec.ts";
import * as labels from "../../../src/api/labels.ts";
import { SPEC_FIELDS_AFFECTING_PODS } from "../../../src/controllers/cluster/render/pod-spec-hash.ts";
import { quoted, read, rowsOf } from "./markdown.ts";

const ROOT = resolve(import.meta.dirname, "../../..");

const keysNamed = (pattern: RegExp): string[] =>
  Object.entries(labels).filter(([name]) => pattern.test(name)).map(([, key]) => String(key));

t.test("the generated tables are up to date (npm run generate)", async (t) => {
  for (const [path, tables] of renderTables()) {
    const page = read(path);
    t.equal(fillTables(page, tables), page, path);
    for (const [name, table] of Object.entries(tables)) {
      t.ok(table.split("\n").length > 4, `${name} is not empty`);
      const withoutMarker = page.replace(`<!-- ${name} -->`, "");
      t.throws(() => fillTables(withoutMarker, tables), { message: new RegExp(name) });
    }
  }
});

t.test("annotations.md lists every label and no other", async (t) => {
  const rows = rowsOf(read("deploy/docs/reference/annotations.md"), "Labels");
  const defined = [...keysNamed(/_LABEL$/), SNAPSHOT_LABEL];
  t.strictSame(rows.flatMap(([cell]) => quoted(cell)).sort(), defined.sort());
});

t.test("the two pages on annotations name every annotation and no other", async (t) => {
  const page = read("deploy/docs/reference/annotations.md") + read("src/api/ANNOTATIONS.md");
  const prefix = "mysql.oracle.com/";
  const sources = globSync("src/**/*.ts", { cwd: ROOT }).map(read).join("\n");
  const defined = [...sources.matchAll(/"mysql\.oracle\.com\/([a-z-]+)"/g)].map(([, key]) => key);
  // Finalizers, a readiness gate, labels and an account attribute have the same prefix.
  const otherKeys = [
    "delete-volumes",
    "drop",
    "member",
    "backup-access",
    "client-of",
    "password-for",
    "readable",
    "replica-reads",
    "snapshot-of",
    "user",
  ];
  const annotations = defined.filter((key = "") => !otherKeys.includes(key));
  for (const key of keysNamed(/_ANNOTATION$/)) t.ok(annotations.includes(key.slice(prefix.length)));
  const named = quoted(page);
  t.strictSame(annotations.filter((key = "") => !named.includes(key)), [], "undocumented");
  const listed = ["Annotations", "Other annotations"].flatMap((heading) => rowsOf(page, heading))
    .flatMap(([cell]) => quoted(cell));
  t.strictSame(listed.filter((key) => !annotations.includes(key)), [], "not in the code");
});

t.test("api.md says for each field what a change does", async (t) => {
  const page = read("deploy/docs/reference/api.md");
  const section = page.split("### What a change does")[1]?.split("\n### ")[0] ?? "";
  const fields = new Set<string>();
  const restarting = new Set<string>();
  for (const [names, , restarts] of rowsOf(`\n## It\n${section}`, "It")) {
    for (const name of quoted(names)) {
      t.notOk(fields.has(name), `${name} is listed once`);
      fields.add(name);
      if (restarts?.startsWith("yes")) restarting.add(name);
    }
  }
  t.strictSame([...fields].sort(), Object.keys(clusterSpecSchema.shape).sort());
  // imagePullSecret is the original operator's name for imagePullSecrets.
  t.strictSame([...restarting].sort(), [...SPEC_FIELDS_AFFECTING_PODS, "imagePullSecret"].sort());
});
