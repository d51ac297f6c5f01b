// Reads and sets group_replication_preemptive_garbage_collection. Without it, every member remembers
// each changed key for up to two minutes, so a bulk load can exhaust the memory.
//
// A group rejects a joiner with another value, and a running member cannot change its value. So the
// value is chosen when a group is created or rebooted, and a joiner takes the group's.

import type { Session } from "../session.ts";

export const COLLECTION_VARIABLE = "group_replication_preemptive_garbage_collection";

/** An SQL expression: 'ON', 'OFF', or NULL before MySQL 8.4. */
export const PREEMPTIVE_COLLECTION_SQL = `(SELECT VARIABLE_VALUE
  FROM performance_schema.global_variables WHERE VARIABLE_NAME = '${COLLECTION_VARIABLE}')`;

export type CollectionSpec = {
  readonly consistency: string;
  readonly preemptiveGarbageCollection?: boolean | undefined;
};

/**
 * Pure: the value that the spec demands, or undefined if either will do.
 *
 * With EVENTUAL, a new primary takes writes before it has applied its backlog. Only the remembered
 * keys reveal a conflict between the two, so they must not be discarded early.
 */
export function decideRequiredCollection(spec: CollectionSpec): boolean | undefined {
  return spec.consistency === "EVENTUAL" ? false : spec.preemptiveGarbageCollection;
}

/** Returns undefined before MySQL 8.4, which behaves like false. @throws SqlError */
export async function readPreemptiveCollection(session: Session): Promise<boolean | undefined> {
  const [row] = await session.query(`SELECT ${PREEMPTIVE_COLLECTION_SQL} preemptive`);
  return parsePreemptiveCollection(row?.preemptive);
}

export function parsePreemptiveCollection(value: unknown): boolean | undefined {
  return typeof value === "string" ? value === "ON" : undefined;
}

/**
 * The value is persisted, because the sizes of the next start depend on it.
 * @throws SqlError, also while Group Replication runs
 */
export async function persistPreemptiveCollection(session: Session, isOn: boolean): Promise<void> {
  await session.query(`SET PERSIST ${COLLECTION_VARIABLE} = ${isOn ? "ON" : "OFF"}`);
}

/** Pure: reads the value from the text of mysqld-auto.cnf, because mysqld is sized before it starts. */
export function isCollectionPersisted(text: string): boolean {
  return RegExp(`"${COLLECTION_VARIABLE}": *\\{"Value": *"ON"`).test(text);
}
