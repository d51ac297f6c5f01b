// Pure: adapts the settings and definitions of other servers to a replication group.

import { disableReplicatedEvents } from "../../mysql/dump/event-status.ts";
import { maskSql, NAME, nameOf, replaceCode } from "../../mysql/dump/mask.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import { refuse, run, skip, type Verdict } from "./verdict.ts";

export const AUTOCOMMIT_NOTE =
  "Committed each statement separately, because a group limits the size of a transaction";
const DISABLED_EVENT_NOTE =
  "Disabled events that the dumped server did not run; start those that you need with ALTER EVENT";

/** Assignments that are removed from a SET statement. The first match gives the note. */
const REMOVED_ASSIGNMENTS: readonly (readonly [RegExp, string])[] = [
  [
    /^(\w+\s+|@@(\w+\.)?)?(gtid_purged|gtid_next|gtid_slave_pos)\b/i,
    "Skipped the source's GTIDs",
  ],
  [
    /^(\w+\s+|@@(\w+\.)?)?sql_log_bin\b/i,
    "Skipped SQL_LOG_BIN, so that the data reaches all members",
  ],
  [/^(\w+\s+|@@(\w+\.)?)?autocommit\b/i, AUTOCOMMIT_NOTE],
  [
    /^(@@)?(GLOBAL|PERSIST|PERSIST_ONLY)\b/i,
    "Skipped server-wide settings; put them in spec.mysqld",
  ],
];
/** In these character sets, the second byte of a character can look like a backslash. */
const UNSAFE_CHARACTER_SET =
  /\b(?:NAMES|CHARSET|CHARACTER\s+SET|character_set_client\s*=)\s*['"]?(big5|cp932|gbk|gb18030|sjis)\b/i;
/** SQL modes of MySQL 5.7 and MariaDB that later MySQL versions reject, and that affect no rows. */
const REMOVED_SQL_MODE = /^NO_(AUTO_CREATE_USER|(FIELD|KEY|TABLE)_OPTIONS)$/i;

export function rewriteSet(sql: string, mask: string): Verdict {
  const characterSet = UNSAFE_CHARACTER_SET.exec(sql)?.[1];
  if (characterSet !== undefined) {
    return refuse(
      `${characterSet} is not supported; dump again with --default-character-set=utf8mb4`,
    );
  }
  const notes: string[] = [];
  const kept = splitAssignments(sql, mask).filter((assignment) => {
    const bare = assignment.replaceAll("`", "");
    const note = REMOVED_ASSIGNMENTS.find(([pattern]) => pattern.test(bare))?.[1];
    if (note !== undefined) notes.push(note);
    return note === undefined;
  });
  if (kept.length === 0) return skip(...notes);
  let result = notes.length === 0 ? sql : `SET ${kept.join(", ")}`;
  result = replaceCode(result, /(?<=(?<![\w$])sql_mode\s*=\s*)(['"])_*\1/gi, (literal) => {
    const modes = literal.slice(1, -1).split(",");
    const removed = modes.filter((mode) => REMOVED_SQL_MODE.test(mode));
    notes.push(...removed.map((mode) => `Removed the obsolete SQL mode ${mode}`));
    return literal[0] + modes.filter((mode) => !removed.includes(mode)).join() + literal[0];
  });
  return run(replaceCollations(result, notes), notes);
}

/** The assignments of a SET statement, without the comments around them. */
function splitAssignments(sql: string, mask: string): string[] {
  const assignments: string[] = [];
  let from = mask.search(/SET/i) + "SET".length;
  let depth = 0;
  for (const { 0: mark, index } of mask.matchAll(/[(),]|$/g)) {
    if (mark === "(") depth++;
    else if (mark === ")") depth--;
    else if (depth === 0 || mark === "") {
      const part = mask.slice(from, index);
      const start = index - part.trimStart().length;
      assignments.push(sql.slice(start, from + part.trimEnd().length));
      from = index + 1;
    }
  }
  return assignments;
}

/** Replaces the default collations of MariaDB 11 with their closest equivalents. */
function replaceCollations(sql: string, notes: string[]): string {
  const pattern = /\butf8(mb4_uca1400_(nopad_)?(ai_ci|as_ci|as_cs)|(mb3)?_uca1400_ai_ci)\b/gi;
  return replaceCode(sql, pattern, (name) => {
    const replacement = /^utf8mb4/i.test(name)
      ? `utf8mb4_0900_${name.slice(-"ai_ci".length)}`
      : "utf8mb3_unicode_520_ci";
    const effect = /^utf8mb4(?!.*nopad)/i.test(name) ? ", which compares trailing spaces" : "";
    notes.push(`Replaced the collation ${name} with ${replacement}${effect}`);
    return replacement;
  });
}

/** A column named `engine` is followed by its type, so the option needs its equals sign here. */
const ENGINE_OPTION = /(?<=\bENGINE\s*=\s*)\w+/gi;
/** Engines that store rows in the table itself, so that InnoDB can take their place. */
const CONVERTIBLE_ENGINE = /^(MyISAM|Aria|MEMORY|HEAP|ARCHIVE|CSV|TokuDB|RocksDB)$/i;
const OTHER_ENGINE = /^(BLACKHOLE|FEDERATED|MRG_MyISAM|MERGE|CONNECT|SPIDER|SPHINX)$/i;
const OPTIONS_OF_OTHER_ENGINES =
  /\b(ROW_FORMAT\s*=\s*(FIXED|PAGE)|(PAGE_CHECKSUM|TRANSACTIONAL)\s*=\s*[01])\b(?![^(]*\))/gi;
/** The rest of a column's definition, up to a keyword that follows in the pattern. */
const ATTRIBUTES = "(?![\\w$])(?:[^,()]|\\([^()]*\\))*?\\b";
const COUNTER = `\\s*(?<column>${NAME})${ATTRIBUTES}AUTO_INCREMENT\\b(?!\\s*=)`;
const CREATED_COUNTER = new RegExp(`[(,]${COUNTER}`, "di");
const MODIFIED_COUNTER = new RegExp(`\\bMODIFY(?:\\s+COLUMN)?\\b${COUNTER}`, "di");
/** MariaDB allows a literal default for these types. MySQL needs it in parentheses. */
const TEXT_DEFAULT = new RegExp(
  `(?='_*')(?<=[(,]\\s*${NAME}\\s+(?:TINY|MEDIUM|LONG)?(?:TEXT|BLOB)${ATTRIBUTES}DEFAULT\\s+)'_*'`,
  "gi",
);

type Target = { readonly table: string; readonly hasGeneratedKey: boolean };

/** Rewrites a CREATE or ALTER statement. */
export function rewriteDefinition(original: string, target?: Target): Verdict {
  const notes: string[] = [];
  let sql = disableReplicatedEvents(original);
  if (sql !== original) notes.push(DISABLED_EVENT_NOTE);
  sql = replaceCollations(sql, notes);
  if (target === undefined || !/^\s*(CREATE|ALTER)\s+TABLE\b/i.test(maskSql(sql))) {
    return run(sql, notes);
  }
  let refusal: string | undefined;
  sql = replaceCode(sql, ENGINE_OPTION, (engine) => {
    if (OTHER_ENGINE.test(engine)) {
      refusal = `${target.table} uses the engine ${engine}, which a group cannot replicate; ` +
        "leave the table out of the dump";
    }
    if (!CONVERTIBLE_ENGINE.test(engine)) return engine;
    notes.push(`Converted ${engine} tables to InnoDB`);
    return "InnoDB";
  });
  if (refusal !== undefined) return refuse(refusal);
  sql = replaceCode(sql, OPTIONS_OF_OTHER_ENGINES, () => {
    notes.push("Removed table options that InnoDB does not have");
    return "";
  });
  sql = replaceCode(sql, TEXT_DEFAULT, (literal) => {
    notes.push("Turned the defaults of TEXT and BLOB columns into expressions");
    return `(${literal})`;
  });
  const verdict = decidePrimaryKey(sql, target);
  return { ...verdict, notes: [...notes, ...verdict.notes] };
}

/**
 * A group accepts no rows for a table without a primary key. The server generates an invisible one,
 * except for a partitioned table or beside an AUTO_INCREMENT column.
 */
function decidePrimaryKey(sql: string, { hasGeneratedKey, table }: Target): Verdict {
  const mask = maskSql(sql);
  const withOwnKey = (at: number, text: string, notes: readonly string[] = []): Verdict => ({
    ...run(sql.slice(0, at) + text + sql.slice(at), notes),
    generatedKey: { table, isPresent: false },
  });
  const keyOf = (counter: RegExpExecArray): string =>
    `PRIMARY KEY (${quoteIdentifier(nameOf(sql, counter, "column"))}), `;
  const counterNotes = [`Made the AUTO_INCREMENT column of ${table} its primary key`];

  if (/^\s*ALTER\b/i.test(mask)) {
    if (!hasGeneratedKey) return run(sql);
    // phpMyAdmin adds keys and AUTO_INCREMENT after the rows.
    const drop = "DROP PRIMARY KEY, DROP COLUMN my_row_id, ";
    const keyAt = mask.search(/\bADD\s+(CONSTRAINT\s+(\S+\s+)?)?PRIMARY\s+KEY\b/i);
    if (keyAt >= 0) return withOwnKey(keyAt, drop);
    const counter = MODIFIED_COUNTER.exec(mask);
    if (counter === null) return run(sql);
    return withOwnKey(counter.index, `${drop}ADD ${keyOf(counter)}`, counterNotes);
  }
  const columnsAt = mask.indexOf("(") + 1;
  if (columnsAt === 0 || /\bPRIMARY\s+KEY\b/i.test(mask)) return withOwnKey(0, "");
  if (/\bPARTITION\s+BY\b/i.test(mask)) {
    return refuse(
      `MySQL cannot generate a primary key for the partitioned table ${table}; ` +
        "add one to this statement",
    );
  }
  const counter = CREATED_COUNTER.exec(mask);
  if (counter !== null) return withOwnKey(columnsAt, keyOf(counter), counterNotes);
  return { ...run(sql), generatedKey: { table, isPresent: true } };
}
