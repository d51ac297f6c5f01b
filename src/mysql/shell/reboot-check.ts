// Finds what would stop MySQL Shell from joining a member, or from rebooting the group after a
// complete outage: tables that Group Replication does not support, and unmanaged replication
// channels. The checks are read-only.

import { findNamesInDictionary } from "../dictionary/slices.ts";
import { quoteIdentifier } from "../quote.ts";
import { SOURCE_CHANNEL } from "../replication/channel.ts";
import type { Session } from "../session.ts";

/** The maximum number of names in one message. */
export const MAX_LISTED_NAMES = 10;

/** The tables that fail MySQL Shell's instance check, as `schema.table`. The lists may be cut short. */
export type UnsupportedTables = {
  readonly withOtherEngine: readonly string[];
  readonly withoutKey: readonly string[];
};

type SliceFilter = (alias: string) => string;

const userTablesSql = (within: SliceFilter): string => `
  SELECT CONCAT(t.TABLE_SCHEMA, '.', t.TABLE_NAME) name FROM information_schema.TABLES t
   WHERE t.TABLE_TYPE = 'BASE TABLE' ${within("t")}
     AND t.TABLE_SCHEMA NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema')`;
const tablesWithOtherEngineSql = (within: SliceFilter): string =>
  `${userTablesSql(within)} AND t.ENGINE NOT IN ('InnoDB', 'MEMORY')`;
const tablesWithoutKeySql = (within: SliceFilter): string => `${userTablesSql(within)}
     AND NOT EXISTS (SELECT 1 FROM information_schema.STATISTICS s
       WHERE s.TABLE_SCHEMA = t.TABLE_SCHEMA AND s.TABLE_NAME = t.TABLE_NAME AND s.NON_UNIQUE = 0
       GROUP BY s.INDEX_NAME HAVING SUM(s.NULLABLE = 'YES') = 0)`;
/** An interrupted connectivity test of the Shell leaves `mysqlsh.test`, which the Shell tolerates. */
const UNMANAGED_CHANNELS_SQL = `
  SELECT CHANNEL_NAME name FROM performance_schema.replication_connection_configuration
   WHERE CHANNEL_NAME NOT LIKE 'group\\_replication\\_%' AND CHANNEL_NAME NOT LIKE '\\_\\_mysql\\_innodb%'
     AND CHANNEL_NAME <> 'mysqlsh.test' ORDER BY 1`;

/**
 * Returns a message, with a remedy, for each problem that would block a reboot of the group.
 * @throws SqlError
 */
export async function readGroupRebootBlockers(session: Session): Promise<string[]> {
  const tables = await readUnsupportedTables(session);
  const channels = (await session.query(UNMANAGED_CHANNELS_SQL)).map(({ name }) => String(name));
  return [
    ...tables ? describeUnsupportedTables(tables, channels.includes(SOURCE_CHANNEL)) : [],
    ...channels.filter((name) => name !== SOURCE_CHANNEL).map((name) =>
      `the unmanaged replication channel '${name}'. When it is no longer needed, run: ` +
      `STOP REPLICA FOR CHANNEL '${name}'; RESET REPLICA ALL FOR CHANNEL '${name}'`
    ),
  ];
}

/** Undefined if there are none. @throws SqlError */
export async function readUnsupportedTables(
  session: Session,
): Promise<UnsupportedTables | undefined> {
  const limit = MAX_LISTED_NAMES + 1;
  const withOtherEngine = await findNamesInDictionary(session, tablesWithOtherEngineSql, limit);
  const withoutKey = await findNamesInDictionary(session, tablesWithoutKeySql, limit);
  return withOtherEngine.length + withoutKey.length > 0
    ? { withOtherEngine, withoutKey }
    : undefined;
}

/**
 * Pure: names the tables and their remedy. The engine comes first, because a CSV table can have no
 * key. `atSource` is for a standby, which would diverge if it were changed itself.
 */
export function describeUnsupportedTables(
  { withOtherEngine, withoutKey }: UnsupportedTables,
  atSource: boolean,
): string[] {
  const alter = ([table = ""]: readonly string[]): string =>
    `for example: ALTER TABLE ${quoteTable(table)}`;
  const convert = `Convert each table${atSource ? " at the source" : ""}, ${
    alter(withOtherEngine)
  } ENGINE=InnoDB`;
  const addKey = atSource
    ? "Add one to each table at the source. Use existing columns, or fill a new table and swap the " +
      "two, because each replica would number a new AUTO_INCREMENT column differently"
    : "Add one to each table. It must include the partitioning columns, and can use an existing " +
      `AUTO_INCREMENT column. For a table with neither, ${alter(withoutKey)} ` +
      "ADD COLUMN my_row_id BIGINT UNSIGNED AUTO_INCREMENT INVISIBLE PRIMARY KEY FIRST";
  const describe = (what: string, names: readonly string[], remedy: string): string[] =>
    names.length === 0 ? [] : [`tables ${what}: ${formatTruncatedNameList(names)}. ${remedy}`];
  return [
    ...describe("that do not use InnoDB", withOtherEngine, convert),
    ...describe("without a primary key", withoutKey, addKey),
  ];
}

/** Joins up to MAX_LISTED_NAMES names with commas, and appends "and more" if there are others. */
export function formatTruncatedNameList(names: readonly string[]): string {
  return names.slice(0, MAX_LISTED_NAMES).join(", ") +
    (names.length > MAX_LISTED_NAMES ? " and more" : "");
}

function quoteTable(table: string): string {
  const [schema = "", ...name] = table.split(".");
  return quoteIdentifier(schema, name.join("."));
}
