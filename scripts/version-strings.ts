// Finds the places where the manifests and the manual state the current version, and rewrites them.
// An earlier release is mentioned by its bare number, such as "release 0.2.0", which no pattern
// matches.

import { globSync } from "node:fs";

const VERSION = String.raw`\d+\.\d+\.\d+(?:-(?:alpha|beta|rc)\.\d+)?`;
const after = (prefix: string): RegExp => new RegExp(`(?<=${prefix})${VERSION}`, "gm");

const IMAGE_TAG = after("mysql-operator(?:-minimal)?:");
const RELEASE_FILE = after("(?:mysql-operator|mysql-operator-chart|kubectl-mysql)-");
const YAML_FIELD = after("^ *(?:version|appVersion|newTag): ");

/** The files that may state the version, relative to the root of the repository. */
export function versionedFiles(root: string): string[] {
  return globSync([
    "README.md",
    "scripts/README.md",
    "deploy/{Dockerfile,values.yaml,operator/deployment.yaml}",
    "deploy/**/{Chart,kustomization}.yaml",
    "deploy/docs/**/*.md",
  ], { cwd: root });
}

export function withVersion(path: string, text: string, version: string): string {
  // In the manual, a field named `version` holds a version of MySQL.
  const patterns = [IMAGE_TAG, path.endsWith(".yaml") ? YAML_FIELD : RELEASE_FILE];
  return patterns.reduce((result, pattern) => result.replace(pattern, version), text);
}
