// Pure: finds the objects that a logged statement creates, empties, drops or redefines.

import type { QueryEvent } from "../../mysql/archive/events.ts";
import {
  consumeQualifiedName,
  consumeStatementHead,
  consumeWords,
} from "../../mysql/archive/logged-statements.ts";
import { tokenize } from "../../mysql/dump/lexer.ts";
import type { ObjectName } from "../../mysql/dump/write/definitions.ts";

export type SchemaStatement = {
  readonly verb: string;
  /** A database's `name` is empty. */
  readonly targets: readonly ObjectName[];
};

const KINDS: Readonly<Record<string, ObjectName["kind"]>> = {
  DATABASE: "DATABASE",
  SCHEMA: "DATABASE",
  TABLE: "TABLE",
  TABLES: "TABLE",
  VIEW: "VIEW",
  TRIGGER: "TRIGGER",
  PROCEDURE: "PROCEDURE",
  FUNCTION: "FUNCTION",
  EVENT: "EVENT",
};

export function parseSchemaStatement({ schema, text }: QueryEvent): SchemaStatement | undefined {
  const verb = tokenize(text, 1)[0]?.word ?? "";
  if (!["ALTER", "CREATE", "DROP", "RENAME", "TRUNCATE"].includes(verb)) return undefined;
  const tokens = tokenize(text).slice(1);
  if (verb === "TRUNCATE") consumeWords(tokens, "TABLE");
  else consumeStatementHead(tokens);
  const kind = verb === "TRUNCATE" ? "TABLE" : KINDS[tokens.shift()?.word ?? ""];
  // ALTER DATABASE changes only defaults.
  if (kind === undefined || verb === "ALTER" && kind === "DATABASE") return undefined;
  if (!consumeWords(tokens, "IF", "NOT", "EXISTS")) consumeWords(tokens, "IF", "EXISTS");
  if (kind === "DATABASE") {
    return { verb, targets: [{ kind, schema: tokens[0]?.text ?? "", name: "" }] };
  }
  const names = [];
  do names.push(consumeQualifiedName(tokens, schema)); while (
    consumeWords(tokens, ",") || consumeWords(tokens, "TO")
  );
  if (consumeWords(tokens, "EXCHANGE", "PARTITION")) {
    names.push(consumeQualifiedName(tokens.slice(3), schema));
  }
  return { verb, targets: names.map((name) => ({ ...name, kind })) };
}
