// One reconcile of a standby with two members.

import { parseClusterSpec } from "../../../../src/api/cluster/cluster.ts";
import { findCondition } from "../../../../src/api/conditions.ts";
import type { Job, Pod, StatefulSet } from "../../../../src/api/kinds.ts";
import { APPROVE_PLAN_ANNOTATION } from "../../../../src/api/labels.ts";
import type { ClusterSnapshot } from "../../../../src/controllers/cluster/model/snapshot.ts";
import { planCluster } from "../../../../src/controllers/cluster/plan.ts";
import { deriveClusterStatus } from "../../../../src/controllers/cluster/status/status.ts";
import {
  aCluster,
  anOnlinePod,
  aSnapshot,
  bootstrapped,
  DATA_VOLUME,
  liveObjects,
  NOW,
  OPTIONS,
} from "../cluster/builders.ts";

export const ERRANT = "aaaaaaaa-aaaa-aaaa-aaaa-aaaaaaaaaaaa:7";
export const REPLICA = {
  enabled: true,
  source: { host: "old", credentialsSecret: { name: "login" } },
};
const DIVERGED = {
  role: "Standby",
  enabled: true,
  source: "old:3306",
  state: "ReplicaDiverged",
  message: "The source lacks a transaction",
  errant: ERRANT,
};

export type Situation = {
  readonly spec?: object;
  readonly status?: object;
  readonly metadata?: object;
  /** Changes to the report of a diverged standby. */
  readonly report?: object;
  readonly pods?: readonly Pod[];
  readonly reclone?: ClusterSnapshot["reclone"];
  /** Of the existing StatefulSet. */
  readonly replicas?: number;
};

export const approving = (hash: string | undefined, more: object = {}) => ({
  annotations: { [APPROVE_PLAN_ANNOTATION]: hash, ...more },
});

export const aPrimary = (ordinal: number, changes: object = {}): Pod =>
  anOnlinePod(ordinal, 2, { role: "primary", replica: { ...DIVERGED, ...changes } as never });

export function reconcile(situation: Situation = {}) {
  const { metadata, reclone, replicas = 2, report, status } = situation;
  const spec = { ...DATA_VOLUME, members: 2, replica: REPLICA, ...situation.spec };
  const cluster = aCluster(spec, bootstrapped(status));
  if (!parseClusterSpec(spec).ok) throw new Error("the spec is invalid");
  Object.assign(cluster.metadata, metadata);
  const running = { ...spec, paused: false, stopped: false };
  const live = liveObjects({ ...cluster, spec: running, status: bootstrapped() } as never);
  (live.find(({ kind }) => kind === "StatefulSet") as StatefulSet).spec.replicas = replicas;
  const pods = situation.pods ?? [aPrimary(0, report), anOnlinePod(1, 2)];
  const snapshot = aSnapshot({ hasRestoreEnded: true, cluster, live, pods, reclone });
  const plan = planCluster(snapshot, OPTIONS);
  const derived = deriveClusterStatus({ snapshot, plan, now: NOW });
  const written = (kind: string) => plan.actions.find(({ object }) => object.kind === kind);
  return {
    actions: plan.actions,
    status: derived,
    offer: derived.plans?.[0],
    warning: derived.warnings?.find(({ reason }) => reason === "ReclonePending")?.message,
    ready: findCondition(derived.conditions, "Ready"),
    patch: written("Cluster")?.body?.status as { reclone?: { state: string; message?: string } },
    job: written("Job")?.object as Job | undefined,
    replicas: plan.effective?.statefulSet.spec.replicas,
  };
}
