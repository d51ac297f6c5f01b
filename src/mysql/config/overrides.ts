// Pure: finds the variables that SET GLOBAL, SET PERSIST or SET PERSIST_ONLY has overridden, and
// builds the statements that restore the option file's values. A variable is checked only if a SET
// statement has changed it. Checking every variable would give false alarms, because mysqld itself
// adjusts some configured values in undocumented ways. The exceptions are a boolean, and a
// number that mysqld has lowered by more than its rounding could.

import { enforcedSettings } from "./enforced-settings.ts";
import { withoutFenceMarker } from "../clients/fencing.ts";
import { withoutHold } from "../clients/hold.ts";
import { parseUserSettings, type UserMysqldSettings } from "./my-cnf.ts";
import { modernVariableName, parseOptionFile, variableValuesFromOptions } from "./option-file.ts";
import {
  isEquivalentVariableValue,
  parseSizeWithSuffix,
  type VariableTypeInfo,
} from "./variable-value.ts";
import type { VariableWithOrigin } from "./variable-origins.ts";

export type VariableOverrideCheckInput = {
  readonly variables: readonly VariableWithOrigin[];
  /**
   * `written` is the text of the option file that the running server started with. `wanted` is the
   * text of the option file that the member's next Pod will get.
   */
  readonly written: string;
  readonly wanted: string;
  readonly user: UserMysqldSettings;
  readonly agentUser: string;
  /** True while the agent may be creating or rebooting the group. */
  readonly mayBootstrap?: boolean;
};

type ExpectedValue = {
  readonly value: string;
  /**
   * The variable's value in the option file that the server started with. Undefined if that file
   * did not set the variable. The running value is then not checked, because the setting was added
   * later and takes effect only after the Pod restarts.
   */
  readonly started: string | undefined;
  readonly by: "the spec says" | "the operator requires" | "durable commits need" | "fencing needs";
  /** The value comes from SET PERSIST, not from the option file, so RESET PERSIST would lose it. */
  readonly isPersisted?: boolean;
};

/**
 * Variables that are never reported as overridden. The agent, MySQL Shell and Group Replication
 * change them in normal operation.
 */
const STATE_VARIABLES = new Set([
  "offline_mode",
  "read_only",
  "super_read_only",
  "clone_valid_donor_list",
]);
/**
 * Variables that the agent tunes at run time. A change to one of them is not reported if
 * variables_info.SET_USER names the agent. For other variables that column is ignored: it also
 * names the agent if the agent has set only its own session's value.
 */
const AGENT_TUNED_VARIABLES = new Set([
  "event_scheduler",
  "max_binlog_size",
  "replica_pending_jobs_size_max",
  "temptable_max_ram",
]);
/**
 * Variables that must keep the server's default for the group to work. The spec cannot set them.
 */
const REQUIRED_DEFAULTS: Readonly<Record<string, string>> = {
  binlog_format: "ROW",
  replica_exec_mode: "STRICT",
  replica_skip_errors: "OFF",
  replica_type_conversions: "",
};
/** Server defaults that make commits survive a power failure. Only the spec may relax them. */
const DURABILITY_DEFAULTS: Readonly<Record<string, string>> = {
  innodb_flush_log_at_trx_commit: "1",
  sync_binlog: "1",
};
/** MySQL Shell persists this when it adds a member (shell/request.ts). */
const FENCING_SETTING = { name: "group_replication_exit_state_action", value: "OFFLINE_MODE" };
const SENSITIVE_VARIABLE_NAME = /pass(word|phrase)$|passwd|pwd|secret|token$|credential|^init_/;
const PRINTABLE_VALUE = /^[\w ,.=+:*/-]{0,300}$/;

/** Removes what the agents put in front of `init_connect`. */
const withoutAgentSql = (value: string): string => withoutHold(withoutFenceMarker(value));

/** Returns a message for each overridden variable, sorted by variable name. */
export function describeOverriddenVariables(input: VariableOverrideCheckInput): string[] {
  const { agentUser, mayBootstrap = false, variables } = input;
  const expected = expectedValues(input);
  const sentences = new Map<string, string>();
  for (const variable of variables) {
    const key = modernVariableName(variable.name);
    const wanted = expected.get(key);
    if (wanted === undefined) continue;
    const type: VariableTypeInfo = { ...variable, step: roundingStepOf(variable, variables) };
    const differs = (value: string, from: string) =>
      !isEquivalentVariableValue(type, withoutFenceMarker(from), withoutAgentSql(value));
    const { persisted, setBy, source, value } = variable;
    const isSetByAgent = source === "DYNAMIC" && setBy === agentUser &&
      (AGENT_TUNED_VARIABLES.has(key) ||
        mayBootstrap && key === "group_replication_bootstrap_group");
    const isSet = (source === "PERSISTED" || source === "DYNAMIC") && !isSetByAgent;
    const now = isSet && wanted.started !== undefined && differs(value, wanted.started) &&
      differs(value, wanted.value);
    const later = persisted !== undefined && differs(persisted, wanted.value);
    // Report each variable only once, even if MySQL lists it under both an old and a new name, such
    // as slave_exec_mode and replica_exec_mode.
    if ((now || later) && !sentences.has(key)) {
      sentences.set(key, describeOverride(variable, wanted, now));
    }
    if (source === "" && isLoweredAtStartup(variable, wanted)) {
      sentences.set(
        key,
        `${key} is ${value}, because mysqld lowered it at startup, but the spec says ${wanted.value}. ` +
          "mysqld's log has the cause. Remove that cause, or lower the value in the spec",
      );
    }
    if (source === "" && isSwitchedAtStartup(variable, wanted)) {
      sentences.set(
        key,
        `${key} is ${value}, because mysqld overruled the spec at startup. mysqld's log has the cause. ` +
          "Remove that cause and request a rolling restart, or change the spec",
      );
    }
    if (source === "" && isUnrecognizedBoolean(variable, wanted)) {
      sentences.set(
        key,
        `${key} is OFF, because mysqld did not recognize its value. Write ON or OFF in the spec`,
      );
    }
  }
  return [...sentences.values()].sort();
}

function isLoweredAtStartup({ name, value }: VariableWithOrigin, expected: ExpectedValue): boolean {
  const [running, wanted] = [value, expected.value].map(parseSizeWithSuffix);
  return expected.by === "the spec says" && expected.started === expected.value &&
    !SENSITIVE_VARIABLE_NAME.test(name) &&
    running !== undefined && wanted !== undefined && running < wanted &&
    !isEquivalentVariableValue({ name, min: "0", max: "0" }, expected.value, value) &&
    running * 100n < wanted * 99n;
}

/** For example, mysqld turns partial_revokes on if an account needs it. */
function isSwitchedAtStartup(
  variable: VariableWithOrigin,
  { by, started, value }: ExpectedValue,
): boolean {
  return by === "the spec says" && started === value && /^(ON|OFF)$/.test(variable.value) &&
    /^(on|off|true|false|[01])$/i.test(value) &&
    !isEquivalentVariableValue(variable, value, variable.value);
}

/** mysqld takes an unknown word, such as "yes", as OFF, and only logs a warning. */
function isUnrecognizedBoolean({ value }: VariableWithOrigin, expected: ExpectedValue): boolean {
  return value === "OFF" && expected.by === "the spec says" &&
    expected.started === expected.value &&
    !/^(on|off|true|false|no?|disabled?|\d*)$/i.test(expected.value);
}

function expectedValues(
  { user, variables, wanted, written }: VariableOverrideCheckInput,
): Map<string, ExpectedValue> {
  const known = new Set(variables.map(({ name }) => modernVariableName(name)));
  const version = variables.find(({ name }) => name === "version")?.value ?? "";
  const series = version.split(".", 2).join(".");
  const valuesInFile = (text: string) =>
    variableValuesFromOptions(parseOptionFile(text, series).options, known);
  const started = valuesInFile(written);
  const next = valuesInFile(wanted);
  const expected = new Map<string, ExpectedValue>();
  for (const [name, value] of Object.entries(DURABILITY_DEFAULTS)) {
    expected.set(name, { value, started: started.get(name) ?? value, by: "durable commits need" });
  }
  for (
    const [name, value] of variableValuesFromOptions(parseUserSettings(user, series).used, known)
  ) {
    expected.set(name, { value, started: started.get(name), by: "the spec says" });
  }
  const by = "the operator requires";
  for (const setting of enforcedSettings) {
    const name = modernVariableName(setting.name.replace(/^loose_/, ""));
    const value = next.get(name);
    if (value !== undefined) expected.set(name, { value, started: started.get(name), by });
  }
  for (const [name, value] of Object.entries(REQUIRED_DEFAULTS)) {
    expected.set(name, { value, started: value, by });
  }
  const { name, value } = FENCING_SETTING;
  expected.set(name, { value, started: value, by: "fencing needs", isPersisted: true });
  for (const name of STATE_VARIABLES) expected.delete(name);
  return expected;
}

/** The multiple to which the server rounds the variable up, if it does. */
export function roundingStepOf(
  { name }: VariableWithOrigin,
  variables: readonly VariableWithOrigin[],
): bigint | undefined {
  if (name !== "innodb_buffer_pool_size") return undefined;
  const sizeOf = (part: string) =>
    parseSizeWithSuffix(
      variables.find((one) => one.name === `innodb_buffer_pool_${part}`)?.value ?? "",
    ) ??
      0n;
  return sizeOf("chunk_size") * sizeOf("instances");
}

/**
 * Describes one override and its remedy. `now` is true if the running value differs from the
 * expected value, and false if only the persisted value does.
 */
function describeOverride(
  variable: VariableWithOrigin,
  expected: ExpectedValue,
  now: boolean,
): string {
  const { name, persisted = "", source } = variable;
  const isPublic = !SENSITIVE_VARIABLE_NAME.test(name);
  // The message quotes the overriding value only if it is a number, ON or OFF. Any other value
  // could be a secret.
  const actual = now ? variable.value : persisted;
  const shown = isPublic && /^([\d.]+|ON|OFF)$/.test(actual) ? actual : "another value";
  const wanted = isPublic && PRINTABLE_VALUE.test(expected.value)
    ? toSqlLiteral(expected.value)
    : undefined;
  const state = now
    ? `${name} is set to ${shown}`
    : `${name} is persisted with ${shown} for the next start`;
  const cause = `${state}, but ${expected.by} ${wanted ?? "otherwise"}`;
  if (expected.isPersisted) return `${cause}. Run on this member: SET PERSIST ${name} = ${wanted}`;
  const reset = variable.persisted !== undefined ? [`RESET PERSIST ${name}`] : [];
  const set = now && wanted !== undefined ? [`SET GLOBAL ${name} = ${wanted}`] : [];
  const statements = [...reset, ...set].join("; ");
  if (statements === "") return `${cause}. Delete this member's Pod to restart it`;
  const remedy = `${cause}. Run on this member: ${statements}`;
  if (!now) return remedy;
  if (wanted === undefined) return `${remedy}. Then delete its Pod to restart it`;
  return source === "PERSISTED"
    ? `${remedy}. If the variable is read-only, SET GLOBAL fails: delete the member's Pod instead`
    : remedy;
}

/** Converts an option file value to an SQL literal. Expands sizes such as 2M, which SET rejects. */
function toSqlLiteral(value: string): string {
  const size = parseSizeWithSuffix(value);
  if (size !== undefined) return String(size);
  return /^(\d*\.\d+|on|off|true|false)$/i.test(value) ? value.toUpperCase() : `'${value}'`;
}
