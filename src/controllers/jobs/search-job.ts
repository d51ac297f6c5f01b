// The Job behind `kubectl mysql changes`, which the plugin creates. Pure. A search in an agent's
// container could exhaust the agent's memory, and would need a running member.

import type { Cluster } from "../../api/cluster/cluster.ts";
import type { Job, StatefulSet } from "../../api/kinds.ts";
import { controllerRef } from "../../api/owner.ts";
import { withoutGate } from "./gate.ts";
import { withJobResources } from "./job-resources.ts";
import { renderSingleContainerJob } from "./plain-job.ts";
import { archiveSourceOf } from "./restore-job.ts";
import { jobMetadata, withSingleAttempt } from "./storage-job.ts";

const TTL_SECONDS = 600;

/** Undefined if the Cluster has no archive. */
export function renderSearchJob(
  cluster: Cluster,
  { spec }: StatefulSet,
  flags: readonly string[],
): Job | undefined {
  const storage = archiveSourceOf(cluster);
  if (storage === undefined) return undefined;
  const metadata = {
    ...pluginJobMetadata(cluster),
    generateName: `${cluster.metadata.name}-find-`,
  };
  const args = ["backup", "search", "--path", storage.path, "--log-level", "error", ...flags];
  return finishPluginJob(
    renderSingleContainerJob(metadata, spec.template, { name: "search", args, storage }),
    cluster,
  );
}

/** The metadata, without a name, of a Job that the plugin creates. */
export function pluginJobMetadata(cluster: Cluster): Job["metadata"] {
  // Setting a blocking owner reference would need a further permission.
  const ownerReferences = [{ ...controllerRef(cluster), blockOwnerDeletion: false }];
  return { ...jobMetadata("", cluster, cluster.metadata.name), ownerReferences };
}

/** A user waits for the Job, so it has one attempt, and expires if the plugin does not delete it. */
export function finishPluginJob(rendered: Job, cluster: Cluster): Job {
  const job = withSingleAttempt(withoutGate(rendered));
  return withJobResources(
    { ...job, spec: { ...job.spec, ttlSecondsAfterFinished: TTL_SECONDS } },
    cluster,
  );
}
