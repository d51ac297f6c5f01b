// Writes databases as a script that the mysql client can load, with the rows of one snapshot.
//
// A snapshot does not cover definitions. They are read before and after it opens, and again after
// each table's rows. If they differ, the dump fails. Locking them for the whole dump would instead
// block the applications behind any waiting ALTER TABLE.

import { quoteSql } from "../../accounts/accounts.ts";
import { sqlErrno } from "../../session.ts";
import { DumpError } from "../error.ts";
import { WIDE_CHARACTER } from "../lexer.ts";
import { isReplicatedEvent, withEventStatus } from "../rewrite/programs.ts";
import { quoteName } from "../sql-text.ts";
import {
  comparableTextOf,
  type Definition,
  readDefinition,
  readDefinitions,
  sortViews,
  type TableSelection,
} from "./definitions.ts";
import { repairProgram, repairTable } from "./repair.ts";
import { LOAD_MODE, type RowSource, writeRows } from "./rows.ts";
import { DEFAULT_ZONE_SQL, UTC } from "./zones.ts";

export type DumpRequest = Omit<RowSource, "maxAllowedPacket" | "timeZone"> & {
  readonly databases: readonly string[];
  /** A selected table is dumped with its triggers. */
  readonly tables?: TableSelection | undefined;
  /** By default, the server's. */
  readonly timeZone?: string;
  /** Starts the reader's transaction. */
  readonly openSnapshot: (definitions: readonly Definition[]) => Promise<unknown>;
  /** Whether tables may have exchanged their names, which changes no definition. */
  readonly hasSwappedTables: (isAtEnd: boolean) => Promise<boolean>;
  /** Whether an event runs that arrived by replication. Without this, its status is kept. */
  readonly isEventEnabled?: ((event: Definition) => boolean) | undefined;
};

export type OpenDump = DumpRequest & RowSource & {
  readonly definitions: readonly Definition[];
  /** The start of the script, with the settings that its rows need. */
  readonly header: string;
};

export class SchemaChangedError extends DumpError {
  constructor() {
    super("the schema changed during the dump; pause schema changes, and try again");
  }
}

/** Unknown database, column or table, and "table definition has changed". */
const SCHEMA_CHANGE_ERRORS = [1049, 1054, 1146, 1412];
const RESET_SETTINGS = `SET NAMES utf8mb4, sql_mode = '${LOAD_MODE}', time_zone = '${UTC}';\n`;
/** Generated columns can depend on these settings. */
const INHERITED = [
  "lc_time_names",
  "default_week_format",
  "div_precision_increment",
  "block_encryption_mode",
];
const SERVER_SQL = `SELECT @@version version, @@max_allowed_packet packet,
  ${DEFAULT_ZONE_SQL} zone,
  ${INHERITED.map((name) => `@@${name} ${name}`).join()}`;

/** Opens the snapshot. @throws DumpError, SqlError */
export async function openDump(request: DumpRequest): Promise<OpenDump> {
  const { databases, inspector, reader, tables } = request;
  await inspector.query(`SET time_zone = '${UTC}', transaction_read_only = OFF`);
  const [server = {}] = await inspector.query(SERVER_SQL);
  const before = await readDefinitions(inspector, databases, tables);
  await request.openSnapshot(before);
  const definitions = await readDefinitions(inspector, databases, tables);
  assertUnchanged(before, definitions);
  await reader.query(
    `SET sql_mode = '${LOAD_MODE}', time_zone = '${UTC}', character_set_results = binary`,
  );
  await reader.query("SAVEPOINT no_table");
  const inherited = INHERITED.map((name) => {
    const value = server[name];
    return `${name} = ${typeof value === "number" ? value : quoteSql(String(value))}`;
  });
  // With mysqldump's first and last line, other tools recognise the format.
  const header =
    `-- MySQL dump 10.13  Distrib mysql-operator, from MySQL ${
      String(server.version).replace(/\s/g, " ")
    }\n` +
    `${RESET_SETTINGS}SET autocommit = ON, foreign_key_checks = OFF, explicit_defaults_for_timestamp = ON;\n` +
    `SET ${inherited.join(", ")};\n`;
  const maxAllowedPacket = Number(server.packet);
  return { timeZone: String(server.zone), ...request, definitions, header, maxAllowedPacket };
}

function assertUnchanged(before: readonly Definition[], after: readonly Definition[]): void {
  const textOf = (all: readonly Definition[]): string => all.map(comparableTextOf).join("\0");
  if (textOf(before) !== textOf(after)) throw new SchemaChangedError();
}

/** Yields the script as binary text. It lacks the closing line. @throws DumpError, SqlError */
export async function* writeDump(dump: OpenDump): AsyncGenerator<string> {
  const ofKind = (...kinds: Definition["kind"][]): Definition[] =>
    dump.definitions.filter(({ kind }) => kinds.includes(kind));
  yield dump.header;
  const collations = new Map<string, string>();
  for (const { schema, statement } of ofKind("DATABASE")) {
    const sql =
      "SELECT DEFAULT_COLLATION_NAME name FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = ?";
    const collation = String((await dump.inspector.query(sql, [schema]))[0]?.name);
    collations.set(schema, collation);
    yield `\n${statement.replace("CREATE DATABASE", "$& IF NOT EXISTS")};\n`;
    if (!dump.tables?.has(schema)) yield setCollation(schema, collation);
  }
  // Triggers follow the rows, which must not fire them. Events start to run at once.
  const objects = [
    ...ofKind("TABLE"),
    ...ofKind("FUNCTION", "PROCEDURE"),
    ...ofKind("TRIGGER"),
    ...await sortViews(dump.inspector, ofKind("VIEW")),
    ...ofKind("EVENT"),
  ];
  for (const [at, object] of objects.entries()) {
    const { kind, name, schema } = object;
    if (schema !== objects[at - 1]?.schema) yield `\nUSE ${quoteName(schema)};\n`;
    yield "\n";
    // A table may have taken a view's name since. A trigger is dropped with its table.
    const dropped = kind === "VIEW" ? ["TABLE", kind] : kind === "TRIGGER" ? [] : [kind];
    for (const one of dropped) yield `DROP ${one} IF EXISTS ${quoteName(name)};\n`;
    if (kind === "TABLE") yield* writeTable(dump, object);
    else yield await renderProgram(dump, object, collations.get(schema) ?? "");
  }
  if (await dump.hasSwappedTables(true)) throw new SchemaChangedError();
  yield "\nSET foreign_key_checks = ON, sql_mode = DEFAULT, time_zone = DEFAULT;\n";
}

/** The caller writes this line once it has accepted the dump. */
export const CLOSING_LINE = "-- Dump completed\n";

const setCollation = (schema: string, collation: string): string =>
  `ALTER DATABASE ${quoteName(schema)} COLLATE ${quoteName(collation)};\n`;

async function* writeTable(dump: OpenDump, table: Definition): AsyncGenerator<string> {
  try {
    yield `${(await repairTable(dump.inspector, table, dump.onInexact)).text};\n`;
    yield* writeRows(dump, table);
    assertUnchanged([table], [await readDefinition(dump.inspector, table)]);
  } catch (error) {
    throw SCHEMA_CHANGE_ERRORS.includes(sqlErrno(error) ?? 0) ? new SchemaChangedError() : error;
  }
  if (await dump.hasSwappedTables(false)) throw new SchemaChangedError();
  await dump.reader.query("ROLLBACK TO SAVEPOINT no_table"); // releases the table's metadata lock
}

async function renderProgram(
  dump: OpenDump,
  program: Definition,
  collation: string,
): Promise<string> {
  const { kind, name, schema, schemaCollation = collation, settings } = program;
  let sql = await repairProgram(dump.inspector, program);
  // This is the default, and a syntax error with HIGH_NOT_PRECEDENCE.
  if (kind === "EVENT") sql = sql.replace(/ ON COMPLETION NOT PRESERVE(?<!\bDO\b[^]*)/, () => "");
  if (kind === "EVENT" && dump.isEventEnabled && isReplicatedEvent(sql)) {
    sql = withEventStatus(sql, dump.isEventEnabled(program) ? "ENABLE" : "DISABLE");
  }
  if (sql.find(/\) RETURNS (enum|set)\([^)]*/)?.parts[0].text.includes("?")) {
    dump.onInexact([schema, name], 'MySQL shows an emoji in a function\'s return type as "?"');
  }
  let delimiter = ";;";
  while (sql.mask.includes(delimiter)) delimiter += "$";
  const assignments = Object.entries(settings).map(([one, value]) => `${one} = ${quoteSql(value)}`);
  // The mysql client does not follow SET. This command lets it find the end of a string.
  const { character_set_client: encoding = "" } = settings;
  const tellClient = (name: string): string =>
    WIDE_CHARACTER.has(encoding) ? `/*!\\C ${name} */;\n` : "";
  // The delimiter has a line of its own, because the text may end in a comment or a semicolon.
  const text = `${tellClient(encoding)}SET ${assignments.join(", ")};\n` +
    `DELIMITER ${delimiter}\n${sql.text}\n${delimiter}\nDELIMITER ;\n${
      tellClient("utf8mb4")
    }${RESET_SETTINGS}`;
  if (schemaCollation === collation) return text;
  return setCollation(schema, schemaCollation) + text + setCollation(schema, collation);
}
