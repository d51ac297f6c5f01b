// `backup restore --snapshot`: prepares a volume that was created from a snapshot Backup, in place of
// a download. If `path` is a Cluster's folder and the snapshot cannot reach the target, an uploaded
// backup replaces the copy.
//
// The Job cannot get a new copy, so an interrupted replay continues on the same data.

import { rename } from "node:fs/promises";
import {
  binlogReplayDirectory,
  dataDirectoryOn,
  RESTORE_REQUEST_FILE,
  restoredDataDirectory,
} from "../../api/agent/pod-paths.ts";
import { isClusterFolder } from "../../api/backup/log-archive.ts";
import { TerminalError } from "../../base/errors.ts";
import { sameJson } from "../../base/json.ts";
import { exists, syncFolder } from "../../objectstore/folder.ts";
import { assertSnapshotIsChosen, chooseBackup } from "../archive/choose-backup.ts";
import { readChosenFolder } from "../archive/replay.ts";
import type { Manifest } from "../manifest.ts";
import { describeWhyServerCannotOpenBackup } from "../preflight.ts";
import {
  fetchManifest,
  readLastRestoreRequest,
  restoreBackup,
  type RestoreOptions,
  writeJsonFile,
} from "../restore.ts";
import { hasDataOfServer, removeMemberFiles, takeOverVolume } from "./volume.ts";

/** `snapshot` is the folder of the snapshot's manifest. */
type Options = RestoreOptions & { readonly snapshot: string };

type Request = Parameters<typeof chooseBackup>[0] & Pick<Options, "snapshot">;

/** @throws TerminalError if the server cannot open the snapshot, or an upload must be chosen */
async function assertUsable(
  options: Request,
  manifest: Manifest,
  signal: AbortSignal,
): Promise<void> {
  const { path, snapshot, target } = options;
  const mismatch = target && describeWhyServerCannotOpenBackup(manifest, target);
  if (mismatch !== undefined) throw new TerminalError(mismatch);
  if (isClusterFolder(path)) await assertSnapshotIsChosen(options, { snapshot, manifest }, signal);
}

/** `backup choose --snapshot`: the folder of the backup that `restoreSnapshot` would use. */
export async function chooseSnapshotOrUpload(
  options: Request,
  signal: AbortSignal,
): Promise<string> {
  const { log, snapshot } = options;
  try {
    const { manifest } = await fetchManifest({ ...options, path: snapshot }, signal);
    await assertUsable(options, manifest, signal);
    return snapshot;
  } catch (err) {
    if (!(err instanceof TerminalError)) throw err;
    log.warn("the volume snapshot is passed over for an uploaded backup", { snapshot, err });
    return await chooseBackup(options, signal);
  }
}

export async function restoreSnapshot(options: Options, signal: AbortSignal): Promise<void> {
  const { log, path, snapshot, until, volumeDirectory: volume } = options;
  const { manifest } = await fetchManifest({ ...options, path: snapshot }, signal);
  const { name, serverUuid } = manifest.volumeSnapshot ?? {};
  if (serverUuid === undefined) throw new TerminalError(`${snapshot} is no volume snapshot`);
  if (await hasDataOfServer(volume, serverUuid)) await takeOverVolume(volume, snapshot);

  const request = { folder: path, until, beside: "" };
  const isRestored = await exists(restoredDataDirectory(volume));
  const isDone = isRestored && sameJson(await readLastRestoreRequest(volume), request);
  // restoreBackup reports the earlier result, or refuses data of unknown origin.
  if (isDone || await exists(dataDirectoryOn(volume))) return await restoreBackup(options, signal);
  try {
    const hasData = isRestored || await exists(binlogReplayDirectory(volume));
    if (!hasData || await readChosenFolder(volume).catch(() => "") !== snapshot) {
      throw new TerminalError(
        `the volume has no copy of VolumeSnapshot ${name}: delete its claim, to get a new copy`,
      );
    }
    await assertUsable(options, manifest, signal);
  } catch (err) {
    if (!(err instanceof TerminalError && isClusterFolder(path))) throw err;
    log.warn("the volume snapshot is passed over for an uploaded backup", { snapshot, err });
    return await restoreBackup(options, signal);
  }
  log.info("restoring from a volume snapshot", { backup: manifest.backup, name });
  // The target has changed. The replay can continue to a later one.
  if (isRestored) await rename(restoredDataDirectory(volume), binlogReplayDirectory(volume));
  await syncFolder(volume);
  await removeMemberFiles(binlogReplayDirectory(volume));
  await writeJsonFile(`${volume}/${RESTORE_REQUEST_FILE}`, request);
}
