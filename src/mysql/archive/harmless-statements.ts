// Pure: recognises logged statements that change neither rows nor columns.

import { tokenize } from "../dump/lexer.ts";
import type { QueryEvent } from "./events.ts";
import { consumeQualifiedName, consumeWords } from "./logged-statements.ts";

const HARMLESS_STATEMENT =
  /^(FLUSH|ANALYZE|OPTIMIZE|DROP INDEX|CREATE (FULLTEXT |SPATIAL )?INDEX)( |$)/;
/** The clauses of ALTER TABLE. A unique index is missing, because it limits what rows can be. */
const HARMLESS_CLAUSES = [
  /^(DISABLE|ENABLE) KEYS$/,
  /^ADD (INDEX|KEY|FULLTEXT|SPATIAL) /,
  /^(DROP|RENAME|ALTER) (INDEX|KEY) /,
  /^((ALGORITHM|LOCK|AUTO_INCREMENT|COMMENT) (= )?\S+|ENGINE (= )?INNODB|FORCE)$/,
];

export function changesNothingStored({ text }: Pick<QueryEvent, "text">): boolean {
  const head = tokenize(text, 3).map(({ word }) => word).join(" ");
  if (HARMLESS_STATEMENT.test(head)) return true;
  if (!head.startsWith("ALTER TABLE")) return false;
  const tokens = tokenize(text);
  consumeWords(tokens, "ALTER", "TABLE");
  consumeQualifiedName(tokens, "");
  const clauses: string[][] = [[]];
  let depth = 0;
  for (const { word } of tokens) {
    if (word === "(") depth++;
    if (word === ")") depth--;
    if (word === "," && depth === 0) clauses.push([]);
    else clauses.at(-1)?.push(word || "?");
  }
  return clauses.every((words) =>
    !words.includes("PARTITION") && HARMLESS_CLAUSES.some((clause) => clause.test(words.join(" ")))
  );
}
