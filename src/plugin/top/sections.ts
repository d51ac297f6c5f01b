// The queries of `kubectl mysql top`. They show digests, in which MySQL has replaced all literal
// values, so the output holds no passwords and no data of the application. During a switchover, MySQL
// refuses a query with a derived table, or with any table outside performance_schema.

import { AGENT_USER, EXPORTER_USER } from "../../api/names.ts";
import { isClientSql } from "../../mysql/clients/connections.ts";

const isApplier = (thread: string): string =>
  `${thread}.NAME IN ('thread/sql/replica_sql', 'thread/sql/replica_worker')`;
const userOf = (thread: string): string =>
  `IF(${isApplier(thread)}, 'applier', ${thread}.PROCESSLIST_USER)`;
/** A thread's running statement, or else its last one. */
const statementOf = (thread: string): string => `
  (SELECT LEFT(IFNULL(DIGEST_TEXT, EVENT_NAME), 60) FROM performance_schema.events_statements_current
    WHERE THREAD_ID = ${thread}.THREAD_ID ORDER BY EVENT_ID DESC LIMIT 1)`;
const IS_APPLICATION = `t.NAME NOT REGEXP '^thread/(sql/replica|group_rpl)' AND ${isClientSql()}
  AND PROCESSLIST_USER NOT IN ('${AGENT_USER}', '${EXPORTER_USER}') AND PROCESSLIST_ID <> CONNECTION_ID()`;

const RUNNING = `
  SELECT PROCESSLIST_ID connection, PROCESSLIST_USER user, PROCESSLIST_TIME seconds,
         IFNULL(PROCESSLIST_DB, '') db, IFNULL(PROCESSLIST_STATE, '') state, ${
           statementOf("t")
         } statement
    FROM performance_schema.threads t
   WHERE PROCESSLIST_COMMAND NOT REGEXP '^(Sleep|Daemon|Binlog Dump)' AND ${IS_APPLICATION}
   ORDER BY seconds DESC, connection LIMIT 20`;

const TRANSACTIONS = `
  SELECT PROCESSLIST_ID connection, PROCESSLIST_USER user, TIMER_WAIT DIV 1e12 seconds,
         IF(PROCESSLIST_COMMAND = 'Sleep', PROCESSLIST_TIME, 0) idle_seconds, ${
           statementOf("t")
         } statement
    FROM performance_schema.events_transactions_current JOIN performance_schema.threads t USING (THREAD_ID)
   WHERE STATE = 'ACTIVE' AND AUTOCOMMIT = 'NO' AND ${IS_APPLICATION}
   ORDER BY seconds DESC, connection LIMIT 20`;

const BLOCKED_APPLIERS = `
  SELECT PROCESSLIST_ID connection, PROCESSLIST_TIME seconds,
         IF(PROCESSLIST_STATE LIKE 'Waiting for %', PROCESSLIST_STATE, 'Waiting for row lock') state
    FROM performance_schema.threads t
   WHERE ${isApplier("t")} AND (PROCESSLIST_STATE REGEXP '^Waiting for (.* lock|table flush)$'
      OR THREAD_ID IN (SELECT REQUESTING_THREAD_ID FROM performance_schema.data_lock_waits))`;

/** `from` has the tables `wanted`, `waiter` and `holder`. */
const listWaits = (kind: string, object: string, from: string): string => `
  SELECT DISTINCT waiter.PROCESSLIST_ID connection, ${userOf("waiter")} user,
         waiter.PROCESSLIST_TIME seconds, '${kind}' kind, ${object} object,
         holder.PROCESSLIST_ID blocked_by, ${userOf("holder")} blocking_user, ${
           statementOf("waiter")
         } statement
    FROM ${from} ORDER BY user = 'applier' DESC, seconds DESC, connection LIMIT 20`;
const OBJECT = "CONCAT_WS('.', wanted.OBJECT_SCHEMA, wanted.OBJECT_NAME)";

// The blocker is found by its transaction. For a row that was just inserted, BLOCKING_THREAD_ID
// names the waiter, because InnoDB records that lock only when another thread needs it.
const ROW_WAITS = listWaits(
  "row",
  OBJECT,
  `performance_schema.data_lock_waits waits
    JOIN performance_schema.data_locks wanted
      ON wanted.ENGINE = waits.ENGINE AND ENGINE_LOCK_ID = REQUESTING_ENGINE_LOCK_ID
    JOIN performance_schema.threads waiter ON waiter.THREAD_ID = REQUESTING_THREAD_ID
    LEFT JOIN information_schema.INNODB_TRX ON trx_id = BLOCKING_ENGINE_TRANSACTION_ID
    LEFT JOIN performance_schema.threads holder ON holder.PROCESSLIST_ID = trx_mysql_thread_id`,
);

const METADATA_WAITS = listWaits(
  "metadata",
  `IFNULL(NULLIF(${OBJECT}, ''), wanted.OBJECT_TYPE)`,
  `performance_schema.metadata_locks wanted
    JOIN performance_schema.metadata_locks held ON held.OBJECT_TYPE = wanted.OBJECT_TYPE
     AND held.OBJECT_SCHEMA <=> wanted.OBJECT_SCHEMA AND held.OBJECT_NAME <=> wanted.OBJECT_NAME
     AND held.OWNER_THREAD_ID <> wanted.OWNER_THREAD_ID
    JOIN performance_schema.threads waiter ON waiter.THREAD_ID = wanted.OWNER_THREAD_ID
    LEFT JOIN performance_schema.threads holder ON holder.THREAD_ID = held.OWNER_THREAD_ID
   WHERE wanted.LOCK_STATUS = 'PENDING' AND held.LOCK_STATUS = 'GRANTED'`,
);

// A digest has no account. The agents and MySQL Shell select no database of an application.
const ADMINISTRATION =
  "^(START|STOP) (GROUP|REPLICA)|group_replication|information_schema|`mysql` [.]|" +
  "^(CHANGE|CLONE|DO|FLUSH|GRANT|INSTALL|KILL|PURGE|RESET|REVOKE|UNINSTALL) |^[A-Z]+ (SYSTEM_USER|USER|INSTANCE) |" +
  "^SELECT ([?]$|`?(GET_LOCK|RELEASE_LOCK|WAIT_FOR_EXECUTED|GTID_))|service_[a-z_]+_locks";
const COSTLIEST_DIGESTS = `
  SELECT FORMAT_PICO_TIME(SUM_TIMER_WAIT) total, COUNT_STAR calls,
         FORMAT_PICO_TIME(AVG_TIMER_WAIT) average, FORMAT_PICO_TIME(QUANTILE_99) p99,
         SUM_ROWS_EXAMINED DIV COUNT_STAR rows_per_call, IFNULL(SCHEMA_NAME, '') db,
         LEFT(IFNULL(DIGEST_TEXT, '(digests beyond performance_schema_digests_size)'), 100) statement
    FROM performance_schema.events_statements_summary_by_digest
   WHERE CONCAT_WS(' ', DIGEST_TEXT, SCHEMA_NAME) NOT REGEXP 'performance_schema|mysql_innodb_cluster|@@|^SHOW|^SET'
     AND (IFNULL(SCHEMA_NAME, 'mysql') <> 'mysql' OR IFNULL(DIGEST_TEXT, '') NOT REGEXP '${ADMINISTRATION}')
   ORDER BY SUM_TIMER_WAIT DESC LIMIT 10`;

/** InnoDB's statistics have a row for each partition. Reading them opens and locks no user table. */
const sizesBy = (name: string): string => `
  SELECT ${name} name, FORMAT_BYTES(SUM(clustered_index_size) * @@innodb_page_size) data,
         FORMAT_BYTES(SUM(sum_of_other_index_sizes) * @@innodb_page_size) indexes, SUM(n_rows) estimated_rows
    FROM mysql.innodb_table_stats WHERE database_name NOT REGEXP '^(mysql|sys|mysql_innodb_cluster_metadata.*)$'
   GROUP BY 1 ORDER BY SUM(clustered_index_size + sum_of_other_index_sizes) DESC, 1 LIMIT 10`;

export type Section = {
  /** The field in the output of `-o`. */
  readonly key: string;
  readonly heading: string;
  /** They have the same columns, and each can fail by itself. */
  readonly queries: readonly string[];
};

/** What a member does now. */
export const ACTIVITY_SECTIONS: readonly Section[] = [
  { key: "running", heading: "Running statements", queries: [RUNNING] },
  { key: "transactions", heading: "Open transactions", queries: [TRANSACTIONS] },
  { key: "blockedAppliers", heading: "Blocked appliers", queries: [BLOCKED_APPLIERS] },
  { key: "lockWaits", heading: "Current lock waits", queries: [METADATA_WAITS, ROW_WAITS] },
];

export const ALL_SECTIONS: readonly Section[] = [
  ...ACTIVITY_SECTIONS,
  {
    key: "statements",
    heading: "Costliest statements since mysqld started",
    queries: [COSTLIEST_DIGESTS],
  },
  { key: "databases", heading: "Largest databases", queries: [sizesBy("database_name")] },
  {
    key: "tables",
    heading: "Largest tables",
    queries: [sizesBy("CONCAT(database_name, '.', SUBSTRING_INDEX(table_name, '#p#', 1))")],
  },
];
