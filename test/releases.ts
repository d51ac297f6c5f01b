// The earlier releases, and their files from this checkout's history.

import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";

const ROOT = resolve(import.meta.dirname, "..");

/** fixtures/images/released.sh has the same list. */
export const RELEASE_COMMITS = {
  "0.1.0": "bbaabcc",
  "0.2.0": "696730c",
  "0.3.0": "cfb2c0a",
  "0.4.0": "2ecea80d",
  "0.5.0": "11bbb0e4",
  "0.6.0": "3b3ad761",
} as const;
export type Release = keyof typeof RELEASE_COMMITS;

/** Writes `paths` into `folder` as the release shipped them. Another user may own the checkout. */
export function unpackRelease(release: Release, folder: string, paths: readonly string[]): void {
  const args = ["-c", `safe.directory=${ROOT}`, "archive", RELEASE_COMMITS[release], ...paths];
  const input = execFileSync("git", args, { cwd: ROOT, maxBuffer: 2 ** 26, timeout: 60_000 });
  mkdirSync(folder, { recursive: true });
  execFileSync("tar", ["-x", "-C", folder], { input });
}

/** Makes the release's `src` importable from `folder`, with the packages that it shipped with. */
export function unpackReleasedSource(release: Release, folder: string): void {
  unpackRelease(release, folder, ["src", "package.json"]);
  const file = `${folder}/package.json`;
  const { devDependencies: _, ...manifest } = JSON.parse(readFileSync(file, "utf8"));
  writeFileSync(file, JSON.stringify(manifest));
  const flags = ["--prefer-offline", "--ignore-scripts", "--no-audit", "--no-fund"];
  execFileSync("npm", ["install", ...flags], { cwd: folder, stdio: "pipe", timeout: 300_000 });
}
