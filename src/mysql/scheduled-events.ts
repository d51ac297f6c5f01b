// Reads and changes the status of the users' scheduled events (CREATE EVENT). The primary's agent
// records that status in two cluster tags of the AdminAPI's metadata, which is replicated and cloned
// with the data: the list of disabled events, and a full record (event-decision.ts).

import { type ClientCharset, runInCharset } from "./client-charset.ts";
import type { EventRecord } from "./event-decision.ts";
import { quoteIdentifier } from "./quote.ts";
import { readClusterTag } from "./replication/cluster-tags.ts";
import { findMissingSchemaPrivileges } from "./schemas.ts";
import type { Session } from "./session.ts";

const DISABLED_EVENTS_TAG = "operator_events_off";
const RECORD_TAG = "operator_events";
const EVENTS_SQL = `
  SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) id, EVENT_SCHEMA \`schema\`, EVENT_NAME name, DEFINER definer, STATUS status,
      CHARACTER_SET_CLIENT charset, COLLATION_CONNECTION collation,
      UNIX_TIMESTAMP(CREATED) * 1000 createdAt, UNIX_TIMESTAMP(LAST_ALTERED) * 1000 alteredAt,
      UNIX_TIMESTAMP(IFNULL(CONVERT_TZ(EXECUTE_AT, TIME_ZONE, @@SESSION.time_zone), EXECUTE_AT)) * 1000 executeAt
    FROM information_schema.EVENTS ORDER BY id`;
const DISABLED_EVENTS_SQL =
  `SELECT attributes->>'$.tags.${DISABLED_EVENTS_TAG}' record FROM mysql_innodb_cluster_metadata.clusters`;

/**
 * Disables the events that the tag lists and that are enabled here. A standby needs this before its
 * scheduler starts, because a source disables a finished event without a log entry.
 * @throws SqlError
 */
export async function disableRecordedEvents(session: Session): Promise<void> {
  const record = await readDisabledEventsTag(session) ?? [];
  for (const event of await readEvents(session)) {
    if (event.status !== "ENABLED" || !record.includes(event.id)) continue;
    await setEventStatus(session, event, "DISABLE");
  }
}

/**
 * Enables the scheduled events listed in `ids`. A server that was cloned from a replica needs this,
 * because a replica stores all events as disabled.
 * @throws SqlError
 */
export async function enableScheduledEvents(
  session: Session,
  ids: readonly string[],
): Promise<void> {
  for (const event of await readEvents(session)) {
    if (isReplicaSideDisabled(event) && ids.includes(event.id)) {
      await setEventStatus(session, event, "ENABLE");
    }
  }
}

export type UserEvent = ClientCharset & {
  readonly id: string;
  readonly schema: string;
  /** The event's name, quoted for SQL and qualified with its schema. */
  readonly name: string;
  readonly plainName: string;
  /** When a one-time event runs, in milliseconds since 1970. */
  readonly executeAt: number | undefined;
  readonly createdAt: number;
  readonly alteredAt: number;
  readonly definer: string;
  readonly status: string;
};

/** True if the event is disabled only because it arrived by replication. */
export const isReplicaSideDisabled = ({ status }: UserEvent): boolean =>
  status.endsWith("SIDE_DISABLED");

/** @throws SqlError */
export async function readEvents(session: Session): Promise<UserEvent[]> {
  return (await session.query(EVENTS_SQL)).map((row) => ({
    id: String(row.id),
    schema: String(row.schema),
    plainName: String(row.name),
    executeAt: row.executeAt === null ? undefined : Number(row.executeAt),
    createdAt: Number(row.createdAt),
    alteredAt: Number(row.alteredAt),
    name: quoteIdentifier(row.schema, row.name),
    definer: quoteDefiner(String(row.definer)),
    status: String(row.status),
    charset: String(row.charset),
    collation: String(row.collation),
  }));
}

/**
 * Changes only an event's status. ALTER EVENT also stores the session's account, character set and
 * collation, with which the server then reads the unchanged body, so this repeats the event's own.
 * The SQL mode and the time zone change only with the body and the schedule.
 * @throws SqlError
 */
export async function setEventStatus(
  session: Session,
  event: UserEvent,
  status: "ENABLE" | "DISABLE",
): Promise<void> {
  const statement = `ALTER DEFINER = ${event.definer} EVENT ${event.name} ${status}`;
  await runInCharset(session, statement, event);
}

/** Lists the events that are not enabled; undefined if the account cannot see all. @throws SqlError */
export async function readDisabledEvents(session: Session): Promise<string[] | undefined> {
  if ((await findMissingSchemaPrivileges(session)).includes("EVENT")) return undefined;
  return (await readEvents(session)).filter(({ status }) => status !== "ENABLED").map(({ id }) =>
    id
  );
}

/** @throws SqlError */
export async function readDisabledEventsTag(session: Session): Promise<string[] | undefined> {
  const text = (await session.query(DISABLED_EVENTS_SQL))[0]?.record;
  return typeof text === "string" ? JSON.parse(text) as string[] : undefined;
}

/** @throws SqlError */
export async function readEventRecord(session: Session): Promise<EventRecord | undefined> {
  const text = await readClusterTag(session, RECORD_TAG);
  return text === undefined ? undefined : JSON.parse(text) as EventRecord;
}

/** Without `record`, removes the earlier one. @throws SqlError */
export async function writeDisabledEventsTag(
  session: Session,
  disabled: readonly string[],
  record?: EventRecord,
): Promise<void> {
  const tags = JSON.stringify({
    tags: { [DISABLED_EVENTS_TAG]: disabled, [RECORD_TAG]: record ? JSON.stringify(record) : null },
  });
  await session.query(
    "UPDATE mysql_innodb_cluster_metadata.clusters SET attributes = JSON_MERGE_PATCH(attributes, ?)",
    [tags],
  );
}

function quoteDefiner(definer: string): string {
  const at = definer.lastIndexOf("@");
  return [definer.slice(0, at), definer.slice(at + 1)].map((part) => quoteIdentifier(part)).join(
    "@",
  );
}
