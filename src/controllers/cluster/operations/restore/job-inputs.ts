// Detects and ends a Job that fills the first member's volume according to an outdated spec.

import type { CopyRequest } from "../../../../api/backup/initial-copy.ts";
import { type Pod, pods as podResource } from "../../../../api/kinds.ts";
import type { KubeWrite } from "../../../write/apply.ts";
import { fingerprint } from "../../../write/fingerprint.ts";
import type { ClusterSnapshot } from "../../model/snapshot.ts";
import type { EffectiveSpec } from "../effective-spec.ts";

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
  return fingerprint({ ...inputs, env, volumeMounts });
}

/**
 * Evicts a Job's Pods; undefined if they have all ended. The operator may not delete a Job, but
 * each eviction uses up one of the Job's attempts, so that it soon fails.
 */
export function planJobTermination(pods: readonly Pod[], why: string): KubeWrite[] | undefined {
  const active = pods.filter(({ status }) =>
    !["Succeeded", "Failed"].includes(status?.phase ?? "")
  );
  if (active.length === 0) return undefined;
  const eviction = { type: "evict", resource: podResource, anyVersion: true } as const;
  return active.filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map((object) => ({ ...eviction, object, reason: `its Job must end, because ${why}` }));
}
