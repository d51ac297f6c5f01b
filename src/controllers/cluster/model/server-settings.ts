// Checks server settings without a server: which of the user's settings are ignored, and how a
// changed setting can take effect.

import { PENDING_ROOT_PASSWORD } from "../../../api/agent/instance-report.ts";
import { parseVersion, seriesOf } from "../../../api/cluster/version.ts";
import { readUserSettings } from "../../../mysql/config/my-cnf.ts";
import type { ClusterSnapshot } from "./snapshot.ts";

/**
 * One message per ignored setting. With `fatal`, only those that would keep mysqld from starting.
 */
export function ignoredSettings(
  { cluster, parsed, userText }: ClusterSnapshot,
  fatal = false,
): string[] {
  if (!parsed.ok) return [];
  const { config, mysqld, version } = parsed.spec;
  const known = parseVersion(version);
  const { ignored } = readUserSettings({ userText, mysqld }, known ? seriesOf(known) : "");
  const file = `my.cnf of ConfigMap ${cluster.metadata.namespace}/${config?.name}`;
  return ignored.filter((one) => one.fatal || !fatal).map(({ line, message }) =>
    `${line === undefined ? "spec.mysqld" : `${file}, line ${line}`}: ${message}`
  );
}

/** Variables that are fixed when the data directory is initialised. */
const FIXED_AT_INITIALIZATION = new Set([
  "innodb_data_file_path",
  "innodb_page_size",
  "lower_case_table_names",
]);

/** Group Replication rejects a member whose value differs from the group's. */
export const FIXED_FOR_GROUP: ReadonlySet<string> = new Set(["default_table_encryption"]);
/** Cloning requires the donor and the recipient to have the same value. */
export const MUST_MATCH_FOR_CLONE: ReadonlySet<string> = new Set([
  "character_set_filesystem",
  "character_set_server",
  "collation_server",
]);

/** How a changed setting can take effect on a member that already has data. */
export type ChangeKind =
  /** The member picks it up when its Pod is recreated. */
  | "needsRestart"
  /** Never: mysqld would not start on its existing data directory. */
  | "fixedAtInitialization"
  /** Never: the group would not accept the restarted member. */
  | "fixedForGroup"
  /** Through ALTER USER; a restart does not change a password. */
  | "rootPassword";

/** `change` is an entry of an instance report's `pending` list. */
export function kindOfChange(change: string): ChangeKind {
  if (FIXED_AT_INITIALIZATION.has(change)) return "fixedAtInitialization";
  if (FIXED_FOR_GROUP.has(change)) return "fixedForGroup";
  return change === PENDING_ROOT_PASSWORD ? "rootPassword" : "needsRestart";
}

export function isAppliedByRestart(change: string): boolean {
  return kindOfChange(change) === "needsRestart";
}

/** True if a member that restarts with this change would not come back. */
export function preventsRejoin(change: string): boolean {
  const kind = kindOfChange(change);
  return kind === "fixedAtInitialization" || kind === "fixedForGroup";
}
