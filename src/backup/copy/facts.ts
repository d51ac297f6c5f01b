// Reads the facts about a server that obstacles.ts judges. It changes nothing on that server.

import type { AccountName } from "../../mysql/accounts/accounts.ts";
import { quoteIdentifier } from "../../mysql/quote.ts";
import { type Row, type Session, sqlErrno } from "../../mysql/session.ts";
import { DEFINER_TABLES } from "../../mysql/source/definers.ts";
import { isApplicationSchemaSql, parseAccount } from "../../api/cluster/source-scope.ts";

export type TableFacts = {
  /** Quoted, and qualified with the schema. */
  readonly name: string;
  readonly engine: string;
  readonly hasKey: boolean;
  /** The quoted name of its AUTO_INCREMENT column, unless that is in the primary key. */
  readonly counter?: string | undefined;
  readonly isPartitioned?: boolean;
  readonly isEncrypted: boolean;
  readonly bytes: number;
};

export type ServerFacts = {
  readonly variables: Readonly<Record<string, string>>;
  readonly executed: string;
  readonly purged: string;
  /** The account that has logged in, and its SHOW GRANTS. */
  readonly account: AccountName;
  readonly grants: readonly string[];
  readonly plugins: readonly string[];
  readonly hasKeyring: boolean;
  readonly hasLogFilter: boolean;
  readonly hasChannel: boolean;
  /** The server IDs of all members, if the server is in an InnoDB Cluster. */
  readonly memberIds: readonly number[];
  /** Undefined unless the server is on Amazon RDS. */
  readonly rdsRetentionHours: number | undefined;
  readonly tables: readonly TableFacts[];
  readonly brokenViews: readonly string[];
  /** Empty if the account may not read them. */
  readonly accounts: readonly (AccountName & { readonly plugin: string })[];
  /** Each definer, with one of its objects. */
  readonly definers: readonly (AccountName & { readonly object: string })[];
};

/**
 * Errors for a missing privilege, and for a table, variable or statement that the server lacks. The
 * check reports privileges and versions itself, and must go on to find the other obstacles.
 */
const UNREADABLE_ERRORS = [1044, 1049, 1064, 1142, 1146, 1193, 1227];

const TABLES_SQL = `SELECT TABLE_SCHEMA \`schema\`, TABLE_NAME name, TABLE_TYPE type, ENGINE engine,
    TABLE_COMMENT comment, CREATE_OPTIONS options, DATA_LENGTH + INDEX_LENGTH bytes
  FROM information_schema.TABLES WHERE ${isApplicationSchemaSql("TABLE_SCHEMA")} ORDER BY 1, 2`;
/** A unique key without nullable columns also shows as PRI, and Group Replication accepts it. */
const KEY_COLUMNS_SQL =
  `SELECT TABLE_SCHEMA \`schema\`, TABLE_NAME name, COLUMN_NAME field, COLUMN_KEY kind
  FROM information_schema.COLUMNS WHERE (COLUMN_KEY = 'PRI' OR EXTRA LIKE '%auto_increment%')
    AND ${isApplicationSchemaSql("TABLE_SCHEMA")}`;
const DEFINERS_SQL = Object.entries(DEFINER_TABLES).map(([table, prefix]) =>
  `SELECT DEFINER definer, ${prefix}_SCHEMA \`schema\`, ${prefix}_NAME name
    FROM information_schema.${table} WHERE ${isApplicationSchemaSql(`${prefix}_SCHEMA`)}`
);
const KEYRING_SQL = [
  "SELECT 1 FROM performance_schema.keyring_component_status WHERE STATUS_VALUE = 'Active'",
  "SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_TYPE = 'KEYRING' AND PLUGIN_STATUS = 'ACTIVE'",
];
const PLUGINS_SQL =
  "SELECT PLUGIN_NAME FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE'";
const MEMBER_IDS_SQL =
  "SELECT attributes->>'$.server_id' FROM mysql_innodb_cluster_metadata.instances";
const RDS_RETENTION_SQL =
  "SELECT value FROM mysql.rds_configuration WHERE name = 'binlog retention hours'";
export const ACCOUNTS_SQL = "SELECT User user, Host host, plugin FROM mysql.user ORDER BY 1, 2";

export const qualifiedNameOf = ({ name, schema }: Row): string => quoteIdentifier(schema, name);
export const firstColumnOf = (row: Row): string => String(Object.values(row)[0] ?? "");
export const accountOf = ({ host, user }: Row): AccountName => ({
  user: String(user),
  host: String(host),
});

/** @throws SqlError */
export async function readServerFacts(session: Session): Promise<ServerFacts> {
  const read = (...statements: string[]): Promise<Row[]> => readIfPossible(session, statements);
  const column = async (sql: string): Promise<string[]> => (await read(sql)).map(firstColumnOf);
  const variables = await session.query("SHOW GLOBAL VARIABLES");
  const logs = await read("SHOW BINARY LOG STATUS", "SHOW MASTER STATUS");
  const definers = new Map((await read(...DEFINERS_SQL)).map((row) => [String(row.definer), row]));
  return {
    variables: Object.fromEntries(variables.map((row) => [row.Variable_name, String(row.Value)])),
    executed: (await column("SELECT @@GLOBAL.gtid_executed")).join(),
    purged: (await column("SELECT @@GLOBAL.gtid_purged")).join(),
    account: parseAccount((await column("SELECT CURRENT_USER()")).join()),
    grants: await column("SHOW GRANTS"),
    plugins: await column(PLUGINS_SQL),
    hasKeyring: (await read(...KEYRING_SQL)).length > 0,
    hasLogFilter: logs.some((row) => row.Binlog_Do_DB || row.Binlog_Ignore_DB),
    hasChannel: (await read("SHOW REPLICA STATUS")).length > 0,
    memberIds: (await column(MEMBER_IDS_SQL)).map(Number),
    rdsRetentionHours: (await column(RDS_RETENTION_SQL)).map(Number)[0],
    ...await readTables(session),
    accounts: (await read(ACCOUNTS_SQL))
      .map((row) => ({ ...accountOf(row), plugin: String(row.plugin) })),
    definers: [...definers]
      .map(([definer, row]) => ({ ...parseAccount(definer), object: qualifiedNameOf(row) })),
  };
}

async function readTables(session: Session): Promise<Pick<ServerFacts, "tables" | "brokenViews">> {
  const rows = await session.query(TABLES_SQL);
  const columns = await session.query(KEY_COLUMNS_SQL);
  const keyed = new Set(columns.filter(({ kind }) => kind === "PRI").map(qualifiedNameOf));
  const counters = new Map(
    columns.filter(({ kind }) => kind !== "PRI").map((
      row,
    ) => [qualifiedNameOf(row), quoteIdentifier(row.field)]),
  );
  return {
    tables: rows.filter(({ type }) => type === "BASE TABLE").map((row) => ({
      name: qualifiedNameOf(row),
      engine: String(row.engine),
      hasKey: keyed.has(qualifiedNameOf(row)),
      counter: counters.get(qualifiedNameOf(row)),
      isPartitioned: String(row.options).includes("partitioned"),
      isEncrypted: /ENCRYPTION=.Y/i.test(String(row.options)),
      bytes: Number(row.bytes),
    })),
    brokenViews: rows.filter(({ comment, type }) => type === "VIEW" && comment !== "VIEW")
      .map(qualifiedNameOf),
  };
}

async function readIfPossible(session: Session, statements: readonly string[]): Promise<Row[]> {
  const results: Row[][] = [];
  for (const statement of statements) {
    try {
      results.push(await session.query(statement));
    } catch (error) {
      if (!UNREADABLE_ERRORS.includes(sqlErrno(error) ?? 0)) throw error;
    }
  }
  return results.flat();
}
