// MySQL refuses a switchover while the primary has a running channel.

import type { ViewMember } from "../../mysql/queries.ts";
import { drainChannel, tryLockChannel } from "../../mysql/standby/channel.ts";
import type { MemberSessions } from "../act/switchover/sessions.ts";

const CHANNEL_LOCK_WAIT_SECONDS = 10;

/** Keeps the primary's channel stopped during `run`. Closes `sessions`, which releases the lock. */
export async function withChannelStopped(
  sessions: MemberSessions,
  primary: ViewMember,
  run: () => Promise<string>,
): Promise<string> {
  try {
    const session = await sessions.get(primary);
    if (!await tryLockChannel(session, CHANNEL_LOCK_WAIT_SECONDS)) {
      throw new Error("the primary's agent is still changing the channel from the source");
    }
    await drainChannel(session);
    return await run();
  } finally {
    sessions.close();
  }
}
