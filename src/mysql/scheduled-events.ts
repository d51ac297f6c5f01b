// Events of the users at a new primary. By replication each arrives as one that another server runs, whether that one does
// or not. So the primary keeps a record of those that are switched off, in the AdminAPI's metadata, where clusters have
// tags: it goes wherever the data goes.

import { applyEventChanges, type EventChange, type EventName } from "./binlog/logged-statements.ts";
import { quoteName } from "./quote.ts";
import type { Session } from "./session.ts";

const RECORD = "operator_events_off";
const EVENTS_SQL = `
  SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) id, EVENT_SCHEMA \`schema\`, EVENT_NAME name, DEFINER definer, STATUS status,
      UNIX_TIMESTAMP(IFNULL(CONVERT_TZ(EXECUTE_AT, TIME_ZONE, @@SESSION.time_zone), EXECUTE_AT)) * 1000 executeAt
    FROM information_schema.EVENTS ORDER BY id`;
const RECORD_SQL =
  `SELECT attributes->>'$.tags.${RECORD}' record FROM mysql_innodb_cluster_metadata.clusters`;

/**
 * Enables what ran on the primary before, and keeps the record. Returns the names of what it enabled. Without a record it
 * enables nothing, because it cannot know. Needs EVENT and the right to name any definer. @throws SqlError
 */
export async function keepEvents(session: Session): Promise<string[]> {
  const events = await readEvents(session);
  const text = (await session.query(RECORD_SQL))[0]?.record;
  const record = typeof text === "string" ? JSON.parse(text) as string[] : undefined;
  const due = record === undefined
    ? []
    : events.filter((event) => rests(event) && !record.includes(event.id));
  for (const event of due) await enable(session, event);
  const off = events.filter((event) => event.status !== "ENABLED" && !due.includes(event))
    .map(({ id }) => id);
  if (JSON.stringify(off) !== JSON.stringify(record)) await writeRecord(session, off);
  return due.map(({ id }) => id);
}

/** Has a copy of a replica run these again. @throws SqlError */
export async function enableEvents(session: Session, ids: readonly string[]): Promise<void> {
  for (const event of await readEvents(session)) {
    if (rests(event) && ids.includes(event.id)) await enable(session, event);
  }
}

/**
 * Statements by which a copy of some databases runs the same events as this server. A dump of a replica has them disabled.
 * @throws SqlError
 */
export async function enablingStatements(
  session: Session,
  databases: readonly string[],
): Promise<string[]> {
  return (await readEvents(session))
    .filter(({ schema, status }) => status === "ENABLED" && databases.includes(schema))
    .map(enabling);
}

export type EventStates = readonly (EventName & { readonly enabled: boolean })[];

/** @throws SqlError */
export async function readEventStates(session: Session): Promise<EventStates> {
  return (await readEvents(session)).map(({ plainName, schema, status }) => (
    { schema, name: plainName, enabled: status === "ENABLED" }
  ));
}

/**
 * After a replay: gives each event the status that it had on the source at `time`. Returns the names of those whose status the
 * statements did not show, which stay disabled. @throws SqlError
 */
export async function restoreEventStates(
  session: Session,
  { before, eventChanges, time }: {
    readonly before: EventStates;
    readonly eventChanges: readonly EventChange[];
    readonly time: number;
  },
): Promise<string[]> {
  const [{ folded } = {}] = await session.query("SELECT @@lower_case_table_names folded");
  const keyOf = ({ name, schema }: EventName): string =>
    `${Number(folded) === 0 ? schema : schema.toLowerCase()}\0${name.toLowerCase()}`;
  const initial = new Map(before.map((event) => [keyOf(event), event.enabled]));
  const states = applyEventChanges(initial, eventChanges, keyOf);
  const unknown: string[] = [];
  for (const event of await readEvents(session)) {
    const enabled = states.get(keyOf({ schema: event.schema, name: event.plainName }));
    // The source has run a one-time event whose time has passed, and no statement records that.
    const runs = enabled === true && (event.executeAt ?? Infinity) > time;
    if (enabled === undefined) unknown.push(event.id);
    else if (event.status !== (runs ? "ENABLED" : "DISABLED")) {
      await session.query(altering(event, runs ? "ENABLE" : "DISABLE"));
    }
  }
  return unknown;
}

type UserEvent = {
  readonly id: string;
  readonly schema: string;
  /** Quoted, with its schema. */
  readonly name: string;
  readonly plainName: string;
  /** Of a one-time event, in milliseconds since 1970. */
  readonly executeAt: number | undefined;
  readonly definer: string;
  readonly status: string;
};

/** It came by replication. */
const rests = ({ status }: UserEvent): boolean => status.endsWith("SIDE_DISABLED");

async function readEvents(session: Session): Promise<UserEvent[]> {
  return (await session.query(EVENTS_SQL)).map((row) => ({
    id: String(row.id),
    schema: String(row.schema),
    plainName: String(row.name),
    executeAt: row.executeAt === null ? undefined : Number(row.executeAt),
    name: quoteName(row.schema, row.name),
    definer: accountOf(String(row.definer)),
    status: String(row.status),
  }));
}

async function enable(session: Session, event: UserEvent): Promise<void> {
  await session.query(enabling(event));
}

/** Without DEFINER, the session's account would become the definer. */
const altering = ({ definer, name }: UserEvent, status: "ENABLE" | "DISABLE"): string =>
  `ALTER DEFINER = ${definer} EVENT ${name} ${status}`;

const enabling = (event: UserEvent): string => altering(event, "ENABLE");

async function writeRecord(session: Session, off: readonly string[]): Promise<void> {
  const tags = JSON.stringify({ tags: { [RECORD]: off } });
  await session.query(
    "UPDATE mysql_innodb_cluster_metadata.clusters SET attributes = JSON_MERGE_PATCH(attributes, ?)",
    [tags],
  );
}

function accountOf(definer: string): string {
  const at = definer.lastIndexOf("@");
  return [definer.slice(0, at), definer.slice(at + 1)].map((part) => quoteName(part)).join("@");
}
