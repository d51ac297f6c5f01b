// The exclusion mark: a transaction without data that keeps one server out of its group.
//
// A forced reboot discards transactions, and the group then reuses their GTIDs. A server that still
// has those transactions looks compatible again, to MySQL Shell and to Group Replication. The mark
// has a GTID that the group never assigns, so both refuse the server until a clone replaces it.

import { randomInt } from "node:crypto";
import type { Session } from "../session.ts";
import { filterGtidsBySource, withoutGtidsOfSource } from "./gtid.ts";

/** The source UUID of every mark. It ends with "excluded" in ASCII. */
export const EXCLUSION_MARK_UUID = "00000000-0000-0000-6578-636c75646564";

export function hasExclusionMark(gtids: string): boolean {
  return filterGtidsBySource(gtids, EXCLUSION_MARK_UUID) !== "";
}

export function withoutExclusionMarks(gtids: string): string {
  return withoutGtidsOfSource(gtids, EXCLUSION_MARK_UUID);
}

/**
 * Writes a mark on a server whose member state is OFFLINE. The mark's number is random, because a
 * group that was rebooted from a marked server has that server's mark.
 * @throws SqlError, or an Error if the server does not have the mark afterwards
 */
export async function writeExclusionMark(session: Session): Promise<void> {
  const gtid = `${EXCLUSION_MARK_UUID}:${randomInt(1, 2 ** 48)}`;
  await session.query("SET SESSION gtid_next = ?", [gtid]);
  // super_read_only does not block this statement.
  await session.query("FLUSH /* exclusion mark */ OPTIMIZER_COSTS");
  await session.query("SET SESSION gtid_next = 'AUTOMATIC'");
  const [row] = await session.query("SELECT GTID_SUBSET(?, @@global.gtid_executed) marked", [gtid]);
  if (Number(row?.marked) !== 1) throw new Error(`the server did not record the GTID ${gtid}`);
}
