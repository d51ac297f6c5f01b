// Finds the members whose GTID numbering is shown to be right. A member that has applied a
// transaction twice gives later transactions higher GTIDs than its peers do (see
// agent/tasks/drift/gtid-numbering.ts). A replay on its backup would skip a transaction.

import { readProbeGtids } from "../../mysql/backup/numbering.ts";
import { readMemberFacts } from "../../mysql/queries.ts";
import type { Session } from "../../mysql/session.ts";
import { type GroupConnectionOptions, openMemberSession } from "../group.ts";
import { classifyNumbering, type GroupMemberRow, UNCONFIRMED_NUMBERING } from "./donor.ts";

export type NumberingResult = {
  /** Why each of these members is no donor. */
  readonly rejected: ReadonlyMap<GroupMemberRow, string>;
  /** True if no probe was written, because the primaries have super_read_only on. */
  readonly isReadOnly: boolean;
};

/** A probe is repeated if a member misses it, which happens when its relay log is rotated. */
const MAX_PROBES = 3;

/**
 * Compares the ONLINE members. Each primary writes a probe, because in multi-primary mode each has
 * its own block of GTIDs.
 * @throws if a primary has changed its role or fails
 */
export async function compareGtidNumbering(
  options: GroupConnectionOptions,
  online: readonly GroupMemberRow[],
): Promise<NumberingResult> {
  const rejected = new Map<GroupMemberRow, string>();
  if (online.length === 1) return { rejected, isReadOnly: false };
  const sessions = new Map<GroupMemberRow, Session>();
  await Promise.all(online.map(async (member) => {
    await openMemberSession(options, member).then(
      (session) => sessions.set(member, session),
      () => rejected.set(member, UNCONFIRMED_NUMBERING),
    );
  }));
  let isReadOnly = true;
  try {
    for (const [primary, session] of sessions) {
      if (primary.role !== "PRIMARY") continue;
      const others = [...sessions].filter(([member]) => member !== primary);
      const reasons = await probe(options, session, others.map(([, other]) => other));
      if (reasons === undefined) continue;
      isReadOnly = false;
      for (const [index, member] of [primary, ...others.map(([other]) => other)].entries()) {
        const reason = reasons[index];
        if (reason !== undefined) rejected.set(member, reason);
      }
    }
  } finally {
    for (const session of sessions.values()) session.close();
  }
  return { rejected, isReadOnly };
}

/** Returns what is wrong with the primary and each other member, or nothing if it is read-only. */
async function probe(
  { clock }: GroupConnectionOptions,
  primary: Session,
  others: readonly Session[],
): Promise<(string | undefined)[] | undefined> {
  for (let attempt = 1;; attempt++) {
    // On a server that has left the group, the probe would be an errant transaction.
    const { members, superReadOnly, uuid } = await readMemberFacts(primary);
    const own = members.find((member) => member.uuid === uuid);
    if (own?.state !== "ONLINE" || own.role !== "PRIMARY") {
      throw new Error("the primary changed while the members' GTID numbering was compared");
    }
    if (superReadOnly) return undefined;
    const { onOthers, onPrimary } = await readProbeGtids(primary, others, clock);
    const gtids = [onPrimary, ...onOthers];
    if (!gtids.includes(undefined) || attempt === MAX_PROBES) return classifyNumbering(gtids);
  }
}
