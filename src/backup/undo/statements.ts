// Pure: finds the tables and databases that a logged statement empties, drops or redefines.

import type { QueryEvent } from "../../mysql/archive/events.ts";
import { consumeQualifiedName, consumeWords } from "../../mysql/archive/logged-statements.ts";
import { tokenize } from "../../mysql/dump/lexer.ts";
import type { TableName } from "../../mysql/verify/tables.ts";

export type TableStatement = {
  readonly verb: string;
  /** An empty `name` stands for the whole database. */
  readonly targets: readonly TableName[];
};

export function parseTableStatement({ schema, text }: QueryEvent): TableStatement | undefined {
  const verb = tokenize(text, 1)[0]?.word ?? "";
  if (!["ALTER", "DROP", "RENAME", "TRUNCATE"].includes(verb)) return undefined;
  const tokens = tokenize(text).slice(1);
  const consumeAny = (...words: string[]): boolean =>
    words.some((word) => consumeWords(tokens, word));
  const isDatabase = verb === "DROP" && consumeAny("DATABASE", "SCHEMA");
  if (!isDatabase && !consumeAny("TABLE", "TABLES") && verb !== "TRUNCATE") return undefined;
  consumeWords(tokens, "IF", "EXISTS");
  if (isDatabase) return { verb, targets: [{ schema: tokens[0]?.text ?? "", name: "" }] };
  const targets = [];
  do targets.push(consumeQualifiedName(tokens, schema)); while (consumeAny(",", "TO"));
  // An earlier run may have raised the counter, which changes no row.
  if (/^AUTO_INCREMENT (= )?\d+$/.test(tokens.map(({ word }) => word).join(" "))) return undefined;
  if (consumeWords(tokens, "EXCHANGE", "PARTITION")) {
    targets.push(consumeQualifiedName(tokens.slice(3), schema));
  }
  return { verb, targets };
}

/** Parses a statement as SHOW BINLOG EVENTS shows it. */
export function parseListedStatement(info: string): QueryEvent {
  const [use = "", schema = ""] = /^use `((?:[^`]|``)*)`; /.exec(info) ?? [];
  return { schema: schema.replaceAll("``", "`"), text: info.slice(use.length) };
}
