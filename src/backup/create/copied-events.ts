// Decides which scheduled events (CREATE EVENT) must be enabled in a cloned copy. A secondary shows
// every event as REPLICA_SIDE_DISABLED, so only the primary knows which events are enabled.
//
// A user may enable or disable an event during the clone. The primary's events are therefore read
// twice, before and after the clone. An event's LAST_ALTERED time in the copy shows which of the
// two results applies.

import type { Session } from "../../mysql/session.ts";

export type ScheduledEventVersion = {
  /** The event's qualified name, `SCHEMA.NAME`. */
  readonly id: string;
  readonly status: string;
  /** The event's LAST_ALTERED, in seconds since 1970. */
  readonly alteredAt: number;
};

export type ScheduledEventsAroundClone = {
  readonly before: readonly ScheduledEventVersion[];
  readonly after: readonly ScheduledEventVersion[];
  readonly copy: readonly ScheduledEventVersion[];
  /** A standby's record, because its primary is a replica too. */
  readonly disabledAtSource?: readonly string[] | undefined;
};

const EVENT_VERSIONS_SQL = `SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) id, STATUS status,
  UNIX_TIMESTAMP(LAST_ALTERED) alteredAt FROM information_schema.EVENTS`;

/** @throws SqlError */
export async function readScheduledEventVersions(
  session: Session,
): Promise<ScheduledEventVersion[]> {
  return (await session.query(EVENT_VERSIONS_SQL)).map((row) => ({
    id: String(row.id),
    status: String(row.status),
    alteredAt: Number(row.alteredAt),
  }));
}

/** Pure: returns the IDs of the copy's events that were enabled on the primary during the clone. */
export function selectScheduledEventsToEnable(
  { after, before, copy, disabledAtSource }: ScheduledEventsAroundClone,
): string[] {
  if (disabledAtSource) {
    return copy.map(({ id }) => id).filter((id) => !disabledAtSource.includes(id));
  }
  // Ignore the status REPLICA_SIDE_DISABLED. A newly elected primary still shows that status until
  // its agent has enabled the events.
  const known = [...after, ...before].filter(({ status }) => !status.endsWith("SIDE_DISABLED"));
  const byId = Map.groupBy(known, ({ id }) => id);
  const runs = ({ alteredAt, id }: ScheduledEventVersion): boolean => {
    const readings = byId.get(id) ?? [];
    // `readings` holds this event's state on the primary after and before the clone. Use the state
    // whose LAST_ALTERED time equals the copy's. If neither does, use the newer state.
    const reading = readings.find((one) => one.alteredAt === alteredAt) ?? readings[0];
    return reading?.status === "ENABLED";
  };
  return copy.filter(runs).map(({ id }) => id);
}
