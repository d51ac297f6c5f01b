// A Cluster and a Job at the stages of an in-place Restore.

import type { Cluster } from "../../../../src/api/cluster/cluster.ts";
import type { Job, Pod } from "../../../../src/api/kinds.ts";
import type { RestoreReconcileInput } from "../../../../src/controllers/restore/snapshot.ts";
import { RESTORE_CONTAINER } from "../../../../src/controllers/jobs/restore-job.ts";
import { aCluster, bootstrapped, DATA_VOLUME } from "../cluster/builders.ts";
import { aJob, type End } from "../job-builders.ts";
import { aBackup, holds, snapshot, statefulSet } from "./builders.ts";

export const ASKED = { annotations: { "mysql.oracle.com/restore": "back" } };
export const member = { metadata: { name: "main-0" }, spec: statefulSet.spec.template.spec } as Pod;
const physical = aBackup(holds("Complete"), { executor: undefined });
export const stopped = { ...statefulSet, spec: { ...statefulSet.spec, replicas: 0 } };

export const aClusterWith = (metadata: object, status?: object, spec: object = {}): Cluster => {
  const cluster = aCluster({ ...DATA_VOLUME, ...spec }, bootstrapped(status));
  return { ...cluster, metadata: { ...cluster.metadata, ...metadata } };
};
export const waits = aClusterWith(ASKED);
export const begun = (bootstrap: object = {}, more: object = {}) =>
  aClusterWith(
    {},
    { bootstrap: { ...bootstrap, restore: { uid: "33333333", previousData: "Keep" } }, ...more },
  );

export function aCopy(end: End): Job {
  const containers = [{ name: RESTORE_CONTAINER }];
  return { ...aJob("back-load", end), spec: { template: { spec: { containers } } } } as Job;
}

export const given = (changes: Partial<RestoreReconcileInput>) =>
  snapshot({ backup: physical, ...changes });
