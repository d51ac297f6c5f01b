// Pure: what follows when a member cannot apply a transaction that the group has committed. The
// error does not show which side has the right rows, so a clone needs the user's approval, or
// spec.recovery.applierError.

import { listDistrust } from "../../../api/agent/fitness.ts";
import type { Finding } from "../../../api/agent/findings.ts";
import type { RecoveryPlan } from "../../../api/agent/recovery-plan.ts";
import { keptMemberOf } from "../../../api/cluster/verification.ts";
import type { ApplierError } from "../../../mysql/replication/applier.ts";
import { subtractGtidSets } from "../../../mysql/replication/gtid.ts";
import {
  type ClusterFacts,
  type Facts,
  findLastingError,
  isAtCloneLimit,
  type ServerWithData,
} from "../facts.ts";
import type { RunningGroup } from "../group.ts";
import { podNameOf } from "./outage.ts";
import { planReclone, withPlanHash } from "./recovery-plan.ts";
import { listUnfitDonors } from "./repair.ts";

/** The error that keeps the member out: a lasting one, or any that only a clone could get past. */
export function findApplierFailure(facts: Facts, local: ServerWithData): ApplierError | undefined {
  if (local.data.isMisnumbered) return undefined;
  if (findLastingError(local) !== "") return local.data.applierError;
  const needsClone = facts.relation?.purged || facts.relation?.errant;
  return needsClone ? local.lastApplierError : undefined;
}

/**
 * This member's failure, if only one peer has the transaction. No applier is then known to get past
 * it. A peer that lags or does not answer is not awaited, because a clone erases the evidence.
 */
export function findUnappliedTransaction(facts: Facts): ApplierError | undefined {
  const { local } = facts;
  if (local.server !== "up" || local.data === undefined) return undefined;
  const failure = findApplierFailure(facts, { ...local, data: local.data });
  if (!failure?.transaction.includes(":")) return undefined;
  const holders = facts.peers.filter((peer) =>
    peer.reachable && subtractGtidSets(failure.transaction, peer.data.executed) === ""
  );
  return holders.length === 1 ? failure : undefined;
}

/**
 * This member's part of the plan for all members that failed at one transaction. The hash names the
 * transaction instead of the members, so it stays valid while they are cloned. It cannot apply to a
 * member twice, because the clone brings the transaction. Only a forced reboot reuses a GTID.
 */
export function planAfterApplierError(
  facts: Facts,
  local: ServerWithData,
  { message, transaction }: ApplierError,
): RecoveryPlan {
  const { bootstrap, restarts = [], uid = "" } = facts.cluster ?? {};
  const occasion = [uid, bootstrap?.at ?? "", restarts.at(-1)?.at ?? "", transaction];
  return {
    ...withPlanHash({ action: "Reclone", seed: "", members: [] }, occasion),
    members: planReclone(facts, { data: { ...local.data, conflict: message } }, "").members,
    cost: `Every member that cannot apply ${transaction} is replaced with a clone of the group's ` +
      "data, one at a time. Its logs are saved, but any row in which it differs from the group " +
      "is lost. The error does not show which rows are right. Take a Backup afterwards, because " +
      "a point-in-time recovery may stop at this transaction too",
  };
}

/** The group without the members that lack the transaction, and may yet fail at it too. */
export function withoutLaggingDonors(group: RunningGroup, error: ApplierError): RunningGroup {
  const online = group.online.filter(({ address, data }) =>
    address === group.primary || subtractGtidSets(error.transaction, data.executed) === ""
  );
  return { ...group, online };
}

/** Says which other member is being cloned, if any. */
export function describeRunningClone(facts: Facts): string | undefined {
  const peer = facts.peers.find((one) => one.reachable && one.data.awaitsClone);
  return peer && `${podNameOf(facts, peer.address)} is being cloned`;
}

/** Why spec.recovery.applierError does not permit a clone now, or undefined if it does. */
export function findUnattendedObstacle(
  facts: Facts,
  cluster: ClusterFacts,
  { online, primary = "" }: RunningGroup,
): string | undefined {
  const { lastPlan, members } = cluster;
  // Any doubt about the group's data counts, even one that would not refuse a donor.
  const [doubt] = listDistrust(podNameOf(facts, primary), cluster);
  if (doubt !== undefined) return doubt.message;
  // Naming the member to keep erases nothing by itself, so that the user can still save rows.
  const kept = keptMemberOf(cluster);
  if (kept !== undefined) return `the choice to keep ${kept} takes effect only with an approval`;
  if (facts.self.ordinal >= members) return "a scale-down removes this member";
  if (isAtCloneLimit(facts.local)) return "repeated clones have not brought this member back";
  // A member does not answer while its mysqld restarts at the end of a clone.
  const absent = facts.self.addresses.slice(0, members)
    .filter((one) => one !== facts.self.address && !online.some(({ address }) => address === one))
    .map((address) => podNameOf(facts, address));
  const isUnfinished = lastPlan?.action === "Reclone" && !lastPlan.isCompleted;
  return isUnfinished && absent.includes(lastPlan.instance)
    ? `${lastPlan.instance} is not back from its clone`
    : undefined;
}

/** The way out if the user has chosen this member's data, and no ONLINE member has it. */
export function describeOutdatedChoice(
  facts: Facts,
  cluster: ClusterFacts,
  { online, primary = "" }: RunningGroup,
): string | undefined {
  const { clusterName: name, pod } = facts.self;
  if (keptMemberOf(cluster) !== pod) return undefined;
  const unfit = listUnfitDonors(facts, primary);
  if (!online.every(({ address }) => unfit.includes(podNameOf(facts, address)))) return undefined;
  return "This member was chosen to be kept, but now lacks acknowledged writes, so no plan can " +
    `run. Save its rows with kubectl mysql export ${name} ${pod}.sql --member ${pod}, and then ` +
    `run kubectl mysql verify ${name} --keep ${podNameOf(facts, primary)}`;
}

export function describeApplierError(message: string): string {
  return `the applier stopped with ${message}. This does not show which member has the right ` +
    "rows: some statements also fail between equal members " +
    "(deploy/docs/statements-to-avoid.md). To retry the transaction, restart this member";
}

/** The warning that keeps an error which the agent handles by itself, in the way that `step` says. */
export function deriveApplierFinding(error: string, step: string): Finding {
  return {
    reason: "ApplierStopped",
    message: `the applier stopped with ${error}. ${step}. See deploy/docs/statements-to-avoid.md`,
  };
}
