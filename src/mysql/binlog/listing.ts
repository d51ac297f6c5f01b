// Lists a server's binary logs and their events with SQL, without reading the files.

import { normaliseGtidSet } from "../replication/gtid.ts";
import type { Session } from "../session.ts";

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

const EVENTS_PER_PAGE = 5_000;
const EVENTS_TIMEOUT_MS = 60_000;

/** Yields the events of a binary log, fetching them in batches. @throws SqlError */
export async function* readBinaryLogEvents(
  session: Session,
  name: string,
  start = 4, // the first event follows the log's 4-byte magic number
): AsyncGenerator<{ type: string; info: string }> {
  let from = start;
  for (;;) {
    const rows = await session.query(
      `SHOW BINLOG EVENTS IN ? FROM ${from} LIMIT ${EVENTS_PER_PAGE}`,
      [name],
      EVENTS_TIMEOUT_MS,
    );
    for (const row of rows) yield { type: String(row.Event_type), info: String(row.Info ?? "") };
    if (rows.length < EVENTS_PER_PAGE) return;
    from = Number(rows.at(-1)?.End_log_pos);
  }
}
