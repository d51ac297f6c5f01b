// Keeps Velero from copying the files of running members once the Cluster has a Backup to restore
// instead. Such a copy mixes different moments (agent/init/file-copy.ts). Pure.

import type { Backup } from "../../api/backup/backup.ts";
import { snapshotClassOf } from "../../api/backup/volume-snapshot.ts";
import { isConditionTrue } from "../../api/conditions.ts";
import { type Pod, pods } from "../../api/kinds.ts";
import { POD_PATHS } from "../../api/agent/pod-paths.ts";
import type { KubeWrite } from "../write/apply.ts";

/** Lists the volumes of a Pod that Velero's File System Backup skips. It affects no snapshot. */
const EXCLUDED_VOLUMES_ANNOTATION = "backup.velero.io/backup-volumes-excludes";

/** The key of the Cluster whose data a complete Backup holds. A snapshot may be lost with it. */
export function keysOfProtectedCluster({ metadata, spec, status }: Backup): string[] {
  const isComplete = isConditionTrue(status?.conditions, "Complete");
  const isUpload = snapshotClassOf(spec) === undefined;
  return isComplete && isUpload ? [`${metadata.namespace}/${spec?.cluster.name}`] : [];
}

/** Patches the running Pods and not their template, so nothing restarts. */
export function planFileCopyExclusion(members: readonly Pod[]): KubeWrite[] {
  return members.flatMap((pod): KubeWrite[] => {
    const { annotations, deletionTimestamp, name } = pod.metadata;
    const volume = pod.spec.containers.flatMap(({ volumeMounts }) => volumeMounts ?? [])
      .find(({ mountPath }) => mountPath === POD_PATHS.volume)?.name;
    const excluded = annotations?.[EXCLUDED_VOLUMES_ANNOTATION]?.split(",") ?? [];
    if (volume === undefined || excluded.includes(volume) || deletionTimestamp) return [];
    const value = [...excluded, volume].join();
    const body = { metadata: { annotations: { [EXCLUDED_VOLUMES_ANNOTATION]: value } } };
    const reason = `a file copy of the running ${name} would be inconsistent`;
    return [{ type: "patch", resource: pods, object: pod, body, reason }];
  });
}
