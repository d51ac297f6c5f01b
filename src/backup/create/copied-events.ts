// Decides which scheduled events must be enabled in a cloned copy. A secondary has every event as
// REPLICA_SIDE_DISABLED, so only the primary knows their status, and that may change during the
// clone. The primary is therefore read before and after the clone. LAST_ALTERED, which is
// replicated, shows which of the two readings matches the copy's version of an event.

import type { Session } from "../../mysql/session.ts";

export type EventVersion = {
  /** SCHEMA.NAME */
  readonly id: string;
  readonly status: string;
  /** Seconds since 1970. */
  readonly alteredAt: number;
};

export type EventReadings = {
  readonly before: readonly EventVersion[];
  readonly after: readonly EventVersion[];
  readonly copy: readonly EventVersion[];
};

const STATES_SQL = `SELECT CONCAT(EVENT_SCHEMA, '.', EVENT_NAME) id, STATUS status,
  UNIX_TIMESTAMP(LAST_ALTERED) alteredAt FROM information_schema.EVENTS`;

/** @throws SqlError */
export async function readEventVersions(session: Session): Promise<EventVersion[]> {
  return (await session.query(STATES_SQL)).map((row) => ({
    id: String(row.id),
    status: String(row.status),
    alteredAt: Number(row.alteredAt),
  }));
}

/** Pure: the ids of the copy's events that were enabled on the primary when it was cloned. */
export function decideRunningEvents({ after, before, copy }: EventReadings): string[] {
  // Ignore the replica-side status: a new primary shows it until it has enabled its events.
  const known = [...after, ...before].filter(({ status }) => !status.endsWith("SIDE_DISABLED"));
  const byId = Map.groupBy(known, ({ id }) => id);
  const runs = ({ alteredAt, id }: EventVersion): boolean => {
    const readings = byId.get(id) ?? [];
    // If neither reading matches the copy's version of the event, use the latest one.
    const reading = readings.find((one) => one.alteredAt === alteredAt) ?? readings[0];
    return reading?.status === "ENABLED";
  };
  return copy.filter(runs).map(({ id }) => id);
}
