// Pure: the script that `kubectl mysql top` gives the mysql client, and the tables in its output.

import { formatTable } from "../../base/table.ts";
import type { Section } from "./sections.ts";

export type SectionResult = Section & {
  readonly rows: readonly Readonly<Record<string, string>>[];
  /** Why rows may be missing. */
  readonly error: string | undefined;
};

/** A stricter consistency level would make reads wait for the group. */
const SETTINGS = "SET max_execution_time = 2000, lock_wait_timeout = 2, sql_mode = '', " +
  "group_replication_consistency = 'EVENTUAL';\n";
const END_OF_QUERY = "end_of_query";
const ERRORS_HEAD = "Level\tCode\tMessage\n";

/** The client must run with --force, so that it continues after an error. */
export function renderScript(sections: readonly Section[]): string {
  const queries = sections.flatMap(({ queries }) => queries);
  return SETTINGS +
    queries.map((sql) => `${sql}; SHOW ERRORS; SELECT '${END_OF_QUERY}';\n`).join("");
}

/** `output` has tabs between its fields. `failure` says why it may end early. */
export function parseResults(
  sections: readonly Section[],
  output: string,
  failure = "the connection was closed",
): SectionResult[] {
  const answers = output.split(`${END_OF_QUERY}\n${END_OF_QUERY}\n`).slice(0, -1);
  return sections.map((section) => {
    const rows = [];
    let error: string | undefined;
    for (const _query of section.queries) {
      const [table, errors] = answers.shift()?.split(ERRORS_HEAD) ?? [];
      if (table === undefined) error ??= failure;
      if (errors !== undefined) error ??= errors.replace(/^Error\t(\d+)\t(.*)[^]*/, "error $1: $2");
      const [head = [], ...lines] = (table ?? "").split("\n").filter(Boolean).map((line) =>
        line.split("\t")
      );
      for (const line of lines) {
        rows.push(Object.fromEntries(head.map((name, at) => [name, line[at]?.trim() ?? ""])));
      }
    }
    return { ...section, rows, error };
  });
}

export function renderResult(member: string, { error, heading, rows }: SectionResult): string {
  const lines = [`${heading}, on ${member}:`];
  const head = Object.keys(rows[0] ?? {}).map((name) => name.toUpperCase());
  if (rows.length > 0) lines.push(formatTable([head, ...rows.map(Object.values)]));
  if (error !== undefined) {
    lines.push(`${rows.length > 0 ? "incomplete" : "not available"}: ${error}`);
  } else if (rows.length === 0) lines.push("none");
  return `${lines.join("\n")}\n`;
}
