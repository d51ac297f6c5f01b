// What keeps MySQL Shell from starting a group again after a complete outage, asked while the group is well: it then
// checks every table, and refuses for one without a key. Reads only.

import { quoteName } from "../quote.ts";
import type { Session } from "../session.ts";

/** As many as a message has room for. */
export const MOST = 10;
/** Servers with many thousands of tables take their time. */
const LIMIT_MS = 60_000;

const TABLES_SQL = `
  SELECT CONCAT(t.TABLE_SCHEMA, '.', t.TABLE_NAME) name FROM information_schema.TABLES t
   WHERE t.TABLE_TYPE = 'BASE TABLE'
     AND t.TABLE_SCHEMA NOT IN ('mysql', 'sys', 'performance_schema', 'information_schema')
     AND NOT EXISTS (SELECT 1 FROM information_schema.STATISTICS s
       WHERE s.TABLE_SCHEMA = t.TABLE_SCHEMA AND s.TABLE_NAME = t.TABLE_NAME AND s.NON_UNIQUE = 0
       GROUP BY s.INDEX_NAME HAVING SUM(s.NULLABLE = 'YES') = 0)
   ORDER BY 1 LIMIT ${MOST + 1}`;
const CHANNELS_SQL = `
  SELECT CHANNEL_NAME name FROM performance_schema.replication_connection_configuration
   WHERE CHANNEL_NAME NOT LIKE 'group\\_replication\\_%' AND CHANNEL_NAME NOT LIKE '\\_\\_mysql\\_innodb%' ORDER BY 1`;

/** Each as a sentence with what to do; empty if nothing is in the way. @throws SqlError */
export async function readRestartObstacles(session: Session): Promise<string[]> {
  const tables = await namesOf(session, TABLES_SQL);
  const channels = await namesOf(session, CHANNELS_SQL);
  const [table = ""] = tables;
  return [
    ...tables.length === 0 ? [] : [
      `tables without a primary key: ${listed(tables)}. Give each one, for example: ALTER TABLE ${
        quoted(table)
      } ` +
      "ADD COLUMN my_row_id BIGINT UNSIGNED AUTO_INCREMENT INVISIBLE PRIMARY KEY FIRST",
    ],
    ...channels.map((name) =>
      `a replication channel of somebody's own, '${name}'. Once it is not needed: ` +
      `STOP REPLICA FOR CHANNEL '${name}'; RESET REPLICA ALL FOR CHANNEL '${name}'`
    ),
  ];
}

/** Names that were read up to one more than there is room for. */
export function listed(names: readonly string[]): string {
  return names.slice(0, MOST).join(", ") + (names.length > MOST ? " and more" : "");
}

async function namesOf(session: Session, sql: string): Promise<string[]> {
  return (await session.query(sql, [], LIMIT_MS)).map(({ name }) => String(name));
}

function quoted(table: string): string {
  const [schema = "", ...name] = table.split(".");
  return quoteName(schema, name.join("."));
}
