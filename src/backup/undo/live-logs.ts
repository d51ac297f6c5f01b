// Lists the statements that the live primary has logged and the archive does not have yet.

import { TerminalError } from "../../base/errors.ts";
import type { BinlogTransaction } from "../../mysql/archive/file.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import {
  ER_ERROR_WHEN_EXECUTING_COMMAND,
  listBinaryLogs,
  readBinaryLogEvents,
  UNLISTED_EVENT,
  UnlistedEventError,
} from "../../mysql/binlog/listing.ts";
import { formatGtid, gtidOfEvent, GtidSet } from "../../mysql/replication/gtid.ts";
import { type Session, sqlErrno } from "../../mysql/session.ts";
import { BeyondArchiveError } from "../archive/target.ts";

export type ArchivedPart = {
  readonly seen: GtidSet;
  /** The last transaction that was read from the archive. */
  readonly last: Pick<BinlogTransaction, "at" | "bytes" | "gtid"> | undefined;
};

/** @throws SqlError, TerminalError */
export async function* readUnarchivedStatements(
  live: Session,
  { last, seen }: ArchivedPart,
): AsyncGenerator<{ gtid: string; text: string }> {
  if (seen.contains(new GtidSet(await readExecutedGtids(live)))) return;
  const logs = await listBinaryLogs(live);
  const first = logs.findLastIndex(({ before }) => seen.contains(new GtidSet(before)));
  if (first < 0) {
    throw new TerminalError("the primary has purged binary logs that were not searched; try again");
  }
  for (const { name } of logs.slice(first)) {
    let gtid = "";
    const refuse = (): never => {
      throw new BeyondArchiveError(
        `the archive has no transaction ${gtid} yet, and the primary cannot list it, because it ` +
          "exceeds max_allowed_packet. Try again after the next upload",
      );
    };
    // The archived part is skipped, because the server may be unable to list it.
    const start = await findEndOf(live, name, last);
    try {
      for await (const { info, type } of readBinaryLogEvents(live, name, { start })) {
        if (type.startsWith("Gtid")) gtid = gtidOfEvent(info) ?? "";
        const isStatement = type === "Query" && info !== "BEGIN";
        if (!isStatement && type !== UNLISTED_EVENT || seen.contains(new GtidSet(gtid))) continue;
        if (!isStatement) refuse();
        yield { gtid, text: info };
      }
    } catch (error) {
      if (error instanceof UnlistedEventError) refuse();
      throw error;
    }
  }
}

/** Returns undefined unless the live log has the transaction at the same offset as the archive. */
async function findEndOf(
  live: Session,
  log: string,
  transaction: ArchivedPart["last"],
): Promise<number | undefined> {
  if (transaction === undefined) return undefined;
  const { at, bytes, gtid } = transaction;
  try {
    const [event] = await live.query(`SHOW BINLOG EVENTS IN ? FROM ${at} LIMIT 1`, [log]);
    return gtidOfEvent(String(event?.Info)) === formatGtid(gtid) ? at + bytes : undefined;
  } catch (error) {
    if (sqlErrno(error) === ER_ERROR_WHEN_EXECUTING_COMMAND) return undefined;
    throw error;
  }
}
