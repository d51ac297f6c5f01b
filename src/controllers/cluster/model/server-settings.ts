// What may be said of a server's settings without the server: which of the user's do not count, and what a change of one
// needs. Pure.

import { ROOT_PASSWORD } from "../../../api/agent/instance-report.ts";
import { parseVersion, seriesOf } from "../../../api/cluster/version.ts";
import { readUserSettings } from "../../../mysql/config/my-cnf.ts";
import type { ClusterSnapshot } from "./snapshot.ts";

/** The user's settings that do not count, as sentences; `fatal`: only those that mysqld would not start with. */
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

/** Decided when the data directory is made. */
const FIXED = new Set([
  "innodb_data_file_path",
  "innodb_page_size",
  "lower_case_table_names",
]);

/** Group Replication lets in no member with another value than the group's. */
export const FIXED_FOR_GROUP: ReadonlySet<string> = new Set(["default_table_encryption"]);
/** A server is cloned only from one with the same value. */
export const EQUAL_FOR_CLONES: ReadonlySet<string> = new Set([
  "character_set_filesystem",
  "character_set_server",
  "collation_server",
]);

/** What helps, for changes that no new Pod brings. */
const ADVICE: ReadonlyMap<string, (change: string) => boolean> = new Map([
  [
    "a server with data never starts with the new value: put the old one back",
    (change) => FIXED.has(change),
  ],
  [
    "the group takes back no member with the new value: put the old one back",
    (change) => FIXED_FOR_GROUP.has(change),
  ],
  [
    "the server keeps its password until ALTER USER 'root'@'%' gives it the one of the Secret",
    (change) => change === ROOT_PASSWORD,
  ],
]);

export function adviceFor(changes: readonly string[]): string[] {
  return [...ADVICE].flatMap(([text, of]) => changes.some(of) ? [text] : []);
}

/** Whether the next Pod of a member has it. */
export function isAppliedByRestart(change: string): boolean {
  return ![...ADVICE.values()].some((of) => of(change));
}

/** Whether a member that starts with it would not come back. */
export function isHarmful(change: string): boolean {
  return FIXED.has(change) || FIXED_FOR_GROUP.has(change);
}
