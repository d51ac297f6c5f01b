// Every action that an agent can choose, with its parameters. A test checks that the decision table
// in ../README.md lists each of them.

import type { WaitReason } from "../../api/agent/instance-report.ts";
import type { RecoveryPlan } from "../../api/agent/recovery-plan.ts";

export type AgentAction =
  /**
   * Nothing to do: the member is ONLINE, has quorum and is registered in the metadata. `postponed`
   * is true while a failed maintenance action, such as a switchover, waits to be retried.
   */
  | {
    readonly type: "steady";
    readonly postponed?: boolean;
    /** The plan that would repair this member's data (see recovery/repair.ts). */
    readonly plan?: RecoveryPlan;
    /** Why that plan does not start although it is approved. */
    readonly delay?: string;
  }
  /** The Cluster is paused or being deleted. The agent only observes and answers probes. */
  | { readonly type: "idle" }
  | {
    readonly type: "wait";
    readonly reason: WaitReason;
    readonly message: string;
    /** The recovery plan that the user must approve to end the wait. */
    readonly plan?: RecoveryPlan;
  }
  /** Create the group on this server. `startOver` first undoes an interrupted attempt. */
  | { readonly type: "create-cluster"; readonly startOver: boolean }
  /** Record the new group in status.bootstrap, so that no agent ever creates a second one. */
  | { readonly type: "record-bootstrap"; readonly groupName: string }
  /** Replace the local data with a member's, outside the group. */
  | { readonly type: "clone"; readonly donor: string }
  /** Apply a member's binary logs outside the group, until little is missing. */
  | { readonly type: "catch-up"; readonly source: string }
  /**
   * Remove what an interrupted clone or catch-up has left. `needsLease` is set if the channel may be
   * keeping this server out of a reboot that is still running.
   */
  | { readonly type: "stop-copy"; readonly needsLease?: true }
  | { readonly type: "add-instance"; readonly via: string }
  | { readonly type: "start-group-replication" }
  /**
   * Stop Group Replication on the local server. Typical cases:
   * 1. The primary's disk has failed, so the group must elect a new primary (`diskFailover`).
   * 2. The member is in ERROR, and the group is about to be rebooted from complete outage.
   * 3. The member assigns different GTIDs than its group does, and needs a clone.
   * 4. The user has approved a plan that clones this ONLINE member. A `plan` is recorded as
   *    started first.
   * 5. The member is damaged, and is cloned next.
   */
  | { readonly type: "leave-group"; readonly diskFailover?: true; readonly plan?: RecoveryPlan }
  /** Leave at the operator's request, so that the next join starts the applier with one worker. */
  | { readonly type: "leave-to-rejoin" }
  | { readonly type: "rejoin-instance"; readonly via: string }
  /**
   * Apply the relay log on the seed, the member from which the group is about to be rebooted. With
   * `givesUp`, tell all agents instead that mysqld crashes on it.
   */
  | { readonly type: "apply-received"; readonly givesUp?: true }
  /**
   * Reboot the group from complete outage, starting from this member. Chosen only if this member
   * has every transaction, or if the user has approved a recovery plan. MySQL Shell must not
   * rejoin the servers at the addresses in `keptOut`.
   */
  | {
    readonly type: "reboot-cluster";
    readonly force: boolean;
    readonly plan?: RecoveryPlan;
    readonly keptOut?: readonly string[];
  }
  /** Replace the running group's damaged metadata. */
  | { readonly type: "rebuild-metadata"; readonly plan: RecoveryPlan }
  /** Write the exclusion mark, which keeps the local server out of the group until a clone. */
  | { readonly type: "mark-excluded" }
  /** Record the completion of a plan, once the cloned member is back in the group. */
  | { readonly type: "record-recovery" }
  /** Save the errant transactions, then replace the local data with a clone from the group. */
  | {
    readonly type: "reclone-instance";
    readonly donor: string;
    readonly errant: string;
    /**
     * The evidence, such as a duplicate key error, if the local rows differ from the group's.
     * Otherwise "".
     */
    readonly conflict: string;
    /**
     * The approved recovery plan. Unset if spec.recovery.diverged allows a clone without approval.
     */
    readonly plan?: RecoveryPlan;
  }
  /** Remove the metadata entry of a server whose volume was replaced. */
  | { readonly type: "remove-instance"; readonly via: string }
  /**
   * Remove a member in a scale-down. If the member is not ONLINE, only its entry in the InnoDB
   * Cluster metadata is removed.
   */
  | {
    readonly type: "remove-member";
    readonly address: string;
    readonly via: string;
    readonly online: boolean;
  }
  /** Switch the primary. With `force`, connections that block the switchover are killed. */
  | { readonly type: "set-primary"; readonly to: string; readonly force?: boolean }
  /** Set the member's label in the metadata to its Pod's name. */
  | { readonly type: "set-label" }
  /**
   * Disable password expiry for the agents' MySQL account.
   * Stored data up to 0.1.0: the account was created with expiry enabled.
   */
  | { readonly type: "keep-account" };

export type ActionType = AgentAction["type"];

/** Whether the action changes anything, as opposed to waiting. */
export function hasSideEffects(action: AgentAction): boolean {
  return action.type !== "steady" && action.type !== "idle" && action.type !== "wait";
}

/** The actions that a healthy member takes while it keeps serving clients (see steady.ts). */
const MAINTENANCE_ACTIONS: ReadonlySet<string> = new Set<ActionType>([
  "remove-member",
  "set-primary",
  "leave-to-rejoin",
  "set-label",
  "keep-account",
  "record-recovery",
]);

/**
 * Whether the action is a maintenance action: a scale-down, a switchover, a rejoin, changing
 * the label in the metadata, disabling password expiry, or recording a finished plan. Only healthy
 * members take these actions, and the member is still reported as healthy if one of them waits or
 * fails. act/guard.ts keeps enforcing super_read_only while they run.
 */
export function isMaintenanceAction(action: AgentAction): boolean {
  return MAINTENANCE_ACTIONS.has(action.type);
}

export function wait(
  reason: WaitReason,
  message: string,
): Extract<AgentAction, { type: "wait" }> {
  return { type: "wait", reason, message };
}

export function waitForApiServer(): AgentAction {
  return wait("ApiUnavailable", "the Cluster cannot be read from the API server");
}

export function waitForPrimary(): AgentAction {
  return wait("WaitingForPrimary", "the group has no reachable primary");
}
