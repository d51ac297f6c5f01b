// Detects and ends a Job that fills the first member's volume according to an outdated spec. Pure.

import type { CopyRequest } from "../../../api/backup/initial-copy.ts";
import { type Job, jobs, type Pod, pods as podResource } from "../../../api/kinds.ts";
import { jobOutcome } from "../storage-job.ts";
import type { KubeWrite } from "../../write/apply.ts";
import { fingerprint } from "../../write/fingerprint.ts";
import type { ClusterSnapshot } from "../../cluster/model/snapshot.ts";
import type { EffectiveSpec } from "../../cluster/operations/effective-spec.ts";

/** This Job annotation holds a hash of the Cluster settings that the Job depends on. */
export const INPUTS_HASH_ANNOTATION = "mysql.oracle.com/restore-inputs";

export function hashJobInputs(
  { userText }: ClusterSnapshot,
  { context: { serverImage: image, spec } }: EffectiveSpec,
  copy: CopyRequest | undefined,
): string {
  const { initFrom, mysqld, volumeClaimTemplate } = spec;
  // These set the time zone, which a copy and a replay compare with the original server's.
  const { env, volumeMounts } = spec.server ?? {};
  const inputs = { initFrom, mysqld, volumeClaimTemplate, userText, image, copy };
  return fingerprint({ ...inputs, env, volumeMounts, jobResources: spec.jobResources });
}

/**
 * Ends a Job and its Pods; undefined if they have all ended. The operator may not delete a Job, so
 * it lets the Job's deadline pass. It also evicts the Pods, which can outlive a deleted Job.
 */
export function planJobTermination(
  job: Job | undefined,
  pods: readonly Pod[],
  why: string,
): KubeWrite[] | undefined {
  const isRunning = job !== undefined && jobOutcome(job, [], "").state === "running";
  const active = pods.filter(({ status }) =>
    !["Succeeded", "Failed"].includes(status?.phase ?? "")
  );
  if (!isRunning && active.length === 0) return undefined;
  const reason = `the Job must end, because ${why}`;
  const body = { spec: { activeDeadlineSeconds: 1 } };
  const expiry: KubeWrite[] = isRunning && job.spec.activeDeadlineSeconds !== 1
    ? [{ type: "patch", resource: jobs, object: job, body, reason }]
    : [];
  const eviction = { type: "evict", resource: podResource, anyVersion: true, reason } as const;
  const evictions = active.filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map((object) => ({ ...eviction, object }));
  return [...expiry, ...evictions];
}
