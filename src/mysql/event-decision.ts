// Pure: decides which replicated scheduled events run on a new primary. A replica stores every event
// as REPLICA_SIDE_DISABLED. The real status therefore comes from the last primary's record, and from
// the statements that the binary log has after that record.

import { subtractGtidSets } from "./replication/gtid.ts";

export type EventName = { readonly schema: string; readonly name: string };
export type Runs = boolean | "unknown";
export type EventState = EventName & { readonly runs: Runs };

/** All times here are in milliseconds since 1970. MySQL truncates an event's to whole seconds. */
export type EventVersion = EventName & {
  readonly createdAt: number;
  readonly alteredAt: number;
  readonly executeAt: number | undefined;
};

/** The events at the time `at`, with the effect of all transactions in `gtids`. */
export type EventRecord = {
  readonly gtids: string;
  readonly at: number;
  readonly events: readonly EventState[];
};

export type EventFacts = {
  readonly events: readonly EventVersion[];
  readonly now: number;
  /** Undefined if `disabled` is newer. */
  readonly record: EventRecord | undefined;
  /** Without a time or GTIDs: a standby's copy from its source, or the record of release 0.6.0. */
  readonly disabled: readonly string[] | undefined;
  /** True if `disabled` may reflect transactions that never reached this server. */
  readonly hasSource: boolean;
};

/** A range of commit times. */
export type LogWindow = { readonly since: number; readonly until: number };

export type EventLog = {
  /** The transactions before the part that was read. */
  readonly unread: string;
  /** True if that part has the event's last change. */
  readonly explains: (event: EventVersion) => boolean;
  /** Applies the statements that follow the record. */
  readonly replay: (before: readonly EventState[]) => (event: EventName) => Runs | undefined;
};

const CLOCK_MARGIN_MS = 60_000;
/** How far the log is read around the last change of an event, if there is only `disabled`. */
const LIST_MARGIN_MS = 600_000;
/** Release 0.6.0 updates its list every 15 s. */
const LIST_AGE_MS = 20_000;

export const idOf = ({ name, schema }: EventName): string => `${schema}.${name}`;
export const isSameEvent = (a: EventName, b: EventName): boolean =>
  a.schema === b.schema && a.name === b.name;
export const mayHaveChanged = ({ alteredAt }: EventVersion, { at }: EventRecord): boolean =>
  alteredAt >= at - 1_000;

export function decideLogWindow({ events, record }: EventFacts): LogWindow {
  if (record === undefined) {
    const lastChange = Math.max(...events.map(({ alteredAt }) => alteredAt));
    return { since: lastChange - LIST_MARGIN_MS, until: lastChange + LIST_MARGIN_MS };
  }
  // A record without events is not renewed, and can be very old.
  const firstCreation = Math.min(...events.map(({ createdAt }) => createdAt));
  const since = record.events.length > 0 ? record.at : firstCreation;
  return { since: since - CLOCK_MARGIN_MS, until: Infinity };
}

export function decideEvents(facts: EventFacts, log: EventLog): (event: EventVersion) => Runs {
  const { now, record } = facts;
  const derive = record ? deriveFromRecord(facts, record, log) : deriveFromList(facts, log);
  return (event) => {
    const runs = derive(event);
    // MySQL disables a one-time event after its run, and does not log that.
    return runs === true && (event.executeAt ?? Infinity) <= now ? "unknown" : runs;
  };
}

function deriveFromRecord(
  { events }: EventFacts,
  record: EventRecord,
  log: EventLog,
): (event: EventVersion) => Runs {
  const hasGap = subtractGtidSets(log.unread, record.gtids) !== "";
  const isUnchanged = (state: EventState): boolean =>
    events.some((event) => isSameEvent(event, state) && !mayHaveChanged(event, record));
  const runsOf = log.replay(
    record.events.map((state) =>
      hasGap && !isUnchanged(state) ? { ...state, runs: "unknown" } : state
    ),
  );
  return (event) => {
    if (event.alteredAt > record.at && !log.explains(event)) return "unknown";
    return runsOf(event) ?? "unknown";
  };
}

/** Without the list, the events came from a backup, in which the replicated ones are disabled. */
function deriveFromList(facts: EventFacts, log: EventLog): (event: EventVersion) => Runs {
  const { disabled, events, hasSource, now } = facts;
  const isListed = (event: EventName): boolean => disabled?.includes(idOf(event)) ?? true;
  const { since } = decideLogWindow(facts);
  const older = events.filter(({ createdAt }) => createdAt < since);
  const runsOf = log.replay([
    ...older.map(({ name, schema }) => ({ name, schema, runs: !isListed({ name, schema }) })),
    ...(disabled ?? []).map((id) => {
      const [schema = "", ...name] = id.split(".");
      return { schema, name: name.join("."), runs: false };
    }),
  ]);
  return (event) => {
    const runs = runsOf(event) ?? !isListed(event);
    const isDoubtful = hasSource
      ? disabled?.includes(idOf(event))
      : event.alteredAt > now - LIST_AGE_MS && !log.explains(event);
    return runs === true && isDoubtful ? "unknown" : runs;
  };
}
