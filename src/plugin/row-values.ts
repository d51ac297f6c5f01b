// Reads, as root, the values of rows that a Cluster's status withholds.

import type { Cluster } from "../api/cluster/cluster.ts";
import { HIDDEN_VALUE } from "../mysql/error-text.ts";
import { type Kubectl, KubectlError } from "./kubectl.ts";
import { prepareMysqlClient } from "./mysql-client.ts";

/** The status must not wait for a member whose node is down. */
const TIMEOUT_MS = 10_000;
const APPLIER_ERRORS_SQL = `SELECT DISTINCT LAST_ERROR_MESSAGE
  FROM performance_schema.replication_applier_status_by_worker WHERE LAST_ERROR_NUMBER <> 0`;

/** Returns "" if the user may not log in, or if the member is down. */
export function queryAsRoot(
  kubectl: Kubectl,
  cluster: Cluster,
  { member, sql }: { readonly member: string; readonly sql: string },
): string {
  try {
    const args = prepareMysqlClient(kubectl, cluster, { member }) ?? [];
    return kubectl.run([...args, "--skip-column-names", "--connect-timeout=5"], sql).trim();
  } catch (error) {
    if (error instanceof KubectlError) return "";
    throw error;
  }
}

/** The full errors of the stopped appliers, if the status hides a value. */
export function revealApplierErrors(kubectl: Kubectl, cluster: Cluster): string {
  const { instances = [], replica, warnings } = cluster.status ?? {};
  if (!JSON.stringify([instances, replica, warnings]).includes(HIDDEN_VALUE)) return "";
  return instances.filter(({ role, state }) => state !== "Online" || role === "primary")
    .map(({ name: member }) => {
      const error = queryAsRoot(kubectl.withTimeout(TIMEOUT_MS), cluster, {
        member,
        sql: APPLIER_ERRORS_SQL,
      });
      // A value must not control the terminal.
      return error &&
        `\nThe applier's full error on ${member}: ${error.replace(/\p{Cc}/gu, " ")}\n`;
    }).join("");
}
