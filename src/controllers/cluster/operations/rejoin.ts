// Makes the members whose applier has too many workers leave and rejoin their group, in the order
// and under the rules of a rolling restart. mysqld keeps running.

import { reportsLag } from "../../../api/agent/lag.ts";
import { NO_SCHEDULE, noticesOf, verificationOf } from "../../../api/cluster/verification.ts";
import { REJOIN_ANNOTATION } from "../../../api/labels.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { type Instance, restartSortKey } from "../model/instances.ts";
import { type ClusterSnapshot, ownedStatefulSet } from "../model/snapshot.ts";
import {
  findReasonToDelayRestart,
  type Rollout,
  waitingRestartBlocker,
} from "./rolling-restart.ts";
import { annotationPatch } from "./switchover.ts";
import { hasOutdatedAgents } from "./upgrade-agents.ts";

const REJOIN_CAUSE = "a cascading foreign key needs a single applier worker";

export function planRejoins(
  snapshot: ClusterSnapshot,
  instances: readonly Instance[],
): Rollout | undefined {
  const statefulSet = ownedStatefulSet(snapshot);
  const staying = instances.filter(({ ordinal }) => ordinal < (statefulSet?.spec.replicas ?? 0));
  const outdated = staying.filter(({ report }) => report?.applier === "outdated")
    .toSorted((a, b) => restartSortKey(a) - restartSortKey(b));
  const [first] = outdated;
  // A single member applies nothing. Running Pods up to 0.6.0: those agents report no import.
  if (!statefulSet || !first || staying.length < 2 || hasOutdatedAgents(snapshot, instances)) {
    return undefined;
  }
  const members = outdated.flatMap(({ pod }) => pod ? [{ pod, why: REJOIN_CAUSE }] : []);
  const wait = findReasonToDelayRestart(snapshot, statefulSet, instances, first) ??
    findReasonToDelayRejoin(first, staying) ?? findReasonToKeepPrimary(snapshot, first);
  const rejoin = `${first.name} ${first.report?.viewId}`;
  return { members, rejoin, ...wait && { blocker: waitingRestartBlocker(wait) } };
}

function findReasonToDelayRejoin(first: Instance, all: readonly Instance[]): string | undefined {
  for (const { name, report, state } of all) {
    if (state !== "Online") return `Waiting for ${name} to be ONLINE`;
    if (report?.busyWith === "dump") return `Waiting for the import or export on ${name} to end`;
    // Until then, that member does not look for an import.
    if ((report?.applier ?? "parallel") === "parallel") return `Waiting for ${name} to see the key`;
    if (name !== first.name && reportsLag(report)) return `Waiting for ${name} to catch up`;
  }
  const isMigrating = first.report?.role === "primary" && first.report.busyWith === "ddl";
  return isMigrating ? `Waiting at most 10 minutes for the DDL on ${first.name} to end` : undefined;
}

/** A primary applies nothing, so it can wait. Its successor may have applied a cascade wrongly. */
function findReasonToKeepPrimary(
  { cluster: { spec, status }, features }: ClusterSnapshot,
  first: Instance,
): string | undefined {
  const isCompared = spec?.verifySchedule !== NO_SCHEDULE && !spec?.multiPrimary &&
    features.has("verify");
  if (first.report?.role !== "primary" || !isCompared) return undefined;
  const isEqual = noticesOf(status).comparedCascades === "secondaries" &&
    verificationOf(status)?.state === "Equal";
  return isEqual ? undefined : "Waiting until a comparison finds the members' data equal";
}

/**
 * Keeps the annotation on the member that may rejoin now. A request that must wait is withdrawn.
 */
export function planRejoinRequest(
  { cluster }: Pick<ClusterSnapshot, "cluster">,
  rollout: Rollout | undefined,
): KubeWrite[] {
  const wanted = rollout?.blocker === undefined ? rollout?.rejoin : undefined;
  if (wanted === cluster.metadata.annotations?.[REJOIN_ANNOTATION]) return [];
  if (wanted === undefined) {
    return [annotationPatch(cluster, { [REJOIN_ANNOTATION]: null }, "no member may rejoin now")];
  }
  const reason = `${rollout?.members[0]?.pod.metadata.name} rejoins the group: ${REJOIN_CAUSE}`;
  const patch = annotationPatch(cluster, { [REJOIN_ANNOTATION]: wanted }, reason);
  return [{ ...patch, event: "Rejoining" }];
}
