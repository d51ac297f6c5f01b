// Pure: renders the option file of one instance. The file lists, in this order: the operator's
// defaults, the user's my.cnf from `spec.config`, `spec.mysqld`, and the enforced settings. If a
// setting appears twice, mysqld uses the last value. The same input always gives the same file.
//
// A user's setting that conflicts with an enforced one is left out and reported, instead of causing
// an error. Otherwise an existing Cluster could fail to start when a new operator release enforces
// one more variable.

import { withFenceMarker } from "../clients/fencing.ts";
import {
  canonicalVariableName,
  type EnforcedSetting,
  enforcedSettings,
  type InstanceConfig,
  whySettingIsForbidden,
} from "./enforced-settings.ts";
import { NATIVE_FOREIGN_KEYS } from "./foreign-keys.ts";
import { parseOptionFile, unquoteOptionValue } from "./option-file.ts";

export {
  type EnforcedSetting,
  enforcedSettings,
  type InstanceConfig,
  isForbiddenVariable,
  normalizeOptionName,
  whySettingIsForbidden,
} from "./enforced-settings.ts";

/** The server settings that come from the user. */
export type UserMysqldSettings = {
  /** The text of the user's my.cnf. Only the option groups that mysqld reads are used. */
  readonly userText?: string | undefined;
  /** The server variables from the Cluster's `spec.mysqld`. */
  readonly mysqld?: Readonly<Record<string, string | number>> | undefined;
};

export type MyCnfOptions = UserMysqldSettings & {
  readonly place: InstanceConfig;
  /**
   * Set this to render the file for `mysqld --initialize`. That file leaves the server writable,
   * loads no plugins and disables the binary log.
   */
  readonly initialize?: boolean;
};

/** A user's setting that is left out of the option file. */
export type IgnoredSetting = {
  /** The line number in the user's my.cnf. Absent for `spec.mysqld`. */
  readonly line?: number;
  /** A message that names the ignored setting, the reason and the remedy. */
  readonly message: string;
  /** True if mysqld would not start with this line. */
  readonly fatal: boolean;
};

export type RenderedMyCnf = {
  readonly text: string;
  readonly ignored: readonly IgnoredSetting[];
  /** True if the Cluster's default for innodb_native_foreign_keys is ON, and the user sets no value. */
  readonly nativeForeignKeys: boolean;
};

type OptionLine = { readonly name: string; readonly value: string | undefined };

/**
 * Defaults that differ from mysqld's, and that users may change. deploy/docs/configure.md lists
 * them.
 */
export const defaultMysqldSettings: Readonly<Record<string, string>> = {
  // Readers of the binary log otherwise get unsigned numbers, ENUMs and column names wrong.
  binlog_row_metadata: "FULL",
  // MySQL 9.7 remembers ten million changed keys by default, which takes hundreds of MiB.
  binlog_transaction_dependency_history_size: "250000",
  disabled_storage_engines: "MyISAM,BLACKHOLE,FEDERATED,ARCHIVE,MEMORY",
  // Save the list of all cached pages at shutdown, so that a restarted member reloads them all.
  innodb_buffer_pool_dump_pct: "100",
  local_infile: "OFF",
  // Keep relay logs small to save disk space. The server cannot delete a relay log before the log
  // has reached this size, which is 1 GiB by default.
  max_relay_log_size: String(64 * 2 ** 20),
  secure_file_priv: "NULL",
  // Give every new table a primary key. After a complete outage, MySQL Shell cannot reboot a group
  // that has a table without one.
  sql_generate_invisible_primary_key: "ON",
};
/** The AdminAPI requires WRITESET dependency tracking. From 8.4 on, the server always uses it. */
const MYSQL_8_0_DEFAULTS = { binlog_transaction_dependency_tracking: "WRITESET" };
/**
 * During an upgrade, and while one is refused, Jobs and restarted Pods run MySQL 8.4 with the
 * settings for 9.7. The prefix lets them start. The agent warns if the option has no effect.
 */
const FOREIGN_KEY_DEFAULTS = { [`loose_${NATIVE_FOREIGN_KEYS}`]: "ON" };

const PLUGINS = ["group_replication.so", "mysql_clone.so"];
// The operator's settings that are left out of the option file for `mysqld --initialize`. They
// would either block the initialization's writes or have no effect on it.
const OPERATOR_SETTINGS_OMITTED_AT_INIT = new Set([
  "offline_mode",
  "read_only",
  "super_read_only",
  "log_bin",
  "log_replica_updates",
  "replicate_same_server_id",
  "sql_generate_invisible_primary_key",
]);

/**
 * User settings that are left out for `mysqld --initialize`: plugins may need a running server, and
 * named time zones are not loaded yet.
 */
const USER_SETTINGS_OMITTED_AT_INIT = new Set(["plugin_load_add", "default_time_zone"]);

/** Renders the option file (my.cnf) for one MySQL server. */
export function renderMyCnf(options: MyCnfOptions): RenderedMyCnf {
  const { place, initialize = false } = options;
  const { used, ignored } = parseUserSettings(options, place.series);
  const nativeForeignKeys = place.nativeForeignKeys === true &&
    !setsVariable(used, NATIVE_FOREIGN_KEYS);
  const defaults = Object.entries({
    ...defaultMysqldSettings,
    ...(place.series === "8.0" && MYSQL_8_0_DEFAULTS),
    ...(nativeForeignKeys && !enablesCascadeTriggers(used) && FOREIGN_KEY_DEFAULTS),
    ...(place.requiresTls && { require_secure_transport: "ON" }),
    ...(place.holdsEvents && { event_scheduler: "OFF" }),
  }).filter(([name]) =>
    !setsVariable(used, name) && !(initialize && OPERATOR_SETTINGS_OMITTED_AT_INIT.has(name))
  );
  const isDeferred = ({ name }: OptionLine) =>
    initialize && USER_SETTINGS_OMITTED_AT_INIT.has(canonicalVariableName(name));
  const isInitConnect = ({ name }: OptionLine) => canonicalVariableName(name) === "init_connect";
  const userLines = used.filter((line) => !isInitConnect(line) && !isDeferred(line));
  const lines = [
    "[mysqld]",
    ...defaults.map(([name, value]) => render({ name, value })),
    ...userLines.map(render),
    ...enforcedLines(place, initialize),
  ];
  if (initialize) lines.push("disable_log_bin");
  else {
    lines.push(
      // The operator puts a failing statement in front of the user's init_connect value. That
      // statement blocks clients until the agent removes it.
      "# enforced in front: clients are refused until the agent lets them in",
      render({
        name: "init_connect",
        value: withFenceMarker(used.findLast(isInitConnect)?.value),
      }),
      ...PLUGINS.map((value) => render({ name: "plugin_load_add", value })),
    );
  }
  return { text: `${lines.join("\n")}\n`, ignored, nativeForeignKeys };
}

/** InnoDB's own foreign keys would silently disable these triggers. */
function enablesCascadeTriggers(lines: readonly OptionLine[]): boolean {
  const line = lines.findLast(({ name }) => /^(loose_)?enable_cascade_triggers$/.test(name));
  return line !== undefined && /^(on|true|1)$/i.test(unquoteOptionValue(line.value ?? "ON"));
}

const PLACEHOLDER_INSTANCE: InstanceConfig = {
  series: "",
  serverId: 1,
  port: 0,
  unreachableMajorityTimeoutSeconds: 0,
  reportHost: "",
  dataDirectory: "",
  runDirectory: "",
  temporaryDirectory: "",
};

/** The option file that this operator version renders without any user settings. */
export function renderMyCnfWithoutUserSettings({ nativeForeignKeys }: RenderedMyCnf): string {
  return renderMyCnf({ place: { ...PLACEHOLDER_INSTANCE, nativeForeignKeys } }).text;
}

/**
 * Splits the user's settings into two lists: `used`, in their original order, and `ignored`.
 * `series` is the MySQL release series, such as "8.4".
 */
export function parseUserSettings(
  { userText = "", mysqld = {} }: UserMysqldSettings,
  series: string,
): { readonly used: readonly OptionLine[]; readonly ignored: readonly IgnoredSetting[] } {
  const file = parseOptionFile(userText, series);
  const map = Object.entries(mysqld).sort(([a], [b]) => a < b ? -1 : 1)
    .map(([name, value]) => ({ name, value: String(value).replace(/[\r\n]/g, " ") }));
  const ignored: IgnoredSetting[] = [...file.remarks];
  const used = [...file.options, ...map].filter((option) => {
    const { name, value } = option;
    const reason = whySettingIsForbidden(name, value && unquoteOptionValue(value));
    if (reason === undefined) return true;
    const message = `${name} is ignored: ${reason}`;
    ignored.push({ ...("line" in option && { line: option.line }), message, fatal: false });
    return false;
  });
  return {
    used: used.map(({ name, value }) => ({ name: normalizeSpelling(name), value })),
    ignored,
  };
}

export function isSetByUser(settings: UserMysqldSettings, variable: string): boolean {
  return setsVariable(parseUserSettings(settings, "").used, variable);
}

function setsVariable(lines: readonly OptionLine[], variable: string): boolean {
  return lines.some(({ name }) => canonicalVariableName(name) === variable);
}

function enforcedLines(place: InstanceConfig, initialize: boolean): string[] {
  return enforcedSettings.flatMap(({ name, value, reason }) => {
    if (initialize && (OPERATOR_SETTINGS_OMITTED_AT_INIT.has(name) || name.startsWith("loose_"))) {
      return [];
    }
    const text = resolveEnforcedValue(value, place);
    return text === undefined ? [] : [`# enforced: ${reason}`, render({ name, value: text })];
  });
}

function resolveEnforcedValue(
  value: EnforcedSetting["value"],
  place: InstanceConfig,
): string | undefined {
  return (typeof value === "function" ? value(place) : value) ?? undefined;
}

function render({ name, value }: OptionLine): string {
  return value === undefined ? name : `${name} = ${value}`;
}

function normalizeSpelling(name: string): string {
  return name.toLowerCase().replaceAll("-", "_");
}
