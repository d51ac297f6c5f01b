// Pure: the actions of the seed, the member from which the group is rebooted after a complete
// outage. They are needed to pass the checks in MySQL Shell's reboot command. The agents and MySQL
// Shell both choose the seed by executed plus received transactions. But MySQL Shell then compares
// each member with the seed by executed transactions alone, and it does not start a stopped
// applier.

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
export function decideSeed(facts: Facts, seed: Seed): AgentAction {
  const { local, outage, plan } = seed;
  // Apply the relay log first, unless the applier has failed on conflicting rows. In that case the
  // recovery plan discards the relay log.
  if (outage.unapplied !== "" && local.data.conflict === "") return { type: "apply-received" };
  const force = mayLoseTransactions(plan) || shellRefusesSafeReboot(facts, seed);
  return { type: "reboot-cluster", force, ...(plan === undefined ? {} : { plan }) };
}

// Whether the reboot may lose transactions: a member is absent or has transactions that the seed
// lacks. MySQL Shell refuses such a reboot unless the "force" option is set.
function mayLoseTransactions(plan: RecoveryPlan | undefined): boolean {
  return plan?.members.some(({ fate, beyond }) => fate === "Absent" || beyond !== undefined) ??
    false;
}

/**
 * Whether MySQL Shell would refuse the reboot although the seed has every transaction. It treats a
 * seed without an applier channel as empty. It also refuses if a member is empty or needs purged
 * binary logs. With the "force" option it leaves that member out, and the member's own agent
 * rejoins it later.
 */
function shellRefusesSafeReboot({ peers }: Facts, { local, outage }: Seed): boolean {
  const members = peers.filter((peer) => peer.reachable)
    .filter(({ member }) => isRegistered(local.data.metadata, member.uuid));
  return members.some(({ address, data }) =>
    !local.data.hasApplier || data.executed === "" || data.metadata === undefined ||
    outage.lackPurged.includes(address)
  );
}
