// Proves that a row differs. Reading it again proves nothing, because it can change and change back.
//
// The row, or the gap in which it is missing, is locked on one server. The others then get all of
// that server's transactions and read the row. Finally the first server gets all of theirs, which
// is possible only if none of them touches the locked row. So all have read the row after the same
// changes, whichever server is the primary, and however many primaries there are.

import { describeError } from "../base/errors.ts";
import type { Row } from "../mysql/session.ts";
import type { Comparison } from "./comparison.ts";
import { agree, type Readings } from "./majority.ts";
import {
  catchUp,
  IDLE_TIMEOUT_SECONDS,
  Obstacle,
  onEach,
  type Server,
  splitOffWriter,
} from "./server.ts";
import { checksumSql, equalsSql, type Key, type Table } from "../mysql/verify/table-sql.ts";

/** An application that writes the row waits at most this long. */
const MAX_LOCK_SECONDS = 2;
const MAX_LAG_SECONDS = 1;

/** Parses the result of `checksumSql`. @throws Obstacle */
export function checksumOf([row]: readonly Row[]): string {
  if (Number(row?.isUnreadable) === 1) {
    throw new Obstacle("a JSON value is longer than max_allowed_packet. Raise that setting");
  }
  return `${row?.count} ${row?.sum}`;
}

/**
 * Returns what each server holds under `key`. If the readings disagree, the difference is real.
 * @throws Obstacle
 */
export async function readUnderLock(
  comparison: Comparison,
  servers: readonly Server[],
  { key, table }: { readonly table: Table; readonly key: Key },
): Promise<Readings<Server>> {
  const [writer, others] = splitOffWriter(servers);
  const sql = checksumSql(table, equalsSql(table, key));
  // A request for one lock may wait, because a transaction that holds nothing is the victim of any
  // deadlock. A table without a key needs many locks.
  const lockingSql = `${sql} FOR SHARE${key.length === 0 ? " NOWAIT" : ""}`
    .replace("SELECT", `SELECT /*+ MAX_EXECUTION_TIME(${MAX_LOCK_SECONDS * 1000}) */`);
  const readings = await writer.use(async (session) => {
    // Closing the session releases the lock. If this process freezes, the server closes it.
    await session.query(`SET SESSION wait_timeout = ${MAX_LOCK_SECONDS}`);
    await session.query("START TRANSACTION");
    const locked = checksumOf(await session.query(lockingSql));
    const cancel = comparison.options.clock.setTimer(
      MAX_LOCK_SECONDS * 1000,
      () => session.close(),
    );
    try {
      await catchUp(others, [writer], MAX_LAG_SECONDS);
      const read = await onEach(
        servers,
        async (server) => server === writer ? locked : checksumOf(await server.query(sql)),
      );
      if (!agree(read)) {
        await catchUp([writer], others, MAX_LAG_SECONDS);
        // This fails if the lock was lost, as when the group's applier has rolled it back.
        if (checksumOf(await session.query(lockingSql)) !== locked) throw new Error("it changed");
      }
      await session.query("COMMIT");
      await session.query(`SET SESSION wait_timeout = ${IDLE_TIMEOUT_SECONDS}`);
      return read;
    } catch (error) {
      session.close();
      throw new Obstacle(`cannot confirm that a row differs: ${describeError(error)}`);
    } finally {
      cancel();
    }
  });
  if (!agree(readings)) await comparison.assertReplicating();
  return readings;
}
