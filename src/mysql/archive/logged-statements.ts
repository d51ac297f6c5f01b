// Pure: recognises the binary log statements that need special handling in a point-in-time
// recovery:
//
//   - Statements about scheduled events. The applier disables every event that it creates or
//     alters, so the event's original status must be read from the statement.
//   - Statements about the accounts for distributed recovery. They would fail, because a backup
//     does not contain those accounts.
//   - Statements about views and routines in MySQL Shell's metadata schema. They would fail too,
//     because a backup does not contain that schema. A replication filter skips the changes to the
//     schema's tables, but does not cover views and routines.

import { type Token, tokenize } from "../dump/lexer.ts";
import type { QueryEvent } from "./events.ts";

export type ScheduledEventName = { readonly schema: string; readonly name: string };

export type ScheduledEventChange =
  | {
    readonly type: "createEvent" | "alterEvent";
    readonly event: ScheduledEventName;
    readonly renamedTo: ScheduledEventName | undefined;
    /** Undefined if the statement has no ENABLE or DISABLE clause. */
    readonly enabled: boolean | undefined;
  }
  | { readonly type: "dropEvent"; readonly event: ScheduledEventName }
  | { readonly type: "dropSchema"; readonly schema: string };

export type StatementWithSpecialReplayHandling = ScheduledEventChange | {
  readonly type: "ofOldGroup";
};

const METADATA_SCHEMA = /^mysql_innodb_cluster_metadata(_bkp|_previous)?$/;

/**
 * Only this many tokens at the start of a statement are parsed. That is enough to reach the body of
 * a CREATE EVENT, or the end of a GRANT that lists all privileges.
 */
const MAX_TOKENS = 400;

/** Returns undefined for a statement that needs no special handling. */
export function classifyStatementForReplay(
  { schema, text }: QueryEvent,
): StatementWithSpecialReplayHandling | undefined {
  if (text === "BEGIN") return undefined;
  const tokens = tokenize(text, MAX_TOKENS);
  const verb = tokens.shift()?.word ?? "";
  if (verb === "GRANT" || verb === "REVOKE" || consumeWords(tokens, "USER")) {
    if (!consumeWords(tokens, "IF", "NOT", "EXISTS")) consumeWords(tokens, "IF", "EXISTS");
    const end = verb === "GRANT" ? "TO" : verb === "REVOKE" ? "FROM" : undefined;
    tokens.splice(0, tokens.findIndex(({ word }) => word === end) + 1);
    return namesOnlyRecoveryAccounts(tokens) ? { type: "ofOldGroup" } : undefined;
  }
  if (verb === "DROP" && (consumeWords(tokens, "DATABASE") || consumeWords(tokens, "SCHEMA"))) {
    consumeWords(tokens, "IF", "EXISTS");
    return { type: "dropSchema", schema: tokens[0]?.text ?? "" };
  }
  consumeStatementHead(tokens);
  if (["VIEW", "PROCEDURE", "FUNCTION"].some((kind) => consumeWords(tokens, kind))) {
    return namesOnlyMetadata(tokens, schema) ? { type: "ofOldGroup" } : undefined;
  }
  if (!consumeWords(tokens, "EVENT")) return undefined;
  if (!consumeWords(tokens, "IF", "NOT", "EXISTS")) consumeWords(tokens, "IF", "EXISTS");
  const event = consumeQualifiedName(tokens, schema);
  if (verb === "DROP") return { type: "dropEvent", event };
  if (verb !== "CREATE" && verb !== "ALTER") return undefined;
  const type = verb === "CREATE" ? "createEvent" : "alterEvent";
  return { type, event, ...readEventClauses(tokens, schema) };
}

/** If `tokens` starts with `words`, removes those tokens and returns true. */
export function consumeWords(tokens: Token[], ...words: string[]): boolean {
  const matches = words.every((word, index) => tokens[index]?.word === word);
  if (matches) tokens.splice(0, words.length);
  return matches;
}

/** Removes the clauses between a statement's verb and the kind of its object, such as VIEW. */
export function consumeStatementHead(tokens: Token[]): void {
  consumeWords(tokens, "OR", "REPLACE");
  if (consumeWords(tokens, "ALGORITHM", "=")) tokens.shift();
  if (consumeWords(tokens, "DEFINER", "=")) skipAccount(tokens);
  if (consumeWords(tokens, "SQL", "SECURITY")) tokens.shift();
}

function skipAccount(tokens: Token[]): void {
  tokens.shift();
  consumeWords(tokens, "(", ")");
  if (!consumeWords(tokens, "@")) return;
  do tokens.shift(); while (consumeWords(tokens, "."));
}

export function consumeQualifiedName(tokens: Token[], defaultSchema: string): ScheduledEventName {
  const first = tokens.shift()?.text ?? "";
  if (!consumeWords(tokens, ".")) return { schema: defaultSchema, name: first };
  return { schema: first, name: tokens.shift()?.text ?? "" };
}

function readEventClauses(
  tokens: Token[],
  schema: string,
): { renamedTo: ScheduledEventName | undefined; enabled: boolean | undefined } {
  let renamedTo: ScheduledEventName | undefined;
  while (tokens.length > 0 && !consumeWords(tokens, "DO") && !consumeWords(tokens, "COMMENT")) {
    if (consumeWords(tokens, "RENAME", "TO")) renamedTo = consumeQualifiedName(tokens, schema);
    else if (consumeWords(tokens, "ENABLE")) return { renamedTo, enabled: true };
    else if (consumeWords(tokens, "DISABLE")) return { renamedTo, enabled: false };
    else tokens.shift();
  }
  return { renamedTo, enabled: undefined };
}

/**
 * Returns true if all objects that a statement names are in MySQL Shell's metadata schema. `tokens`
 * must start at the object's name or, for DROP VIEW, at the list of names.
 */
function namesOnlyMetadata(tokens: Token[], defaultSchema: string): boolean {
  if (!consumeWords(tokens, "IF", "NOT", "EXISTS")) consumeWords(tokens, "IF", "EXISTS");
  do {
    if (!METADATA_SCHEMA.test(consumeQualifiedName(tokens, defaultSchema).schema)) return false;
  } while (consumeWords(tokens, ","));
  return true;
}

/**
 * Returns true if the user name is one that MySQL Shell gives to distributed recovery accounts. The
 * name ends in the server ID. In older MySQL Shell releases, it ends in "r" and random digits.
 */
export function isRecoveryAccount(user: string): boolean {
  return /^mysql_innodb_cluster_r?\d+$/.test(user);
}

/**
 * Returns true if every account in a list is a distributed recovery account. `tokens` must start at
 * that list. In RENAME USER, the new names count too.
 */
function namesOnlyRecoveryAccounts(tokens: readonly Token[]): boolean {
  const users = tokens.filter((_, index) =>
    index === 0 || [",", "TO"].includes(tokens[index - 1]?.word ?? "")
  );
  return users.length > 0 && users.every(({ text }) => isRecoveryAccount(text));
}

/**
 * Returns which scheduled events are enabled after `changes`. `before` maps each event's key to its
 * earlier state.
 *
 * `keyOf` builds an event's key. For an empty event name, it must return a prefix of all keys in
 * that schema. This prefix is used to remove the events of a dropped schema.
 */
export function applyScheduledEventChanges<State>(
  before: ReadonlyMap<string, State>,
  changes: readonly ScheduledEventChange[],
  keyOf: (event: ScheduledEventName) => string,
): Map<string, State | boolean> {
  const events = new Map<string, State | boolean>(before);
  for (const change of changes) {
    if (change.type === "dropSchema") {
      const prefix = keyOf({ schema: change.schema, name: "" });
      for (const key of events.keys()) if (key.startsWith(prefix)) events.delete(key);
      continue;
    }
    const key = keyOf(change.event);
    const enabled = events.get(key);
    events.delete(key);
    // If the event already exists, keep its state. The server logs CREATE EVENT IF NOT EXISTS even
    // when the statement changes nothing.
    if (change.type === "createEvent") events.set(key, enabled ?? change.enabled ?? true);
    const altered = change.type === "alterEvent" ? change.enabled ?? enabled : undefined;
    if (change.type === "alterEvent" && altered !== undefined) {
      events.set(keyOf(change.renamedTo ?? change.event), altered);
    }
  }
  return events;
}
