// Carries the status of scheduled events through a replay, whose applier disables them.

import { readEvents, setEventStatus, type UserEvent } from "../scheduled-events.ts";
import type { Session } from "../session.ts";
import {
  applyScheduledEventChanges,
  type ScheduledEventChange,
  type ScheduledEventName,
} from "./logged-statements.ts";

export type ScheduledEventStates = readonly (ScheduledEventName & { readonly enabled: boolean })[];

type EventHistory = {
  readonly before: ScheduledEventStates;
  readonly eventChanges: readonly ScheduledEventChange[];
  readonly time: number;
};

export type OriginalEventState = {
  readonly event: UserEvent;
  readonly runs: boolean | undefined;
};

/** @throws SqlError */
export async function readScheduledEventStates(session: Session): Promise<ScheduledEventStates> {
  return (await readEvents(session)).map(({ plainName, schema, status }) => (
    { schema, name: plainName, enabled: status === "ENABLED" }
  ));
}

/**
 * After a replay of binary logs, gives each scheduled event the status (enabled or disabled) that
 * it had in the original cluster at `time`. If an event's original status is unknown, the event
 * stays disabled. Returns the names of the events with unknown status.
 * @throws SqlError
 */
export async function restoreScheduledEventStates(
  session: Session,
  history: EventHistory,
): Promise<string[]> {
  const unknown: string[] = [];
  for (const { event, runs } of await readOriginalEventStates(session, history)) {
    if (runs === undefined) unknown.push(event.id);
    else if (event.status !== (runs ? "ENABLED" : "DISABLED")) {
      await setEventStatus(session, event, runs ? "ENABLE" : "DISABLE");
    }
  }
  return unknown;
}

/** `runs` is undefined if the event's original status is unknown. @throws SqlError */
export async function readOriginalEventStates(
  session: Session,
  { before, eventChanges, time }: EventHistory,
): Promise<OriginalEventState[]> {
  const keyOf = await readEventKeyFunction(session);
  const initial = new Map(before.map((event) => [keyOf(event), event.enabled]));
  const states = applyScheduledEventChanges(initial, eventChanges, keyOf);
  return (await readEvents(session)).map((event) => {
    const enabled = states.get(keyOf({ schema: event.schema, name: event.plainName }));
    // Disable a one-time event whose time has passed. It has already run in the original cluster,
    // but the binary log has no statement that disables it.
    return { event, runs: enabled && (event.executeAt ?? Infinity) > time };
  });
}

/** The function gives equal keys to the names that this server takes as equal. @throws SqlError */
export async function readEventKeyFunction(
  session: Session,
): Promise<(event: ScheduledEventName) => string> {
  const [{ folded } = {}] = await session.query("SELECT @@lower_case_table_names folded");
  return ({ name, schema }) =>
    `${Number(folded) === 0 ? schema : schema.toLowerCase()}\0${name.toLowerCase()}`;
}
