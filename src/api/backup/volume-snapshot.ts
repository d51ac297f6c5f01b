// Backups that are Kubernetes VolumeSnapshots. That kind's CRD may not be installed.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";
import type { KubeObject } from "../../kube/object.ts";
import { resourceType } from "../../kube/resource.ts";
import { timestampSchema } from "../conditions.ts";

export type VolumeSnapshot = KubeObject & {
  spec: { volumeSnapshotClassName?: string; source: { persistentVolumeClaimName?: string } };
  status?: {
    /** Set once later writes no longer reach the snapshot. It is the storage's time. */
    creationTime?: string;
    readyToUse?: boolean;
    restoreSize?: string | number;
    /** The snapshot controller keeps trying, and clears the error if it succeeds. */
    error?: { message?: string };
  };
};

export const SNAPSHOT_API_GROUP = "snapshot.storage.k8s.io";
export const volumeSnapshots = resourceType<VolumeSnapshot>(
  `${SNAPSHOT_API_GROUP}/v1`,
  "VolumeSnapshot",
  "volumesnapshots",
);

/** Marks the VolumeSnapshots that the operator has created. It may change or delete no others. */
export const SNAPSHOT_LABEL = "mysql.oracle.com/snapshot-of";

export const volumeSnapshotStatusSchema = z.object({
  name: z.string().describe("The VolumeSnapshot, in the Backup's namespace."),
  takenAt: timestampSchema("The snapshot has no write made after this time.").optional(),
  size: z.string().describe("The smallest volume that can be created from it.").optional(),
  storageClassName: z.string().describe("The StorageClass of the member's volume.").optional(),
}).describe("For a backup that is a volume snapshot.");

export type VolumeSnapshotStatus = z.infer<typeof volumeSnapshotStatusSchema>;

type Executor = { readonly physical?: { readonly volumeSnapshotClassName?: string } };

/** Defined exactly if a Backup with this spec is a volume snapshot. */
export const snapshotClassOf = (
  spec: { readonly executor?: Executor } | undefined,
): string | undefined => spec?.executor?.physical?.volumeSnapshotClassName;

/** For a request that needs an uploaded backup. */
export const describeSnapshotRefusal = (backup: string): string =>
  `Backup ${backup} is a volume snapshot, so it can only start a new Cluster in its namespace: ` +
  "name it in spec.initFrom.backup. For the steps that keep the Cluster's name, see " +
  "deploy/docs/restore.md#restore-a-volume-snapshot";

const donorChoiceSchema = z.object({ donor: z.string(), folder: z.string() });

/** The result of `backup choose-donor`: the Pod to snapshot, and the backup's folder. */
export type DonorChoice = z.infer<typeof donorChoiceSchema>;

export const parseDonorChoice = (text = ""): DonorChoice | undefined =>
  donorChoiceSchema.safeParse(parseJson(text)).data;
