// Reads a volume snapshot of the local Kubernetes from outside, for local-restore.ts.

import { rm } from "node:fs/promises";
import { readPaths } from "../../../fixtures/kubernetes/paths.ts";
import { copyImage, snapshotImage } from "../../../fixtures/kubernetes/pool.ts";
import { must } from "../../../fixtures/kubernetes/processes.ts";

// $1 the image, $2 the destination. The mount ends with its namespace, also if the test is killed.
const COPY_FILES = `
mkdir -p "$2.mount"
mount -o loop,nouuid "$1" "$2.mount"
cp -R --sparse=always "$2.mount/volume/mysql" "$2"`;

/** Creates `volume` with the files that a claim from the VolumeSnapshot with this UID would have. */
export async function copySnapshot(uid: string, volume: string): Promise<void> {
  const { run } = readPaths();
  // Mounting replays the file system's journal, which must not change the snapshot.
  const image = `${run}/pool/history-${uid}.img`;
  try {
    await copyImage(snapshotImage(run, uid), image);
    await must(["unshare", "-m", "sh", "-euc", COPY_FILES, "copy", image, volume]);
  } finally {
    await rm(image, { force: true });
  }
}
