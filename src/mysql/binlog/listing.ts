// Lists a server's binary logs and their events with SQL.

import { open } from "node:fs/promises";
import { normaliseGtidSet } from "../replication/gtid.ts";
import { type Row, type Session, sqlErrno, SqlError } from "../session.ts";

/** Lists the binary logs, oldest first, each with its Previous_gtids set. @throws SqlError */
export async function listBinaryLogs(
  session: Session,
): Promise<{ name: string; before: string }[]> {
  const logs: { name: string; before: string }[] = [];
  for (const row of await session.query("SHOW BINARY LOGS")) {
    const name = String(row.Log_name);
    const head = await session.query("SHOW BINLOG EVENTS IN ? LIMIT 3", [name]);
    const previous = head.find((event) => event.Event_type === "Previous_gtids");
    logs.push({ name, before: normaliseGtidSet(String(previous?.Info ?? "")) });
  }
  return logs;
}

/** The type of a placeholder for events that the server cannot list. They may change anything. */
export const UNLISTED_EVENT = "Unlisted";
export const ER_ERROR_WHEN_EXECUTING_COMMAND = 1220;

/** The first event follows the log's 4-byte magic number. */
export const FIRST_EVENT = 4;
const EVENTS_PER_PAGE = 5_000;
const EVENTS_TIMEOUT_MS = 60_000;
const UNLISTED = { type: UNLISTED_EVENT, info: "larger than max_allowed_packet, or damaged" };

/**
 * The events inside a compressed transaction have no positions of their own. So a place in a log is
 * the offset of an event, and the number of rows to skip from there.
 */
type Cursor = { readonly from: number; readonly skip: number; readonly payloadEnd?: number };

/**
 * Yields the events of a binary log, fetching them in pages.
 *
 * The server cannot list an event above max_allowed_packet, although it writes such events, and no
 * session can raise its own limit. Only the file shows where such an event ends. With
 * `dataDirectory`, the listing yields UNLISTED_EVENT and continues.
 * @throws SqlError, for such an event only after all events before it
 */
export async function* readBinaryLogEvents(
  session: Session,
  name: string,
  { dataDirectory, start = FIRST_EVENT }: {
    readonly dataDirectory?: string | undefined;
    readonly start?: number | undefined;
  } = {},
): AsyncGenerator<{ type: string; info: string }> {
  let cursor: Cursor = { from: start, skip: 0 };
  let limit = EVENTS_PER_PAGE;
  for (;;) {
    const { from, payloadEnd, skip } = cursor;
    let rows: Row[];
    try {
      const sql = `SHOW BINLOG EVENTS IN ? FROM ${from} LIMIT ${skip}, ${limit}`;
      rows = await session.query(sql, [name], EVENTS_TIMEOUT_MS);
    } catch (cause) {
      if (sqlErrno(cause) !== ER_ERROR_WHEN_EXECUTING_COMMAND) throw cause;
      // One event fails its whole page, so smaller pages close in on it.
      if (limit > 1) {
        limit = Math.ceil(limit / 2);
        continue;
      }
      const end = payloadEnd ?? await readEventEnd(dataDirectory, name, from);
      if (end === undefined) {
        throw new SqlError(
          `cannot list the event at offset ${from} of ${name}, which may exceed max_allowed_packet`,
          { errno: ER_ERROR_WHEN_EXECUTING_COMMAND, cause },
        );
      }
      yield UNLISTED;
      cursor = { from: end, skip: 0 };
      limit = EVENTS_PER_PAGE;
      continue;
    }
    for (const row of rows) {
      yield { type: String(row.Event_type), info: String(row.Info ?? "") };
      cursor = deriveNextCursor(cursor, row);
    }
    if (rows.length < limit) return;
  }
}

/** Every event of a compressed transaction reports the end of the whole transaction. */
function deriveNextCursor(cursor: Cursor, row: Row): Cursor {
  const end = Number(row.End_log_pos);
  if (row.Event_type === "Transaction_payload") {
    return { from: Number(row.Pos), skip: 1, payloadEnd: end };
  }
  if (end === cursor.payloadEnd) return { ...cursor, skip: cursor.skip + 1 };
  return { from: end, skip: 0 };
}

/** Returns undefined without the file, or if no event starts at `from`. */
async function readEventEnd(
  dataDirectory: string | undefined,
  name: string,
  from: number,
): Promise<number | undefined> {
  if (dataDirectory === undefined) return undefined;
  await using file = await open(`${dataDirectory}/${name}`);
  // From its tenth byte on, an event's header has the event's length and the low 32 bits of its end.
  const fields = Buffer.alloc(8);
  await file.read(fields, 0, fields.length, from + 9);
  const end = from + fields.readUInt32LE(0);
  return end > from && end % 2 ** 32 === fields.readUInt32LE(4) ? end : undefined;
}
