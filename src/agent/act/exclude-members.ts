// Keeps the members that an approved plan leaves out from joining during the reboot of the group.
// MySQL Shell rejoins every server that it reaches and whose GTID set fits. So such a member gets
// an exclusion mark first (see mysql/replication/exclusion-mark.ts).

import type { RecoveryPlan } from "../../api/agent/recovery-plan.ts";
import { describeError } from "../../base/errors.ts";
import { readGtidsAndMetadata, readMemberFacts, subtractGtids } from "../../mysql/queries.ts";
import { hasExclusionMark, writeExclusionMark } from "../../mysql/replication/exclusion-mark.ts";
import { filterGtidsBySource, unionGtidSets } from "../../mysql/replication/gtid.ts";
import { type Facts, stateOf } from "../decide/facts.ts";
import { podNameOf } from "../decide/recovery/outage.ts";
import { withPeerSession } from "../observe/peers.ts";
import { findDiscardedGtids, listForcedReboots } from "../observe/restarts.ts";
import { type ActionContext, ActionError, assertLeaseHeld } from "./call.ts";

type Reboot = { readonly plan: RecoveryPlan; readonly facts: Facts } & ActionContext;

/**
 * How often an absent member is tried. MySQL Shell needs seconds to start the group before it
 * rejoins the first member.
 */
const ABSENT_POLL_INTERVAL_MS = 250;

/**
 * Marks the plan's members with the fate "Diverges", and then runs `run`. Meanwhile it watches the
 * members with the fate "Absent", because one may return just in time for MySQL Shell to reach it.
 * @throws ActionError if a member that diverges cannot be marked; otherwise what `run` throws
 */
export async function withMembersExcluded(reboot: Reboot, run: () => Promise<void>): Promise<void> {
  for (const address of addressesOf(reboot, "Diverges")) {
    assertLeaseHeld(reboot.permit);
    await markIfAhead(address, reboot).catch((error: unknown) => {
      throw new ActionError(
        "other",
        `cannot mark ${podNameOf(reboot.facts, address)} as excluded from the group, so MySQL ` +
          `Shell might rejoin it: ${
            describeError(error)
          }. Repair that member, or replace its volume`,
      );
    });
  }
  const done = new AbortController();
  for (const address of addressesOf(reboot, "Absent")) void watch(address, reboot, done.signal);
  try {
    await run();
  } finally {
    done.abort();
  }
}

function addressesOf({ facts, plan }: Reboot, fate: "Absent" | "Diverges"): string[] {
  return facts.self.addresses.filter((address) =>
    plan.members.some((one) => one.fate === fate && one.name === podNameOf(facts, address))
  );
}

// Tries the member until it has been checked once. Never throws.
async function watch(address: string, reboot: Reboot, signal: AbortSignal): Promise<void> {
  const { clock } = reboot.options;
  while (!signal.aborted) {
    if (await markIfAhead(address, reboot).then(() => true, () => false)) return;
    await clock.sleep(ABSENT_POLL_INTERVAL_MS, signal).catch(() => {}); // an abort ends the loop
  }
}

// Marks the server if it has transactions of this group that the seed lacks, and no mark yet.
async function markIfAhead(address: string, { facts, options, plan }: Reboot): Promise<void> {
  const theirs = plan.members.find(({ fate }) => fate === "Seed")?.gtids ?? "";
  const { bootstrap } = facts.cluster ?? {};
  const restarts = listForcedReboots(facts);
  const pod = podNameOf(facts, address);
  await withPeerSession(address, options, async (session) => {
    const member = await readMemberFacts(session);
    const { executed, received } = await readGtidsAndMetadata(session);
    // MySQL Shell refuses a server without GTIDs, and one with only another group's GTIDs.
    const mine = unionGtidSets(executed, received);
    if (executed === "" || filterGtidsBySource(mine, bootstrap?.groupName ?? "") === "") return;
    if (stateOf(member) !== "OFFLINE") throw new Error(`its state is ${stateOf(member)}`);
    const ahead = unionGtidSets(
      await findDiscardedGtids(session, { uuid: member.uuid, pod, mine, theirs }, restarts),
      await subtractGtids(session, mine, theirs),
    );
    if (ahead === "" || hasExclusionMark(ahead)) return;
    await writeExclusionMark(session);
    options.log.warn("member excluded from the group until it is cloned", { pod, gtids: ahead });
  });
}
