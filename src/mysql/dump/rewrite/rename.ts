// Pure: makes a statement name other databases. A copy's views, foreign keys and stored programs must
// not reach into the original.

import { toBinaryText } from "../../binary-text.ts";
import { NAME, pattern, quoteName, type SqlText } from "../sql-text.ts";
import { INSERT, isDatabaseAction, parseSubject } from "../syntax.ts";
import { keyOf, type Target } from "../target.ts";
import type { Reporter } from "./report.ts";

/** The new name for each database of the dump. */
export type Renames = ReadonlyMap<string, string>;

const BEFORE_OBJECT = "FROM|JOIN|INTO|UPDATE|TABLES?|EXISTS|REFERENCES|CALL|VIEW|TRIGGER|EVENT|" +
  "(?:INSERT|UPDATE|DELETE) ON";
const PATH =
  pattern`(\b(?:${BEFORE_OBJECT})\b[\s(]*)?(?!(?:${BEFORE_OBJECT})\b)(?<![@.])(${NAME})(\s*\.\s*(${NAME})(\s*[.(])?)?`;

export function renameDatabases(
  sql: SqlText,
  { renames, target }: { readonly renames: Renames; readonly target: Target },
  { refuse }: Reporter,
): SqlText {
  const changes = [...renames].filter(([from, to]) => from !== to);
  if (changes.length === 0) return sql;
  const newNameOf = (name: string | undefined): string | undefined =>
    changes.find(([from]) => keyOf(target, from) === keyOf(target, name))?.[1];
  const { action, database, end, start } = parseSubject(sql);
  if (isDatabaseAction(action)) {
    const to = database && newNameOf(database);
    return to ? sql.splice(start, end, quoteName(to)) : sql;
  }
  // Most statements are rows without any qualified name.
  if (INSERT.test(sql.text) && !sql.has(/\.\s*[`"a-z_$]|[`"a-z_$]\s*\./i)) return sql;
  const bareNames = new Set(
    sql.findAll(PATH).map(({ parts: [, , first, , second] }) => (second ?? first)?.name),
  );
  for (const [from] of sql.has(/^\s*SET\s+@|\bPREPARE\b/i) ? changes : []) {
    const strings = sql.findAll(/'_*'|"_*"/).map(({ parts }) => parts[0].text.replaceAll("`", ""));
    if (!strings.some((text) => text.includes(`${toBinaryText(from)}.`))) continue;
    refuse(`Dynamic SQL names ${from}, and would change it; load the dump into another Cluster`);
  }
  return sql.replace(PATH, ([, keyword, first, rest, second, more]) => {
    const to = second && newNameOf(first?.name);
    // If a table or an alias has the database's name, `a.b` may be a column.
    const isColumn = bareNames.has(first?.name) && !keyword && !more &&
      !target.tables.has(keyOf(target, first?.name, second?.name));
    return to && !isColumn ? `${keyword?.text ?? ""}${quoteName(to)}${rest?.text}` : undefined;
  });
}
