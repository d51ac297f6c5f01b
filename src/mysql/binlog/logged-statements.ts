// Pure: recognises the logged statements that need special handling in a point-in-time recovery.
//
// - The applier disables every scheduled event that it creates or alters, so the status that the
//   event had on the source is read from the statements.
// - A backup has no recovery accounts of the old group, so statements about them would fail.
// - A backup also lacks MySQL Shell's metadata schema. The replication filter covers its tables,
//   but not its views and routines.

import type { Statement } from "./events.ts";

export type EventName = { readonly schema: string; readonly name: string };

export type EventChange =
  | {
    readonly type: "createEvent" | "alterEvent";
    readonly event: EventName;
    readonly renamedTo: EventName | undefined;
    /** Undefined if the statement names no status. */
    readonly enabled: boolean | undefined;
  }
  | { readonly type: "dropEvent"; readonly event: EventName }
  | { readonly type: "dropSchema"; readonly schema: string };

export type LoggedStatement = EventChange | { readonly type: "ofOldGroup" };

type Token = {
  /** Upper case; "" for a quoted token. */
  readonly word: string;
  readonly text: string;
};

/**
 * A versioned comment is read as code, because the server blanks the version of any that it did not
 * execute.
 */
const TOKEN =
  /\s+|\/\*!\d*|\*\/|\/\*[\s\S]*?\*\/|(?:--\s|#).*|(`(?:[^`]|``)*`|'(?:[^'\\]|\\[\s\S]|'')*'|"(?:[^"\\]|\\[\s\S]|"")*")|([\w$\u0080-\uffff]+|[\s\S])/gy;

const METADATA_SCHEMA = /^mysql_innodb_cluster_metadata(_bkp|_previous)?$/;

/** Enough for the clauses before an event's body, and for a GRANT of all privileges. */
const MAX_TOKENS = 400;

function tokenize(sql: string): Token[] {
  const tokens: Token[] = [];
  for (const [, quoted, bare] of sql.matchAll(TOKEN)) {
    if (bare !== undefined) tokens.push({ word: bare.toUpperCase(), text: bare });
    if (quoted !== undefined) {
      const quote = quoted.charAt(0);
      tokens.push({ word: "", text: quoted.slice(1, -1).replaceAll(quote + quote, quote) });
    }
    if (tokens.length === MAX_TOKENS) break;
  }
  return tokens;
}

/** Returns undefined for a statement that needs no special handling. */
export function classifyStatement({ schema, text }: Statement): LoggedStatement | undefined {
  if (text === "BEGIN") return undefined;
  const tokens = tokenize(text);
  const verb = tokens.shift()?.word ?? "";
  if (verb === "GRANT" || verb === "REVOKE" || take(tokens, "USER")) {
    if (!take(tokens, "IF", "NOT", "EXISTS")) take(tokens, "IF", "EXISTS");
    const end = verb === "GRANT" ? "TO" : verb === "REVOKE" ? "FROM" : undefined;
    tokens.splice(0, tokens.findIndex(({ word }) => word === end) + 1);
    return namesOnlyRecoveryAccounts(tokens) ? { type: "ofOldGroup" } : undefined;
  }
  if (verb === "DROP" && (take(tokens, "DATABASE") || take(tokens, "SCHEMA"))) {
    take(tokens, "IF", "EXISTS");
    return { type: "dropSchema", schema: tokens[0]?.text ?? "" };
  }
  take(tokens, "OR", "REPLACE");
  if (take(tokens, "ALGORITHM", "=")) tokens.shift();
  if (take(tokens, "DEFINER", "=")) skipAccount(tokens);
  if (take(tokens, "SQL", "SECURITY")) tokens.shift();
  if (["VIEW", "PROCEDURE", "FUNCTION"].some((kind) => take(tokens, kind))) {
    return namesOnlyMetadata(tokens, schema) ? { type: "ofOldGroup" } : undefined;
  }
  if (!take(tokens, "EVENT")) return undefined;
  if (!take(tokens, "IF", "NOT", "EXISTS")) take(tokens, "IF", "EXISTS");
  const event = takeName(tokens, schema);
  if (verb === "DROP") return { type: "dropEvent", event };
  if (verb !== "CREATE" && verb !== "ALTER") return undefined;
  const type = verb === "CREATE" ? "createEvent" : "alterEvent";
  return { type, event, ...readClauses(tokens, schema) };
}

/** Removes these words if the tokens start with them. */
function take(tokens: Token[], ...words: string[]): boolean {
  const matches = words.every((word, index) => tokens[index]?.word === word);
  if (matches) tokens.splice(0, words.length);
  return matches;
}

function skipAccount(tokens: Token[]): void {
  tokens.shift();
  take(tokens, "(", ")");
  if (!take(tokens, "@")) return;
  do tokens.shift(); while (take(tokens, "."));
}

function takeName(tokens: Token[], defaultSchema: string): EventName {
  const first = tokens.shift()?.text ?? "";
  if (!take(tokens, ".")) return { schema: defaultSchema, name: first };
  return { schema: first, name: tokens.shift()?.text ?? "" };
}

function readClauses(
  tokens: Token[],
  schema: string,
): { renamedTo: EventName | undefined; enabled: boolean | undefined } {
  let renamedTo: EventName | undefined;
  while (tokens.length > 0 && !take(tokens, "DO") && !take(tokens, "COMMENT")) {
    if (take(tokens, "RENAME", "TO")) renamedTo = takeName(tokens, schema);
    else if (take(tokens, "ENABLE")) return { renamedTo, enabled: true };
    else if (take(tokens, "DISABLE")) return { renamedTo, enabled: false };
    else tokens.shift();
  }
  return { renamedTo, enabled: undefined };
}

/** The tokens start with an object's name, or with the list of a DROP VIEW. */
function namesOnlyMetadata(tokens: Token[], defaultSchema: string): boolean {
  if (!take(tokens, "IF", "NOT", "EXISTS")) take(tokens, "IF", "EXISTS");
  do {
    if (!METADATA_SCHEMA.test(takeName(tokens, defaultSchema).schema)) return false;
  } while (take(tokens, ","));
  return true;
}

/** MySQL Shell names recovery accounts by server ID; older releases used "r" and random digits. */
export function isRecoveryAccount(user: string): boolean {
  return /^mysql_innodb_cluster_r?\d+$/.test(user);
}

/** `tokens` must start with a list of accounts. */
function namesOnlyRecoveryAccounts(tokens: readonly Token[]): boolean {
  const users = tokens.filter((_, index) => index === 0 || tokens[index - 1]?.word === ",");
  return users.length > 0 && users.every(({ text }) => isRecoveryAccount(text));
}

/**
 * Returns whether each scheduled event is enabled after the changes, keyed by `keyOf`. Each key
 * must start with the key of its schema, `keyOf({ schema, name: "" })`.
 */
export function applyEventChanges(
  before: ReadonlyMap<string, boolean>,
  changes: readonly EventChange[],
  keyOf: (event: EventName) => string,
): Map<string, boolean> {
  const events = new Map(before);
  for (const change of changes) {
    if (change.type === "dropSchema") {
      const prefix = keyOf({ schema: change.schema, name: "" });
      for (const key of events.keys()) if (key.startsWith(prefix)) events.delete(key);
      continue;
    }
    const key = keyOf(change.event);
    const enabled = events.get(key);
    events.delete(key);
    // CREATE EVENT IF NOT EXISTS is logged even when it changes nothing.
    if (change.type === "createEvent") events.set(key, enabled ?? change.enabled ?? true);
    const altered = change.type === "alterEvent" ? change.enabled ?? enabled : undefined;
    if (change.type === "alterEvent" && altered !== undefined) {
      events.set(keyOf(change.renamedTo ?? change.event), altered);
    }
  }
  return events;
}
