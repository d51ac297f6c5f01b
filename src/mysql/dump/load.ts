// Loads a dump that has passed its check. After a failure or an abort, it stops the statement that
// the server is still running.

import { describeError } from "../../base/errors.ts";
import { killConnection } from "../clients/connections.ts";
import type { Session } from "../session.ts";
import type { CheckedDump } from "./check/check.ts";
import { DumpError } from "./error.ts";
import { type RewriteOptions, Rewriter } from "./rewrite/rewriter.ts";
import { type OpenSession, withDumpSession } from "./session.ts";
import { type LoadReport, Sink, type SinkOptions } from "./sink/sink.ts";
import type { DumpItem } from "./source/statement-reader.ts";
import { prepareForLoad } from "./target.ts";

type Items = AsyncIterable<readonly DumpItem[]>;

/** A rollback can take this long. */
const STOP_TIMEOUT_SECONDS = 300;
const APPLY_TIMEOUT_SECONDS = 1800;
const POLL_SECONDS = 5;

/** Rewrites the items and runs them in a prepared session. @throws DumpError, SqlError */
export async function runItems(
  session: Session,
  items: Items,
  options: RewriteOptions & SinkOptions,
): Promise<LoadReport> {
  const rewriter = new Rewriter(options.target, options);
  const sink = new Sink(session, options);
  for await (const some of items) {
    for (const item of some) for (const step of rewriter.push(item)) await sink.run(step);
  }
  return await sink.end();
}

/** @throws DumpError, SqlError */
export async function loadCheckedDump(
  open: OpenSession,
  items: Items,
  options: RewriteOptions & SinkOptions & CheckedDump,
  signal: AbortSignal,
): Promise<LoadReport> {
  // The session holds this lock for as long as the server works for it.
  const lock = options.id;
  let connection: number | undefined;
  try {
    const report = await withDumpSession(open, async (session) => {
      const sql = "SELECT GET_LOCK(?, 0) isMine, IS_USED_LOCK(?) holder";
      const [{ holder, isMine } = {}] = await session.query(sql, [lock, lock]);
      if (Number(isMine) !== 1) {
        throw new DumpError(`this dump is being loaded already; wait, or run KILL ${holder}`);
      }
      connection = Number(holder);
      await prepareForLoad(session);
      const loaded = await runItems(session, items, options);
      await session.query("DO RELEASE_LOCK(?)", [lock]);
      return loaded;
    }, signal);
    if (report.statements !== options.statements) {
      throw new DumpError("the file has changed since its check");
    }
    return { ...report, notes: [...options.notes, ...report.notes] };
  } catch (error) {
    const failure = signal.aborted ? new DumpError("the load was interrupted") : error;
    const id = connection;
    if (id === undefined) throw failure;
    await withDumpSession(open, (session) => stop(session, lock, id)).catch((cause) => {
      throw new DumpError(
        `${describeError(failure)}. The server may still be running the last statements in ` +
          `connection ${id}: ${describeError(cause)}`,
      );
    });
    throw failure;
  }
}

async function stop(session: Session, lock: string, connection: number): Promise<void> {
  const [{ holder } = {}] = await session.query("SELECT IS_USED_LOCK(?) holder", [lock]);
  if (Number(holder) !== connection) return;
  await killConnection(session, connection);
  const sql = "SELECT GET_LOCK(?, ?) AND RELEASE_LOCK(?) hasEnded";
  const [{ hasEnded } = {}] = await session.query(sql, [lock, STOP_TIMEOUT_SECONDS, lock]);
  if (Number(hasEnded) !== 1) {
    throw new Error(`it has not ended ${STOP_TIMEOUT_SECONDS} s after KILL`);
  }
}

/** Waits until each member has applied `gtids`. @throws DumpError */
export async function confirmLoad(
  members: readonly { readonly name: string; readonly open: OpenSession }[],
  gtids: string,
  signal: AbortSignal,
): Promise<void> {
  const wait = async (session: Session): Promise<void> => {
    const sql = `SELECT WAIT_FOR_EXECUTED_GTID_SET(?, ${POLL_SECONDS}) isLate, (SELECT MEMBER_STATE
      FROM performance_schema.replication_group_members WHERE MEMBER_ID = @@server_uuid) state`;
    for (let seconds = 0; seconds < APPLY_TIMEOUT_SECONDS; seconds += POLL_SECONDS) {
      const [{ isLate, state } = {}] = await session.query(sql, [gtids]);
      if (Number(isLate) === 0) return;
      if (state !== "ONLINE" && state !== "RECOVERING") throw new Error("it has left the group");
    }
    throw new Error(`${APPLY_TIMEOUT_SECONDS} s have passed`);
  };
  const problems = await Promise.all(
    members.map(({ name, open }) =>
      withDumpSession(open, wait, signal)
        .then(() => [], (error) => [`${name} has not applied the dump: ${describeError(error)}`])
    ),
  );
  if (problems.flat().length > 0) throw new DumpError(problems.flat().join("; "));
}
