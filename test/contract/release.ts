// The files of a release, as scripts/release.sh writes them, and the programs that install them.

import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import process from "node:process";
import { kubernetesBinaries } from "../../fixtures/apiserver/binaries.ts";
import packageJson from "../../package.json" with { type: "json" };
import { type Release, unpackRelease } from "../releases.ts";

export const ROOT = resolve(import.meta.dirname, "../..");
export const REGISTRY = "registry.example:5000/team";
export const RELEASE_URL = "https://downloads.example/v1";
export const RELEASED_IMAGE = `${REGISTRY}/mysql-operator:${packageJson.version}`;
export const RELEASED_MINIMAL_IMAGE = `${REGISTRY}/mysql-operator-minimal:${packageJson.version}`;
export const CHART = `mysql-operator-chart-${packageJson.version}.tgz`;

export const text = (file: string, ...args: string[]): string =>
  execFileSync(file, args, { encoding: "utf8", cwd: ROOT, timeout: 280_000, stdio: "pipe" });

export const helm = join(
  text("fixtures/get-package.sh", "kubernetes-helm", "4.2.0").trim(),
  "bin/helm",
);
export const { kubectl } = kubernetesBinaries();

type Scope = { teardown(run: () => void): void };

export function temporaryFolder(t: Scope): string {
  const folder = mkdtempSync(join(tmpdir(), "release-"));
  t.teardown(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Returns a folder that holds `deploy` as an earlier release shipped it. */
export function earlierRelease(t: Scope, release: Release): string {
  const folder = temporaryFolder(t);
  unpackRelease(release, folder, ["deploy"]);
  return folder;
}

/** Returns a copy of deploy/install that uses a variant, such as `namespaced`, as the manual shows. */
export function installVariant(t: Scope, variant: string, root = ROOT): string {
  const copy = temporaryFolder(t);
  cpSync(join(root, "deploy"), copy, { recursive: true });
  const file = join(copy, "install/kustomization.yaml");
  const original = readFileSync(file, "utf8");
  writeFileSync(file, original.replace(/^resources: .*/m, `resources: [../${variant}]`));
  return dirname(file);
}

/** Returns the folder of the files. */
export function makeRelease(t: Scope): string {
  const folder = temporaryFolder(t);
  // kubectl's folder is that of a whole system, so it comes last.
  const PATH = [dirname(helm), process.env["PATH"], dirname(kubectl)].join(":");
  const env = [`PATH=${PATH}`, `RELEASE_URL=${RELEASE_URL}`];
  return text("env", ...env, "scripts/release.sh", REGISTRY, folder).trim();
}
