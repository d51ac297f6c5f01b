// Reads what a load must know about the server that it goes into.

import { quoteIdentifier } from "../quote.ts";
import { type Session, setSessionVariables } from "../session.ts";

export type LiveTable = {
  readonly database: string;
  readonly name: string;
  readonly kind: "TABLE" | "VIEW";
};

export type Target = {
  readonly maxAllowedPacket: number;
  /** The group's limit for a transaction. 0 if it has none. */
  readonly transactionLimit: number;
  readonly isMultiPrimary: boolean;
  readonly trustsFunctions: boolean;
  readonly restrictsForeignKeys: boolean;
  readonly ignoresCase: boolean;
  /** As `user@host`. */
  readonly accounts: ReadonlySet<string>;
  readonly databases: ReadonlySet<string>;
  readonly readOnlyDatabases: ReadonlySet<string>;
  /** In lower case. Any keyring is listed as "keyring". */
  readonly plugins: ReadonlySet<string>;
  /** The privileges on single routines, which MySQL drops with the routine. */
  readonly routineGrants: readonly { readonly routine: string; readonly sql: string }[];
  /** By `keyOf`. */
  readonly tables: ReadonlyMap<string, LiveTable>;
};

/** Identifies a database or an object in it, as the server compares names. */
export function keyOf({ ignoresCase }: Pick<Target, "ignoresCase">, ...names: unknown[]): string {
  return ignoresCase ? names.join(".").toLowerCase() : names.join(".");
}

const READ_ONLY_SQL = `SELECT SCHEMA_NAME name FROM information_schema.SCHEMATA_EXTENSIONS
  WHERE OPTIONS LIKE '%READ ONLY=1%'`;
const PLUGINS_SQL = `SELECT LOWER(IF(PLUGIN_TYPE = 'KEYRING', PLUGIN_TYPE, PLUGIN_NAME)) name
  FROM information_schema.PLUGINS
  /*!80024 UNION SELECT 'keyring' FROM performance_schema.keyring_component_status */`;
const SYSTEM_DATABASE =
  /^(mysql|sys|(information|performance)_schema|mysql_innodb_cluster_metadata(_bkp|_previous)?)$/i;

export const isSystemDatabase = (name: string): boolean => SYSTEM_DATABASE.test(name);

/** @throws SqlError */
export async function listDatabases(session: Session): Promise<string[]> {
  return (await session.query("SHOW DATABASES")).map((row) => String(row.Database));
}

/** @throws SqlError */
export async function readTarget(session: Session): Promise<Target> {
  const variables = new Map(
    (await session.query("SHOW GLOBAL VARIABLES")).map((row) => [row.Variable_name, row.Value]),
  );
  const ignoresCase = variables.get("lower_case_table_names") !== "0";
  const readNames = async (sql: string): Promise<Set<string>> =>
    new Set((await session.query(sql)).map(({ name }) => String(name)));
  const grants = await session.query("SELECT * FROM mysql.procs_priv WHERE Proc_priv <> ''");
  const tables = await session.query(
    `SELECT TABLE_SCHEMA \`database\`, TABLE_NAME name, IF(TABLE_TYPE = 'VIEW', 'VIEW', 'TABLE') kind
       FROM information_schema.TABLES`,
  ) as LiveTable[];
  return {
    maxAllowedPacket: Number(variables.get("max_allowed_packet")),
    transactionLimit: Number(variables.get("group_replication_transaction_size_limit") ?? 0),
    isMultiPrimary: variables.get("group_replication_enforce_update_everywhere_checks") === "ON",
    trustsFunctions: variables.get("log_bin_trust_function_creators") === "ON" ||
      variables.get("log_bin") === "OFF",
    restrictsForeignKeys: variables.get("restrict_fk_on_non_standard_key") === "ON",
    ignoresCase,
    accounts: await readNames("SELECT CONCAT(user, '@', host) name FROM mysql.user"),
    readOnlyDatabases: await readNames(READ_ONLY_SQL),
    plugins: await readNames(PLUGINS_SQL),
    routineGrants: grants.map(({ Db, Host, Proc_priv, Routine_name, Routine_type, User }) => ({
      routine: `${Routine_type} ${Db}.${Routine_name}`.toLowerCase(),
      sql: `GRANT ${String(Proc_priv).replace("Grant", "Grant Option")} ON ${Routine_type} ` +
        `${quoteIdentifier(Db, Routine_name)} TO ${quoteIdentifier(User)}@${quoteIdentifier(Host)}`,
    })),
    databases: new Set(await listDatabases(session)),
    tables: new Map(tables.map((one) => [keyOf({ ignoresCase }, one.database, one.name), one])),
  };
}

/** Gives a session the settings with which every load starts. @throws SqlError */
export async function prepareForLoad(session: Session): Promise<void> {
  await setSessionVariables(session, [
    "sql_mode = REPLACE(@@GLOBAL.sql_mode, 'NO_BACKSLASH_ESCAPES', ''), sql_notes = ON, " +
    "max_error_count = 65535, group_concat_max_len = DEFAULT",
    "sql_generate_invisible_primary_key = ON",
  ]);
}
