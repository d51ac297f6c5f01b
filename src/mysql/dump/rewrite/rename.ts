// Pure: makes a statement name other databases. A copy's views, foreign keys and stored programs must
// not reach into the original.

import { toBinaryText } from "../../binary-text.ts";
import { WARNING_TAG } from "../error.ts";
import { NAME, pattern, quoteName, type SqlText } from "../sql-text.ts";
import { INSERT, isDatabaseAction, parseSubject } from "../syntax.ts";
import { keyOf, type Target } from "../target.ts";
import type { Reporter } from "./report.ts";

/** The new name for each database of the dump. */
export type Renames = ReadonlyMap<string, string>;

/** A sign, or a name with the next part of its path and the sign that follows that. */
const TOKEN = pattern`[(),;]|(?<![@.])(${NAME})(\s*\.\s*(${NAME})(?=(\s*[.(])?))?`;
/** Runs the SQL in a variable, whose value can come from an argument or a table. */
const RUNS_COMPUTED_SQL = pattern`\bPREPARE\s*${NAME}\s*FROM\s*@|\bexecute_prepared_stmt\b`;
const BEFORE_OBJECT =
  /^(FROM|(STRAIGHT_)?JOIN|INTO|INSERT|REPLACE|IGNORE|UPDATE|TRUNCATE|TABLES?|USING|TO|EXISTS|REFERENCES|CALL|VIEW|TRIGGER|EVENT)$/;
const AFTER_OBJECTS = /^(SELECT|SET|WHERE|BY|HAVING|VALUES|DUPLICATE|;)$/;

/** Returns a function that takes each token in turn, and says whether it stands where a table does. */
function trackPosition(): (token: string) => boolean {
  const levels = [{ isList: false, isFunction: false }];
  let [previous, isExpected] = ["", false];
  return (token) => {
    const [wasExpected, level] = [isExpected, levels.at(-1)!];
    const isKeyword = BEFORE_OBJECT.test(token) && !level.isFunction && previous !== "KEY" ||
      token === "ON" && /^(INSERT|UPDATE|DELETE)$/.test(previous);
    if (token === "(") {
      const isFunction = /^(EXTRACT|TRIM|SUBSTR(ING)?|REPLACE|INSERT|TRUNCATE)$/.test(previous);
      isExpected &&= !isFunction;
      levels.push({ isList: isExpected, isFunction });
    } else isExpected = isKeyword || token === "," && level.isList;
    if (token === ")" && levels.length > 1) levels.pop();
    if (isKeyword && /FROM|UPDATE|TABLE|VIEW/.test(token)) level.isList = true;
    if (AFTER_OBJECTS.test(token)) level.isList = false;
    previous = token;
    return wasExpected;
  };
}

/** Whether a string that may be run as SQL names the database. */
function namesDynamically(sql: SqlText, database: string): boolean {
  const buildsSql = sql.has(/^\s*(SET\s+@|CALL\b|SELECT\b[^@]*@)|\bPREPARE\b/i);
  if (!buildsSql && !sql.has(/\bCALL\b/i)) return false;
  const escaped = toBinaryText(database).replace(/\W/g, "\\$&");
  const name = new RegExp(`(?<!\\w)${escaped}${buildsSql ? "(?!\\w)" : "`?\\."}`);
  return sql.findAll(/'_*'|"_*"/).some(({ parts: [{ text }] }) => name.test(text));
}

export function renameDatabases(
  sql: SqlText,
  { renames, target }: { readonly renames: Renames; readonly target: Target },
  { note, refuse }: Reporter,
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
  for (const [from] of changes.filter(([name]) => namesDynamically(sql, name))) {
    refuse(`Dynamic SQL names ${from}, and could change it; load the dump into another Cluster`);
  }
  if (sql.has(RUNS_COMPUTED_SQL)) {
    note(
      `${WARNING_TAG}SQL that is built at run time keeps its database names, and could change the ` +
        "original. Check what it runs before you call it",
    );
  }
  const lastNames = new Set(
    sql.findAll(TOKEN).map(({ parts: [, first, , second] }) => (second ?? first)?.name),
  );
  const isTablePosition = trackPosition();
  return sql.replace(TOKEN, ([{ mask }, first, rest, second, more]) => {
    // If a table or an alias has the database's name, `a.b` may be a column.
    const isColumn = !isTablePosition(mask.toUpperCase()) && !more && lastNames.has(first?.name);
    const to = second && !isColumn ? newNameOf(first?.name) : undefined;
    return to && `${quoteName(to)}${rest?.text}`;
  });
}
