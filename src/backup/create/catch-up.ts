// Before a backup, waits a limited time for the donor to catch up with the primary. The donor is
// the member whose data is copied.

import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { waitForExecutedGtids } from "../../mysql/replication/applier.ts";
import { type GroupConnectionOptions, withMemberSession } from "../group.ts";
import type { GroupMemberRow } from "./donor.ts";

const CATCH_UP_TIMEOUT_SECONDS = 50; // must be shorter than the query timeout
const LAST_APPLIED_TIME_SQL = `
  SELECT IFNULL(MAX(UNIX_TIMESTAMP(LAST_APPLIED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP)), 0) seconds
    FROM performance_schema.replication_applier_status_by_worker`;

/**
 * Waits until the donor has applied the transactions that the primary has committed, or until a
 * timeout. Returns a time in milliseconds since 1970. The donor has every write that was committed
 * before that time.
 */
export async function waitForDonorCatchUp(
  options: GroupConnectionOptions,
  donor: GroupMemberRow,
  primary: GroupMemberRow,
): Promise<number> {
  const startedAt = options.clock.now();
  const gtids = await withMemberSession(options, primary, readExecutedGtids);
  const hasCaughtUp = await withMemberSession(
    options,
    donor,
    (session) => waitForExecutedGtids(session, gtids, CATCH_UP_TIMEOUT_SECONDS),
  );
  if (hasCaughtUp) return startedAt;
  // Use the lagging donor anyway, because a backup of older data is better than no backup.
  options.log.warn("backing up a member that lags behind the primary", { from: donor.host });
  const [row] = await withMemberSession(
    options,
    donor,
    (session) => session.query(LAST_APPLIED_TIME_SQL),
  );
  return Number(row?.seconds) * 1000;
}
