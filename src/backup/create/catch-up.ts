// Finds the donor of a backup, the member whose data is copied. The donor must have every write
// that was acknowledged before the backup began, no errant transaction, and the right GTIDs.

import { readExecutedGtids, readExecutedGtidsIfCaughtUp } from "../../mysql/binlog/binary-logs.ts";
import { readMemberFacts } from "../../mysql/queries.ts";
import { waitForExecutedGtids } from "../../mysql/replication/applier.ts";
import { waitForOtherPrimaries } from "../../mysql/backup/barrier.ts";
import { readPageState, requestPageCheck } from "../../mysql/pages/state.ts";
import { findMember, type GroupConnectionOptions, withMemberSession } from "../group.ts";
import { compareGtidNumbering } from "./donor-numbering.ts";
import { chooseDonor, type GroupMemberRow, podOf, UNCONFIRMED_NUMBERING } from "./donor.ts";

export type DonorOptions = GroupConnectionOptions & {
  /** How long the secondaries may take to catch up. Must be shorter than the query timeout. */
  readonly catchUpSeconds?: number;
  /** The Pods whose data the Cluster's status reports as differing or errant. */
  readonly unfitMembers?: readonly string[];
  /** The members that have refused a clone, because they serve another one. */
  readonly busyMembers?: readonly GroupMemberRow[];
  /** The Pod whose copy is the base of this differential. */
  readonly preferredDonor?: string | undefined;
};

export type CaughtUpDonor = {
  readonly donor: GroupMemberRow;
  readonly primary: GroupMemberRow;
  /** The donor has every write committed before this time, in milliseconds since 1970. */
  readonly completeUntil: number;
  /** The group's view from before the donor was checked. */
  readonly viewId: string;
};

const DEFAULT_CATCH_UP_SECONDS = 50;
/** A secondary can commit a transaction just before the primary does. */
const ERRANT_AFTER_SECONDS = 5;
const REMEDY =
  "See the Cluster's conditions and status.plans, and try again when a member is available";

/**
 * Returns a secondary once it has caught up with the primary, or the primary if that takes too
 * long. If `version` is set, the donor must run that MySQL version.
 * @throws if no member is suitable; the error has the reason for each member
 */
export async function findCaughtUpDonor(
  options: DonorOptions,
  version?: string,
): Promise<CaughtUpDonor> {
  const { catchUpSeconds = DEFAULT_CATCH_UP_SECONDS, clock, log, unfitMembers = [] } = options;
  const { online, primary } = await findMember(options, (rows) => chooseDonor(rows, version));
  const { viewId } = await withMemberSession(options, primary, readMemberFacts);
  const numbering = await compareGtidNumbering(options, online);
  const rejected = new Map(numbering.rejected);
  for (const member of online.filter((one) => unfitMembers.includes(podOf(one)))) {
    rejected.set(member, "has differing data, errant transactions or unsafe generated columns");
  }
  for (const member of await listSuspects(options, online.filter((one) => !rejected.has(one)))) {
    rejected.set(member, "has a damaged page, or its last copy had one");
  }
  for (const busy of options.busyMembers ?? []) {
    const member = findSameServer(online, busy);
    if (member !== undefined) rejected.set(member, "is being cloned by a member or another backup");
  }
  const completeUntil = clock.now();
  if (online.filter(({ role }) => role === "PRIMARY").length > 1) {
    await withMemberSession(options, primary, waitForOtherPrimaries);
  }
  const gtids = await withMemberSession(options, primary, readExecutedGtids);
  const deadline = clock.monotonic() + catchUpSeconds * 1000;
  for (;;) {
    const remaining = online.filter((member) => !rejected.has(member));
    const donor = chooseDonor(remaining, version, options.preferredDonor);
    if (typeof donor === "string") break;
    const seconds = Math.max(1, Math.ceil((deadline - clock.monotonic()) / 1000));
    const pair = { donor, primary };
    const problem = await describeGtidProblem(options, pair, { gtids, seconds }) ??
      (numbering.isReadOnly ? await describeIdleDifference(options, pair, online) : undefined);
    if (problem === undefined) return { ...pair, completeUntil, viewId };
    log.warn("this member is not copied", { member: donor.host, problem });
    rejected.set(donor, problem);
  }
  const reasons = online.map((member) =>
    `${podOf(member)} ${rejected.get(member) ?? `runs ${member.version} instead of ${version}`}`
  );
  throw new Error(`no member can be copied: ${reasons.join("; ")}. ${REMEDY}`);
}

/** The members that may have a bad page. None if all may, because a dump can still succeed. */
async function listSuspects(
  options: DonorOptions,
  members: readonly GroupMemberRow[],
): Promise<GroupMemberRow[]> {
  // A member that does not answer fails later, if it is chosen.
  const states = await Promise.all(
    members.map((one) => withMemberSession(options, one, readPageState).catch(() => undefined)),
  );
  const suspects = members.filter((_, i) => states[i] === "damaged" || states[i] === "requested");
  return suspects.length < members.length ? suspects : [];
}

/** Has the agent of the Pod `donor` check its pages. Until they pass, Jobs prefer other members. */
export async function reportDamagedCopy(options: DonorOptions, donor: string): Promise<void> {
  try {
    const { member } = await findMember(
      options,
      (rows) => rows.find((row) => podOf(row) === donor) ?? `${donor} is not in the group`,
    );
    await withMemberSession(options, member, requestPageCheck);
  } catch (err) {
    options.log.warn("cannot ask the copied member to check its pages", { donor, err });
  }
}

/**
 * Checks the donor's numbering again if the group has changed, because the donor may have rejoined
 * while it was copied.
 * @throws if the numbering is wrong or unknown
 */
export async function confirmDonorNumbering(
  options: DonorOptions,
  { donor, viewId }: CaughtUpDonor,
): Promise<void> {
  if ((await withMemberSession(options, donor, readMemberFacts)).viewId === viewId) return;
  const { online, primary } = await findMember(options, chooseDonor);
  const member = findSameServer(online, donor);
  if (member === undefined) throw new Error(`${podOf(donor)} left the group while it was copied`);
  const { isReadOnly, rejected } = await compareGtidNumbering(options, online);
  const pair = { donor: member, primary };
  const problem = rejected.get(member) ??
    (isReadOnly ? await describeIdleDifference(options, pair, online) : undefined);
  if (problem !== undefined) throw new Error(`the copy is discarded: ${podOf(donor)} ${problem}`);
}

function findSameServer(
  rows: readonly GroupMemberRow[],
  { host, port }: GroupMemberRow,
): GroupMemberRow | undefined {
  return rows.find((row) => row.host === host && row.port === port);
}

type Pair = Pick<CaughtUpDonor, "donor" | "primary">;

/** Waits until the donor has the primary's `gtids`, and checks that it has no others of its own. */
async function describeGtidProblem(
  options: DonorOptions,
  { donor, primary }: Pair,
  { gtids, seconds }: { readonly gtids: string; readonly seconds: number },
): Promise<string | undefined> {
  if (donor === primary) return undefined;
  const waitOn = (member: GroupMemberRow, set: string, limit: number): Promise<boolean> =>
    withMemberSession(options, member, (session) => waitForExecutedGtids(session, set, limit));
  if (!await waitOn(donor, gtids, seconds)) return "did not catch up with the primary";
  const own = await withMemberSession(options, donor, readExecutedGtids);
  return await waitOn(primary, own, ERRANT_AFTER_SECONDS) ? undefined : "has errant transactions";
}

/**
 * Compares the numbering without a probe. While nothing is written, a member that has applied a
 * transaction twice has one GTID more than a peer that has caught up.
 */
async function describeIdleDifference(
  options: DonorOptions,
  { donor, primary }: Pair,
  online: readonly GroupMemberRow[],
): Promise<string | undefined> {
  const read = (member: GroupMemberRow): Promise<string | undefined> =>
    withMemberSession(options, member, readExecutedGtidsIfCaughtUp).catch(() => undefined);
  for (const peer of donor === primary ? online.filter((one) => one !== donor) : [primary]) {
    const sets = [await read(peer), await read(donor), await read(peer), await read(donor)];
    if (sets[0] !== undefined && new Set(sets).size === 1) return undefined;
  }
  return UNCONFIRMED_NUMBERING;
}
