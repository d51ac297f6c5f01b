// Every action that an agent can choose, with its parameters. A test checks that the decision table
// in ../README.md lists each of them.

import type { WaitReason } from "../../api/agent/instance-report.ts";
import type { RecoveryPlan } from "../../api/agent/recovery-plan.ts";
import type { RecoveryMethod } from "../../mysql/shell/request.ts";

export type AgentAction =
  /**
   * The member is ONLINE, has quorum and is in the metadata. `postponed`: a maintenance action
   * (steady.ts) has failed and waits for its retry.
   */
  | { readonly type: "steady"; readonly postponed?: boolean }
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
  | { readonly type: "add-instance"; readonly via: string; readonly method: RecoveryMethod }
  | { readonly type: "start-group-replication" }
  /**
   * Stop Group Replication. A primary with a failed disk does this to force an election, and a
   * member in ERROR does it before a reboot from complete outage.
   */
  | { readonly type: "leave-group" }
  | {
    readonly type: "rejoin-instance";
    readonly via: string;
    readonly method?: RecoveryMethod | undefined;
  }
  /** Before a reboot: the seed applies the transactions in its relay log. */
  | { readonly type: "apply-received" }
  /** Reboot from complete outage. This member has every transaction, or a plan is approved. */
  | { readonly type: "reboot-cluster"; readonly force: boolean; readonly plan?: RecoveryPlan }
  /** Save the errant transactions, then replace the local data with a clone from the group. */
  | {
    readonly type: "reclone-instance";
    readonly via: string;
    readonly errant: string;
    /** The applier error that shows that some local rows differ from the group's, or "". */
    readonly conflict: string;
    /** Whether the server is in the metadata. If so it is rejoined, otherwise added. */
    readonly registered: boolean;
    /** The approved plan. Unset if spec.recovery.diverged allows the clone without approval. */
    readonly plan?: RecoveryPlan;
  }
  /** Remove the metadata entry of a server whose volume was replaced. */
  | { readonly type: "remove-instance"; readonly via: string }
  /** Scale-down: remove a member. If it is not `online`, only its metadata entry is removed. */
  | {
    readonly type: "remove-member";
    readonly address: string;
    readonly via: string;
    readonly online: boolean;
  }
  /** Switchover. `force` kills the connections that block it instead of waiting for them. */
  | { readonly type: "set-primary"; readonly to: string; readonly force?: boolean }
  /** Set the member's label in the metadata to its Pod's name. */
  | { readonly type: "set-label" }
  /** Disable password expiry for an agent account that an earlier version created. */
  | { readonly type: "keep-account" };

export type ActionType = AgentAction["type"];

export const ACTION_TYPES = [
  "steady",
  "idle",
  "wait",
  "create-cluster",
  "record-bootstrap",
  "add-instance",
  "start-group-replication",
  "leave-group",
  "rejoin-instance",
  "remove-instance",
  "apply-received",
  "reboot-cluster",
  "reclone-instance",
  "remove-member",
  "set-primary",
  "set-label",
  "keep-account",
] as const satisfies readonly ActionType[];

/** Whether the action changes anything, as opposed to waiting. */
export function hasSideEffects(action: AgentAction): boolean {
  return action.type !== "steady" && action.type !== "idle" && action.type !== "wait";
}

const MAINTENANCE_ACTIONS: ReadonlySet<string> = new Set<ActionType>([
  "remove-member",
  "set-primary",
  "set-label",
  "keep-account",
]);

/**
 * Whether this is a maintenance action of a healthy member (steady.ts). The member counts as
 * healthy while the action runs, waits for the Lease or fails. These actions do not suspend the
 * guard's read-only checks.
 */
export function isMaintenance(action: AgentAction): boolean {
  return MAINTENANCE_ACTIONS.has(action.type);
}

export function wait(
  reason: WaitReason,
  message: string,
): Extract<AgentAction, { type: "wait" }> {
  return { type: "wait", reason, message };
}
