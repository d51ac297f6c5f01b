// Stops the members in order, for spec.stopped or an in-place restore.
//
// The first member stops last. It then has every acknowledged transaction, so it can reboot the
// group when all members are back, without a clone or an approval. If all stopped at once, it could
// be unknown which member has the latest data.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import type { Reason } from "../../../api/conditions.ts";
import { podName } from "../../../api/names.ts";
import { activeRestore } from "./restore/in-place.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";

export type Stop = {
  /** The number of Pods that keep running at this step. */
  readonly replicas: number;
  readonly reason: Extract<Reason, "Stopped" | "Restoring">;
  readonly message: string;
};
/** Stopping is refused if it would lose the data. */
export type Shutdown = { readonly refusal: string } | Stop;

/** Plans the next step of stopping; undefined if the Cluster should be running. */
export function planShutdown(
  snapshot: Pick<ClusterSnapshot, "cluster" | "pods" | "reports" | "restoring">,
  spec: ClusterSpec,
  running: number,
): Shutdown | undefined {
  const { cluster: { metadata, status }, pods, reports } = snapshot;
  const restore = activeRestore(snapshot);
  if (!spec.stopped && restore === undefined) return undefined;
  if (spec.volumeClaimTemplate === undefined && status?.bootstrap !== undefined) {
    const why = "without spec.volumeClaimTemplate the data would be lost with the Pods";
    return { refusal: `spec.stopped: the members keep running, because ${why}; unset it` };
  }
  const keptObjects = "volumes, Services and Secrets are kept";
  const stop = (replicas: number, what: string): Stop => {
    if (restore === undefined) {
      return { replicas, reason: "Stopped", message: `spec.stopped is set: ${what}` };
    }
    const message = `All members are stopped for Restore ${restore}. See its status for progress`;
    return { replicas, reason: "Restoring", message };
  };
  if (pods.length === 0) return stop(0, `no member is running; ${keptObjects}`);
  const lastToStop = podName(metadata.name, 0);
  const isAlone = pods.every(({ metadata: { name } }) => name === lastToStop);
  const hasGroup = status?.bootstrap?.at !== undefined;
  if (!hasGroup || isAlone) return stop(0, `stopping ${lastToStop}; ${keptObjects}`);
  // Wait for the first member only before the others start to stop; that cannot be undone.
  if (running > 1 && reports.get(lastToStop)?.state !== "Online") {
    // A restore must work even without a healthy member. Each member keeps its data.
    if (restore !== undefined) return stop(0, `stopping all members; ${keptObjects}`);
    return stop(running, `waiting for ${lastToStop} to be ONLINE, because it must stop last`);
  }
  return stop(1, `stopping the other members first, then ${lastToStop}; ${keptObjects}`);
}
