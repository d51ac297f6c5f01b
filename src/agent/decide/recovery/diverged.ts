// Pure: the next action for a diverged server. A server has diverged if it has errant transactions,
// or if it cannot apply one of the group's (applier-error.ts). It stays outside the group and
// read-only until the user allows its data to be replaced.

import type { RecoveryPlan } from "../../../api/agent/recovery-plan.ts";
import { hasExclusionMark } from "../../../mysql/replication/exclusion-mark.ts";
import type { ApplierError } from "../../../mysql/replication/applier.ts";
import { describeGtidSet } from "../../../mysql/replication/gtid.ts";
import type { AdminApiMetadata, DataFacts } from "../../../mysql/queries.ts";
import { type AgentAction, wait } from "../actions.ts";
import { chooseDonor } from "../copy.ts";
import {
  addressOf,
  type ClusterFacts,
  type Facts,
  findLastingError,
  isAtCloneLimit,
  isInMetadata,
  type RunningServer,
  type ServerWithData,
  stateOf,
} from "../facts.ts";
import type { RunningGroup } from "../group.ts";
import {
  describeApplierError,
  describeOutdatedChoice,
  describeRunningClone,
  findApplierFailure,
  findUnattendedObstacle,
  planAfterApplierError,
  withoutLaggingDonors,
} from "./applier-error.ts";
import { approvalCommand, isPlanApproved, planReclone } from "./recovery-plan.ts";
import { classifyUnfinishedPlan, planRepair, waitForTurn } from "./repair.ts";

type Reclone = { readonly errant: string; readonly conflict: string; readonly plan?: RecoveryPlan };

const REUSED_GTIDS_EVIDENCE =
  "it left the group for a clone, and its errant GTIDs have been reused";

/** The action for a diverged server, or undefined if no divergence is known. */
export function decideWhenDiverged(
  facts: Facts,
  server: ServerWithData,
  group: RunningGroup,
): AgentAction | undefined {
  const { cluster, relation } = facts;
  const failure = findApplierFailure(facts, server);
  const conflict = failure?.message ?? findLastingError(server);
  const local = { ...server, data: { ...server.data, conflict } };
  const errant = relation?.errant ?? "";
  const repair = planRepair(facts, local, errant);
  if (repair?.isApproved) {
    const { isApproved: _, ...details } = repair;
    return reclone(facts, local, group, details);
  }
  if (errant === "" && conflict === "" && owesClone(facts, local, group)) {
    return reclone(facts, local, group, { errant, conflict: REUSED_GTIDS_EVIDENCE });
  }
  if (errant === "" && conflict === "") return undefined;
  // The mark keeps the server out even if status.recovery is lost, as when the Cluster is recreated.
  const canBeMarked = stateOf(local.member) === "OFFLINE" && local.data.executed !== "";
  if (relation?.isDiscarded && canBeMarked && !hasExclusionMark(errant)) {
    return { type: "mark-excluded" };
  }
  // Wait for the primary before treating transactions as errant. Only the primary is certain to
  // have all of the group's transactions.
  if (reachablePrimary(group) === undefined) return waitForPrimary();
  const message = describeDivergence(errant, local.data);
  if (cluster?.bootstrap.at === undefined) return wait("Diverged", message);
  if (failure !== undefined && errant === "") {
    return decideAfterApplierError({ ...facts, cluster }, local, group, failure);
  }
  const plan = planReclone(facts, local, errant);
  // spec.recovery.diverged can permit a clone without approval, but only to discard errant
  // transactions. If the member's rows differ from the group's (`conflict`), the user must always
  // approve, because the member's rows may be the correct ones.
  const needsApproval = cluster.recovery.diverged === "Report" || conflict !== "" ||
    isAtCloneLimit(local);
  if (needsApproval && !isPlanApproved(plan, cluster)) {
    const saved = conflict === "" ? "those transactions" : "its logs";
    const offer = `${message}. To save ${saved} on its volume and replace its data with a clone ` +
      `from the group: ${approvalCommand(plan, facts)}`;
    return { ...wait("Diverged", offer), plan };
  }
  return reclone(facts, local, group, { errant, conflict, ...needsApproval && { plan } });
}

function decideAfterApplierError(
  facts: Facts & { readonly cluster: ClusterFacts },
  local: ServerWithData,
  group: RunningGroup,
  failure: ApplierError,
): AgentAction {
  const { cluster } = facts;
  const outdated = describeOutdatedChoice(facts, cluster, group);
  if (outdated) return wait("Diverged", `${describeApplierError(failure.message)}. ${outdated}`);
  const plan = planAfterApplierError(facts, local, failure);
  const report = (next: string): AgentAction => (
    { ...wait("Diverged", `${describeApplierError(failure.message)}. ${next}`), plan }
  );
  if (cluster.approvedPlan !== plan.hash) {
    const offer = "To save the logs of every member that failed at this transaction, and clone " +
      `them from the group: ${approvalCommand(plan, facts)}`;
    if (cluster.recovery.applierError !== "Reclone") return report(offer);
    const obstacle = findUnattendedObstacle(facts, cluster, group);
    if (obstacle) return report(`The unattended clone waits, because ${obstacle}. ${offer}`);
  }
  const running = describeRunningClone(facts);
  if (running) return report(`Its clone waits, because ${running}`);
  const details = { errant: "", conflict: failure.message, plan };
  const next = reclone(facts, local, withoutLaggingDonors(group, failure), details);
  return next.type === "wait" ? report(`Its clone waits: ${next.message}`) : next;
}

/** Whether this server has started a plan that clones it, and that plan is still approved. */
function owesClone(facts: Facts, local: ServerWithData, group: RunningGroup): boolean {
  const { approvedPlan, lastPlan } = facts.cluster ?? {};
  return lastPlan?.action === "Reclone" && approvedPlan === lastPlan.hash &&
    classifyUnfinishedPlan(facts, local) === "started" &&
    isInMetadata(group.metadata, local.member.uuid);
}

/** The next step of a clone that is permitted. */
function reclone(
  facts: Facts,
  local: ServerWithData,
  group: RunningGroup,
  details: Reclone,
): AgentAction {
  const { address } = facts.self;
  const via = reachablePrimary(group);
  if (via === undefined) return waitForPrimary();
  const listed = waitIfStillInGroupView(local, group, address);
  if (listed !== undefined) return listed;
  const registered = isInMetadata(group.metadata, local.member.uuid);
  const delay = (registered ? waitIfInOtherGroup(local, group) : undefined) ??
    waitForTurn(facts, details.plan);
  if (delay !== undefined) return delay;
  if (!registered && listsAddress(group.metadata, address)) return { type: "remove-instance", via };
  const donor = chooseDonor(facts, local, group, details.plan);
  return typeof donor === "string" ? { type: "reclone-instance", donor, ...details } : donor;
}

/** Returns a wait action if a registered server is configured for another group. */
export function waitIfInOtherGroup(
  { data }: ServerWithData,
  { groupName }: RunningGroup,
): AgentAction | undefined {
  if (data.groupName === "" || data.groupName === groupName) return undefined;
  return wait(
    "SplitBrain",
    `this server was last in group ${data.groupName}, but the running group is ${groupName}. ` +
      "This member will not join it",
  );
}

function reachablePrimary({ online, primary }: RunningGroup): string | undefined {
  return online.find(({ address }) => address === primary)?.address;
}

function waitForPrimary(): AgentAction {
  return wait(
    "WaitingForPrimary",
    "this member may have diverged from the reachable members; the agent is waiting for the " +
      "primary to become reachable, so that it can compare their transactions",
  );
}

function describeDivergence(errant: string, { conflict, isMisnumbered }: DataFacts): string {
  if (isMisnumbered) return `this member needs a clone and stays outside the group: ${conflict}`;
  const gtids = `this member has errant transactions: ${describeGtidSet(errant)}`;
  const rows = describeApplierError(conflict);
  const found = [errant === "" ? [] : gtids, conflict === "" ? [] : rows].flat().join("; ");
  return `${found}. The member stays outside the group and read-only, and no data is discarded`;
}

/**
 * Whether the InnoDB Cluster metadata has an entry with this address. The entry may have another
 * server_uuid than the current server, if the Pod's volume has been replaced.
 */
export function listsAddress(metadata: AdminApiMetadata | undefined, ownAddress: string): boolean {
  return metadata?.instances.some(({ address }) => address === ownAddress) === true;
}

/**
 * Returns a wait action while the group's view still has an old entry for this server or its
 * address. The server can rejoin only after that entry has been expelled.
 */
export function waitIfStillInGroupView(
  { member: { uuid } }: RunningServer,
  { view }: RunningGroup,
  ownAddress: string,
): AgentAction | undefined {
  const listed = view.find((row) => row.uuid === uuid || addressOf(row) === ownAddress);
  return listed && wait(
    "WaitingForView",
    `the group still lists this member as ${listed.state}; the member can rejoin once the group has expelled that old entry`,
  );
}
