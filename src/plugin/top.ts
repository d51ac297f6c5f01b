// The statements of `kubectl mysql top`. They show digests, in which MySQL has replaced all
// literal values, so the output holds no data of the application.

import { columns } from "./status-text.ts";

const COSTLIEST_DIGESTS = `
  SELECT FORMAT_PICO_TIME(SUM_TIMER_WAIT) total, COUNT_STAR calls,
         FORMAT_PICO_TIME(AVG_TIMER_WAIT) average, FORMAT_PICO_TIME(QUANTILE_99) p99,
         SUM_ROWS_EXAMINED DIV COUNT_STAR rows_per_call, IFNULL(SCHEMA_NAME, '') db,
         LEFT(IFNULL(DIGEST_TEXT, '(digests beyond performance_schema_digests_size)'), 100) statement
    FROM performance_schema.events_statements_summary_by_digest
   WHERE IFNULL(DIGEST_TEXT, '') NOT REGEXP 'performance_schema|mysql_innodb_cluster|@@|^SHOW|^SET'
   ORDER BY SUM_TIMER_WAIT DESC LIMIT 10`;

// The blocker is found by its transaction. For a row that was just inserted, BLOCKING_THREAD_ID
// names the waiter, because InnoDB records that lock only when another thread needs it.
const LOCK_WAITS = `
  SELECT waiter.PROCESSLIST_ID connection, waiter.PROCESSLIST_USER user,
         waiter.PROCESSLIST_TIME seconds, kind, object, holder.PROCESSLIST_ID blocked_by,
         holder.PROCESSLIST_USER blocking_user,
         (SELECT LEFT(DIGEST_TEXT, 60) FROM performance_schema.events_statements_current
           WHERE THREAD_ID = waiter.THREAD_ID ORDER BY EVENT_ID DESC LIMIT 1) statement
    FROM (SELECT 'row' kind, CONCAT_WS('.', OBJECT_SCHEMA, OBJECT_NAME) object,
                 REQUESTING_THREAD_ID waiting, owner.THREAD_ID holding
            FROM performance_schema.data_lock_waits waits
            LEFT JOIN information_schema.INNODB_TRX ON trx_id = BLOCKING_ENGINE_TRANSACTION_ID
            LEFT JOIN performance_schema.threads owner ON owner.PROCESSLIST_ID = trx_mysql_thread_id
            JOIN performance_schema.data_locks locks
              ON locks.ENGINE = waits.ENGINE AND ENGINE_LOCK_ID = REQUESTING_ENGINE_LOCK_ID
           UNION
          SELECT 'metadata', CONCAT_WS('.', wanted.OBJECT_SCHEMA, wanted.OBJECT_NAME),
                 wanted.OWNER_THREAD_ID, held.OWNER_THREAD_ID
            FROM performance_schema.metadata_locks wanted
            JOIN performance_schema.metadata_locks held ON held.OBJECT_TYPE = wanted.OBJECT_TYPE
             AND held.OBJECT_SCHEMA <=> wanted.OBJECT_SCHEMA
             AND held.OBJECT_NAME <=> wanted.OBJECT_NAME
             AND held.OWNER_THREAD_ID <> wanted.OWNER_THREAD_ID
           WHERE wanted.LOCK_STATUS = 'PENDING' AND held.LOCK_STATUS = 'GRANTED') pairs
    JOIN performance_schema.threads waiter ON waiter.THREAD_ID = waiting
    LEFT JOIN performance_schema.threads holder ON holder.THREAD_ID = holding
   ORDER BY seconds DESC, connection LIMIT 20`;

/** The mysql client prints this line before each result. */
const SEPARATOR = "section";
const HEADINGS = ["Costliest statements since mysqld started", "Current lock waits"];

export const TOP_SQL = [COSTLIEST_DIGESTS, LOCK_WAITS]
  .map((sql) => `SELECT @@hostname ${SEPARATOR}; ${sql};\n`).join("");

/** Splits what the mysql client printed for TOP_SQL: rows of fields that are separated by tabs. */
function splitSections(output: string): { member: string; head: string[]; rows: string[][] }[] {
  return output.split(new RegExp(`^${SEPARATOR}\n`, "m")).slice(1).map((section) => {
    const [member = "", ...lines] = section.trimEnd().split("\n");
    const [head = [], ...rows] = lines.map((line) => line.split("\t"));
    return { member, head, rows };
  });
}

export function renderTop(output: string): string {
  return splitSections(output).map(({ head, member, rows }, index) => {
    const table = columns([head.map((name) => name.toUpperCase()), ...rows]);
    return `${HEADINGS[index]}, on ${member}:\n${table || "none"}\n`;
  }).join("\n");
}

/** The same tables for `--output`, with an object for each row. */
export function parseTop(output: string): object {
  const sections = splitSections(output);
  const [statements, lockWaits] = sections.map(({ head, rows }) =>
    rows.map((row) => Object.fromEntries(head.map((name, at) => [name, row[at]?.trim()])))
  );
  return { name: sections[0]?.member, statements, lockWaits };
}
