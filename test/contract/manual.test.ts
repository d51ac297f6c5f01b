// A real API server accepts every manifest in the manual. A fragment of a spec is applied inside a
// Cluster.

import { execFileSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import t from "tap";
import { parseAllDocuments } from "yaml";
import { kubernetesBinaries } from "../../fixtures/apiserver/binaries.ts";
import { startApiServer } from "../../fixtures/apiserver/real-apiserver.ts";

t.setTimeout(300_000);
const ROOT = resolve(import.meta.dirname, "../..");
const API = "mysql.oracle.com/v1alpha1";

/** The YAML of a page, block by block. */
const blocksOf = (page: string): string[] =>
  [...readFileSync(join(ROOT, page), "utf8").matchAll(/^```yaml\n(.*?)^```$/gms)]
    .map(([, block = ""]) => block);

type Manifest = { kind?: string; metadata?: object; spec?: object };

const VOLUME = { spec: { resources: { requests: { storage: "1Gi" } } } };

/** Whole, if only a part of a Cluster was shown. */
function manifestsOf(block: string): object[] {
  return parseAllDocuments(block).map((document): object => {
    const shown = document.toJS() as Manifest;
    if (shown.kind !== undefined) return { apiVersion: API, ...shown };
    const { spec = shown } = shown;
    const whole = { volumeClaimTemplate: VOLUME, ...spec };
    return { apiVersion: API, kind: "Cluster", metadata: { name: "shown" }, spec: whole };
  });
}

t.test("the API server accepts every manifest in the manual", async (t) => {
  const server = await startApiServer(t, { controllers: false });
  const { kubectl } = kubernetesBinaries();
  const run = (...args: string[]) => (input = "") =>
    execFileSync(kubectl, ["--kubeconfig", server.kubeconfig, ...args], {
      ...{ cwd: ROOT, encoding: "utf8", input, timeout: 60_000 },
      stdio: ["pipe", "pipe", "pipe"],
    });
  run("apply", "--server-side", "-k", "deploy/crds")();
  run("wait", "--for=condition=Established", "--timeout=30s", "crd", "--all")();
  const apply = run("apply", "--dry-run=server", "--validate=strict", "-f", "-");
  const pages = globSync(["README.md", "{deploy,src}/**/*.md"], { cwd: ROOT });
  const blocks = pages.flatMap((page) => blocksOf(page).map((block) => ({ page, block })));
  t.ok(blocks.length > 10, `${blocks.length} examples`);
  for (const { block, page } of blocks) {
    const items = manifestsOf(block);
    const said = apply(JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    t.equal(said.match(/\(server dry run\)/g)?.length, items.length, `${page}: ${said.trim()}`);
  }
});
