// Finds what would stop MySQL Shell from rebooting the group after a complete outage: tables
// without a primary key, and unmanaged replication channels. The read-only checks run while the
// group is healthy.

import { findNamesInDictionary } from "../dictionary/slices.ts";
import { quoteIdentifier } from "../quote.ts";
import type { Session } from "../session.ts";
import { SOURCE_CHANNEL } from "../source/channel.ts";

/** The maximum number of names in one message. */
export const MAX_LISTED_NAMES = 10;

const tablesWithoutKeySql = (within: (alias: string) => string): string => `
  SELECT CONCAT(t.TABLE_SCHEMA, '.', t.TABLE_NAME) name FROM information_schema.TABLES t
   WHERE t.TABLE_TYPE = 'BASE TABLE' ${within("t")}
     AND t.TABLE_SCHEMA NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema')
     AND NOT EXISTS (SELECT 1 FROM information_schema.STATISTICS s
       WHERE s.TABLE_SCHEMA = t.TABLE_SCHEMA AND s.TABLE_NAME = t.TABLE_NAME AND s.NON_UNIQUE = 0
       GROUP BY s.INDEX_NAME HAVING SUM(s.NULLABLE = 'YES') = 0)`;
const UNMANAGED_CHANNELS_SQL = `
  SELECT CHANNEL_NAME name FROM performance_schema.replication_connection_configuration
   WHERE CHANNEL_NAME NOT LIKE 'group\\_replication\\_%' AND CHANNEL_NAME NOT LIKE '\\_\\_mysql\\_innodb%' ORDER BY 1`;

/**
 * Returns a message, with a remedy, for each problem that would block a reboot of the group.
 * @throws SqlError
 */
export async function readGroupRebootBlockers(session: Session): Promise<string[]> {
  const tables = await findNamesInDictionary(session, tablesWithoutKeySql, MAX_LISTED_NAMES + 1);
  const channels = (await session.query(UNMANAGED_CHANNELS_SQL)).map(({ name }) => String(name));
  const [table = ""] = tables;
  // A change on a standby would make it diverge.
  const remedy = channels.includes(SOURCE_CHANNEL)
    ? "Add one to each table at the source. Use existing columns, or fill a new table and swap the " +
      "two, because each replica would number a new AUTO_INCREMENT column differently"
    : `Add one to each table, for example: ALTER TABLE ${quoteTable(table)} ` +
      "ADD COLUMN my_row_id BIGINT UNSIGNED AUTO_INCREMENT INVISIBLE PRIMARY KEY FIRST";
  return [
    ...tables.length === 0 ? [] : [
      `tables without a primary key: ${formatTruncatedNameList(tables)}. ${remedy}`,
    ],
    ...channels.filter((name) => name !== SOURCE_CHANNEL).map((name) =>
      `the unmanaged replication channel '${name}'. When it is no longer needed, run: ` +
      `STOP REPLICA FOR CHANNEL '${name}'; RESET REPLICA ALL FOR CHANNEL '${name}'`
    ),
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
