// What an agent can decide to do: a closed union, with what each needs. The README's table names each of
// them, and a test holds it to this list.

import type { WaitReason } from "../../api/agent/instance-report.ts";
import type { RecoveryPlan } from "../../api/agent/recovery-plan.ts";
import type { RecoveryMethod } from "../../mysql/shell/request.ts";

export type AgentAction =
  /** ONLINE in the majority and known to the metadata; nothing to do, or what there is (steady.ts) failed and waits. */
  | { readonly type: "steady"; readonly postponed?: boolean }
  /** spec.paused, or the Cluster is being deleted: nothing but observing and answering. */
  | { readonly type: "idle" }
  | {
    readonly type: "wait";
    readonly reason: WaitReason;
    readonly message: string;
    /** What a person has to approve before it can go on. */
    readonly plan?: RecoveryPlan;
  }
  /** Create the group here; `startOver` takes back what an interrupted attempt did. */
  | { readonly type: "create-cluster"; readonly startOver: boolean }
  /** The group is there and complete: record that, so that nobody ever makes a second one. */
  | { readonly type: "record-bootstrap"; readonly groupName: string }
  | { readonly type: "add-instance"; readonly via: string; readonly method: RecoveryMethod }
  | { readonly type: "start-group-replication" }
  /**
   * A primary whose disk takes no writes: leave the group, so that it elects another. Or a member in ERROR, before the
   * group is started again.
   */
  | { readonly type: "leave-group" }
  | {
    readonly type: "rejoin-instance";
    readonly via: string;
    readonly method?: RecoveryMethod | undefined;
  }
  /** Before a reboot: the seed applies the transactions in its relay log. */
  | { readonly type: "apply-received" }
  /** No member is in a group: start it again from this one, which holds everything, or by an approved plan. */
  | { readonly type: "reboot-cluster"; readonly force: boolean; readonly plan?: RecoveryPlan }
  /** Save what the group does not have, then replace the own data by a copy of the group's. */
  | {
    readonly type: "reclone-instance";
    readonly via: string;
    readonly errant: string;
    /** Not empty: its rows are not the group's, nobody knows which. */
    readonly conflict: string;
    /** Whether the metadata knows this server: it comes back, or is added. */
    readonly registered: boolean;
    /** Unset: spec.recovery.diverged allows it. */
    readonly plan?: RecoveryPlan;
  }
  /** Take the entry of a volume that is gone out of the metadata. */
  | { readonly type: "remove-instance"; readonly via: string }
  /** Take a member out that the spec wants no longer; `online`: it leaves the group, else only the metadata has it. */
  | {
    readonly type: "remove-member";
    readonly address: string;
    readonly via: string;
    readonly online: boolean;
  }
  /** `force`: end what blocks the switchover instead of waiting for it. */
  | { readonly type: "set-primary"; readonly to: string; readonly force?: boolean }
  /** Name the member as its Pod in the metadata. */
  | { readonly type: "set-label" }
  /** The agents' account was made by an earlier version, and the server's settings let its password expire. */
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

/** Whether an action does something. */
export function isEffect(action: AgentAction): boolean {
  return action.type !== "steady" && action.type !== "idle" && action.type !== "wait";
}

const CHORES: ReadonlySet<string> = new Set<ActionType>([
  "remove-member",
  "set-primary",
  "set-label",
  "keep-account",
]);

/**
 * Whether a member that is ONLINE and well does this (steady.ts): it stays well while it does, waits for the Lease, or
 * fails, and whatever works on its read-only switches meanwhile is not this.
 */
export function isChore(action: AgentAction): boolean {
  return CHORES.has(action.type);
}

export function wait(
  reason: WaitReason,
  message: string,
): Extract<AgentAction, { type: "wait" }> {
  return { type: "wait", reason, message };
}
