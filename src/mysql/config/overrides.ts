// Pure: finds the variables that SET GLOBAL, SET PERSIST or SET PERSIST_ONLY has overridden, and
// builds the statements that restore the option file's values. A value that still comes from the
// option file is never compared, because the server may have adjusted it in undocumented ways.

import { enforcedSettings } from "./enforced-settings.ts";
import { withoutFenceMarker } from "../client-fencing.ts";
import { readUserSettings, type UserSettings } from "./my-cnf.ts";
import { parseOptionFile, unquoteOptionValue } from "./option-file.ts";
import { isSameValue, parseSize, type ValueType } from "./variable-value.ts";
import type { Variable } from "./variable-origins.ts";

export type OverrideInput = {
  readonly variables: readonly Variable[];
  /**
   * `written` is the option file that the server started with, `wanted` the one for its next Pod.
   */
  readonly written: string;
  readonly wanted: string;
  readonly user: UserSettings;
  readonly agentUser: string;
};

type Expected = {
  readonly value: string;
  /** The value that the server started with. If undefined, the variable needs a restart anyway. */
  readonly started: string | undefined;
  readonly by: "the spec says" | "the operator requires";
};

/** The agent, MySQL Shell and Group Replication change these in normal operation. */
const STATE_VARIABLES = new Set([
  "offline_mode",
  "read_only",
  "super_read_only",
  "clone_valid_donor_list",
]);
/**
 * The agent adjusts these at run time. For other variables, SET_USER cannot prove that the agent
 * set the global value, because the server also records who last set the session value.
 */
const AGENT_TUNED_VARIABLES = new Set([
  "event_scheduler",
  "max_binlog_size",
  "max_connections",
  "max_user_connections",
  "replica_pending_jobs_size_max",
  "temptable_max_ram",
]);
/** The spec cannot set these, because the group needs the server's default. */
const REQUIRED_DEFAULTS: Readonly<Record<string, string>> = {
  binlog_format: "ROW",
  replica_exec_mode: "STRICT",
  replica_skip_errors: "OFF",
  replica_type_conversions: "",
};
const SECRET_NAME = /pass(word|phrase)$|passwd|pwd|secret|token$|credential|^init_/;
const PRINTABLE = /^[\w ,.=+:*/-]{0,300}$/;

/** One sentence for each overridden variable, sorted by name. */
export function describeOverrides(input: OverrideInput): string[] {
  const { agentUser, variables } = input;
  const expected = expectedValues(input);
  const sentences = new Map<string, string>();
  for (const variable of variables) {
    const key = currentName(variable.name);
    const wanted = expected.get(key);
    if (wanted === undefined) continue;
    const type: ValueType = { ...variable, step: roundingStepOf(variable, variables) };
    const differs = (value: string, from: string) =>
      !isSameValue(type, withoutFenceMarker(from), withoutFenceMarker(value));
    const { persisted, setBy, source, value } = variable;
    const isSetByAgent = source === "DYNAMIC" && setBy === agentUser &&
      AGENT_TUNED_VARIABLES.has(key);
    const isSet = (source === "PERSISTED" || source === "DYNAMIC") && !isSetByAgent;
    const now = isSet && wanted.started !== undefined && differs(value, wanted.started) &&
      differs(value, wanted.value);
    const later = persisted !== undefined && differs(persisted, wanted.value);
    // Both names of a renamed variable may show the same override.
    if ((now || later) && !sentences.has(key)) {
      sentences.set(key, describe(variable, wanted, now));
    }
  }
  return [...sentences.values()].sort();
}

function expectedValues(
  { user, variables, wanted, written }: OverrideInput,
): Map<string, Expected> {
  const known = new Set(variables.map(({ name }) => currentName(name)));
  const version = variables.find(({ name }) => name === "version")?.value ?? "";
  const series = version.split(".", 2).join(".");
  const valuesInFile = (text: string) => valuesOf(parseOptionFile(text, series).options, known);
  const started = valuesInFile(written);
  const next = valuesInFile(wanted);
  const expected = new Map<string, Expected>();
  for (const [name, value] of valuesOf(readUserSettings(user, series).used, known)) {
    expected.set(name, { value, started: started.get(name), by: "the spec says" });
  }
  const by = "the operator requires";
  for (const setting of enforcedSettings) {
    const name = currentName(setting.name.replace(/^loose_/, ""));
    const value = next.get(name);
    if (value !== undefined) expected.set(name, { value, started: started.get(name), by });
  }
  for (const [name, value] of Object.entries(REQUIRED_DEFAULTS)) {
    expected.set(name, { value, started: value, by });
  }
  for (const name of STATE_VARIABLES) expected.delete(name);
  return expected;
}

/** The value that each variable gets from these options; the last one wins. */
function valuesOf(
  options: readonly { name: string; value: string | undefined }[],
  known: ReadonlySet<string>,
): Map<string, string> {
  const values = new Map<string, string>();
  for (const option of options) {
    const name = currentName(option.name.toLowerCase().replaceAll("-", "_").replace(/^loose_/, ""));
    const value = option.value === undefined ? "ON" : unquoteOptionValue(option.value);
    const [, prefix, rest = ""] = /^(skip|disable|enable)_(.*)$/.exec(name) ?? [];
    if (known.has(name)) values.set(name, value);
    else if (known.has(rest)) {
      const isOn = (prefix === "enable") !== /^(0|off|false)$/i.test(value);
      values.set(rest, isOn ? "ON" : "OFF");
    }
  }
  return values;
}

function currentName(name: string): string {
  if (name === "default_time_zone") return "time_zone";
  return name.replaceAll("slave", "replica").replaceAll("master", "source");
}

function roundingStepOf({ name }: Variable, variables: readonly Variable[]): bigint | undefined {
  if (name !== "innodb_buffer_pool_size") return undefined;
  const sizeOf = (part: string) =>
    parseSize(variables.find((one) => one.name === `innodb_buffer_pool_${part}`)?.value ?? "") ??
      0n;
  return sizeOf("chunk_size") * sizeOf("instances");
}

/** `now` is true if the running value differs, and false if only the persisted one does. */
function describe(
  variable: Variable,
  expected: Expected,
  now: boolean,
): string {
  const { name, persisted = "", source } = variable;
  const isPublic = !SECRET_NAME.test(name);
  // Show only numbers and ON or OFF. Any other value that a statement has set may be a secret.
  const actual = now ? variable.value : persisted;
  const shown = isPublic && /^([\d.]+|ON|OFF)$/.test(actual) ? actual : "another value";
  const wanted = isPublic && PRINTABLE.test(expected.value) ? literal(expected.value) : undefined;
  const state = now
    ? `${name} is set to ${shown}`
    : `${name} is persisted with ${shown} for the next start`;
  const cause = `${state}, but ${expected.by} ${wanted ?? "otherwise"}`;
  const reset = variable.persisted !== undefined ? [`RESET PERSIST ${name}`] : [];
  const set = now && wanted !== undefined ? [`SET GLOBAL ${name} = ${wanted}`] : [];
  const statements = [...reset, ...set].join("; ");
  if (statements === "") return `${cause}. Delete this member's Pod to restart it`;
  const remedy = `${cause}. Run on this member: ${statements}`;
  if (!now) return remedy;
  if (wanted === undefined) return `${remedy}. Then delete its Pod to restart it`;
  return source === "PERSISTED"
    ? `${remedy}. If the variable is read-only, then delete the Pod`
    : remedy;
}

/** SET takes no unit suffixes. */
function literal(value: string): string {
  const size = parseSize(value);
  if (size !== undefined) return String(size);
  return /^(\d*\.\d+|on|off|true|false)$/i.test(value) ? value.toUpperCase() : `'${value}'`;
}
