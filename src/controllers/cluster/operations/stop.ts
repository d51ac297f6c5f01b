// How many Pods there are while spec.stopped is set, or a backup takes the place of the data. Pure.
//
// The first member stops last: it then holds everything that was acknowledged, so that it can start the group again as soon
// as all are back, without a clone and without anybody's approval.
// Why this matters: members that stop all at once each hold what the group had when they left, and nobody may know who was
// the last.

import type { ClusterSpec } from "../../../api/cluster/cluster.ts";
import type { Reason } from "../../../api/conditions.ts";
import { podName } from "../../../api/names.ts";
import { restoreUnderWay } from "./restore/in-place.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";

export type Stop = {
  /** Pods that stay for now. */
  readonly replicas: number;
  readonly reason: Extract<Reason, "Stopped" | "Restoring">;
  readonly message: string;
};
/** A refusal: it would cost the data. */
export type Shutdown = { readonly refusal: string } | Stop;

/** The next step; undefined if the Cluster is to run. */
export function planShutdown(
  snapshot: Pick<ClusterSnapshot, "cluster" | "pods" | "reports" | "restoring">,
  spec: ClusterSpec,
  running: number,
): Shutdown | undefined {
  const { cluster: { metadata, status }, pods, reports } = snapshot;
  const restore = restoreUnderWay(snapshot);
  if (!spec.stopped && restore === undefined) return undefined;
  if (spec.volumeClaimTemplate === undefined && status?.bootstrap !== undefined) {
    const why = "without spec.volumeClaimTemplate the data would be lost with the Pods";
    return { refusal: `spec.stopped: the members go on, because ${why}; set it back` };
  }
  const stays = "volumes, Services and Secrets stay";
  const stop = (replicas: number, what: string): Stop => {
    if (restore === undefined) {
      return { replicas, reason: "Stopped", message: `spec.stopped is set: ${what}` };
    }
    const message = `Restore ${restore} is under way, for which all members stop: it says how far`;
    return { replicas, reason: "Restoring", message };
  };
  if (pods.length === 0) return stop(0, `no member runs; ${stays}`);
  const last = podName(metadata.name, 0);
  const isAlone = pods.every(({ metadata: { name } }) => name === last);
  const hasGroup = status?.bootstrap?.at !== undefined;
  if (!hasGroup || isAlone) return stop(0, `${last} stops; ${stays}`);
  // Once the others were told to stop there is no way back.
  if (running > 1 && reports.get(last)?.state !== "Online") {
    // Whoever restores a backup may have no member that works. Each keeps what it has.
    if (restore !== undefined) return stop(0, `all members stop; ${stays}`);
    return stop(running, `the members stop once ${last} is ONLINE, which is the last to go`);
  }
  return stop(1, `all but ${last} stop, then ${last}; ${stays}`);
}
