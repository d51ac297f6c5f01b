// Pure: how the chosen seed gets through the checks of MySQL Shell's reboot. The agents and the
// Shell both choose the seed by executed plus received transactions. But the Shell then compares
// each member with the seed by executed transactions alone, and it starts no stopped applier.

import type { RecoveryPlan } from "../../../api/agent/recovery-plan.ts";
import type { AgentAction } from "../actions.ts";
import type { LocalWithData } from "./diverged.ts";
import { type Facts, isRegistered } from "../facts.ts";
import type { Outage } from "./outage.ts";

type Seed = {
  readonly local: LocalWithData;
  readonly outage: Outage;
  /** The approved plan; undefined when the reboot loses nothing. */
  readonly plan?: RecoveryPlan;
};

/** The next step of the seed, once it is settled that it may reboot the group. */
export function rebootStep(facts: Facts, seed: Seed): AgentAction {
  const { local, outage, plan } = seed;
  // After a conflict the rest cannot be applied, and the plan gives it up.
  if (outage.unapplied !== "" && local.data.conflict === "") return { type: "apply-received" };
  const force = givesUp(plan) || isRefusedWithoutLoss(facts, seed);
  return { type: "reboot-cluster", force, ...(plan === undefined ? {} : { plan }) };
}

// Without force the Shell itself refuses when a member is unreachable or holds more than the seed.
function givesUp(plan: RecoveryPlan | undefined): boolean {
  return plan?.members.some(({ fate, beyond }) => fate === "Absent" || beyond !== undefined) ??
    false;
}

/**
 * True if the Shell would refuse although the seed holds everything. It takes a seed without an
 * applier channel for empty, and refuses a member that is empty or needs purged binary logs.
 * Forced, it leaves such a member out, and that member's agent rejoins it.
 */
function isRefusedWithoutLoss({ peers }: Facts, { local, outage }: Seed): boolean {
  const members = peers.filter((peer) => peer.reachable)
    .filter(({ member }) => isRegistered(local.data.metadata, member.uuid));
  return members.some(({ address, data }) =>
    !local.data.hasApplier || data.executed === "" || data.metadata === undefined ||
    outage.lackPurged.includes(address)
  );
}
