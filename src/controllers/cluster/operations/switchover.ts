// A person may ask for another primary, by an annotation. The agent of the primary hands over; the wish ends when it is
// fulfilled, or a later failover would be taken back. Pure.

import { clusters } from "../../../api/group.ts";
import {
  FORCE_SWITCHOVER_ANNOTATION,
  RESTART_NEXT_ANNOTATION,
  SET_PRIMARY_ANNOTATION,
  TAKE_OVER_ANNOTATION,
} from "../../../api/labels.ts";
import type { Action } from "../../write/apply.ts";
import type { Instance } from "../model/instances.ts";
import type { Rollout } from "./rolling-restart.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";

type Wish = Pick<ClusterSnapshot, "cluster">;

/** The write that ends a wish that is fulfilled; our own (upgrade-agents.ts) ends also when it cannot be. */
export function endWish({ cluster }: Wish, instances: readonly Instance[]): Action[] {
  const { annotations = {} } = cluster.metadata;
  const ended: string[] = [SET_PRIMARY_ANNOTATION, TAKE_OVER_ANNOTATION].filter((wish) => {
    if (annotations[wish] === undefined) return false;
    const wanted = instances.find(({ name }) => name === annotations[wish]);
    if (wanted?.state !== "Online") return wish === TAKE_OVER_ANNOTATION;
    return wanted.report?.role === "primary";
  });
  if (ended.length === 0) return [];
  const reason = `no other primary than ${annotations[ended[0] ?? ""]} is asked for any more`;
  const wasForced = ended.includes(SET_PRIMARY_ANNOTATION) &&
    annotations[FORCE_SWITCHOVER_ANNOTATION] !== undefined;
  if (wasForced) ended.push(FORCE_SWITCHOVER_ANNOTATION);
  return [withoutAnnotations(cluster, ended, reason)];
}

/** The write that asks the primary's agent whether it can be restarted, or withdraws the question. */
export function askBeforeRestart({ cluster }: Wish, rollout: Rollout | undefined): Action[] {
  const primary = rollout?.checking;
  if (primary === cluster.metadata.annotations?.[RESTART_NEXT_ANNOTATION]) return [];
  if (primary === undefined) {
    return [withoutAnnotations(cluster, [RESTART_NEXT_ANNOTATION], "no primary is restarted next")];
  }
  const body = { metadata: { annotations: { [RESTART_NEXT_ANNOTATION]: primary } } };
  const reason = `${primary} is restarted next, and checks what would block its switchover`;
  return [{ type: "patch", resource: clusters, object: cluster, body, reason }];
}

/** The write that takes them away. */
export function withoutAnnotations(
  cluster: Wish["cluster"],
  names: readonly string[],
  reason: string,
): Action {
  const body = { metadata: { annotations: Object.fromEntries(names.map((name) => [name, null])) } };
  return { type: "patch", resource: clusters, object: cluster, body, reason };
}

/** Why a wish is not fulfilled yet. */
export function unfulfilledWish({ cluster }: Wish, instances: readonly Instance[]): string[] {
  const name = cluster.metadata.annotations?.[SET_PRIMARY_ANNOTATION];
  const wanted = wishOf(cluster, instances);
  if (name === undefined || wanted?.state === "Online") return [];
  const what = `The annotation ${SET_PRIMARY_ANNOTATION} asks for ${name} as the primary`;
  return [
    `${what}, which is ${wanted === undefined ? "no member" : "not ONLINE"}: wait, or remove it`,
  ];
}

function wishOf(
  { metadata }: Wish["cluster"],
  instances: readonly Instance[],
): Instance | undefined {
  return instances.find(({ name }) => name === metadata.annotations?.[SET_PRIMARY_ANNOTATION]);
}
