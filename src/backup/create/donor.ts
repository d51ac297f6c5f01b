// Pure: chooses the member to clone or dump, and the member to load a dump into.

import type { Gtid } from "../../mysql/replication/gtid.ts";

export type GroupMemberRow = {
  readonly host: string;
  readonly port: number;
  readonly state: string;
  readonly role: string;
  readonly version: string;
};

/**
 * Chooses a donor from the group members in `rows`, or returns why none is suitable. Prefers a
 * secondary, to keep load off the primary. If `version` is set, the donor must run that MySQL
 * version, as CLONE requires. A dump can use a member of any version. Among the secondaries, the
 * Pod `preferred` comes first.
 */
export function chooseDonor(
  rows: readonly GroupMemberRow[],
  version?: string,
  preferred?: string,
): GroupMemberRow | string {
  const online = onlineMembers(rows);
  if (typeof online === "string") return online;
  const same = online.filter((row) => version === undefined || isSameVersion(row.version, version));
  const secondaries = same.filter(({ role }) => role === "SECONDARY");
  const candidates = secondaries.length > 0 ? secondaries.toReversed() : same;
  return candidates.find((row) => podOf(row) === preferred) ?? candidates[0] ??
    `the members run ${online[0]?.version}, but the backup Job's server runs ${version}`;
}

/** The name of a member's Pod. */
export const podOf = ({ host }: GroupMemberRow): string => host.split(".")[0] ?? "";

export const UNCONFIRMED_NUMBERING = "is not shown to assign the same GTIDs as a peer";

/**
 * Judges the GTIDs that the members gave to one transaction. Returns, for each member, why it is no
 * donor. A transaction that is applied twice uses up a GTID, so the lowest number is the right one.
 */
export function classifyNumbering(gtids: readonly (Gtid | undefined)[]): (string | undefined)[] {
  const known = gtids.filter((gtid) => gtid !== undefined);
  return gtids.map((gtid) => {
    if (gtid === undefined || known.length < 2) return UNCONFIRMED_NUMBERING;
    return known.some(({ number }) => number < gtid.number)
      ? "assigns higher GTIDs than a peer, because it applied a transaction twice"
      : undefined;
  });
}

/** Returns a member that accepts writes, or why there is none. */
export function choosePrimary(rows: readonly GroupMemberRow[]): GroupMemberRow | string {
  const online = onlineMembers(rows);
  if (typeof online === "string") return online;
  return online.find(({ role }) => role === "PRIMARY") ?? "the server sees no primary";
}

function onlineMembers(rows: readonly GroupMemberRow[]): GroupMemberRow[] | string {
  const online = rows.filter(({ state }) => state === "ONLINE");
  if (online.length === 0) return "the server is in no group";
  return online.length <= rows.length / 2 ? "the server sees no majority of its group" : online;
}

/** Compares versions without the suffix that distributions append. */
function isSameVersion(a: string, b: string): boolean {
  return a.split("-")[0] === b.split("-")[0];
}
