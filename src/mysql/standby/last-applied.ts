// Finds the last transaction that a standby has applied from its source.

import { createReadStream } from "node:fs";
import { binlogFileName, readBinlogPosition } from "../binlog/binary-logs.ts";
import { BinlogScanner } from "../archive/file.ts";
import { SOURCE_CHANNEL } from "../replication/channel.ts";
import { formatGtid, type GtidSet } from "../replication/gtid.ts";
import type { Session } from "../session.ts";

/** `committedAt` is the source's commit time, in milliseconds since 1970. */
export type AppliedTransaction = { readonly gtid: string; readonly committedAt: number };

/** Returns undefined if the channel has applied nothing since it started. @throws SqlError */
export async function readLastApplied(session: Session): Promise<AppliedTransaction | undefined> {
  const [row] = await session.query(
    `SELECT LAST_APPLIED_TRANSACTION gtid,
            UNIX_TIMESTAMP(LAST_APPLIED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP) * 1000 committedAt
       FROM performance_schema.replication_applier_status_by_worker
      WHERE CHANNEL_NAME = '${SOURCE_CHANNEL}' AND LAST_APPLIED_TRANSACTION <> ''
      ORDER BY LAST_APPLIED_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP DESC LIMIT 1`,
  );
  return row && { gtid: String(row.gtid), committedAt: Number(row.committedAt) };
}

/** Finds the last of `gtids` in the binary log files. @throws if a log is unreadable or encrypted */
export async function findLastLogged(
  session: Session,
  dataDirectory: string,
  gtids: GtidSet,
): Promise<AppliedTransaction | undefined> {
  let last: AppliedTransaction | undefined;
  for (const number of (await readBinlogPosition(session)).numbers.toReversed()) {
    const scanner = new BinlogScanner(({ committedAt, gtid }) => {
      if (gtids.has(gtid)) last = { gtid: formatGtid(gtid), committedAt };
    });
    for await (const bytes of createReadStream(`${dataDirectory}/${binlogFileName(number)}`)) {
      scanner.push(bytes as Buffer);
    }
    if (last !== undefined) break;
  }
  return last;
}
