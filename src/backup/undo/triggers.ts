// Reads a table's triggers, and tells from their text what they write.

import { consumeQualifiedName } from "../../mysql/archive/logged-statements.ts";
import { type Token, tokenize } from "../../mysql/dump/lexer.ts";
import type { Session } from "../../mysql/session.ts";
import type { TableName } from "../../mysql/verify/tables.ts";

export type Trigger = Readonly<Record<"name" | "timing" | "event" | "body", string>>;
/** A stored procedure or function. */
export type Routine = Readonly<Record<"name" | "body", string>>;

const TRIGGERS_SQL = `SELECT TRIGGER_NAME name, ACTION_TIMING timing, EVENT_MANIPULATION event,
    CONVERT(ACTION_STATEMENT USING utf8mb4) body
  FROM information_schema.TRIGGERS WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ?`;
const ROUTINES_SQL = `SELECT ROUTINE_NAME name, CONVERT(ROUTINE_DEFINITION USING utf8mb4) body
  FROM information_schema.ROUTINES WHERE ROUTINE_SCHEMA <> 'sys' AND ROUTINE_DEFINITION IS NOT NULL`;
const BEFORE_TABLE = /^(LOW_PRIORITY|HIGH_PRIORITY|DELAYED|QUICK|IGNORE|INTO|FROM)$/;

/** @throws SqlError */
export async function readTriggers(
  session: Session,
  { name, schema }: TableName,
): Promise<Trigger[]> {
  return await session.query(TRIGGERS_SQL, [schema, name]) as Trigger[];
}

/** @throws SqlError */
export async function readRoutines(session: Session): Promise<Routine[]> {
  return await session.query(ROUTINES_SQL) as Routine[];
}

/** Comments are ignored, because the binary log may spell them differently. */
export function isSameTrigger(one: Trigger, other: Trigger): boolean {
  const textOf = ({ body, event }: Trigger): string =>
    [event, ...tokenize(body).map(({ text }) => text)].join(" ");
  return textOf(one) === textOf(other);
}

/** INSERT and REPLACE are also functions, and FOR UPDATE only locks. */
function listWrites(tokens: readonly Token[]): { verb: string; table: string }[] {
  return tokens.flatMap(({ word: verb }, at) => {
    const isFunction = /^(INSERT|REPLACE)$/.test(verb) && tokens[at + 1]?.word === "(";
    const isWrite = /^(INSERT|REPLACE|UPDATE|DELETE)$/.test(verb) && !isFunction;
    if (!isWrite || tokens[at - 1]?.word === "FOR") return [];
    const rest = tokens.slice(at + 1);
    while (BEFORE_TABLE.test(rest[0]?.word ?? "")) rest.shift();
    return [{ verb, table: consumeQualifiedName(rest, "").name }];
  });
}

/** True if the body, or a routine whose name it has, writes to a table. */
export function writesRows(body: string, routines: readonly Routine[]): boolean {
  const bodies = new Set([body]);
  for (const one of bodies) {
    const tokens = tokenize(one);
    if (listWrites(tokens).length > 0) return true;
    const names = new Set(tokens.map(({ text }) => text.toLowerCase()));
    for (const routine of routines) {
      if (names.has(routine.name.toLowerCase())) bodies.add(routine.body);
    }
  }
  return false;
}

/**
 * Returns the table in which the triggers maintain an incomplete copy of the rows. They delete from
 * it, and answer an update with an insertion, because the copy may still lack the row.
 */
export function findCopyTarget(triggers: readonly Trigger[]): string | undefined {
  const listTargets = (event: string, verbs: readonly string[]): string[] =>
    triggers.filter((one) => one.event === event).flatMap(({ body }) => listWrites(tokenize(body)))
      .filter(({ verb }) => verbs.includes(verb)).map(({ table }) => table);
  const deletions = listTargets("DELETE", ["DELETE"]);
  return listTargets("UPDATE", ["INSERT", "REPLACE"]).find((table) => deletions.includes(table));
}
