// Pure: parses a user's option file as mysqld does. test/contract/mysql-options.test.ts compares
// the result with a real mysqld.
//
// Unlike mysqld, this parser also accepts a byte order mark, CR line endings, non-breaking spaces
// and upper-case names.

import { normalizeOptionName } from "./enforced-settings.ts";

/** One setting from an option group that mysqld reads, such as [mysqld]. */
export type OptionFileSetting = {
  /** The line number, starting at 1. */
  readonly line: number;
  readonly name: string;
  /**
   * The value as written, with quotes but without a trailing comment. Undefined if there is none.
   */
  readonly value: string | undefined;
};

/** A line that is invalid or has no effect. */
export type OptionFileProblem = {
  readonly line: number;
  readonly message: string;
  /** True if mysqld would not start with this line. */
  readonly fatal: boolean;
};

export type OptionFile = {
  readonly options: readonly OptionFileSetting[];
  readonly remarks: readonly OptionFileProblem[];
};

const OPTION_NAME_PATTERN = /^[a-z][a-z0-9_.-]*$/i;
const SERVER_LIKE_GROUP = /^\s*(mys|msy|msq|myq)/i;
/** The option groups of MySQL's programs, including suffixed ones such as [mysqld_safe]. */
const MYSQL_PROGRAM_GROUP =
  /^mysql(d|admin|backup|binlog|check|dump|hotcopy|import|pump|router|sh|show|slap)?([\d._-].*)?$/i;

/**
 * Returns the file's settings in order. Only option groups that mysqld reads are included, such as
 * [mysqld], and [mysqld-8.4] if `series` is "8.4".
 */
export function parseOptionFile(text: string, series: string): OptionFile {
  // UTF-16 has a zero byte in its first character, which may follow a mark of two bytes.
  if (text.slice(0, 4).includes("\0")) {
    const message = "the file is in UTF-16: save the file as UTF-8";
    return { options: [], remarks: [{ line: 1, message, fatal: true }] };
  }
  const options: OptionFileSetting[] = [];
  const remarks: OptionFileProblem[] = [];
  const serverGroups = new Set(["mysqld", "server", "mysql_cluster", `mysqld-${series}`]);
  let group: string | undefined;
  for (const [index, raw] of text.split(/\r\n?|\n/).entries()) {
    const line = index + 1;
    const trimmed = raw.trim();
    const remark = (message: string, fatal = true) => remarks.push({ line, message, fatal });
    if (trimmed === "" || /^[#;]/.test(trimmed)) continue;
    if (trimmed.startsWith("!")) {
      remark(
        "include directives are ignored, so other files are not read: copy the settings of the included file into this file",
        false,
      );
    } else if (trimmed.startsWith("[")) {
      const end = trimmed.indexOf("]");
      if (end < 0) remark(`the group header ${truncate(trimmed)} has no ] at its end`);
      group = trimmed.slice(1, end < 0 ? undefined : end).trimEnd();
      if (end >= 0 && SERVER_LIKE_GROUP.test(group) && !MYSQL_PROGRAM_GROUP.test(group)) {
        remark(
          `the group ${truncate(trimmed)} is ignored: write [mysqld] for server settings`,
          false,
        );
      }
    } else if (group === undefined) {
      remark(`${truncate(trimmed)} is in no group: put a line [mysqld] above it`);
    } else if (serverGroups.has(group.toLowerCase())) {
      const setting = parseSetting(trimmed);
      const problem = findSettingProblem(trimmed, setting);
      if (problem === undefined) options.push({ line, ...setting });
      else remark(problem);
    }
  }
  return { options, remarks };
}

/** Removes the quotes of a value and resolves its escape sequences, as mysqld does. */
export function unquoteOptionValue(written: string): string {
  const quoted = /^(["'])([\s\S]*)\1$/.exec(written)?.[2] ?? written;
  return quoted.replace(/\\([ntrbs"'\\])/g, (_, letter: string) => ESCAPES[letter] ?? letter);
}

const ESCAPES: Readonly<Record<string, string>> = { n: "\n", t: "\t", r: "\r", b: "\b", s: " " };

function parseSetting(trimmed: string): { name: string; value: string | undefined } {
  const text = withoutComment(trimmed);
  const at = text.indexOf("=");
  return at < 0
    ? { name: text.trimEnd(), value: undefined }
    : { name: text.slice(0, at).trimEnd(), value: text.slice(at + 1).trim() };
}

function findSettingProblem(
  trimmed: string,
  { name, value }: Omit<OptionFileSetting, "line">,
): string | undefined {
  if (!OPTION_NAME_PATTERN.test(name)) {
    return `${truncate(trimmed)} is not a valid setting: write NAME or NAME=VALUE`;
  }
  if (value?.includes("\uFFFD")) {
    return `${name} has a character that is not UTF-8: save the file as UTF-8`;
  }
  return undefined;
}

/**
 * Removes a trailing comment. A "#" starts a comment unless it is inside quotes. Inside quotes, a
 * backslash escapes the next quote.
 */
function withoutComment(text: string): string {
  let quote = "";
  let escaped = false;
  for (let at = 0; at < text.length; at++) {
    const letter = text.charAt(at);
    if ((letter === '"' || letter === "'") && !escaped) {
      if (quote === "") quote = letter;
      else if (quote === letter) quote = "";
    }
    if (quote === "" && letter === "#") return text.slice(0, at);
    escaped = quote !== "" && letter === "\\" && !escaped;
  }
  return text;
}

function truncate(text: string): string {
  return text.length <= 40 ? text : `${text.slice(0, 39)}…`;
}

/**
 * Maps each variable to the value that these options give it. If several options set the same
 * variable, the last one wins.
 */
export function variableValuesFromOptions(
  options: readonly { name: string; value: string | undefined }[],
  known: ReadonlySet<string>,
): Map<string, string> {
  const values = new Map<string, string>();
  for (const option of options) {
    const name = modernVariableName(normalizeOptionName(option.name));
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

export function modernVariableName(name: string): string {
  if (name === "default_time_zone") return "time_zone";
  return name.replaceAll("slave", "replica").replaceAll("master", "source");
}
