// Reads what a load must know about the server that it goes into.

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
  readonly ignoresCase: boolean;
  /** As `user@host`. */
  readonly accounts: ReadonlySet<string>;
  readonly databases: ReadonlySet<string>;
  /** By `keyOf`. */
  readonly tables: ReadonlyMap<string, LiveTable>;
};

/** Identifies a database or an object in it, as the server compares names. */
export function keyOf({ ignoresCase }: Pick<Target, "ignoresCase">, ...names: unknown[]): string {
  return ignoresCase ? names.join(".").toLowerCase() : names.join(".");
}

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
  const accounts = await session.query("SELECT CONCAT(user, '@', host) name FROM mysql.user");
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
    ignoresCase,
    accounts: new Set(accounts.map(({ name }) => String(name))),
    databases: new Set(await listDatabases(session)),
    tables: new Map(tables.map((one) => [keyOf({ ignoresCase }, one.database, one.name), one])),
  };
}

/** Gives a session the settings with which every load starts. @throws SqlError */
export async function prepareForLoad(session: Session): Promise<void> {
  await setSessionVariables(session, [
    "sql_mode = REPLACE(@@GLOBAL.sql_mode, 'NO_BACKSLASH_ESCAPES', ''), sql_notes = ON, " +
    "max_error_count = 1024, group_concat_max_len = DEFAULT",
    "sql_generate_invisible_primary_key = ON",
    // Older servers and MariaDB allow these keys, and so do the other members' appliers.
    "restrict_fk_on_non_standard_key = OFF",
  ]);
}
