// Keeps the users' scheduled events (CREATE EVENT) running after a change of primary, and keeps the
// record from which the next primary starts. event-decision.ts has the rules.

import { sameJson } from "../base/json.ts";
import { readExecutedGtids } from "./binlog/binary-logs.ts";
import {
  decideEvents,
  decideLogWindow,
  type EventFacts,
  type EventLog,
  type EventRecord,
  type EventState,
  idOf,
  isSameEvent,
  type LogWindow,
  mayHaveChanged,
  type Runs,
} from "./event-decision.ts";
import { countTransactions, subtractGtidSets } from "./replication/gtid.ts";
import {
  isReplicaSideDisabled,
  readDisabledEventsTag,
  readEventRecord,
  readEvents,
  setEventStatus,
  type UserEvent,
  writeDisabledEventsTag,
} from "./scheduled-events.ts";
import type { Session } from "./session.ts";
import { waitUntilCaughtUpWithGroup } from "./statements.ts";

/** Of the statements in `window`, those in `gtids` are replayed. Without `gtids`, all are. */
export type EventLogRequest = LogWindow & { readonly gtids: string | undefined };
export type EventLogReader = (session: Session, request: EventLogRequest) => Promise<EventLog>;

export type ResumeOptions = Pick<EventFacts, "hasSource"> & {
  readonly readLog: EventLogReader;
  /** True if a member may have joined since the last call. */
  readonly hasNewView?: boolean;
  readonly multiPrimary?: boolean | undefined;
};
export type ResumedEvents = { readonly states: EventState[]; readonly enabled: string[] };

/** While a Cluster with events takes writes, its record is renewed, so that little log follows it. */
const RENEWAL_MS = 60_000;
const IS_UNCHANGED_SQL = `SELECT 1 FROM information_schema.EVENTS
  WHERE EVENT_SCHEMA = ? AND EVENT_NAME = ? AND STATUS = ? AND UNIX_TIMESTAMP(LAST_ALTERED) * 1000 = ?`;

/**
 * Enables the replicated events that their owners have left enabled, and updates the record. Returns
 * undefined if an event changes meanwhile. The session needs the EVENT privilege and the privilege
 * to set any definer.
 * @throws SqlError
 */
export async function resumeScheduledEvents(
  session: Session,
  { hasNewView, hasSource, multiPrimary, readLog }: ResumeOptions,
): Promise<ResumedEvents | undefined> {
  // The backlog of a new primary may hold the statement that disables an event.
  await waitUntilCaughtUpWithGroup(session);
  await session.query("SET group_replication_consistency = 'EVENTUAL', time_zone = '+00:00'");
  const [clock] = await session.query("SELECT UNIX_TIMESTAMP(NOW(3)) * 1000 now");
  const now = Number(clock?.now);
  const gtids = await readExecutedGtids(session);
  const found = await readEvents(session);
  const disabled = await readDisabledEventsTag(session);
  const stored = await readEventRecord(session);
  // Running Pods up to 0.6.0: those agents update only the list.
  const record = stored && sameJson(listDisabled(stored.events), disabled) ? stored : undefined;
  const events = found.map((event) => ({ ...event, name: event.plainName }));
  const facts = { disabled, events, hasSource, now, record };

  const recorded = (event: typeof events[number]): Runs | undefined =>
    record && !mayHaveChanged(event, record)
      ? record.events.find((state) => isSameEvent(state, event))?.runs
      : undefined;
  const needsLog = events.some((one) =>
    isReplicaSideDisabled(one) && (recorded(one) ?? true) === true
  );
  const request = {
    ...decideLogWindow(facts),
    gtids: record && subtractGtidSets(gtids, record.gtids),
  };
  const runsOf = needsLog ? decideEvents(facts, await readLog(session, request)) : recorded;
  const states = events.map((event) => ({
    schema: event.schema,
    name: event.name,
    runs: isReplicaSideDisabled(event) ? runsOf(event) ?? "unknown" : event.status === "ENABLED",
  }));

  // A member that was cloned from a primary has the events enabled too, until an ALTER replicates.
  // It would run them beside another primary, or repeat a one-time event after a failover.
  const mayRunTwice = ({ executeAt }: UserEvent): boolean | undefined =>
    hasNewView && (executeAt === undefined ? multiPrimary : executeAt > now);
  const toEnable = found.filter((one, index) =>
    states[index]?.runs === true && (isReplicaSideDisabled(one) || mayRunTwice(one))
  );
  for (const event of toEnable) {
    if (!await isUnchanged(session, event)) return undefined;
    await setEventStatus(session, event, "ENABLE");
  }
  const next = { gtids, at: now, events: states };
  if (isOutdated(facts, next)) await writeDisabledEventsTag(session, listDisabled(states), next);
  return { states, enabled: toEnable.map(({ id }) => id) };
}

const listDisabled = (states: readonly EventState[]): string[] =>
  states.filter(({ runs }) => runs !== true).map(idOf);

async function isUnchanged(session: Session, event: UserEvent): Promise<boolean> {
  const { alteredAt, plainName, schema, status } = event;
  return (await session.query(IS_UNCHANGED_SQL, [schema, plainName, status, alteredAt])).length > 0;
}

function isOutdated({ events, record }: EventFacts, next: EventRecord): boolean {
  if (record === undefined || !sameJson(record.events, next.events)) return true;
  if (events.some((one) => mayHaveChanged(one, record) && !mayHaveChanged(one, next))) return true;
  // The record's own write is one transaction.
  const hasWrites = countTransactions(subtractGtidSets(next.gtids, record.gtids)) > 1;
  return events.length > 0 && hasWrites && next.at - record.at > RENEWAL_MS;
}
