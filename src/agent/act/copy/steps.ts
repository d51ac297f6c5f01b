// The steps that a clone and a catch-up share, and the removal of what an interrupted one has left.

import { createAbortError } from "../../../base/errors.ts";
import {
  interruptCatchUp,
  removeCatchUpChannel,
} from "../../../mysql/replication/catch-up-channel.ts";
import type { Login, Session } from "../../../mysql/session.ts";
import {
  enterOfflineMode,
  eraseGroupState,
  stopApplier,
  stopGroupReplication,
} from "../../../mysql/statements.ts";
import type { Facts } from "../../decide/facts.ts";
import { mustStopBeforeRejoin } from "../../decide/join.ts";
import { type ActionContext, requireServerUp } from "../call.ts";

/** Removes the catch-up channel, and finishes erasing a server that is marked for a clone. */
export async function stopCopy(session: Session, facts: Facts): Promise<void> {
  const { data, member } = requireServerUp(facts);
  // This action holds the Lease, and a reboot of the group may be waiting for it.
  await interruptCatchUp(session);
  await removeCatchUpChannel(session);
  if (data?.awaitsClone) await eraseGroupState(session, member.version);
}

/**
 * Stops a member in ERROR, and the applier that an interrupted `apply-received` has left running.
 * It also turns offline_mode on, because doing so later would kill the copy's threads.
 */
export async function prepareForCopy(session: Session, facts: Facts): Promise<void> {
  const server = requireServerUp(facts);
  if (mustStopBeforeRejoin(server)) await stopGroupReplication(session);
  if (!server.member.offlineMode) await enterOfflineMode(session);
  if (server.data?.hasApplier) await stopApplier(session);
}

/**
 * The CA file with which mysqld verifies the member that it sends the agents' password to. Empty if
 * the agent does not verify members either.
 */
export async function readTrustedCaFile(session: Session, { ca }: Login): Promise<string> {
  if (ca === undefined) return "";
  const [row] = await session.query("SELECT @@global.ssl_ca file");
  return String(row?.file ?? "");
}

/** @throws an AbortError if the agent is stopping or the Cluster is paused, as a copy may take days */
export async function waitForNextPoll(
  ms: number,
  { options, permit }: ActionContext,
): Promise<void> {
  await options.clock.sleep(ms, permit.signal);
  if (!permit.isStillHeld() || options.cluster.facts?.paused) {
    throw createAbortError("the agent no longer acts");
  }
}
