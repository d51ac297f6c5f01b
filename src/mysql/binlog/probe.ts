// Commits a recognisable test transaction (a "probe"), and looks up its GTID on a member. All
// members should give a transaction the same GTID, but each computes it independently, so they can
// disagree. Only a member's binary log shows which GTID that member used.

import { readBinaryLogEvents } from "./listing.ts";
import { type Gtid, gtidOfEvent, parseGtidSet } from "../replication/gtid.ts";
import type { Session } from "../session.ts";
import { binlogFileName, type BinlogPosition, readBinlogPosition } from "./binary-logs.ts";

/** The search for the probe transaction gives up after this many binary log events. */
const MAX_EVENTS = 200_000;

/**
 * Commits a test transaction that changes no data. The transaction contains `id`, so that
 * `findProbeTransactionGtid` can find it. Run this only on a primary: on any other server it could
 * create an errant transaction.
 * @throws SqlError
 */
export async function commitProbeTransaction(session: Session, id: number): Promise<void> {
  await session.query(probeStatement(id));
}

/**
 * Returns the probe's GTID on this server, or undefined if the binary logs after `start` do not
 * contain the probe.
 * @throws SqlError
 */
export async function findProbeTransactionGtid(
  session: Session,
  id: number,
  start: BinlogPosition,
): Promise<Gtid | undefined> {
  const { numbers } = await readBinlogPosition(session);
  let events = 0;
  let gtidEvent = "";
  for (const number of numbers.filter((one) => one >= start.number)) {
    const place = { start: number === start.number ? start.position : undefined };
    for await (
      const { info, type } of readBinaryLogEvents(session, binlogFileName(number), place)
    ) {
      if (type.startsWith("Gtid")) gtidEvent = info;
      if (type === "Query" && info === probeStatement(id)) return parseGtidEvent(gtidEvent);
      if (++events === MAX_EVENTS) return undefined;
    }
  }
  return undefined;
}

export function probeStatement(id: number): string {
  return `FLUSH /* GTID probe ${id} */ OPTIMIZER_COSTS`;
}

export function parseGtidEvent(info: string): Gtid | undefined {
  const [gtid] = parseGtidSet(gtidOfEvent(info) ?? "") ?? [];
  return gtid && { source: gtid.source, number: gtid.first };
}
