// Reads, renders and deletes the operator's VolumeSnapshots.

import {
  SNAPSHOT_LABEL,
  type VolumeSnapshot,
  volumeSnapshots,
} from "../../../api/backup/volume-snapshot.ts";
import { controllerRef } from "../../../api/owner.ts";
import { isUnknownKindError } from "../../../kube/api-error.ts";
import type { KubeClient } from "../../../kube/client.ts";
import type { KubeObject } from "../../../kube/object.ts";
import type { KubeWrite } from "../../write/apply.ts";

/** Undefined if the snapshot does not exist or is being deleted, or if its CRD is missing. */
export async function fetchVolumeSnapshot(
  client: KubeClient,
  target: { readonly namespace: string | undefined; readonly name: string },
  signal: AbortSignal,
): Promise<VolumeSnapshot | undefined> {
  const found = await client.of(volumeSnapshots).get(target, signal).catch((error: unknown) => {
    if (!isUnknownKindError(error)) throw error;
  });
  return found && found.metadata.deletionTimestamp === undefined ? found : undefined;
}

type SnapshotRequest = {
  readonly name: string;
  readonly clusterName: string;
  readonly claimName: string;
  readonly className: string;
  readonly annotations?: Record<string, string>;
};

/** Kubernetes deletes the snapshot with `owner`. */
export function planSnapshotCreation(owner: KubeObject, request: SnapshotRequest): KubeWrite {
  const { annotations, claimName, className, clusterName, name } = request;
  const object: VolumeSnapshot = {
    apiVersion: `${volumeSnapshots.group}/${volumeSnapshots.version}`,
    kind: volumeSnapshots.kind,
    metadata: {
      name,
      namespace: owner.metadata.namespace,
      labels: { [SNAPSHOT_LABEL]: clusterName },
      annotations,
      ownerReferences: [controllerRef(owner)],
    },
    spec: { volumeSnapshotClassName: className, source: { persistentVolumeClaimName: claimName } },
  };
  const reason = `${owner.kind} ${owner.metadata.name} needs it`;
  return { type: "create", resource: volumeSnapshots, object, mayExist: true, reason };
}

/** Plans nothing for a snapshot that the operator has not created. */
export function planSnapshotDeletion(
  object: VolumeSnapshot | undefined,
  reason: string,
): KubeWrite[] {
  if (object?.metadata.labels?.[SNAPSHOT_LABEL] === undefined) return [];
  return [{ type: "delete", resource: volumeSnapshots, object, reason }];
}
