// Pure: follows a script's sql_mode and character set, because they decide where its strings end.
// Dumps change both for each stored program, and restore them from user variables.

import { buildDialect, DEFAULT_DIALECT, type Dialect } from "../lexer.ts";
import type { SqlText } from "../sql-text.ts";
import { parseAssignments } from "../syntax.ts";

const LEXICAL_WORD = /\b(NO_BACKSLASH_ESCAPES|ANSI(_QUOTES)?|big5|gbk|gb18030|sjis|cp932)\b/gi;
const VARIABLE = /@@(?:(?:SESSION|LOCAL)\.)?(\w+)|@\w+/gi;
/** The end of REPLACE(@@sql_mode, 'MODE', ''). */
const REMOVAL = /(\w+),?['"]\s*,\s*(?:''|"")\s*\)/g;

export class DialectTracker {
  dialect: Dialect = DEFAULT_DIALECT;
  /** For each variable, the words of its value that matter. */
  readonly #values = new Map<string, string>();

  push(sql: SqlText): void {
    const valueOf = (name: string): string => this.#values.get(name.toLowerCase()) ?? "";
    const changes = parseAssignments(sql).filter(({ isGlobal }) => !isGlobal)
      .map(({ value: { text }, variable }): [string, string] => {
        const expanded = text.replace(VARIABLE, (user, system) => valueOf(system ?? user));
        const words = new Set(expanded.match(LEXICAL_WORD));
        if (words.size > 0) {
          for (const [, word = ""] of text.matchAll(REMOVAL)) words.delete(word);
        }
        return [variable, [...words].join()];
      })
      .filter(([variable, value]) => value !== valueOf(variable));
    for (const [variable, value] of changes) this.#values.set(variable, value);
    if (changes.length === 0) return;
    this.dialect = buildDialect(valueOf("sql_mode"), valueOf("character_set_client"));
  }
}
