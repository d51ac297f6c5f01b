// Pure: the actions of the seed, the member from which the group is rebooted after a complete
// outage. The seed must apply its relay log before the reboot. The agents and MySQL Shell both
// choose the seed by its executed plus received transactions. But MySQL Shell then checks the other
// members against the seed's executed transactions alone, and does not start a stopped applier.

import type { RecoveryPlan } from "../../../api/agent/recovery-plan.ts";
import { type AgentAction, wait } from "../actions.ts";
import type { ServerWithData } from "./diverged.ts";
import { type Facts, isRegistered } from "../facts.ts";
import type { Outage } from "./outage.ts";

type Seed = {
  readonly local: ServerWithData;
  readonly outage: Outage;
  /** The approved plan; undefined when the reboot loses nothing. */
  readonly plan?: RecoveryPlan;
};

const MISNUMBERED_SEED = "this member applied a transaction twice, so its peers may have writes " +
  "that it lacks. Give it an empty volume, or delete the file data/gtid-misnumbering on its volume " +
  "to reboot the group from it";

/** The seed's next action, once it is allowed to reboot the group. */
export function decideSeedAction(facts: Facts, seed: Seed): AgentAction {
  const { local, outage, plan } = seed;
  // A misnumbered member's GTID set claims transactions that only its peers may have.
  if (local.data.isMisnumbered && plan === undefined) return wait("Diverged", MISNUMBERED_SEED);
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
 * Whether MySQL Shell needs the "force" option to reboot the group, although the seed has every
 * transaction. It does if the seed has no applier channel, because MySQL Shell then takes the seed
 * for empty. It also does if another member is empty or needs purged binary logs. A forced reboot
 * leaves such a member out, and the member's own agent rejoins it later.
 */
function shellRefusesSafeReboot({ peers }: Facts, { local, outage }: Seed): boolean {
  const members = peers.filter((peer) => peer.reachable)
    .filter(({ member }) => isRegistered(local.data.metadata, member.uuid));
  return members.some(({ address, data }) =>
    !local.data.hasApplier || data.executed === "" || data.metadata === undefined ||
    outage.lackPurged.includes(address)
  );
}
