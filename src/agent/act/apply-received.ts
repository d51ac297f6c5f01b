// Applies the relay log of a server that is in no group. The relay log holds only transactions that
// the group has certified, so applying them is always safe.
//
// If this action fails or the agent dies, the applier thread is left running, because stopping it
// could roll back a long transaction. The next attempt continues with the running applier. A later
// START GROUP_REPLICATION stops the applier.

import {
  announceApplyCrash,
  readApplierBacklog,
  readApplierError,
  waitForExecutedGtids,
} from "../../mysql/replication/applier.ts";
import { describeGtidSet } from "../../mysql/replication/gtid.ts";
import { type Session, SqlError } from "../../mysql/session.ts";
import { startApplier, stopApplier } from "../../mysql/statements.ts";
import { ActionError, type ActionLeaseHandle, assertLeaseHeld } from "./call.ts";

/** The action fails if the applier commits nothing for this long. */
const STALL_TIMEOUT_SECONDS = 60;

export class ApplyCrash extends ActionError {}

/**
 * Applies the relay log until every received transaction is executed. @throws ActionError, SqlError
 */
export async function applyReceivedTransactions(
  session: Session,
  permit: ActionLeaseHandle,
): Promise<void> {
  assertLeaseHeld(permit);
  try {
    await startApplier(session);
    await waitForBacklog(session, permit);
  } catch (error) {
    if (!(error instanceof SqlError) || error.timedOut || !session.broken) throw error;
    throw new ApplyCrash(
      "other",
      `mysqld stopped while it applied its relay log: ${error.message}`,
    );
  }
  await stopApplier(session);
}

/** `session` must stay open, because the other agents see the decision only that long. */
export async function giveUpApplying(session: Session | undefined): Promise<void> {
  if (session === undefined) throw new ActionError("unreachable", "mysqld does not answer");
  await announceApplyCrash(session);
}

async function waitForBacklog(session: Session, permit: ActionLeaseHandle): Promise<void> {
  let backlog = await readApplierBacklog(session);
  let idleSeconds = 0;
  while (backlog.gtids !== "") {
    if (!backlog.isApplying || idleSeconds >= STALL_TIMEOUT_SECONDS) {
      const cause = backlog.isApplying
        ? `the applier has committed nothing for ${STALL_TIMEOUT_SECONDS} s`
        : await readApplierError(session) ?? "the applier has stopped";
      const rest = describeGtidSet(backlog.gtids);
      throw new ActionError("other", `the received transactions ${rest} are not applied: ${cause}`);
    }
    assertLeaseHeld(permit);
    await waitForExecutedGtids(session, backlog.gtids, 1);
    const before = backlog.gtids;
    backlog = await readApplierBacklog(session);
    idleSeconds = backlog.gtids === before ? idleSeconds + 1 : 0;
  }
}
