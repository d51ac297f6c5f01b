// Checks the user's mysqld settings without running mysqld. Finds the settings that are ignored or
// that risk data, and decides how a changed setting can take effect.

import { ROOT_PASSWORD_SETTING_NAME } from "../../../api/agent/instance-report.ts";
import { parseVersion, seriesOf } from "../../../api/cluster/version.ts";
import { findRelaxedDurabilityVariables } from "../../../mysql/config/durability.ts";
import { parseUserSettings } from "../../../mysql/config/my-cnf.ts";
import type { ClusterSnapshot } from "./snapshot.ts";

function parseSettingsOf(
  { parsed, userText }: ClusterSnapshot,
): ReturnType<typeof parseUserSettings> {
  if (!parsed.ok) return { used: [], ignored: [] };
  const { mysqld, version } = parsed.spec;
  const known = parseVersion(version);
  return parseUserSettings({ userText, mysqld }, known ? seriesOf(known) : "");
}

/**
 * Returns a message for each setting in my.cnf or `spec.mysqld` that the operator ignores. If
 * `fatal` is true, only settings that would keep mysqld from starting are included.
 */
export function describeIgnoredMysqldSettings(snapshot: ClusterSnapshot, fatal = false): string[] {
  const { cluster, parsed } = snapshot;
  if (!parsed.ok) return [];
  const { ignored } = parseSettingsOf(snapshot);
  const file = `my.cnf of ConfigMap ${cluster.metadata.namespace}/${parsed.spec.config?.name}`;
  return ignored.filter((one) => one.fatal || !fatal).map(({ line, message }) =>
    `${line === undefined ? "spec.mysqld" : `${file}, line ${line}`}: ${message}`
  );
}

/** Returns a message if the user's settings let a power failure lose acknowledged writes. */
export function describeRelaxedDurability(snapshot: ClusterSnapshot): string[] {
  const names = findRelaxedDurabilityVariables(parseSettingsOf(snapshot).used).join(", ");
  if (names === "") return [];
  return [
    `A power failure can lose acknowledged writes, because spec.mysqld or my.cnf changes ${names}. ` +
    "Unless that is intended, remove those lines",
  ];
}

/** Variables that are fixed when the data directory is initialised. */
const FIXED_AT_INITIALIZATION = new Set([
  "innodb_data_file_path",
  "innodb_page_size",
  "lower_case_table_names",
]);

/** Variables that must be equal on all members, or Group Replication rejects the member. */
export const VARIABLES_EQUAL_ON_ALL_MEMBERS: ReadonlySet<string> = new Set([
  "default_table_encryption",
]);
/** Variables that must be equal on the donor and the recipient of a clone. */
export const VARIABLES_THAT_MUST_MATCH_FOR_CLONE: ReadonlySet<string> = new Set([
  "character_set_filesystem",
  "character_set_server",
  "collation_server",
]);

/** How a changed setting can take effect on a member that already has data. */
export type SettingChangeKind =
  /** The change takes effect when the member's Pod is recreated. */
  | "needsRestart"
  /** The change cannot take effect: mysqld would not start on its existing data directory. */
  | "fixedAtInitialization"
  /** The change cannot take effect: the group would reject the restarted member. */
  | "fixedForGroup"
  /** A changed root password takes effect only through ALTER USER, not through a restart. */
  | "rootPassword";

/**
 * Returns how a pending configuration change can take effect. `change` is an entry of the `pending`
 * list in an agent's report, usually a server variable name.
 */
export function classifySettingChange(change: string): SettingChangeKind {
  if (FIXED_AT_INITIALIZATION.has(change)) return "fixedAtInitialization";
  if (VARIABLES_EQUAL_ON_ALL_MEMBERS.has(change)) return "fixedForGroup";
  return change === ROOT_PASSWORD_SETTING_NAME ? "rootPassword" : "needsRestart";
}

export function isAppliedByRestart(change: string): boolean {
  return classifySettingChange(change) === "needsRestart";
}

/** True if a member that restarts with this change would fail to start or to rejoin the group. */
export function changePreventsRejoin(change: string): boolean {
  const kind = classifySettingChange(change);
  return kind === "fixedAtInitialization" || kind === "fixedForGroup";
}
