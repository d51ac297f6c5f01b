// Pure: the option file of one instance. Three layers, and mysqld takes the last word on each setting: our defaults,
// what the user wrote (the my.cnf of `spec.config`, then `spec.mysqld`), what we enforce. Equal input gives an equal file.
//
// A user's setting that is enforced otherwise is left out and returned, to be told: an old Cluster must not fail to
// start because a new version enforces one variable more.

import { closedFromTheStart } from "../client-fencing.ts";
import {
  type EnforcedSetting,
  enforcedSettings,
  type InstancePlace,
  refusalReason,
  variableOf,
} from "./enforced-settings.ts";
import { parseOptionFile, plainValue } from "./option-file.ts";

export {
  bareName,
  type EnforcedSetting,
  enforcedSettings,
  type InstancePlace,
  isRefusedVariable,
  refusalReason,
} from "./enforced-settings.ts";

/** What a user decides of a server. */
export type UserSettings = {
  /** Text of the user's my.cnf; only the groups that mysqld reads count. */
  readonly userText?: string | undefined;
  /** `spec.mysqld`. */
  readonly mysqld?: Readonly<Record<string, string | number>> | undefined;
};

export type MyCnfOptions = UserSettings & {
  readonly place: InstancePlace;
  /** The run that makes the data directory: writable, without plugins and binary log. */
  readonly initialize?: boolean;
};

/** What a user wrote and does not count. */
export type Ignored = {
  /** Of the my.cnf; none for `spec.mysqld`. */
  readonly line?: number;
  /** Which setting, why, and what to do. */
  readonly message: string;
  /** mysqld would refuse the whole file for it. */
  readonly fatal: boolean;
};

export type MyCnf = { readonly text: string; readonly ignored: readonly Ignored[] };

type Line = { readonly name: string; readonly value: string | undefined };

export const RELAY_LOG_BYTES = 64 * 2 ** 20;

/** Defaults that differ from mysqld's, and that users may change. deploy/configure.md lists them. */
export const defaultSettings: Readonly<Record<string, string>> = {
  disabled_storage_engines: "MyISAM,BLACKHOLE,FEDERATED,ARCHIVE,MEMORY",
  local_infile: "OFF",
  // A relay log is deleted only when it is complete, which is at 1 GiB by default.
  max_relay_log_size: String(RELAY_LOG_BYTES),
  secure_file_priv: "NULL",
  // After a complete outage MySQL Shell starts no group in which a table has no primary key.
  sql_generate_invisible_primary_key: "ON",
};
/** Demanded by the AdminAPI; the only value from 8.4 on. */
const DEFAULTS_OF_8_0 = { binlog_transaction_dependency_tracking: "WRITESET" };

const PLUGINS = ["group_replication.so", "mysql_clone.so"];
// mysqld --initialize would refuse its own writes, or has no use for these.
const NOT_AT_INITIALIZE = new Set([
  "offline_mode",
  "read_only",
  "super_read_only",
  "log_bin",
  "log_replica_updates",
  "sql_generate_invisible_primary_key",
]);

/** Of the user's settings: plugins may want a whole server, and time zones are known by name only afterwards. */
const LATER = new Set(["plugin_load_add", "default_time_zone"]);

/** Renders the file for one instance. */
export function renderMyCnf(options: MyCnfOptions): MyCnf {
  const { place, initialize = false } = options;
  const { used, ignored } = readUserSettings(options, place.series);
  const isUsers = (variable: string) => used.some(({ name }) => variableOf(name) === variable);
  const defaults = Object.entries({
    ...defaultSettings,
    ...(place.series === "8.0" && DEFAULTS_OF_8_0),
  }).filter(([name]) => !isUsers(name) && !(initialize && NOT_AT_INITIALIZE.has(name)));
  const isLater = ({ name }: Line) => initialize && LATER.has(variableOf(name));
  const isInitConnect = ({ name }: Line) => variableOf(name) === "init_connect";
  const own = used.filter((line) => !isInitConnect(line) && !isLater(line));
  const lines = [
    "[mysqld]",
    ...defaults.map(([name, value]) => render({ name, value })),
    ...own.map(render),
    ...enforcedLines(place, initialize),
  ];
  if (initialize) lines.push("disable_log_bin");
  else {
    lines.push(
      "# enforced in front: clients are refused until the agent lets them in",
      render({
        name: "init_connect",
        value: closedFromTheStart(used.findLast(isInitConnect)?.value),
      }),
      ...PLUGINS.map((value) => render({ name: "plugin_load_add", value })),
    );
  }
  return { text: `${lines.join("\n")}\n`, ignored };
}

const NOWHERE: InstancePlace = {
  ...{ series: "", serverId: 1, port: 0, unreachableMajorityTimeoutSeconds: 0 },
  ...{ reportHost: "", dataDirectory: "", runDirectory: "", temporaryDirectory: "" },
};

/** What this version sets where nobody asks for anything. */
export function ownSettings(): string {
  return renderMyCnf({ place: NOWHERE }).text;
}

/** What counts of the user's settings for a server of this series, in their order, and what does not. */
export function readUserSettings(
  { userText = "", mysqld = {} }: UserSettings,
  series: string,
): { readonly used: readonly Line[]; readonly ignored: readonly Ignored[] } {
  const file = parseOptionFile(userText, series);
  const map = Object.entries(mysqld).sort(([a], [b]) => a < b ? -1 : 1)
    .map(([name, value]) => ({ name, value: String(value).replace(/[\r\n]/g, " ") }));
  const ignored: Ignored[] = [...file.remarks];
  const used = [...file.options, ...map].filter((option) => {
    const { name, value } = option;
    const reason = refusalReason(name, value && plainValue(value));
    if (reason === undefined) return true;
    const message = `${name} does not count: ${reason}`;
    ignored.push({ ...("line" in option && { line: option.line }), message, fatal: false });
    return false;
  });
  return { used: used.map(({ name, value }) => ({ name: spelled(name), value })), ignored };
}

function enforcedLines(place: InstancePlace, initialize: boolean): string[] {
  return enforcedSettings.flatMap(({ name, value, reason }) => {
    if (initialize && (NOT_AT_INITIALIZE.has(name) || name.startsWith("loose_"))) return [];
    const text = textOf(value, place);
    return text === undefined ? [] : [`# enforced: ${reason}`, render({ name, value: text })];
  });
}

function textOf(value: EnforcedSetting["value"], place: InstancePlace): string | undefined {
  return (typeof value === "function" ? value(place) : value) ?? undefined;
}

function render({ name, value }: Line): string {
  return value === undefined ? name : `${name} = ${value}`;
}

function spelled(name: string): string {
  return name.toLowerCase().replaceAll("-", "_");
}
