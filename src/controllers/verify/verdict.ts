// Pure: turns a Job's report, or the user's choice, into the differing servers or a tie.
//
// Either some member is not listed as differing, and can be the donor of the repair, or the members
// are tied, and none of them is listed. Only the user or equal data ends a tie: a majority may have
// come from clones of one side.

import { trustEvidenceOf } from "../../api/agent/fitness.ts";
import type { Cluster } from "../../api/cluster/cluster.ts";
import {
  type DifferingServer,
  keptMemberOf,
  SOURCE_SERVER,
  type Verdict,
  type Verification,
  type VerificationReport,
} from "../../api/cluster/verification.ts";
import { podName } from "../../api/names.ts";
import { formatTime, parseTime } from "../../base/clock.ts";

const isMember = (name: string): boolean => name !== SOURCE_SERVER;
const namesOf = (servers: readonly DifferingServer[]): string[] => servers.map(({ name }) => name);
const sourceOf = ({ differing }: Verdict) => differing.filter(({ name }) => !isMember(name));
const latestOf = ({ differing, tie }: Verdict): string =>
  tie?.since ?? differing.map(({ since }) => since).sort().at(-1) ?? "";

/** Includes the members that a scale-down has not removed yet. They may have the right data. */
export function listMembers({ metadata, spec, status }: Cluster): string[] {
  const counts = (status?.instances ?? []).map(({ ordinal }) => ordinal + 1);
  const length = Math.max(status?.members ?? spec?.members ?? 0, ...counts);
  return Array.from({ length }, (_, ordinal) => podName(metadata.name, ordinal));
}

/** False for a standby, which has a source to compare with. */
export function isActive({ spec, status }: Cluster): boolean {
  return (status?.replica?.role ?? (spec?.replica ? "Standby" : "Active")) === "Active";
}

/** MySQL's appliers make the same mistake on every secondary, so their majority proves nothing. */
function mayOutvoteWrongly({ status }: Cluster, { report, scope }: Verification): boolean {
  const { hasUnsafeColumns = false, primary = "" } = trustEvidenceOf(status);
  return (hasUnsafeColumns || scope === "cascades") && report?.different.includes(primary) === true;
}

/** Stored data up to 0.4.0: those reports name no ties, and blame the side without the primary. */
function reportsTie({ differences, isTied }: VerificationReport, members: number): boolean {
  return isTied ??
    differences.some(({ differFrom, server }) =>
      isMember(server) && 2 * differFrom.length <= members
    );
}

/** Groups the members that share a side in every one of `splits`. An unlisted one stands alone. */
function deriveSides(cluster: Cluster, ...splits: string[][][]): string[][] {
  const sideOf = (name: string): string =>
    splits.map((sides) => sides.find((side) => side.includes(name))?.[0] ?? name).join();
  const [primary = ""] = cluster.status?.primary?.split(",") ?? [];
  return [...Map.groupBy(listMembers(cluster), sideOf).values()]
    .toSorted((a, b) => Number(b.includes(primary)) - Number(a.includes(primary)));
}

function sidesOf({ differing, tie }: Verdict, members: readonly string[]): string[][] {
  return tie?.sides ?? [members.filter((name) => !namesOf(differing).includes(name))];
}

/** Turns a stored result into a tie if it blames every member, or blames without a majority. */
export function deriveOverlookedTie(cluster: Cluster, stored: Verification): Verdict | undefined {
  const members = listMembers(cluster);
  const blamed = members.filter((name) => namesOf(stored.differing).includes(name));
  if (members.length < 2 || blamed.length === 0) return undefined;
  // A member that is not ONLINE may be in the middle of its approved clone.
  const lacksMajority = stored.report !== undefined && keptMemberOf(stored) === undefined &&
    reportsTie(stored.report, members.length) && cluster.status?.onlineMembers === members.length;
  if (blamed.length < members.length && !lacksMajority) return undefined;
  const sides = deriveSides(cluster, sidesOf(stored, members));
  return { differing: sourceOf(stored), tie: { sides, since: latestOf(stored) } };
}

/** Applies the report of the running comparison. A difference counts before the report is complete. */
export function deriveVerdict(cluster: Cluster, current: Verification, since: string): Verdict {
  const { report, tie } = current;
  if (report === undefined) return current;
  const { different, equal, isComplete, undecided } = report;
  const members = listMembers(cluster);
  const hasDifference = different.some(isMember);
  // A member that no other member agrees with is not proven right.
  const isAlone = equal.filter(isMember).length === 1 && hasDifference;
  const isCleared = (name: string): boolean =>
    isComplete &&
    (isMember(name)
      ? equal.includes(name) && !isAlone || !members.includes(name)
      : equal.includes(name));
  const differing = [
    ...current.differing.filter(({ name }) => !different.includes(name) && !isCleared(name)),
    ...different.map((name) => ({ name, since })),
  ].toSorted((a, b) => a.name < b.name ? -1 : 1);
  if (!hasDifference) {
    return { differing, tie: tie?.sides.flat().every(isCleared) ? undefined : tie };
  }
  // The user's choice was about an earlier difference, so it neither applies nor is overruled.
  const isTied = tie !== undefined || keptMemberOf(current) !== undefined ||
    reportsTie(report, members.length) || mayOutvoteWrongly(cluster, current) ||
    members.every((name) => namesOf(differing).includes(name));
  const found = report.sides ?? [members.filter((name) => !different.includes(name))];
  const earlier = isComplete && undecided.length === 0 ? [] : [sidesOf(current, members)];
  const sides = deriveSides(cluster, found, ...earlier);
  return isTied && sides.length > 1
    ? { differing: sourceOf({ differing }), tie: { sides, since } }
    : { differing, tie: undefined };
}

/** Applies `MEMBER@COMPLETED_AT`, or returns why it is refused. */
export function decideChoice(
  cluster: Cluster,
  current: Verification | undefined,
  { now, request }: { readonly request: string; readonly now: number },
): Verdict | string {
  const [kept = "", completedAt] = request.split("@");
  const members = listMembers(cluster);
  if (!members.includes(kept)) return `the members are ${members.join(", ")}`;
  if (current?.state === "Running") {
    return `a comparison is running. Wait for its result, or delete Job ${current.job}`;
  }
  const listed = current?.differing.filter(({ name }) => isMember(name)) ?? [];
  if (current === undefined || current.tie === undefined && listed.length === 0) {
    return "no difference between the members is known. Run kubectl mysql verify first";
  }
  // A restored Cluster can bring an old choice, and its volumes may be from other moments.
  const createdAt = parseTime(cluster.metadata.creationTimestamp) ?? 0;
  if ((parseTime(current.completedAt) ?? 0) < createdAt) {
    return "the last comparison is older than this Cluster object, which was recreated or " +
      "restored. Run kubectl mysql verify, and choose again";
  }
  if (completedAt !== (current.completedAt ?? "")) {
    return "the choice does not name the last comparison. Read its result, and choose again " +
      `with the value ${kept}@${current.completedAt ?? ""}`;
  }
  const obstacle = findDonorObstacle(cluster, kept);
  if (obstacle !== undefined) {
    return `${obstacle}. To save its rows, run kubectl mysql export ${cluster.metadata.name} ` +
      `${kept}.sql --member ${kept}. Then keep another member`;
  }
  const side = sidesOf(current, members).find((one) => one.includes(kept)) ?? [kept];
  const others = members.filter((name) => !side.includes(name));
  if (others.length === 0) return "no other member differs from it. Run kubectl mysql verify again";
  // The plan's hash covers `since`, so a change of mind voids every earlier approval.
  const since = formatTime(Math.max(now, (parseTime(latestOf(current)) ?? 0) + 1000));
  const isUnchanged = namesOf(listed).join() === others.join();
  const entries = isUnchanged ? listed : others.map((name) => ({ name, since }));
  const differing = [...entries.map((entry) => ({ ...entry, kept })), ...sourceOf(current)];
  return { differing, tie: undefined };
}

function findDonorObstacle({ status }: Cluster, member: string): string | undefined {
  if (status?.instances?.find(({ name }) => name === member)?.state !== "Online") {
    return "while it is not ONLINE, it may lack acknowledged writes";
  }
  const isErrant = trustEvidenceOf(status).errantMembers?.includes(member);
  return isErrant ? "it has errant transactions, so it cannot be a donor" : undefined;
}
