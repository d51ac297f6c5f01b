// The operator's part of a switchover. A user requests a switchover with an annotation on the
// Cluster, and the primary's agent performs it. The operator then removes the annotation, because a
// leftover request would move the primary back after a later failover.

import { findUnfitness } from "../../../api/agent/fitness.ts";
import { reportsLag } from "../../../api/agent/lag.ts";
import { clusters } from "../../../api/group.ts";
import {
  FORCE_SWITCHOVER_ANNOTATION,
  NEXT_POD_TO_RESTART_ANNOTATION,
  SET_PRIMARY_ANNOTATION,
  UPGRADE_SWITCHOVER_ANNOTATION,
} from "../../../api/labels.ts";
import type { KubeWrite } from "../../write/apply.ts";
import type { Instance } from "../model/instances.ts";
import type { Rollout } from "./rolling-restart.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import { isNamedByPeer } from "../model/stranded.ts";

type SwitchoverInput = Pick<ClusterSnapshot, "cluster">;

/**
 * Removes a switchover request annotation once the requested member is the primary. A request that
 * the operator made is also removed if the requested member is not ONLINE, or is unfit or lags while
 * another secondary is a better choice.
 */
export function planSwitchoverRequestRemoval(
  { cluster }: SwitchoverInput,
  instances: readonly Instance[],
): KubeWrite[] {
  const { annotations = {} } = cluster.metadata;
  const best = listBestCandidates({ cluster }, instances);
  const ended: string[] = [SET_PRIMARY_ANNOTATION, UPGRADE_SWITCHOVER_ANNOTATION].filter(
    (annotation) => {
      if (annotations[annotation] === undefined) return false;
      const wanted = instances.find(({ name }) => name === annotations[annotation]);
      if (wanted?.state !== "Online") return annotation === UPGRADE_SWITCHOVER_ANNOTATION;
      const hasBetterTarget = best.length > 0 && !best.includes(wanted);
      return wanted.report?.role === "primary" ||
        annotation === UPGRADE_SWITCHOVER_ANNOTATION && hasBetterTarget;
    },
  );
  if (ended.length === 0) return [];
  const reason = `the request for a switchover to ${annotations[ended[0] ?? ""]} has ended`;
  const wasForced = ended.includes(SET_PRIMARY_ANNOTATION) &&
    annotations[FORCE_SWITCHOVER_ANNOTATION] !== undefined;
  if (wasForced) ended.push(FORCE_SWITCHOVER_ANNOTATION);
  return [annotationPatch(cluster, Object.fromEntries(ended.map((name) => [name, null])), reason)];
}

/** The fit secondaries. Those that lag count only if all of them do. */
function listBestCandidates(
  { cluster }: SwitchoverInput,
  instances: readonly Instance[],
): Instance[] {
  const connected = instances.filter((one) => !isNamedByPeer(one, "api", instances));
  const fit = connected.filter(({ name, report, state }) =>
    state === "Online" && report?.role !== "primary" && !findUnfitness(name, report, cluster.status)
  );
  const current = fit.filter(({ report }) => !reportsLag(report));
  return current.length > 0 ? current : fit;
}

/**
 * Sets or removes the annotation that asks the primary's agent to check whether a switchover is
 * possible.
 */
export function planSwitchoverCheckRequest(
  { cluster }: SwitchoverInput,
  rollout: Rollout | undefined,
): KubeWrite[] {
  const primary = rollout?.checking;
  if (primary === cluster.metadata.annotations?.[NEXT_POD_TO_RESTART_ANNOTATION]) return [];
  const reason = primary === undefined
    ? "no switchover check is needed, because the primary is not next to restart"
    : `${primary} is next to restart and must check that a switchover is possible`;
  return [annotationPatch(cluster, { [NEXT_POD_TO_RESTART_ANNOTATION]: primary ?? null }, reason)];
}

/** A patch of the Cluster's annotations. Null removes one. */
export function annotationPatch(
  cluster: SwitchoverInput["cluster"],
  annotations: Readonly<Record<string, string | null>>,
  reason: string,
): KubeWrite {
  const body = { metadata: { annotations } };
  return { type: "patch", resource: clusters, object: cluster, body, reason };
}

/** Returns a message if the user requested a switchover to a Pod that is not an ONLINE member. */
export function describeBlockedSwitchover(
  { cluster }: SwitchoverInput,
  instances: readonly Instance[],
): string[] {
  const name = cluster.metadata.annotations?.[SET_PRIMARY_ANNOTATION];
  const wanted = instances.find((one) => one.name === name);
  if (name === undefined || wanted?.state === "Online") return [];
  const what = `The annotation ${SET_PRIMARY_ANNOTATION} requests a switchover to ${name}`;
  return [
    `${what}, which is ${
      wanted === undefined ? "not a member" : "not ONLINE"
    }: wait, or remove the annotation`,
  ];
}
