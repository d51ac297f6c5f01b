// Pure: the actions of the seed, the member from which the group is rebooted after a complete
// outage.
//
// The seed must apply its relay log before the reboot, because MySQL Shell does not do so. MySQL
// Shell includes the relay log when it chooses the seed. But it checks the other members for errant
// transactions against only the seed's executed GTIDs. If another member has executed a transaction
// that is still in the seed's relay log, that transaction would look errant.

import type { RecoveryPlan } from "../../../api/agent/recovery-plan.ts";
import { type AgentAction, wait } from "../actions.ts";
import { type Facts, isInMetadata, type ServerWithData, whyCannotApply } from "../facts.ts";
import type { OutageAssessment } from "./outage.ts";

type Seed = {
  readonly local: ServerWithData;
  readonly outage: OutageAssessment;
  /** The approved plan; undefined when the reboot loses nothing. */
  readonly plan?: RecoveryPlan;
};

/** A seed gives up after this many crashes while it applies. One can be a coincidence. */
const APPLY_TRIES = 2;

const MISNUMBERED_SEED = "this member applied a transaction twice, so its peers may have writes " +
  "that it lacks. If another member has the data, give this member an empty volume. Otherwise, " +
  "delete the file data/gtid-misnumbering on its volume";

/** The seed's next action, once it is allowed to reboot the group. */
export function decideRebootAction(facts: Facts, seed: Seed): AgentAction {
  const { local, outage, plan } = seed;
  // A "misnumbered" member has applied a transaction twice, which used up an extra GTID. So its
  // GTID set looks complete even if it lacks a transaction that its peers have.
  if (local.data.isMisnumbered) return wait("Diverged", MISNUMBERED_SEED);
  // Apply the relay log first, unless the applier has failed for good. In that case the
  // recovery plan discards the relay log.
  if (outage.unapplied !== "" && whyCannotApply(local.data) === "") {
    const givesUp = (facts.history.applyCrashes ?? 0) >= APPLY_TRIES;
    return { type: "apply-received", ...givesUp && { givesUp } };
  }
  const force = mayLoseTransactions(plan) || shellRefusesSafeReboot(facts, seed);
  const { keptOut } = outage;
  return {
    type: "reboot-cluster",
    force,
    ...plan && { plan },
    ...keptOut.length > 0 && { keptOut },
  };
}

// Whether the reboot may lose transactions: a member is absent or has transactions that the seed
// lacks. MySQL Shell refuses such a reboot unless the "force" option is set.
function mayLoseTransactions(plan: RecoveryPlan | undefined): boolean {
  return plan?.members.some(({ fate, beyond }) => fate === "Absent" || beyond !== undefined) ??
    false;
}

/**
 * Whether MySQL Shell would refuse the reboot without the "force" option, even though no
 * transaction would be lost. That happens in two cases:
 *   1. The rebooting member lacks the replication channel group_replication_applier. MySQL Shell
 *     then treats that member as empty.
 *   2. Another member is empty, or needs binary logs that were purged. A forced reboot leaves that
 *     member out, and the member rejoins later.
 */
function shellRefusesSafeReboot({ peers }: Facts, { local, outage }: Seed): boolean {
  const members = peers.filter((peer) => peer.reachable)
    .filter(({ member }) => isInMetadata(local.data.metadata, member.uuid));
  return members.some(({ address, data }) =>
    !local.data.hasApplier || data.executed === "" || data.metadata === undefined ||
    outage.lackPurged.includes(address)
  );
}
