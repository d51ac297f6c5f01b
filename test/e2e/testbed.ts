// The Kubernetes cluster under test: the local one, or the one that E2E_KUBECONFIG names. KUBECONFIG
// is ignored on purpose, because the tests create and delete namespaces.

import { existsSync, readFileSync } from "node:fs";
import { delimiter, join, resolve } from "node:path";
import process from "node:process";
import { readPaths } from "../../fixtures/kubernetes/paths.ts";

const { E2E_KUBECONFIG, MYSQL_VERSION, PATH = "" } = process.env;

export const isExternal = Boolean(E2E_KUBECONFIG);

/** Call this before touching a node, so that a fault never hits a cluster that is not under test. */
export function requireLocalCluster(what: string): void {
  if (isExternal) throw new Error(`${what} needs the local cluster, but E2E_KUBECONFIG is set`);
}

/** The kubectl of the PATH, with the external cluster's kubeconfig. */
export function externalKubectl(): readonly string[] {
  const program = PATH.split(delimiter).map((folder) => resolve(folder, "kubectl")).find(
    existsSync,
  );
  if (program === undefined) throw new Error("E2E_KUBECONFIG needs kubectl on the PATH");
  return [program, "--kubeconfig", resolve(E2E_KUBECONFIG ?? "")];
}

/** The version of the server image that fixtures/images/build.sh made from Debian's packages. */
export function builtMysqlVersion(): string {
  return readFileSync(join(readPaths().cache, "images/mysql-server.version"), "utf8").trim();
}

let version: string | undefined;

/** The version of new Clusters. On an external cluster, undefined selects the operator's default. */
export function mysqlVersion(): string | undefined {
  return version ??= MYSQL_VERSION || (isExternal ? undefined : builtMysqlVersion());
}
