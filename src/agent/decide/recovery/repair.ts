// Pure: repairs a member that is in the group although its data is wrong. Either it has errant
// transactions, or `verify` found that its data differs. One approval makes it leave the group and
// take a clone, so the plan's hash must be the same inside and outside the group.
//
// All differing members share one plan: they all leave, and are then cloned in the order of their
// ordinals.

import { findRefusal } from "../../../api/agent/fitness.ts";
import type { RecoveryPlan } from "../../../api/agent/recovery-plan.ts";
import type { DifferingServer } from "../../../api/cluster/verification.ts";
import { parseTime } from "../../../base/clock.ts";
import { subtractGtidSets } from "../../../mysql/replication/gtid.ts";
import { type AgentAction, wait } from "../actions.ts";
import { addressOf, type Facts, isPrimary, primariesOf, type RunningServer } from "../facts.ts";
import { podNameOf } from "./outage.ts";
import { isPlanApproved, withPlanHash } from "./recovery-plan.ts";

export type Repair = {
  readonly plan: RecoveryPlan;
  readonly isApproved: boolean;
  /** The errant transactions that can be saved, because the member's logs still have them. */
  readonly errant: string;
  /** Why the member's rows differ beyond those transactions, or "". All its logs are then saved. */
  readonly conflict: string;
};

const VERIFY_EVIDENCE = "kubectl mysql verify found that this member's data differs";

/** The repair that the local server needs, if any. `errant` is its errant GTID set. */
export function planRepair(facts: Facts, local: RunningServer, errant: string): Repair | undefined {
  const { cluster, self } = facts;
  if (cluster?.bootstrap.at === undefined) return undefined;
  const { clonedAt = 0, data, member } = local;
  const logged = errant && subtractGtidSets(errant, data?.purged ?? "");
  const listed = membersAwaitingClone(facts).find(({ name }) => name === self.pod);
  // If every member differs, none can be the donor.
  const hasDonor = differingMembers(facts).length < cluster.members;
  const isCloned = classifyUnfinishedPlan(facts, local) === "cloned" ||
    clonedAt > (parseTime(listed?.since) ?? Infinity);
  if (listed !== undefined && hasDonor && !isCloned) {
    const plan = planForDifferingMembers(facts);
    const isApproved = cluster.approvedPlan === plan.hash;
    return { plan, isApproved, errant: logged, conflict: data?.conflict || VERIFY_EVIDENCE };
  }
  if (errant === "" || data?.conflict) return undefined;
  const unlogged = subtractGtidSets(errant, logged);
  const conflict = unlogged && `the errant transactions ${unlogged} are not in its binary logs`;
  // After a clone, a server can give the same GTIDs to new errant transactions.
  const plan = withPlanHash({
    action: "Reclone",
    seed: "",
    members: [{ name: self.pod, fate: conflict === "" ? "Reclone" : "Differs", beyond: errant }],
  }, [member.uuid, clonedAt]);
  return { plan, isApproved: isPlanApproved(plan, cluster), errant: logged, conflict };
}

function differingMembers(facts: Facts): DifferingServer[] {
  const { cluster, self } = facts;
  return self.addresses.slice(0, cluster?.members ?? 0).flatMap((address) =>
    cluster?.differing?.find(({ name }) => name === podNameOf(facts, address)) ?? []
  );
}

function planForDifferingMembers(facts: Facts): RecoveryPlan {
  const listed = differingMembers(facts);
  const cost =
    "the members leave the group, and clones replace their data. Their logs are saved, " +
    "but rows that were written with the binary log off are lost";
  const members = listed.map(({ name }) => ({ name, fate: "Differs" as const }));
  return withPlanHash(
    { action: "Reclone", seed: "", members, cost },
    listed.map(({ since }) => since),
  );
}

// The differing members that their plan has not cloned yet. status.recovery names the member whose
// turn it is, so this does not depend on the nodes' clocks.
function membersAwaitingClone(facts: Facts): DifferingServer[] {
  const listed = differingMembers(facts);
  const { lastPlan } = facts.cluster ?? {};
  if (listed.length === 0 || lastPlan?.hash !== planForDifferingMembers(facts).hash) return listed;
  const turn = listed.findIndex(({ name }) => name === lastPlan.instance);
  return listed.slice(Math.max(0, turn + Number(lastPlan.isCompleted)));
}

/**
 * Whether the Cluster's status shows that the member at this address must not be cloned. If the
 * agent has observed that member, its damage mark overrules the status.
 */
export function isKnownUnfit(facts: Facts, address: string): boolean {
  const peer = facts.peers.find((one) => one.address === address);
  const seen = peer?.reachable ? { isDamaged: peer.data.damage !== undefined } : {};
  return findRefusal("clone", podNameOf(facts, address), facts.cluster, seen) !== undefined;
}

/**
 * The first step of a repair on an ONLINE member: a switchover if it is the primary, and
 * otherwise `leave`. Returns the reason instead if the member must wait.
 */
export function startRepair(
  facts: Facts,
  { member }: RunningServer,
  leave: AgentAction,
  isIntact: (address: string) => boolean = (address) => !isKnownUnfit(facts, address),
): AgentAction | string {
  const others = member.members.filter(({ uuid }) => uuid !== member.uuid);
  // A member that leaves next to an unreachable one could take the quorum with it.
  const unsteady = others.find(({ state }) => state !== "ONLINE");
  if (unsteady !== undefined) return `${podNameOf(facts, addressOf(unsteady))} is ONLINE`;
  const donor = others.map(addressOf).find(isIntact);
  if (donor === undefined) return "a member with intact data is ONLINE";
  if (facts.self.multiPrimary) return leave;
  if (isPrimary(member)) return { type: "set-primary", to: donor };
  const [primary] = primariesOf(member);
  return primary === undefined || !isIntact(addressOf(primary))
    ? "a member with intact data is the primary. Switch over to such a member"
    : leave;
}

/**
 * The Pods that must not be cloned. A clone of differing data would make it look correct. Errant
 * transactions stay visible in a clone, so those of the primary matter only under a `plan`. Damage
 * does not count, because the caller reads the marks from the servers.
 */
export function listUnfitDonors(
  facts: Facts,
  primary: string | undefined,
  plan?: RecoveryPlan,
): string[] {
  const primaryPod = primary && podNameOf(facts, primary);
  const evidence = {
    ...facts.cluster,
    damagedMembers: [],
    differing: membersAwaitingClone(facts),
    errantMembers: (facts.cluster?.errantMembers ?? []).filter((pod) =>
      plan !== undefined || pod !== primaryPod
    ),
    primary: primaryPod,
  };
  return facts.self.addresses.map((address) => podNameOf(facts, address))
    .filter((pod) => findRefusal("clone", pod, evidence) !== undefined);
}

/** Delays a clone of the local server while another member's turn in the same `plan` comes first. */
export function waitForTurn(facts: Facts, plan: RecoveryPlan | undefined): AgentAction | undefined {
  // Even an absent member keeps its turn. Once this clone starts, the earlier ones count as done.
  const earlier = membersAwaitingClone(facts).map(({ name }) => name)
    .filter((pod) => pod < facts.self.pod && plan?.members.some(({ name }) => name === pod));
  return earlier.length === 0 ? undefined : waitForRepairOf(earlier);
}

export function waitForRepairOf(pods: readonly string[]): AgentAction {
  const blockers = pods.join(", ");
  return wait(
    "WaitingForPeers",
    `the clone of this member waits for the repair of ${blockers}, whose data is not trusted. ` +
      "Approve that member's plan in status.plans, or run kubectl mysql verify again if it has " +
      "been repaired. After a tie, or if no ONLINE member has intact data, name the member to " +
      "keep with kubectl mysql verify CLUSTER --keep POD, or restore a backup",
  );
}

/**
 * How far this member's unfinished plan has come: "cloned" if only the record of its completion is
 * missing, and otherwise "started". Undefined if this member has no unfinished plan.
 */
export function classifyUnfinishedPlan(
  { cluster, self }: Facts,
  { clonedAt = 0 }: RunningServer,
): "started" | "cloned" | undefined {
  const { at, instance, isCompleted } = cluster?.lastPlan ?? {};
  if (instance !== self.pod || isCompleted) return undefined;
  return clonedAt > (parseTime(at) ?? Infinity) ? "cloned" : "started";
}
