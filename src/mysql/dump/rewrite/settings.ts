// Pure: removes the assignments of a SET statement that a replication group cannot follow.

import { joinList, type SqlText } from "../sql-text.ts";
import { type Assignment, parseAssignments } from "../syntax.ts";
import { replaceCollations } from "./mariadb.ts";
import type { Reporter } from "./report.ts";

/** SQL modes of MySQL 5.7 and MariaDB that later MySQL versions reject, and that affect no rows. */
const REMOVED_SQL_MODE = /^NO_(AUTO_CREATE_USER|(FIELD|KEY|TABLE)_OPTIONS)$/i;

/** Returns the note for a removed assignment. It is empty if the removal changes no result. */
function decideRemoval({ isGlobal, value, variable }: Assignment): string | undefined {
  if (/^gtid_(purged|next|slave_pos)$/.test(variable)) return "Skipped the source's GTIDs";
  if (variable === "sql_log_bin") {
    return "Skipped SQL_LOG_BIN, so that the data reaches all members";
  }
  // The other members can leave the group over a table that only this session accepts.
  if (/^(innodb_strict_mode|restrict_fk_on_non_standard_key)$/.test(variable)) {
    return `Skipped ${variable}, which must be the same on all members`;
  }
  if (isGlobal) return "Skipped server-wide settings; put them in spec.mysqld";
  if (/^(default_)?storage_engine$/.test(variable)) {
    return /InnoDB/i.test(value.text) ? "" : "Kept InnoDB as the default storage engine";
  }
  // These would hide changed values, or admit duplicates and tables without a key.
  return /^(sql_notes|max_error_count|unique_checks|sql_generate_invisible_primary_key)$/.test(
      variable,
    )
    ? ""
    : undefined;
}

/** Returns undefined if no assignment remains. */
export function rewriteSet(original: SqlText, reporter: Reporter): SqlText | undefined {
  const all = parseAssignments(original);
  const kept = all.filter((assignment) => {
    const note = decideRemoval(assignment);
    if (note) reporter.note(note);
    return note === undefined;
  }).map(({ sql }) => sql);
  if (kept.length === 0) return undefined;
  const sql = kept.length === all.length ? original : original.with(`SET ${joinList(kept)}`);
  const withModes = sql.replace(/(?=['"])(?<=\bsql_mode\s*=\s*)(['"])_*\1/i, ([{ text }]) => {
    const modes = text.slice(1, -1).split(",").filter((mode) => {
      const isRemoved = REMOVED_SQL_MODE.test(mode);
      if (isRemoved) reporter.note(`Removed the obsolete SQL mode ${mode}`);
      return !isRemoved;
    });
    return text.charAt(0) + modes.join() + text.charAt(0);
  });
  return replaceCollations(withModes, reporter);
}
