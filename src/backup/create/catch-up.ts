// Finds the donor of a backup, the member whose data is copied. The donor must have every write
// that was acknowledged before the backup began.

import { readExecutedGtids } from "../../mysql/binlog/binary-logs.ts";
import { waitForExecutedGtids } from "../../mysql/replication/applier.ts";
import { findMember, type GroupConnectionOptions, withMemberSession } from "../group.ts";
import { chooseDonor, type GroupMemberRow } from "./donor.ts";

export type DonorOptions = GroupConnectionOptions & {
  /** How long a secondary may take to catch up. Must be shorter than the query timeout. */
  readonly catchUpSeconds?: number;
};

export type CaughtUpDonor = {
  readonly donor: GroupMemberRow;
  readonly primary: GroupMemberRow;
  /** The donor has every write committed before this time, in milliseconds since 1970. */
  readonly completeUntil: number;
};

const DEFAULT_CATCH_UP_SECONDS = 50;

/**
 * Returns a secondary once it has caught up with the primary, or the primary if that takes too
 * long. If `version` is set, the donor must run that MySQL version.
 * @throws if no member is suitable
 */
export async function findCaughtUpDonor(
  options: DonorOptions,
  version?: string,
): Promise<CaughtUpDonor> {
  const { catchUpSeconds = DEFAULT_CATCH_UP_SECONDS, clock, log } = options;
  const { member, primary } = await findMember(options, (rows) => chooseDonor(rows, version));
  const completeUntil = clock.now();
  const gtids = await withMemberSession(options, primary, readExecutedGtids);
  const hasCaughtUp = await withMemberSession(
    options,
    member,
    (session) => waitForExecutedGtids(session, gtids, catchUpSeconds),
  );
  if (hasCaughtUp) return { donor: member, primary, completeUntil };
  const donor = chooseDonor([primary], version);
  if (typeof donor === "string") {
    throw new Error(
      `${member.host} did not catch up with the primary within ${catchUpSeconds} s, and the ` +
        `primary cannot be copied instead: ${donor}. Back up again when the member has caught up`,
    );
  }
  log.warn("the secondary lags, so the primary is backed up", { secondary: member.host });
  return { donor, primary, completeUntil };
}
