// Reads the facts about a server that obstacles.ts judges. It changes nothing on that server.

import type { SourceRequest } from "../api/backup/initial-copy.ts";
import {
  ANY_FOREIGN_KEY_SQL,
  isApplicationSchemaSql,
  parseAccount,
} from "../api/cluster/source-scope.ts";
import type { AccountName } from "../mysql/accounts/accounts.ts";
import { quoteIdentifier } from "../mysql/quote.ts";
import { ignoreErrno, type Row, type Session } from "../mysql/session.ts";
import { DEFINER_TABLES } from "../mysql/standby/definers.ts";
import { readReadOnlyOverriders } from "../mysql/standby/overriders.ts";
import { readSettings, type Settings } from "../mysql/standby/settings.ts";
import { readSystemZoneRules, type ZoneRules } from "../mysql/backup/time-zones.ts";
import { USES_XA_SQL } from "./prepared-xa.ts";

export type TableFacts = {
  /** Quoted, and qualified with the schema. */
  readonly name: string;
  readonly engine: string;
  readonly hasKey: boolean;
  /** The quoted name of its AUTO_INCREMENT column, unless that is in the primary key. */
  readonly counter?: string | undefined;
  readonly isPartitioned?: boolean;
  readonly isEncrypted: boolean;
  /** It was created or rebuilt within the last day. */
  readonly isRecent?: boolean;
  readonly bytes: number;
};

export type EventFacts = {
  /** Quoted, and qualified with the schema. */
  readonly name: string;
  readonly definer: AccountName;
  readonly isEnabled: boolean;
  readonly timeZone: string;
  readonly charset: string;
  readonly collation: string;
  /** When a one-time event is due, in its time zone. */
  readonly executeAt?: string | undefined;
};

/** For example, the name `replicate_ignore_db` with the rule `a,b`. */
export type ReplicationFilter = { readonly name: string; readonly rule: string };
type Definer = AccountName & { readonly object: string };

export type ServerFacts = {
  readonly variables: Readonly<Record<string, string>>;
  /** The settings that the cut-over compares. */
  readonly settings: Settings;
  readonly systemZone: ZoneRules;
  /** The zones in the time zone tables. */
  readonly zoneNames: readonly string[];
  readonly executed: string;
  readonly purged: string;
  /** The account that has logged in, and its SHOW GRANTS. */
  readonly account: AccountName;
  readonly grants: readonly string[];
  readonly plugins: readonly string[];
  readonly hasKeyring: boolean;
  readonly hasLogFilter: boolean;
  readonly hasChannel: boolean;
  readonly filters: readonly ReplicationFilter[];
  /** A replica is connected. Stopped replicas cannot be seen. */
  readonly hasReplicas: boolean;
  readonly usesXa: boolean;
  readonly hasForeignKeys: boolean;
  /** The server IDs of all members, if the server is in an InnoDB Cluster. */
  readonly memberIds: readonly number[];
  /** Undefined unless the server is on Amazon RDS. */
  readonly rdsRetentionHours: number | undefined;
  readonly tables: readonly TableFacts[];
  readonly brokenViews: readonly string[];
  /** Empty if the account may not read them. */
  readonly accounts:
    readonly (AccountName & { readonly plugin: string; readonly isLocked: boolean })[];
  /** The accounts that can write in spite of read_only. */
  readonly overriders: readonly AccountName[];
  /** Each definer, with one of its objects. */
  readonly definers: readonly Definer[];
  /** Each routine and trigger that runs as its definer. */
  readonly programs: readonly Definer[];
  readonly events: readonly EventFacts[];
};

export type CopyFacts = {
  /** The server that is copied. */
  readonly donor: ServerFacts;
  /** The temporary mysqld, which has the first member's version, settings and environment. */
  readonly target: ServerFacts;
  readonly freeBytes: number;
};

export type SourceFacts = CopyFacts & SourceRequest & {
  /** The server that is followed. If it is not the donor, it was read after the donor. */
  readonly source: ServerFacts;
  readonly passwordBytes: number;
};

/**
 * Errors for a missing privilege, and for a table, column, variable or statement that the server lacks. The
 * check reports privileges and versions itself, and must go on to find the other obstacles.
 */
const UNREADABLE_ERRORS = [1044, 1049, 1054, 1064, 1142, 1146, 1193, 1227, 1305];

const TABLES_SQL = `SELECT TABLE_SCHEMA \`schema\`, TABLE_NAME name, TABLE_TYPE type, ENGINE engine,
    TABLE_COMMENT comment, CREATE_OPTIONS options, DATA_LENGTH + INDEX_LENGTH bytes,
    CREATE_TIME > NOW() - INTERVAL 1 DAY isRecent
  FROM information_schema.TABLES WHERE ${isApplicationSchemaSql("TABLE_SCHEMA")} ORDER BY 1, 2`;
/** A unique key without nullable columns also shows as PRI, and Group Replication accepts it. */
const KEY_COLUMNS_SQL =
  `SELECT TABLE_SCHEMA \`schema\`, TABLE_NAME name, COLUMN_NAME field, COLUMN_KEY kind
  FROM information_schema.COLUMNS WHERE (COLUMN_KEY = 'PRI' OR EXTRA LIKE '%auto_increment%')
    AND ${isApplicationSchemaSql("TABLE_SCHEMA")}`;
const definersSql = (
  [table, prefix]: readonly [string, string],
): string => `SELECT DEFINER definer, ${prefix}_SCHEMA \`schema\`, ${prefix}_NAME name
    FROM information_schema.${table} WHERE ${isApplicationSchemaSql(`${prefix}_SCHEMA`)}`;
const DEFINERS_SQL = Object.entries(DEFINER_TABLES).map(definersSql);
const PROGRAMS_SQL = [
  `${definersSql(["ROUTINES", "ROUTINE"])} AND SECURITY_TYPE = 'DEFINER' ORDER BY 2, 3`,
  `${definersSql(["TRIGGERS", "TRIGGER"])} ORDER BY 2, 3`,
];
const EVENTS_SQL = `SELECT EVENT_SCHEMA \`schema\`, EVENT_NAME name, DEFINER definer, STATUS status,
    TIME_ZONE zone, EXECUTE_AT executeAt, CHARACTER_SET_CLIENT charset, COLLATION_CONNECTION collation
  FROM information_schema.EVENTS WHERE ${isApplicationSchemaSql("EVENT_SCHEMA")} ORDER BY 1, 2`;
/** These outlive a channel, which SHOW REPLICA STATUS needs. */
const GLOBAL_FILTERS_SQL = `SELECT FILTER_NAME name, FILTER_RULE rule
  FROM performance_schema.replication_applier_global_filters`;
const KEYRING_SQL = [
  "SELECT 1 FROM performance_schema.keyring_component_status WHERE STATUS_VALUE = 'Active'",
  "SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_TYPE = 'KEYRING' AND PLUGIN_STATUS = 'ACTIVE'",
];
export const PLUGINS_SQL =
  "SELECT PLUGIN_NAME FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE'";
const MEMBER_IDS_SQL =
  "SELECT attributes->>'$.server_id' FROM mysql_innodb_cluster_metadata.instances";
const RDS_RETENTION_SQL =
  "SELECT value FROM mysql.rds_configuration WHERE name = 'binlog retention hours'";
export const ACCOUNTS_SQL =
  "SELECT User user, Host host, plugin, account_locked locked FROM mysql.user ORDER BY 1, 2";

export const qualifiedNameOf = ({ name, schema }: Row): string => quoteIdentifier(schema, name);
export const firstColumnOf = (row: Row): string => String(Object.values(row)[0] ?? "");
export const accountOf = ({ host, user }: Row): AccountName => ({
  user: String(user),
  host: String(host),
});
const definerOf = (row: Row): Definer => (
  { ...parseAccount(String(row.definer)), object: qualifiedNameOf(row) }
);

/** @throws SqlError */
export async function readServerFacts(session: Session): Promise<ServerFacts> {
  const read = (...statements: string[]): Promise<Row[]> => readIfPossible(session, statements);
  const column = async (sql: string): Promise<string[]> => (await read(sql)).map(firstColumnOf);
  const variables = await session.query("SHOW GLOBAL VARIABLES");
  const logs = await read("SHOW BINARY LOG STATUS", "SHOW MASTER STATUS");
  const channels = await read("SHOW REPLICA STATUS");
  return {
    variables: Object.fromEntries(variables.map((row) => [row.Variable_name, String(row.Value)])),
    settings: await ifReadable(readSettings(session)) ?? {},
    systemZone: await ifReadable(readSystemZoneRules(session)) ?? [],
    zoneNames: await column("SELECT Name FROM mysql.time_zone_name"),
    executed: (await column("SELECT @@GLOBAL.gtid_executed")).join(),
    purged: (await column("SELECT @@GLOBAL.gtid_purged")).join(),
    account: parseAccount((await column("SELECT CURRENT_USER()")).join()),
    grants: await column("SHOW GRANTS"),
    plugins: await column(PLUGINS_SQL),
    hasKeyring: (await read(...KEYRING_SQL)).length > 0,
    hasLogFilter: logs.some((row) => row.Binlog_Do_DB || row.Binlog_Ignore_DB),
    hasChannel: channels.length > 0,
    filters: filtersOf(channels, await read(GLOBAL_FILTERS_SQL)),
    hasReplicas: (await read("SHOW REPLICAS")).length > 0,
    usesXa: (await read(...USES_XA_SQL)).length > 0,
    hasForeignKeys: (await read(ANY_FOREIGN_KEY_SQL)).length > 0,
    memberIds: (await column(MEMBER_IDS_SQL)).map(Number),
    rdsRetentionHours: (await column(RDS_RETENTION_SQL)).map(Number)[0],
    ...await readTables(session),
    ...await readPrograms(session),
    accounts: (await read(ACCOUNTS_SQL)).map((row) => (
      { ...accountOf(row), plugin: String(row.plugin), isLocked: row.locked === "Y" }
    )),
    overriders: await ifReadable(readReadOnlyOverriders(session)) ?? [],
  };
}

function filtersOf(channels: readonly Row[], globals: readonly Row[]): ReplicationFilter[] {
  return [...channels.flatMap(Object.entries), ...globals.map(({ name, rule }) => [name, rule])]
    .map(([name, rule]) => ({ name: String(name).toLowerCase(), rule: String(rule ?? "") }))
    .filter(({ name, rule }) => name.startsWith("replicate_") && rule !== "");
}

async function readPrograms(
  session: Session,
): Promise<Pick<ServerFacts, "definers" | "programs" | "events">> {
  const definers = await readIfPossible(session, DEFINERS_SQL);
  return {
    definers: [...new Map(definers.map((row) => [row.definer, definerOf(row)])).values()],
    programs: (await readIfPossible(session, PROGRAMS_SQL)).map(definerOf),
    events: (await readIfPossible(session, [EVENTS_SQL])).map((row) => ({
      name: qualifiedNameOf(row),
      definer: parseAccount(String(row.definer)),
      isEnabled: row.status === "ENABLED",
      timeZone: String(row.zone),
      charset: String(row.charset),
      collation: String(row.collation),
      executeAt: row.executeAt === null ? undefined : String(row.executeAt),
    })),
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
      isRecent: Number(row.isRecent) === 1,
      bytes: Number(row.bytes),
    })),
    brokenViews: rows.filter(({ comment, type }) => type === "VIEW" && comment !== "VIEW")
      .map(qualifiedNameOf),
  };
}

async function readIfPossible(session: Session, statements: readonly string[]): Promise<Row[]> {
  const results: Row[][] = [];
  for (const sql of statements) results.push(await ifReadable(session.query(sql)) ?? []);
  return results.flat();
}

async function ifReadable<T>(reading: Promise<T>): Promise<T | undefined> {
  return await reading.catch(ignoreErrno(...UNREADABLE_ERRORS));
}
