// The files of a release, as scripts/release.sh writes them, and the programs that install them.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import process from "node:process";
import { kubernetesBinaries } from "../../fixtures/apiserver/binaries.ts";
import packageJson from "../../package.json" with { type: "json" };

export const ROOT = resolve(import.meta.dirname, "../..");
export const REGISTRY = "registry.example:5000/team";
export const RELEASE_URL = "https://downloads.example/v1";
export const RELEASED_IMAGE = `${REGISTRY}/mysql-operator:${packageJson.version}`;
export const CHART = `mysql-operator-chart-${packageJson.version}.tgz`;

export const text = (file: string, ...args: string[]): string =>
  execFileSync(file, args, { encoding: "utf8", cwd: ROOT, timeout: 280_000, stdio: "pipe" });

export const helm = join(
  text("fixtures/get-package.sh", "kubernetes-helm", "4.2.0").trim(),
  "bin/helm",
);
export const { kubectl } = kubernetesBinaries();

/** Returns the folder of the files. */
export function makeRelease(t: { teardown(run: () => void): void }): string {
  const folder = mkdtempSync(join(tmpdir(), "release-"));
  t.teardown(() => rmSync(folder, { recursive: true }));
  // kubectl's folder is that of a whole system, so it comes last.
  const PATH = [dirname(helm), process.env["PATH"], dirname(kubectl)].join(":");
  const env = [`PATH=${PATH}`, `RELEASE_URL=${RELEASE_URL}`];
  return text("env", ...env, "scripts/release.sh", REGISTRY, folder).trim();
}
