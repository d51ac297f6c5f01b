// Copies a source into the temporary mysqld with SQL only. The result holds exactly the transactions
// of one snapshot (snapshot.ts), and has that snapshot's GTID set.
//
// A snapshot does not cover definitions. They are read before and after it opens, and again after
// each table's rows. If they differ, the attempt fails and the Job starts over. Locking them for
// the whole copy would instead block the source's applications behind any waiting ALTER TABLE.

import { describeError, TerminalError } from "../../base/errors.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import type { Endpoint } from "../../mysql/shell/request.ts";
import { createAccounts, readAccounts } from "./accounts.ts";
import { assertNoObstacles } from "./check.ts";
import {
  accessToSource,
  type CopyContext,
  type ServerAccess,
  setSessionVariables,
  withCopySession,
} from "./context.ts";
import {
  comparableTextOf,
  countTableAlterations,
  type Definition,
  readDefinition,
  readDefinitions,
} from "./definitions.ts";
import { qualifiedNameOf } from "./facts.ts";
import { copyRows, type RowCopy } from "./rows.ts";
import { classifyCompressedColumns } from "./schema-obstacles.ts";
import { isApplicationSchemaSql } from "../../api/cluster/source-scope.ts";
import { openSnapshot } from "./snapshot.ts";

type DumpContext = CopyContext & Pick<RowCopy, "timeZone"> & {
  /** The donor's time zone tables are filled. They then replace those of the temporary mysqld. */
  readonly hasZoneTables: boolean;
};

type Dump = DumpContext & {
  readonly source: ServerAccess;
  /** The source's session that holds the snapshot. */
  readonly reader: Session;
  /** The source's session that sees the current definitions. */
  readonly inspector: Session;
  readonly writer: Session;
};

/** With these settings, the temporary mysqld accepts whatever the source has stored. */
const LOAD_SETTINGS = [
  "foreign_key_checks = OFF",
  "innodb_strict_mode = OFF",
  "explicit_defaults_for_timestamp = ON",
  "restrict_fk_on_non_standard_key = OFF",
  "sql_generate_invisible_primary_key = OFF",
  "sql_require_primary_key = OFF",
];
/** The settings that a definition may override. */
const DEFAULT_SETTINGS = [
  "sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION,NO_DIR_IN_CREATE'",
  "time_zone = '+00:00'",
  "collation_connection = 'utf8mb4_0900_ai_ci'",
];
const SIZES_SQL =
  `SELECT TABLE_SCHEMA \`schema\`, TABLE_NAME name, TABLE_ROWS count, DATA_LENGTH bytes
  FROM information_schema.TABLES WHERE ${isApplicationSchemaSql("TABLE_SCHEMA")}`;
const ZONE_TABLES = ["", "_name", "_transition", "_transition_type", "_leap_second"]
  .map((suffix) => `time_zone${suffix}`);
/** Unknown database, column or table, and "table definition has changed". */
const SCHEMA_CHANGE_ERRORS = [1049, 1054, 1146, 1412];
const SCHEMA_CHANGED = "the source's schema changed during the dump. Pause schema changes, " +
  "or name a stopped replica in spec.initFrom.source.host";

/** Returns the GTID set of the copy. */
export async function copyByDump(
  context: DumpContext,
  donor: Endpoint,
  signal: AbortSignal,
): Promise<string> {
  const source = accessToSource(context, donor);
  const using = <T>(access: ServerAccess, work: (session: Session) => Promise<T>): Promise<T> =>
    withCopySession(access, work, signal);
  // The packet size applies to later sessions only.
  const globals = `SET GLOBAL max_allowed_packet = ${2 ** 30}, automatic_sp_privileges = OFF`;
  await using(context, (session) => session.query(globals));
  try {
    return await using(
      context,
      (writer) =>
        using(
          source,
          (reader) =>
            using(source, (inspector) =>
              runDump({ ...context, source, reader, inspector, writer }, signal)),
        ),
    );
  } catch (cause) {
    if (!SCHEMA_CHANGE_ERRORS.includes(sqlErrno(cause) ?? 0)) throw cause;
    throw new Error(SCHEMA_CHANGED, { cause });
  }
}

function assertUnchanged(before: readonly Definition[], after: readonly Definition[]): void {
  const textOf = (all: readonly Definition[]): string => all.map(comparableTextOf).join("\0");
  if (textOf(before) !== textOf(after)) throw new Error(SCHEMA_CHANGED);
}

async function runDump(dump: Dump, signal: AbortSignal): Promise<string> {
  const { inspector, log, reader, source, writer } = dump;
  const alterations = await countTableAlterations(inspector);
  const before = await readDefinitions(inspector);
  assertNoObstacles(classifyCompressedColumns(before));
  const tables = before.filter(({ kind }) => kind === "TABLE").map(({ id }) => id);
  const snapshot = await openSnapshot(reader, { source, tables }, signal);
  log.info("snapshot opened", snapshot);
  const definitions = await readDefinitions(inspector);
  assertUnchanged(before, definitions);
  const accounts = await readAccounts(inspector);
  const ofKind = (...kinds: Definition["kind"][]): Definition[] =>
    definitions.filter(({ kind }) => kinds.includes(kind));

  await setSessionVariables(writer, [...LOAD_SETTINGS, ...DEFAULT_SETTINGS]);
  await reader.query("SET SESSION character_set_results = NULL");
  await reader.query("SAVEPOINT no_table");
  if (dump.hasZoneTables) await copyZoneTables(dump);
  await createAccounts(writer, accounts, dump.warn);
  await createTablespaces(writer, ofKind("TABLE"));
  for (const one of ofKind("DATABASE", "TABLE", "FUNCTION", "PROCEDURE", "EVENT")) {
    await createObject(writer, one);
  }
  await createViewsAndGrants(dump, ofKind("VIEW"), accounts.flatMap(({ grants }) => grants));
  await copyTables(dump, ofKind("TABLE"), alterations);
  // Triggers come last, so that the copied rows do not fire them.
  for (const trigger of ofKind("TRIGGER")) await createObject(writer, trigger);
  await writer.query("SET GLOBAL gtid_purged = ?", [snapshot.gtids]);
  return snapshot.gtids;
}

/** With the source's tables, a named zone exists here too and has the same rules, as in a clone. */
async function copyZoneTables(dump: Dump): Promise<void> {
  for (const name of ZONE_TABLES) {
    const id = quoteIdentifier("mysql", name);
    await dump.writer.query(`TRUNCATE TABLE ${id}`);
    await copyRows({ ...dump, count: () => {} }, { id, schema: "mysql", name, statement: "" });
  }
  await dump.reader.query("ROLLBACK TO SAVEPOINT no_table");
}

async function copyTables(
  dump: Dump,
  tables: readonly Definition[],
  alterations: number,
): Promise<void> {
  const { inspector, progress, reader } = dump;
  const sizes = new Map(
    (await inspector.query(SIZES_SQL)).map((row) => [qualifiedNameOf(row), row]),
  );
  const totalBytes = [...sizes.values()].reduce((sum, { bytes }) => sum + Number(bytes), 0);
  let finishedBytes = 0;
  const report = (bytes: number): void =>
    progress({ method: "Dump", copiedBytes: finishedBytes + Math.floor(bytes), totalBytes });
  report(0);
  for (const table of tables) {
    const { bytes = 0, count: estimate = 0 } = sizes.get(table.id) ?? {};
    let copied = 0;
    const count = (rows: number): void => {
      copied += rows;
      report(Number(bytes) * Math.min(1, copied / Number(estimate)));
    };
    await copyRows({ ...dump, count }, table);
    assertUnchanged([table], [await readDefinition(inspector, table)]);
    if (await countTableAlterations(inspector) !== alterations) throw new Error(SCHEMA_CHANGED);
    await reader.query("ROLLBACK TO SAVEPOINT no_table"); // releases the table's metadata lock
    finishedBytes += Number(bytes);
  }
  report(0);
}

async function createTablespaces(writer: Session, tables: readonly Definition[]): Promise<void> {
  const names = tables.flatMap(({ statement }) =>
    /^\) \/\*!50100 TABLESPACE (`(?!innodb_)(?:[^`]|``)+`)/m.exec(statement)?.[1] ?? []
  );
  for (const name of new Set(names)) await writer.query(`CREATE TABLESPACE ${name}`);
}

/** @throws TerminalError if the server refuses the definition */
async function createObject(writer: Session, definition: Definition): Promise<void> {
  const { id, kind, schema, schemaCollation, settings, statement } = definition;
  if (kind !== "DATABASE") await writer.query(`USE ${quoteIdentifier(schema)}`);
  const [{ current } = {}] = await writer.query("SELECT @@collation_database current");
  const differs = schemaCollation !== undefined && schemaCollation !== current;
  try {
    if (differs) await writer.query("ALTER DATABASE COLLATE ?", [schemaCollation]);
    await setSessionVariables(writer, settings);
    await writer.query(statement);
  } catch (cause) {
    if (sqlErrno(cause) === undefined) throw cause;
    const what = `${kind.toLowerCase()} ${id}`;
    throw new TerminalError(
      `cannot create the ${what}; use the method Clone, or make it valid for this MySQL version at the source`,
      { cause },
    );
  } finally {
    await writer.query(`SET SESSION ${DEFAULT_SETTINGS.join()}`);
    if (differs) await writer.query("ALTER DATABASE COLLATE ?", [String(current)]);
  }
}

/**
 * A view may need other views and its definer's grants, and a grant may need a view. So the refused
 * statements are repeated for as long as one of them succeeds.
 */
async function createViewsAndGrants(
  { warn, writer }: Dump,
  views: readonly Definition[],
  grants: readonly string[],
): Promise<void> {
  const pending = new Map<Definition | string, unknown>(
    [...grants, ...views].map((step) => [step, undefined]),
  );
  for (let before = Infinity; pending.size < before;) {
    before = pending.size;
    for (const step of [...pending.keys()]) {
      try {
        await (typeof step === "string" ? writer.query(step) : createObject(writer, step));
        pending.delete(step);
      } catch (error) {
        if (writer.broken) throw error;
        pending.set(step, error);
      }
    }
  }
  for (const [step, error] of pending) {
    // Without its partial revoke, an account would have more privileges than at the source.
    if (typeof step !== "string" || step.startsWith("REVOKE")) throw error;
    warn(`Not copied: ${step} (${describeError(error)})`);
  }
}
