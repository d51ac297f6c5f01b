// Pure: a user's option file as mysqld reads it; test/contract/mysql-options.test.ts holds this to the real one.
//
// What mysqld refuses or misreads only because of how an editor saved it is taken: a byte order mark, the line ends of
// an old Mac, spaces from a web page, names in upper case.

/** One setting of a group that mysqld reads. */
export type Option = {
  /** Of the file, the first is 1. */
  readonly line: number;
  readonly name: string;
  /** As written, with its quotes and without the comment behind it; undefined for a name alone. */
  readonly value: string | undefined;
};

/** A line without effect. */
export type Remark = {
  readonly line: number;
  readonly message: string;
  /** With it mysqld would not start. */
  readonly fatal: boolean;
};

export type OptionFile = {
  readonly options: readonly Option[];
  readonly remarks: readonly Remark[];
};

const NAME = /^[a-z][a-z0-9_.-]*$/i;

/** The settings of the groups that a server of this series reads, in their order. */
export function parseOptionFile(text: string, series: string): OptionFile {
  const options: Option[] = [];
  const remarks: Remark[] = [];
  const read = new Set(["mysqld", "server", "mysql_cluster", `mysqld-${series}`]);
  let group: string | undefined;
  for (const [index, raw] of text.replace(/^\uFEFF/, "").split(/\r\n?|\n/).entries()) {
    const line = index + 1;
    const trimmed = raw.trim();
    const remark = (message: string, fatal = true) => remarks.push({ line, message, fatal });
    if (trimmed === "" || /^[#;]/.test(trimmed)) continue;
    if (trimmed.startsWith("!")) {
      remark("other files are not read: put their settings here", false);
    } else if (trimmed.startsWith("[")) {
      const end = trimmed.indexOf("]");
      if (end < 0) remark(`the group ${brief(trimmed)} has no ]`);
      group = trimmed.slice(1, end < 0 ? undefined : end).trimEnd();
    } else if (group === undefined) {
      remark(`${brief(trimmed)} stands in no group: put a line [mysqld] above it`);
    } else if (read.has(group.toLowerCase())) {
      const setting = parseSetting(trimmed);
      const problem = problemOf(trimmed, setting.name);
      if (problem === undefined) options.push({ line, ...setting });
      else remark(problem);
    }
  }
  return { options, remarks };
}

/** The value that mysqld makes of what is written. */
export function plainValue(written: string): string {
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

function problemOf(trimmed: string, name: string): string | undefined {
  if (!NAME.test(name)) return `${brief(trimmed)} is no setting: write NAME or NAME=VALUE`;
  if (trimmed.includes("\uFFFD")) {
    return `${name} has a letter that is not UTF-8: save the file as that`;
  }
  return undefined;
}

/** A # ends the setting, unless it stands in quotes; there, a backslash keeps the next quote from ending them. */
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

function brief(text: string): string {
  return text.length <= 40 ? text : `${text.slice(0, 39)}…`;
}
