// A snapshot Backup as the source of a Job's volume. Pure.

import type { Backup } from "../../api/backup/backup.ts";
import {
  SNAPSHOT_API_GROUP,
  volumeSnapshots,
  type VolumeSnapshotStatus,
} from "../../api/backup/volume-snapshot.ts";
import type { PersistentVolumeClaim } from "../../api/kinds.ts";

type ClaimSpec = PersistentVolumeClaim["spec"];

/** `folder` has the backup's manifest. */
export type SnapshotSource = VolumeSnapshotStatus & { readonly folder: string };

/** Undefined unless the Backup is a complete volume snapshot. */
export function snapshotSourceOf(backup: Backup | undefined): SnapshotSource | undefined {
  const { outcome, volumeSnapshot } = backup?.status ?? {};
  return outcome && volumeSnapshot && { ...volumeSnapshot, folder: outcome.location };
}

/** The default StorageClass may have another driver than the snapshot, so a claim names its class. */
export function withSnapshotSource(spec: ClaimSpec, snapshot: VolumeSnapshotStatus): ClaimSpec {
  const { dataSourceRef: _other, ...rest } = spec;
  return {
    ...rest,
    storageClassName: spec.storageClassName ?? snapshot.storageClassName,
    dataSource: { apiGroup: SNAPSHOT_API_GROUP, kind: volumeSnapshots.kind, name: snapshot.name },
  };
}

/** The name of the VolumeSnapshot that a claim is created from. */
export function snapshotNameOf(spec: ClaimSpec | undefined): string | undefined {
  return spec?.dataSource?.kind === volumeSnapshots.kind ? spec.dataSource.name : undefined;
}
