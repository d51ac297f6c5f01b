// Reads the objects that a DROP is about to remove, and creates them again. Each one takes a single
// statement, so an interrupted run leaves an object either complete or missing.

import { TerminalError } from "../../base/errors.ts";
import { quoteSql } from "../../mysql/accounts/accounts.ts";
import type { OriginalEventState } from "../../mysql/archive/event-states.ts";
import { withEventStatus } from "../../mysql/dump/rewrite/programs.ts";
import { type OpenSession, queryText, withDumpSession } from "../../mysql/dump/session.ts";
import { quoteName, SqlText } from "../../mysql/dump/sql-text.ts";
import {
  comparableTextOf,
  type Definition,
  type ObjectName,
  readBrokenViews,
  readDefinition,
  readDefinitions,
  sortViews,
} from "../../mysql/dump/write/definitions.ts";
import { repairProgram, repairTable } from "../../mysql/dump/write/repair.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import type { TableName } from "../../mysql/verify/tables.ts";
import { type CreatableObject, stage } from "./staging.ts";
import { labelOf } from "./tables.ts";
import { prepareSession } from "./workspace.ts";

export type DroppedObject = CreatableObject & {
  /** The definition after a trial on the scratch server. MySQL may spell it differently then. */
  recreated?: Definition | undefined;
};

/** No such database, table, routine, view, trigger or event. */
const MISSING = [1049, 1146, 1305, 1347, 1360, 1539];
/** In a table's definition: an index that is neither unique nor on an expression, and the comment. */
const PLAIN_INDEX = /^ {2}(FULLTEXT |SPATIAL )?KEY (?!.*[(,]\().*\n/gm;
const TABLE_COMMENT = /(?<=^\).*) COMMENT='.*'/m;
const TRIGGERS_SQL = `SELECT TRIGGER_NAME name FROM information_schema.TRIGGERS
  WHERE EVENT_OBJECT_SCHEMA = ? AND EVENT_OBJECT_TABLE = ? ORDER BY ACTION_ORDER, 1`;
const COLLATION_SQL =
  "SELECT DEFAULT_COLLATION_NAME collation FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ?";
const HISTOGRAMS_SQL =
  `SELECT TABLE_NAME tbl, COLUMN_NAME name FROM information_schema.COLUMN_STATISTICS
  WHERE SCHEMA_NAME = ? AND ? IN ('', TABLE_NAME)`;
const CREATION_ORDER = ["DATABASE", "FUNCTION", "PROCEDURE", "TABLE", "TRIGGER", "VIEW", "EVENT"];
/** The applications' statements queue behind a waiting statement, and behind its batch's locks. */
export const LOCK_TIMEOUTS = "lock_wait_timeout = 5, innodb_lock_wait_timeout = 1";

export const describeObject = (object: ObjectName): string => `${object.kind} ${labelOf(object)}`;

export const sortForCreation = (objects: readonly DroppedObject[]): DroppedObject[] =>
  CREATION_ORDER.flatMap((kind) => objects.filter((object) => object.kind === kind));

/** Returns undefined if the object does not exist. @throws SqlError */
export async function findDefinition(
  session: Session,
  object: ObjectName,
): Promise<Definition | undefined> {
  try {
    const found = await readDefinition(session, object);
    // SHOW CREATE TABLE also shows a view, which has settings.
    return object.kind === "TABLE" && Object.keys(found.settings).length > 0 ? undefined : found;
  } catch (error) {
    if (!MISSING.includes(sqlErrno(error) ?? 0)) throw error;
    await session.query("SET character_set_results = utf8mb4");
    return undefined;
  }
}

/** A collation implies its character set, and an event's status differs between members. */
export function isSameDefinition(one: Definition, other: Definition | undefined): boolean {
  const textOf = (definition: Definition): string =>
    definition.kind === "EVENT"
      ? definition.statement.replace(/ PRESERVE (ENABLE|DISABLE( ON \w+)?)/, "")
      : comparableTextOf(definition).replace(/ CHARACTER SET \w+(?= COLLATE )/g, "");
  return other !== undefined && textOf(one) === textOf(other);
}

/** Like isSameDefinition(), but it ignores the parts of a table that do not affect its rows. */
export function holdsSameRows(one: Definition, other: Definition | undefined): boolean {
  const strip = (table: Definition): Definition => ({
    ...table,
    statement: table.statement.replace(PLAIN_INDEX, "").replace(TABLE_COMMENT, "")
      .replace(/,\n\)/, "\n)"),
  });
  if (one.kind !== "TABLE" || other === undefined) return isSameDefinition(one, other);
  return isSameDefinition(strip(one), strip(other));
}

/** Returns a table's next AUTO_INCREMENT value, or 1. @throws SqlError */
export async function readCounter(session: Session, { name, schema }: TableName): Promise<bigint> {
  const { statement = "" } = await findDefinition(session, { kind: "TABLE", name, schema }) ?? {};
  return BigInt(/^\).* ENGINE=\w+ AUTO_INCREMENT=(\d+)/m.exec(statement)?.[1] ?? 1);
}

async function readDropped(scratch: Session, target: ObjectName): Promise<Definition[]> {
  const { kind, name, schema } = target;
  const own = await findDefinition(scratch, target);
  if (own === undefined) return [];
  if (kind === "DATABASE") {
    const all = await readDefinitions(scratch, [schema]);
    const views = await sortViews(scratch, all.filter(({ kind }) => kind === "VIEW"));
    return [...all.filter(({ kind }) => kind !== "VIEW"), ...views];
  }
  const all = [own];
  if (kind !== "TABLE") return all;
  for (const row of await scratch.query(TRIGGERS_SQL, [schema, name])) {
    all.push(await readDefinition(scratch, { kind: "TRIGGER", schema, name: String(row.name) }));
  }
  return all;
}

/** @throws SqlError, TerminalError */
export async function readDroppedObjects(
  scratch: Session,
  targets: readonly ObjectName[],
  events: readonly OriginalEventState[],
  warn: (text: string) => void,
): Promise<DroppedObject[]> {
  const refuse = (names: readonly string[], reason: string): never => {
    throw new TerminalError(`${names.join(".")} cannot be created exactly: ${reason}`);
  };
  const objects: DroppedObject[] = [];
  for (const target of targets) {
    const [{ collation } = {}] = await scratch.query(COLLATION_SQL, [target.schema]);
    for (const view of target.name ? [] : await readBrokenViews(scratch, target.schema)) {
      warn(`VIEW ${view} is not created, because it was invalid when its database was dropped`);
    }
    const histograms = await scratch.query(HISTOGRAMS_SQL, [target.schema, target.name]);
    if (histograms.length > 0) {
      const columns = histograms.map(({ name, tbl }) => `${target.schema}.${tbl}.${name}`);
      warn(`run ANALYZE TABLE to create the histograms of ${columns.join(", ")} again`);
    }
    for (const object of await readDropped(scratch, target)) {
      const { kind, schemaCollation = collation, statement } = object;
      if (schemaCollation !== collation) {
        warn(
          `the variables of ${
            describeObject(object)
          } get the collation ${collation} instead of ${schemaCollation}`,
        );
      }
      let sql = new SqlText(statement);
      if (kind === "TABLE") sql = await repairTable(scratch, object, refuse);
      else if (kind !== "DATABASE") sql = await repairProgram(scratch, object);
      if (kind === "EVENT") {
        // The replay has disabled the event. ALTER EVENT would change its stored character set.
        const { runs } =
          events.find(({ event }) =>
            event.schema === object.schema && event.plainName === object.name
          ) ?? {};
        if (runs === undefined) {
          warn(`${describeObject(object)} is disabled, because its status is unknown`);
        }
        sql = withEventStatus(sql, runs ? "ENABLE" : "DISABLE");
      }
      const staged = kind === "TABLE" || kind === "TRIGGER" ? stage(sql) : undefined;
      objects.push({ ...object, sql: sql.text, staged });
    }
  }
  return objects;
}

/** Uses a session of its own, because the object brings its settings. @throws SqlError */
export async function createObject(
  open: OpenSession,
  { kind, schema, settings, sql }: DroppedObject,
  signal: AbortSignal,
): Promise<void> {
  await withDumpSession(open, async (session) => {
    await prepareSession(session);
    if (kind !== "DATABASE") await queryText(session, `USE ${quoteName(schema)}`);
    const assignments = Object.entries(settings).map(([name, value]) =>
      `${name} = ${quoteSql(value)}`
    );
    await queryText(
      session,
      `SET ${["foreign_key_checks = OFF", LOCK_TIMEOUTS, ...assignments].join()}`,
    );
    await queryText(session, sql);
  }, signal);
}
