// Pure: when a secondary takes over from a primary that the primary Service does not lead to. Such a
// primary's agent hangs, is down or cannot reach the API server, or its node is silent. Group
// Replication sees no fault in it, and so elects no other.

import { readInstanceReport } from "../../api/agent/instance-report.ts";
import { isUnreadyIgnoringSidecars } from "../../api/cluster/sidecars.ts";
import type { Pod } from "../../api/kinds.ts";
import { type AgentAction, hasSideEffects, wait } from "./actions.ts";
import {
  type Facts,
  MAX_OBSERVATION_AGE_MS,
  primariesOf,
  type RunningServer,
  type TakeOverFinding,
} from "./facts.ts";
import type { RunningGroup } from "./group.ts";

export type PrimaryRoute = {
  readonly now: number;
  readonly pod: Pod;
  /** Whether the primary Service selects that Pod. */
  readonly isSelected: boolean;
  /** True if this member has lately taken over from another. */
  readonly isRepeat: boolean;
};

/** A working agent claims the Service within a second of the election. */
const UNCLAIMED_AND_UNREADY_MS = 4_000;
/** Longer than an agent needs to restart, and a kubelet to report after an API server outage. */
const ONE_SYMPTOM_MS = 15_000;
/** The cause may follow the primary role, as an overload does. */
const REPEAT_MS = 60_000;

/** How long the Service may fail to lead to this primary. Undefined if there is no such fault. */
export function decideTakeOverDelay(route: PrimaryRoute): number | undefined {
  const { isRepeat, isSelected, now, pod } = route;
  const isUnready = isUnreadyIgnoringSidecars(pod, now);
  if (!isSelected) return isUnready ? UNCLAIMED_AND_UNREADY_MS : ONE_SYMPTOM_MS;
  // An agent that reports a fault of its server is at work, and decides for itself.
  if (!isUnready || readInstanceReport(pod)?.state !== "Online") return undefined;
  return isRepeat ? REPEAT_MS : ONE_SYMPTOM_MS;
}

/** The switchover that tasks/take-over.ts has found due, if that finding is still current. */
export function decideTakeOver(facts: Facts, { member }: RunningServer): AgentAction | undefined {
  const finding = currentFinding(facts);
  if (finding?.type !== "due" || finding.uuid !== primariesOf(member)[0]?.uuid) return undefined;
  // MySQL refuses a switchover while a member joins or is unreachable.
  if (member.members.some(({ state }) => state !== "ONLINE")) return undefined;
  return { type: "set-primary", to: facts.self.address, force: true };
}

/** A former primary's rejoin would delay a take-over, so it first lets the Service move on. */
export function yieldToTakeOver(
  action: AgentAction,
  facts: Facts,
  group: RunningGroup,
): AgentAction {
  const mayBeDue = currentFinding(facts)?.type === "awaited" && group.online.length > 1;
  if (!mayBeDue || !hasSideEffects(action)) return action;
  return wait("WaitingForPrimary", "the member rejoins when a new primary has the primary Service");
}

function currentFinding({ history: { takeOver }, now }: Facts): TakeOverFinding | undefined {
  return takeOver && now - takeOver.at <= MAX_OBSERVATION_AGE_MS ? takeOver : undefined;
}
