// Derives the Events about spec.replica by comparing the stored status with the new one.

import { isReplicaFailure } from "../../../api/agent/replica.ts";
import type { ClusterStatus } from "../../../api/cluster/cluster.ts";
import type { EventContent } from "../../write/recorder.ts";
import { describeCutover } from "./replica.ts";

/** A failure is a Warning Event that has the reason of its entry in `status.warnings`. */
export const REPLICA_EVENT_DEFINITIONS = {
  Following: { type: "Normal", when: "a standby starts or resumes following its source" },
  CutoverPending: { type: "Normal", when: "a cut-over waits for a new reason" },
  Promoted: { type: "Normal", when: "a standby has opened for writes" },
  Demoted: { type: "Normal", when: "an active Cluster has become a standby" },
} as const;

export function replicaEvents(before: ClusterStatus, after: ClusterStatus): EventContent[] {
  return [
    ...roleEvents(before, after),
    ...stateEvents(before, after),
    ...cutoverEvents(before, after),
  ];
}

function event(reason: keyof typeof REPLICA_EVENT_DEFINITIONS, message: string): EventContent {
  return { type: REPLICA_EVENT_DEFINITIONS[reason].type, reason, message };
}

function roleEvents(
  { plans, replica: was }: ClusterStatus,
  { replica: is }: ClusterStatus,
): EventContent[] {
  if (was?.role === "Standby" && is?.role !== "Standby") {
    const message = is?.message ?? "It takes writes";
    // The plan disappears with the promotion, so the Event keeps its last applied transaction.
    const { lastTransaction, lastTransactionTime = "an unknown time" } =
      plans?.find(({ hash }) => message.includes(hash))?.promotion ?? {};
    const last = lastTransaction === undefined
      ? ""
      : `. The last applied transaction was ${lastTransaction}, committed at ${lastTransactionTime}`;
    return [event("Promoted", `The Cluster is no longer a standby. ${message}${last}`)];
  }
  return was?.role === "Active" && is?.role === "Standby"
    ? [event("Demoted", "The Cluster is now a read-only standby")]
    : [];
}

function stateEvents(
  { replica: was }: ClusterStatus,
  { replica: is }: ClusterStatus,
): EventContent[] {
  if (is === undefined || is.state === was?.state && is.source === was.source) return [];
  const { message, state } = is;
  if (isReplicaFailure(state)) return [{ type: "Warning", reason: state, message }];
  return state === "Following" ? [event("Following", message)] : [];
}

function cutoverEvents(before: ClusterStatus, { replica }: ClusterStatus): EventContent[] {
  if (replica?.cutover === undefined || replica.cutover === before.replica?.cutover) return [];
  return [event("CutoverPending", describeCutover(replica))];
}
