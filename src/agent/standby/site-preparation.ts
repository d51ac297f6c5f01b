// The parts of group actions that concern `spec.replica`.

import { suspendEventScheduler } from "../../mysql/event-scheduler.ts";
import { readGtidsAndMetadata, readMemberFacts } from "../../mysql/queries.ts";
import { filterGtidsBySource, unionGtidSets } from "../../mysql/replication/gtid.ts";
import { removeChannel } from "../../mysql/standby/channel.ts";
import { writeSiteRecord } from "../../mysql/standby/site-record.ts";
import { resetMemberAction } from "../../mysql/standby/write-lock.ts";
import type { AgentAction } from "../decide/actions.ts";
import { type Facts, isOnline, isPrimary, stateOf } from "../decide/facts.ts";
import type { LocalServerObserver } from "../observe/local.ts";
import { buildFirstRecord } from "./decide/decide.ts";
import { ActionError } from "../act/call.ts";

type LocalServer = Pick<LocalServerObserver, "withSession">;

/** A recloned standby stays one even if `spec.replica` is removed before its group exists. */
function isSite(cluster: Facts["cluster"]): boolean {
  return cluster?.spec?.replica !== undefined || cluster?.bootstrap.restore?.isStandby === true;
}

/**
 * Removes what would make MySQL Shell fail on a server outside the group: the source channel, and
 * the disabled member action. Both survive a crash, a clone and a restore.
 */
export async function prepareForGroupAction(
  action: AgentAction,
  facts: Facts,
  local: LocalServer,
): Promise<void> {
  if (facts.local.server !== "up" || action.type === "leave-group") return;
  if ("via" in action) assertAdmitsAdministrators(facts, action.via);
  const { data, member } = facts.local;
  if (data?.hasSourceChannel && !isOnline(member)) await local.withSession(removeChannel);
  // A new group is writable for a moment, and a copied event must not run then.
  if (action.type === "create-cluster" && isSite(facts.cluster)) {
    await local.withSession(suspendEventScheduler);
  }
  const mayBeLocked = action.type === "create-cluster"
    ? facts.restored !== undefined || data?.metadata?.site !== undefined
    : action.type === "reboot-cluster" && data?.metadata?.site !== undefined;
  if (mayBeLocked && stateOf(member) === "OFFLINE") await local.withSession(resetMemberAction);
}

/**
 * A standby's new primary has super_read_only on until its agent turns it off. MySQL Shell fails on
 * it.
 */
function assertAdmitsAdministrators({ peers }: Facts, via: string): void {
  const primary = peers.find(({ address }) => address === via);
  if (primary?.reachable && primary.member.superReadOnly && primary.data.metadata?.site) {
    throw new ActionError("unreachable", `the primary ${via} still has super_read_only on`);
  }
}

/**
 * Gives a new group its site record. This must precede status.bootstrap.at, which admits clients.
 * For the same reason, all of the group's transactions so far are internal.
 */
export async function writeFirstSiteRecord({ cluster }: Facts, local: LocalServer): Promise<void> {
  if (cluster?.spec === undefined || !isSite(cluster)) return;
  const { bootstrap, spec } = cluster;
  await local.withSession(async (session) => {
    const member = await readMemberFacts(session);
    const { executed, groupName: id, metadata, viewUuid } = await readGtidsAndMetadata(session);
    if (!isPrimary(member) || metadata?.site !== undefined) return;
    const internal = unionGtidSets(
      ...[id, viewUuid, member.uuid].map((uuid) => filterGtidsBySource(executed, uuid)),
    );
    await writeSiteRecord(
      session,
      buildFirstRecord(spec, { id, internal, isRestoredInPlace: "restore" in bootstrap }),
    );
  });
}
