// Decides whether a member's volume may be snapshotted. Pure. Some drivers, such as those for NFS
// and host paths, copy the files one by one. A server may start on the result and still be wrong.

import type { PersistentVolumeClaim } from "../../../api/kinds.ts";

/**
 * The CSI drivers whose snapshots capture a block device at one moment. Those of local disks are left
 * out: their copies exist on one node only, where all members of a restored Cluster would then run.
 */
const ATOMIC_DRIVERS = [
  "blockvolume.csi.oraclecloud.com",
  "disk.csi.azure.com",
  "ebs.csi.aws.com",
  "ebs.csi.eks.amazonaws.com",
  "pd.csi.storage.gke.io",
];
/** Rook puts its namespace in front of this name. */
const CEPH_BLOCK_DRIVER = /(^|\.)rbd\.csi\.ceph\.com$/;
export const PROVISIONER_ANNOTATION = "volume.kubernetes.io/storage-provisioner";
const UPLOAD_REMEDY = "Remove volumeSnapshotClassName to take an uploaded backup";

/** `more` are the drivers in the operator's flag. */
export function describeUnsafeDriver(
  pod: string,
  claim: PersistentVolumeClaim | undefined,
  more: readonly string[] = [],
): string | undefined {
  const driver = claim?.metadata.annotations?.[PROVISIONER_ANNOTATION];
  if (driver === undefined) {
    return `${pod} has no volume claim that names its driver in the annotation ` +
      `${PROVISIONER_ANNOTATION}. ${UPLOAD_REMEDY}`;
  }
  if ([...ATOMIC_DRIVERS, ...more].includes(driver) || CEPH_BLOCK_DRIVER.test(driver)) {
    return undefined;
  }
  return `The snapshots of driver ${driver} are not known to be atomic, so they could have wrong ` +
    `data. ${UPLOAD_REMEDY}. If the driver captures a whole volume at one moment, add it to the ` +
    "operator's flag --atomic-snapshot-drivers";
}
