// Records what waits for the maintenance window, and whether a rollout has begun in it.

import type { MaintenanceStatus } from "../../../api/cluster/maintenance.ts";
import { START_MAINTENANCE_ANNOTATION } from "../../../api/labels.ts";
import { formatTime } from "../../../base/clock.ts";
import type { KubeWrite } from "../../write/apply.ts";
import type { Instance } from "../model/instances.ts";
import { isAppliedByRestart } from "../model/server-settings.ts";
import type { ClusterSnapshot } from "../model/snapshot.ts";
import type { EffectiveSpec } from "./effective-spec.ts";
import type { Rollout } from "./rolling-restart.ts";
import { annotationPatch } from "./switchover.ts";
import { hasOutdatedAgents } from "./upgrade-agents.ts";

type Input = {
  readonly snapshot: ClusterSnapshot;
  readonly effective: EffectiveSpec;
  readonly instances: readonly Instance[];
  /** The restart that would run without a window, and the one that does. */
  readonly needed: Rollout | undefined;
  readonly rollout: Rollout | undefined;
  readonly actions: readonly KubeWrite[];
};

export function planMaintenance(
  input: Input,
): { status?: MaintenanceStatus; actions: KubeWrite[] } {
  const { actions, effective: { context, gate }, snapshot: { cluster } } = input;
  const isRequested = cluster.metadata.annotations?.[START_MAINTENANCE_ANNOTATION] !== undefined;
  if (gate === undefined && !isRequested) return { actions: [] };
  const isDone = isFinished(input);
  const removal = isDone && isRequested
    ? [annotationPatch(cluster, { [START_MAINTENANCE_ANNOTATION]: null }, "no maintenance is left")]
    : [];
  if (gate === undefined) return { actions: removal };
  let begunFor = isDone ? undefined : cluster.status?.maintenance?.begunFor;
  const disrupts = actions.some(({ event }) =>
    event === "MemberRestarted" || event === "AgentReplaced" || event === "Rejoining"
  );
  if (disrupts && gate.mayChangeVersion) begunFor = context.spec.version;
  const waiting = listWaitingWork(input);
  if (waiting.length === 0) return { actions: removal, ...begunFor && { status: { begunFor } } };
  const until = gate.window && formatTime(gate.window.start);
  return { actions: removal, status: { waiting, until, begunFor } };
}

/** A change that the StatefulSet or an agent has yet to get may still need a restart. */
function isFinished({ actions, instances, needed, snapshot }: Input): boolean {
  const { configHash } = snapshot;
  const isCurrent = ({ report, state }: Instance): boolean =>
    state === "Online" && (report?.pendingBy ?? configHash) === configHash;
  return needed === undefined && !hasOutdatedAgents(snapshot, instances) &&
    instances.every(isCurrent) && !actions.some(({ type }) => type === "apply");
}

function listWaitingWork({ effective, instances, needed, rollout, snapshot }: Input): string[] {
  const { gate, waitingVersion } = effective;
  const waiting = waitingVersion === undefined ? [] : [`the change to MySQL ${waitingVersion}`];
  if (gate?.isOpen) return waiting;
  if (needed !== undefined && rollout === undefined) {
    const names = needed.members.map(({ pod }) => pod.metadata.name).sort().join(", ");
    const causes = new Set(needed.members.map(({ why }) => why));
    waiting.push(
      `the ${needed.rejoin ? "rejoin" : "restart"} of ${names} (${[...causes].join("; ")})`,
    );
    // An agent applies all changed settings or none.
    const held = instances.flatMap(({ report }) =>
      report?.pending?.filter((name) => report.needRestart?.includes(name) === false) ?? []
    ).filter(isAppliedByRestart);
    if (held.length > 0) waiting.push(`with it the change of ${[...new Set(held)].join(", ")}`);
  }
  if (hasOutdatedAgents(snapshot, instances)) waiting.push("the upgrade of the agents");
  return waiting;
}

/** The message of MaintenancePending, if anything waits. */
export function describeMaintenance(
  { cluster: { metadata } }: ClusterSnapshot,
  { until = "it opens", waiting = [] }: MaintenanceStatus = {},
): string[] {
  if (waiting.length === 0) return [];
  return [
    `Waiting for the maintenance window until ${until}: ${waiting.join(", and ")}. ` +
    `To start now: kubectl mysql maintain ${metadata.name} -n ${metadata.namespace}`,
  ];
}
