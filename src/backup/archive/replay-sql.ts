// Pure: renders a point-in-time recovery as SQL that the user runs with the mysql client. It has
// the same steps as apply-logs.ts and restoreScheduledEventStates() in
// mysql/archive/event-states.ts.

import type {
  ScheduledEventChange,
  ScheduledEventName,
} from "../../mysql/archive/logged-statements.ts";
import { renderReplayStart } from "./apply-logs.ts";
import type { PointInTimeRecoveryPlan } from "./recovery-chain.ts";

export const REPLAY_SQL_FILE = "replay.sql";
export const SCHEDULED_EVENTS_SQL_FILE = "events.sql";

/**
 * A temporary schema for the table and stored procedures that the generated SQL uses. Creating them
 * does not change the server's GTID set, because the server runs with binary logging off.
 */
const WORK_SCHEMA = "mysql_extract_replay";
const CHANNEL = "'restore'";
const NAME_TYPE = "VARCHAR(64) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin";

/** Encodes text as a hexadecimal SQL literal, which needs no escaping in any SQL mode. */
const literal = (text: string): string => `_utf8mb4 X'${Buffer.from(text).toString("hex")}'`;

/**
 * `schemaKey` and `eventKey` wrap an SQL expression so that names compare as they do in MySQL.
 * Event names are always lower-cased. Schema names are lower-cased only if lower_case_table_names
 * is set.
 */
const schemaKey = (name: string): string =>
  `IF(@@lower_case_table_names = 0, ${name}, LOWER(${name}))`;
const eventKey = (name: string): string => `LOWER(${name})`;
const utf8 = (column: string): string => `CONVERT(${column} USING utf8mb4)`;
const quoted = (name: string): string => `'\`', REPLACE(${name}, '\`', '\`\`'), '\`'`;

/** Renders the two SQL files of a replay, keyed by file name. */
export function renderLogReplaySqlFiles(plan: PointInTimeRecoveryPlan): Record<string, string> {
  return { [REPLAY_SQL_FILE]: renderReplay(plan), [SCHEDULED_EVENTS_SQL_FILE]: renderEvents(plan) };
}

function renderReplay({ skipped, target }: PointInTimeRecoveryPlan): string {
  return `-- Applies the binary logs and verifies the GTID set. Run it once, on freshly extracted data.
CREATE SCHEMA ${WORK_SCHEMA};
USE ${WORK_SCHEMA};
SET @target = '${target}';

-- The replay disables every event that it touches. ${SCHEDULED_EVENTS_SQL_FILE} corrects that from this table.
CREATE TABLE states (db ${NAME_TYPE}, name ${NAME_TYPE},
  enabled BOOL NOT NULL, PRIMARY KEY (db, name));
INSERT INTO states SELECT ${schemaKey(utf8("EVENT_SCHEMA"))},
  ${eventKey(utf8("EVENT_NAME"))}, STATUS = 'ENABLED' FROM information_schema.EVENTS;

DELIMITER //
CREATE PROCEDURE wait_for_target () BEGIN
  DECLARE stalled INT DEFAULT 0;
  DECLARE seen LONGBLOB DEFAULT '';
  WHILE WAIT_FOR_EXECUTED_GTID_SET(@target, 10) DO
    SET stalled = IF(seen = CAST(@@GLOBAL.gtid_executed AS BINARY), stalled + 1, 0);
    SET seen = @@GLOBAL.gtid_executed;
    IF stalled > 360 OR NOT EXISTS (SELECT 1 FROM performance_schema.replication_applier_status
        WHERE CHANNEL_NAME = ${CHANNEL} AND SERVICE_STATE = 'ON') THEN
      SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'The replay has stopped: mysqld.log has the cause';
    END IF;
    SELECT 'Still to apply:', GTID_SUBTRACT(@target, @@GLOBAL.gtid_executed);
  END WHILE;
END//
CREATE PROCEDURE verify () BEGIN
  IF NOT (GTID_SUBSET(@target, @@GLOBAL.gtid_executed)
      AND GTID_SUBSET(@@GLOBAL.gtid_executed, @target)) THEN
    SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'The GTID set differs from the recovery target';
  END IF;
  SELECT 'Verified:', @@GLOBAL.gtid_executed;
END//
DELIMITER ;

-- Statements about the old group's recovery accounts and metadata, which a backup lacks, are skipped.
${renderReplayStart(skipped).join(";\n")};
CALL wait_for_target();
STOP REPLICA FOR CHANNEL ${CHANNEL};
RESET REPLICA ALL;
DROP SCHEMA IF EXISTS mysql_innodb_cluster_metadata;
CALL verify();
`;
}

function renderEvents({ eventChanges, time }: PointInTimeRecoveryPlan): string {
  const host = "SUBSTRING_INDEX(DEFINER, '@', -1)";
  const user = `LEFT(DEFINER, CHAR_LENGTH(DEFINER) - CHAR_LENGTH(${host}) - 1)`;
  const executeAt = "IFNULL(CONVERT_TZ(EXECUTE_AT, TIME_ZONE, '+00:00'), EXECUTE_AT)";
  const end = new Date(time).toISOString().replace("T", " ").replace("Z", "");
  return `-- Prints the statements that give each event the status that it had on the source.
USE ${WORK_SCHEMA};
${eventChanges.flatMap(renderEventChange).map((statement) => `${statement};\n`).join("")}
-- The source has run a one-time event whose time has passed, and no statement records that.
CREATE TEMPORARY TABLE alters (id SERIAL PRIMARY KEY, encoded BLOB)
SELECT charset, collation, CONCAT('ALTER DEFINER = ', ${quoted(utf8(user))}, '@',
    ${quoted(utf8(host))},
    ' EVENT ', ${quoted(utf8("EVENT_SCHEMA"))}, '.',
    ${quoted(utf8("EVENT_NAME"))}, IF(runs, ' ENABLE;', ' DISABLE;')) statement
  FROM (SELECT EVENT_SCHEMA, EVENT_NAME, DEFINER, STATUS,
      CHARACTER_SET_CLIENT charset, COLLATION_CONNECTION collation,
      enabled AND IFNULL(${executeAt} > '${end}', TRUE) runs
    FROM information_schema.EVENTS JOIN states
      ON db = ${schemaKey(utf8("EVENT_SCHEMA"))} COLLATE utf8mb4_bin
      AND name = ${eventKey(utf8("EVENT_NAME"))} COLLATE utf8mb4_bin) known
  WHERE STATUS <> IF(runs, 'ENABLED', 'DISABLED');
-- ALTER EVENT stores the session's character set and collation, so each statement uses its event's.
-- If that character set cannot spell the statement, binary keeps the bytes of the body's literals.
SET SESSION group_concat_max_len = 65536, sql_mode = '';
SELECT IFNULL(CONCAT('UPDATE alters SET encoded = CASE', GROUP_CONCAT(DISTINCT REPLACE(
    ' WHEN charset = ''%'' AND HEX(CONVERT(CONVERT(statement USING %) USING utf8mb4)) = HEX(statement)
      THEN CAST(CONVERT(statement USING %) AS BINARY)', '%', charset) SEPARATOR ''), ' END'), 'DO 0')
  FROM alters INTO @encode;
PREPARE encode FROM @encode;
EXECUTE encode;
SELECT CONCAT('SET character_set_client = ', QUOTE(IF(encoded IS NULL, 'binary', charset)),
    ', collation_connection = ', QUOTE(collation), ';'), IFNULL(encoded, CAST(statement AS BINARY))
  FROM alters;
SELECT 'DROP SCHEMA ${WORK_SCHEMA};';
`;
}

/**
 * Renders SQL that records one change to a scheduled event, such as its creation or removal. The
 * SQL updates the temporary table `states`, which tracks whether each event must be enabled after
 * the replay. applyScheduledEventChanges() has the same rules in TypeScript.
 */
function renderEventChange(change: ScheduledEventChange): string[] {
  if (change.type === "dropSchema") {
    return [`DELETE FROM states WHERE db = ${schemaKey(literal(change.schema))}`];
  }
  const { db, name } = eventKeyExpressions(change.event);
  const where = `WHERE db = ${db} AND name = ${name}`;
  if (change.type === "dropEvent") return [`DELETE FROM states ${where}`];
  const { enabled, renamedTo } = change;
  const row = `states VALUES (${db}, ${name}, ${enabled ?? true})`;
  if (change.type === "createEvent") return [`INSERT IGNORE INTO ${row}`];
  const statements = enabled === undefined ? [] : [`REPLACE INTO ${row}`];
  const to = renamedTo && eventKeyExpressions(renamedTo);
  if (to) statements.push(`UPDATE states SET db = ${to.db}, name = ${to.name} ${where}`);
  return statements;
}

function eventKeyExpressions({ name, schema }: ScheduledEventName): { db: string; name: string } {
  return { db: schemaKey(literal(schema)), name: eventKey(literal(name)) };
}
