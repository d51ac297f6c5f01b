// Replaces the local server's data with a member's, outside the group. The server is marked and
// erased under the Lease, so that no other agent's MySQL Shell is working on it. The copy runs
// without the Lease. It also outlives the agent, whose successor resumes watching it.

import { createAbortError, describeError } from "../../../base/errors.ts";
import { readExecutedGtids } from "../../../mysql/binlog/binary-logs.ts";
import { suspendEventScheduler } from "../../../mysql/event-scheduler.ts";
import { type DataFacts, readGtidsAndMetadata, readMemberFacts } from "../../../mysql/queries.ts";
import { removeCatchUpChannel } from "../../../mysql/replication/catch-up-channel.ts";
import {
  cancelClone,
  cloneInstance,
  listXaRollbacks,
  markForClone,
  mayCloneServer,
  readCloneStatus,
} from "../../../mysql/replication/clone.ts";
import { subtractGtidSets } from "../../../mysql/replication/gtid.ts";
import { type Session, SqlError } from "../../../mysql/session.ts";
import { readUnsupportedTables } from "../../../mysql/shell/reboot-check.ts";
import { eraseGroupState } from "../../../mysql/statements.ts";
import { type Facts, isOnline, stateOf } from "../../decide/facts.ts";
import { parseAddress, withPeerSession } from "../../observe/peers.ts";
import { type ActionContext, ActionError, assertLeaseHeld, requireServerUp } from "../call.ts";
import { prepareForCopy, readTrustedCaFile, waitForNextPoll } from "./steps.ts";

const POLL_INTERVAL_MS = 1_000;
/** MySQL itself would wait five minutes for a donor that does not answer. */
const DONOR_TIMEOUT_MS = 60_000;
/** After this, the action ends, and the agent reports that mysqld is starting or down. */
const RESTART_TIMEOUT_MS = 60_000;

/** Clones `donor`, or resumes watching the running clone. @throws ActionError, SqlError */
export async function cloneFrom(
  donor: string,
  facts: Facts,
  context: ActionContext,
): Promise<void> {
  const { options: { local, login }, permit } = context;
  await local.withSession(async (session) => {
    const statement: CloneStatement = { isRunning: false };
    if (requireServerUp(facts).data?.cloneDonor === undefined) {
      await assertMayClone(donor, context);
      await assertSupportedTables(donor, context);
      const account = await login();
      await prepareForCopy(session, facts);
      await removeCatchUpChannel(session);
      await suspendEventScheduler(session);
      await assertNoNewTransactions(session, facts);
      assertLeaseHeld(permit);
      await markForClone(session);
      const { version } = requireServerUp(facts).member;
      await eraseGroupState(session, version, await listXaRollbacks(session));
      const caFile = await readTrustedCaFile(session, account);
      // read_only and offline_mode stay on.
      await session.query("SET GLOBAL super_read_only = OFF, GLOBAL clone_ssl_ca = ?", [caFile]);
      statement.isRunning = true;
      void cloneInstance(session, parseAddress(donor), account)
        .catch((error: unknown) => statement.error = describeError(error))
        .finally(() => statement.isRunning = false);
    }
    await permit.release();
    await watchClone(donor, statement, context);
  });
}

// The primary's agent grants a missing privilege (tasks/accounts/account-keeper.ts).
async function assertMayClone(donor: string, { options }: ActionContext): Promise<void> {
  if (await withPeerSession(donor, options, mayCloneServer)) return;
  throw new ActionError("unreachable", `the agents' account has no BACKUP_ADMIN on ${donor} yet`);
}

// MySQL Shell would refuse to join the copy. CLONE also leaves out the rows of engines other than
// InnoDB, so a later conversion of such a table would leave it empty on this member.
async function assertSupportedTables(donor: string, { options }: ActionContext): Promise<void> {
  const unsupportedTables = await withPeerSession(donor, options, readUnsupportedTables);
  if (unsupportedTables === undefined) return;
  const message = `the donor ${donor} has tables without InnoDB or a primary key`;
  throw new ActionError("incompatible", message, { unsupportedTables });
}

// An administrator may have written to the server since the decision, which then does not cover
// that transaction. A server that has the mark has already given up its data.
async function assertNoNewTransactions(session: Session, facts: Facts): Promise<void> {
  const { data } = requireServerUp(facts);
  if (data?.awaitsClone) return;
  const executed = await readExecutedGtids(session);
  const added = subtractGtidSets(executed, data?.executed ?? "", data?.received ?? "");
  if (added === "") return;
  throw new ActionError("unreachable", `the server executed ${added} just before its clone`);
}

/** This agent's CLONE statement. It can fail before the server has a status for it. */
type CloneStatement = { isRunning: boolean; error?: string };

async function watchClone(
  donor: string,
  statement: CloneStatement,
  context: ActionContext,
): Promise<void> {
  const { clock, local } = context.options;
  let donorSeenAt = clock.monotonic();
  let serverSeenAt = clock.monotonic();
  for (;;) {
    await waitForNextPoll(POLL_INTERVAL_MS, context);
    const wasRunning = statement.isRunning;
    const seen = await local.withSession(readCloneAndData).catch(() => undefined);
    if (seen === undefined) {
      if (wasRunning || clock.monotonic() - serverSeenAt < RESTART_TIMEOUT_MS) continue;
      throw createAbortError("mysqld is still restarting after the clone");
    }
    serverSeenAt = clock.monotonic();
    if (!seen.data.awaitsClone) return;
    if (!wasRunning && seen.data.cloneDonor === undefined) {
      const cause = statement.error ?? (seen.error || "it was interrupted");
      // A crash of the local server is no reason to try another donor, or to wait long.
      const kind = statement.error === undefined ? "unreachable" : "other";
      throw new ActionError(kind, `the clone of ${donor} failed: ${cause}`);
    }
    const state = await observeDonor(donor, context);
    if (state === "online") donorSeenAt = clock.monotonic();
    if (state === "left" || clock.monotonic() - donorSeenAt > DONOR_TIMEOUT_MS) {
      await local.withSession(cancelClone);
      throw new ActionError("unreachable", `the donor ${donor} has left the group`);
    }
  }
}

async function readCloneAndData(session: Session): Promise<{ data: DataFacts; error: string }> {
  const data = await readGtidsAndMetadata(session);
  return { data, error: (await readCloneStatus(session)).error };
}

// A donor that has left may hold transactions that a reboot of the group is about to discard.
async function observeDonor(
  donor: string,
  { options }: ActionContext,
): Promise<"online" | "left" | "unknown"> {
  try {
    const member = await withPeerSession(donor, options, readMemberFacts);
    if (isOnline(member)) return "online";
    return stateOf(member) === "ONLINE" ? "unknown" : "left";
  } catch (error) {
    return error instanceof SqlError && error.refused ? "left" : "unknown";
  }
}
