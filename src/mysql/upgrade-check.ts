// Read-only checks for anything that would block an upgrade to the next MySQL release series.

import { findNamesInDictionary } from "./dictionary/slices.ts";
import { readMemberFacts } from "./queries.ts";
import { formatTruncatedNameList, MAX_LISTED_NAMES } from "./shell/reboot-check.ts";
import type { Session } from "./session.ts";

/** A query that selects the names of affected objects, and the message that reports them. */
type UpgradeCheck = {
  /** A function if the query reads every table's definition; see findNamesInDictionary(). */
  readonly sql: string | ((within: (alias: string) => string) => string);
  readonly describe: (names: readonly string[]) => string;
};

const QUERY_TIMEOUT_MS = 60_000;

const accountsSql = (condition: string): string =>
  `SELECT CONCAT(QUOTE(User), '@', QUOTE(Host)) name FROM mysql.user WHERE ${condition}`;

// Keep the start of this check's message unchanged, because
// controllers/cluster/operations/upgrade-mysql.ts matches it.
const NATIVE_PASSWORD_CHECK: UpgradeCheck = {
  sql: accountsSql("plugin = 'mysql_native_password'"),
  describe: (accounts) =>
    "accounts that log in with mysql_native_password, which 8.4 disables and 9.x removes: " +
    `${formatTruncatedNameList(accounts)}. Change the plugin of each account: ` +
    `ALTER USER ${accounts[0]} IDENTIFIED WITH caching_sha2_password BY '...'`,
};

/** Checks for uses of MySQL 8.0 features that 8.4 has removed. */
const REMOVED_IN_8_4_CHECKS: readonly UpgradeCheck[] = [{
  sql: (
    within,
  ) => `SELECT CONCAT_WS('.', TABLE_SCHEMA, TABLE_NAME, COLUMN_NAME) name FROM information_schema.COLUMNS c
         WHERE DATA_TYPE IN ('float', 'double') AND EXTRA LIKE '%auto_increment%' ${within("c")}`,
  describe: (columns) =>
    `FLOAT or DOUBLE columns with AUTO_INCREMENT, on which the upgrade to 8.4 fails: ${
      formatTruncatedNameList(columns)
    }. ` +
    "Give each column an integer type: ALTER TABLE ... MODIFY ... BIGINT AUTO_INCREMENT",
}, {
  // MySQL 8.4 rejects a prefix index on a column listed in PARTITION BY KEY (...). If that list is
  // empty, it rejects a prefix index on any column of the table.
  sql: (within) => `SELECT DISTINCT CONCAT(TABLE_SCHEMA, '.', TABLE_NAME) name
          FROM information_schema.PARTITIONS p JOIN information_schema.STATISTICS s USING (TABLE_SCHEMA, TABLE_NAME)
         WHERE p.PARTITION_ORDINAL_POSITION = 1 AND p.PARTITION_METHOD IN ('KEY', 'LINEAR KEY')
           AND s.SUB_PART IS NOT NULL ${within("p")} ${within("s")}
           AND (COALESCE(p.PARTITION_EXPRESSION, '') = ''
                OR LOCATE(CONCAT('\`', s.COLUMN_NAME, '\`'), p.PARTITION_EXPRESSION) > 0)`,
  describe: (tables) =>
    `tables that combine PARTITION BY KEY with a prefix index, on which the upgrade to 8.4 fails: ${
      formatTruncatedNameList(tables)
    }. ` +
    "Partition each table by columns that have no prefix index, or run ALTER TABLE ... REMOVE PARTITIONING",
}, {
  sql: accountsSql(
    "plugin = 'authentication_fido' OR User_attributes->'$.multi_factor_authentication' LIKE '%authentication_fido%'",
  ),
  describe: (accounts) =>
    `accounts that log in with authentication_fido, which 8.4 does not have: ${
      formatTruncatedNameList(accounts)
    }. ` +
    "Give each account another authentication method with ALTER USER",
}, {
  sql: `SELECT PLUGIN_NAME name FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE'
           AND PLUGIN_NAME IN ('authentication_fido', 'keyring_file', 'keyring_encrypted_file', 'keyring_oci')`,
  describe: (plugins) =>
    `plugins that 8.4 does not have: ${
      formatTruncatedNameList(plugins)
    }. Stop loading each plugin. ` +
    "For a keyring plugin, first migrate its keys to a keyring component",
}];

/**
 * Returns a message, with a remedy, for each problem that would block the upgrade.
 * @throws SqlError
 */
export async function readUpgradeObstacles(session: Session): Promise<string[]> {
  const { version } = await readMemberFacts(session);
  const checks = [
    NATIVE_PASSWORD_CHECK,
    ...version.startsWith("8.0.") ? REMOVED_IN_8_4_CHECKS : [],
  ];
  const obstacles: string[] = [];
  for (const { describe, sql } of checks) {
    const limit = MAX_LISTED_NAMES + 1;
    const names = typeof sql === "string"
      ? (await session.query(`${sql} ORDER BY 1 LIMIT ${limit}`, [], QUERY_TIMEOUT_MS))
        .map(({ name }) => String(name))
      : await findNamesInDictionary(session, sql, limit);
    if (names.length > 0) obstacles.push(describe(names));
  }
  return obstacles;
}
