// The number of applier workers. The variable is global, but a channel reads it only when it
// starts.
//
// The group orders transactions by the rows that they log, and knows nothing of a foreign key's
// cascade. Parallel workers can therefore run a cascade before or after the wrong transaction, so
// the group's applier gets one worker once such a key exists. A binary log does order cascades, so
// the other channels stay parallel.

import { parseOptionValues } from "../config/live-variables.ts";
import { DEFAULT_WORKERS } from "../config/sizing.ts";
import type { Session } from "../session.ts";

const VARIABLE = "replica_parallel_workers";
const SCAN_TIMEOUT_MS = 20_000;

/** The tables that a cascade can change, once for each of their keys. */
export const CASCADING_TABLES_SQL = `SELECT CONSTRAINT_SCHEMA db, TABLE_NAME name
  FROM information_schema.REFERENTIAL_CONSTRAINTS
  WHERE (UPDATE_RULE IN ('CASCADE', 'SET NULL') OR DELETE_RULE IN ('CASCADE', 'SET NULL'))
    AND CONSTRAINT_SCHEMA NOT REGEXP '^(mysql$|mysql_innodb_cluster_metadata)'`;

const WORKERS_SQL = `SELECT @@global.${VARIABLE} next,
    VARIABLE_SOURCE <> 'COMPILED' AND NOT SET_USER <=> SUBSTRING_INDEX(CURRENT_USER(), '@', 1) isUsers,
    (SELECT VARIABLE_VALUE FROM performance_schema.persisted_variables
      WHERE VARIABLE_NAME = '${VARIABLE}') persisted,
    (SELECT COUNT(*) FROM performance_schema.replication_applier_status_by_worker
      WHERE CHANNEL_NAME = 'group_replication_applier') running
  FROM performance_schema.variables_info WHERE VARIABLE_NAME = '${VARIABLE}'`;

export type Workers = {
  /** What the group's applier runs with. */
  readonly running: number;
  /** What the next applier starts with. */
  readonly next: number;
  /** The user's number, if the user has set one. */
  readonly chosen: number | undefined;
};

/**
 * Needs the agents' account. `myCnf` has the user's number after an agent's change.
 * @throws SqlError
 */
export async function readWorkers(session: Session, myCnf = ""): Promise<Workers> {
  const [{ isUsers, next, persisted, running } = {}] = await session.query(WORKERS_SQL);
  const chosen = Number(isUsers) === 1 ? next : persisted ?? parseOptionValues(myCnf).get(VARIABLE);
  return {
    running: Number(running),
    next: Number(next),
    chosen: chosen === undefined ? undefined : Number(chosen),
  };
}

/** @throws SqlError */
export async function hasCascadingKeys(session: Session): Promise<boolean> {
  return (await session.query(`${CASCADING_TABLES_SQL} LIMIT 1`, [], SCAN_TIMEOUT_MS)).length > 0;
}

/** @throws SqlError */
export async function setWorkers(session: Session, workers: number): Promise<void> {
  await session.query(`SET GLOBAL ${VARIABLE} = ?`, [workers]);
}

/** Starts another channel than the group's. `choose` gets the user's number, or MySQL's default. */
export async function startWithWorkers(
  session: Session,
  choose: (configured: number) => number,
  start: () => Promise<unknown>,
): Promise<void> {
  const { chosen, next } = await readWorkers(session);
  const wanted = choose(chosen ?? (next === 1 ? DEFAULT_WORKERS : next));
  if (wanted === next) return void await start();
  await setWorkers(session, wanted);
  try {
    await start();
  } finally {
    await setWorkers(session, next);
  }
}
