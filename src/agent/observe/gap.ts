// Measures how far the local server is behind another member.

import type { Clock } from "../../base/clock.ts";
import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { GtidSet } from "../../mysql/replication/gtid.ts";
import type { Session } from "../../mysql/session.ts";
import type { GapSample } from "../decide/catch-up.ts";

/** Both servers are busy, and a catch-up that times out rolls back what it is applying. */
export const BUSY_TIMEOUT_MS = 20_000;

export type GapSessions = { readonly local: Session; readonly source: Session };

/** `mine` is the local server's GTID set. @throws SqlError */
export async function readGap(
  { local, source }: GapSessions,
  clock: Clock,
): Promise<GapSample & { readonly mine: GtidSet }> {
  const theirs = new GtidSet(await readExecutedGtids(source));
  const mine = new GtidSet(await readExecutedGtids(local));
  return { at: clock.monotonic(), executed: mine.size, gap: theirs.minus(mine).size, mine };
}
