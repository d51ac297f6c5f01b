// With several primaries, one can acknowledge a write before another has even received it.

import { NO_METADATA_ERRORS } from "../replication/cluster-tags.ts";
import { ignoreErrno, type Session } from "../session.ts";
import { waitUntilCaughtUpWithGroup } from "../statements.ts";

/** Waits until this member has every acknowledged write, even if the metadata is missing. @throws SqlError */
export async function waitForOtherPrimaries(session: Session, timeoutMs?: number): Promise<void> {
  // The server waits before it looks for the table.
  await waitUntilCaughtUpWithGroup(session, timeoutMs).catch(ignoreErrno(...NO_METADATA_ERRORS));
}
