// Which events must run in a copy. A secondary has every event as REPLICA_SIDE_DISABLED, so only the primary knows, and its
// events may change while the copy is made. The primary is therefore read before and after the copy, and LAST_ALTERED, which
// is replicated, tells which of the two readings describes the version of an event that the copy has.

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

/** Pure: the ids of the copy's events that ran on the primary at the copy's point in time. */
export function decideRunningEvents({ after, before, copy }: EventReadings): string[] {
  // A new primary has not enabled its events yet, so a replica's status says nothing.
  const known = [...after, ...before].filter(({ status }) => !status.endsWith("SIDE_DISABLED"));
  const byId = Map.groupBy(known, ({ id }) => id);
  const runs = ({ alteredAt, id }: EventVersion): boolean => {
    const readings = byId.get(id) ?? [];
    // If it changed both before and after the copy's point in time, the latest reading counts.
    const reading = readings.find((one) => one.alteredAt === alteredAt) ?? readings[0];
    return reading?.status === "ENABLED";
  };
  return copy.filter(runs).map(({ id }) => id);
}
