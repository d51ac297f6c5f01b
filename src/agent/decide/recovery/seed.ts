// Pure: gets the chosen seed through the checks of MySQL Shell's reboot from complete outage. The
// agents and the Shell both choose the seed by executed plus received transactions. But the Shell
// then compares each member with the seed by executed transactions alone, and it does not start a
// stopped applier.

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

/** The seed's next action, once it is allowed to reboot the group. */
export function rebootStep(facts: Facts, seed: Seed): AgentAction {
  const { local, outage, plan } = seed;
  // After an applier conflict the relay log cannot be applied, and the plan discards it.
  if (outage.unapplied !== "" && local.data.conflict === "") return { type: "apply-received" };
  const force = mayLoseTransactions(plan) || isRefusedWithoutLoss(facts, seed);
  return { type: "reboot-cluster", force, ...(plan === undefined ? {} : { plan }) };
}

// Without force the Shell itself refuses when a member is unreachable or holds more than the seed.
function mayLoseTransactions(plan: RecoveryPlan | undefined): boolean {
  return plan?.members.some(({ fate, beyond }) => fate === "Absent" || beyond !== undefined) ??
    false;
}

/**
 * True if the Shell would refuse although the seed has every transaction. It treats a seed without
 * an applier channel as empty, and refuses a member that is empty or needs purged binary logs. With
 * force it leaves such a member out, and that member's agent rejoins it.
 */
function isRefusedWithoutLoss({ peers }: Facts, { local, outage }: Seed): boolean {
  const members = peers.filter((peer) => peer.reachable)
    .filter(({ member }) => isRegistered(local.data.metadata, member.uuid));
  return members.some(({ address, data }) =>
    !local.data.hasApplier || data.executed === "" || data.metadata === undefined ||
    outage.lackPurged.includes(address)
  );
}
