// Opens a consistent snapshot on a source that takes writes, and determines its exact GTID set. The
// global read lock is not used, because managed services withhold it.
//
// A transaction becomes visible before its GTID enters gtid_executed. So it is not enough that this
// set is the same before and after the snapshot opens. In addition, no commit may be under way:
//   1. Without a lock, gtid_owned must be empty. This works whenever the writes pause briefly.
//   2. Otherwise a second session locks all tables for reading, which waits for their writers.
//   3. Writers take precedence over a waiting read lock, so overlapping transactions can keep it
//      waiting forever. The last resort is a write lock, which also delays readers.
//
// No XA transaction may be prepared either (prepared-xa.ts).

import { readExecutedGtids } from "../mysql/binlog/binary-logs.ts";
import { type Session, SqlError } from "../mysql/session.ts";
import { formatTruncatedNameList } from "../mysql/shell/reboot-check.ts";
import { assertNoObstacles } from "./check.ts";
import { type ServerAccess, withCopySession } from "./context.ts";
import { when } from "./messages.ts";
import { readPreparedXids } from "./prepared-xa.ts";

export type SnapshotLock = "none" | "READ" | "WRITE";
export type Snapshot = { readonly gtids: string; readonly lock: SnapshotLock };

const ATTEMPTS_WITHOUT_LOCK = 50;
const LOCKS = ["READ", "WRITE", "READ", "WRITE", "READ", "WRITE"] as const;
/** The longest wait for all locks together. Applications may be blocked during this time. */
const LOCK_TIMEOUT_MS = 2_000;
/** Lets the applications catch up after a failed attempt. */
const PAUSE_MS = 2_000;
/** An XA transaction that stays prepared for this many pauses is not about to end. */
const XA_PAUSES = 3;
/** Lock wait timeout, deadlock, and a write lock on a read-only server. */
const LOCK_ERRORS = [1205, 1213, 1290];

/** Starts a transaction in `reader`. `tables` are quoted names. @throws if all attempts fail */
export async function openSnapshot(
  reader: Session,
  { source, tables }: { readonly source: ServerAccess; readonly tables: readonly string[] },
  signal: AbortSignal,
): Promise<Snapshot> {
  await reader.query("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ");
  await waitForPreparedXa(reader, source, signal);
  for (let attempt = 0; attempt < ATTEMPTS_WITHOUT_LOCK; attempt++) {
    const snapshot = await startTransaction(reader, "none");
    if (snapshot !== undefined) return snapshot;
  }
  for (const lock of tables.length > 0 ? LOCKS : []) {
    const snapshot = await withCopySession(source, async (locker) => {
      if (!await lockTables(locker, tables.map((table) => `${table} ${lock}`))) return undefined;
      const opened = await startTransaction(reader, lock);
      await locker.query("UNLOCK TABLES"); // fails if the session, and thus the lock, was lost
      return opened;
    }, signal);
    if (snapshot !== undefined) return snapshot;
    await source.clock.sleep(PAUSE_MS, signal);
  }
  throw new Error(
    "cannot lock the source's tables to open a snapshot. Wait until its long transactions have " +
      "ended (see information_schema.INNODB_TRX), or name a stopped replica in spec.initFrom.source.host",
  );
}

/** Such a transaction keeps its locks, so locking the tables would only block the applications. */
async function waitForPreparedXa(
  reader: Session,
  { clock }: ServerAccess,
  signal: AbortSignal,
): Promise<void> {
  let waiting = await readPreparedXids(reader);
  for (let pauses = 0; pauses < XA_PAUSES && waiting.length > 0; pauses++) {
    await clock.sleep(PAUSE_MS, signal);
    const prepared = new Set(await readPreparedXids(reader));
    waiting = waiting.filter((xid) => prepared.has(xid));
  }
  assertNoObstacles(when(
    waiting.length > 0,
    `A dump would lack the rows of the prepared XA transactions ${
      formatTruncatedNameList(waiting)
    }. ` +
      "Let their transaction manager end them, because only it knows whether they must commit. " +
      "If the copied server is a stopped replica, let it catch up.",
  ));
}

async function lockTables(locker: Session, locks: readonly string[]): Promise<boolean> {
  // If this process freezes or is cut off, the source ends the session and releases the locks.
  await locker.query("SET SESSION lock_wait_timeout = 1, wait_timeout = 3");
  try {
    await locker.query(`LOCK TABLES ${locks.join()}`, [], LOCK_TIMEOUT_MS);
    return true;
  } catch (error) {
    if (error instanceof SqlError && (error.timedOut || LOCK_ERRORS.includes(error.errno ?? 0))) {
      return false;
    }
    throw error;
  }
}

async function startTransaction(
  reader: Session,
  lock: SnapshotLock,
): Promise<Snapshot | undefined> {
  const gtids = await readExecutedGtids(reader);
  await reader.query("START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY");
  // Under a lock, a replica's applier may own a GTID while it waits for that lock.
  const isCommitting = lock === "none" &&
    (await reader.query("SELECT @@GLOBAL.gtid_owned owned"))[0]?.owned !== "";
  const isClean = !isCommitting && (await readPreparedXids(reader)).length === 0;
  if (isClean && await readExecutedGtids(reader) === gtids) return { gtids, lock };
  await reader.query("ROLLBACK");
  return undefined;
}
