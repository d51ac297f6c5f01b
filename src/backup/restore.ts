// `backup restore`: brings a backup to the empty volume of a new Cluster's first member. The files are whole before they
// get the name by which that member's `initialize` container takes them up (src/agent/init/scripts.ts).

import { access, mkdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { type Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import { dataDirectoryOn, replayingDirectory, RESTORED, restoredDirectory } from "../api/places.ts";
import { syncFolder } from "../objectstore/folder.ts";
import type { PreviousData } from "../api/restore.ts";
import { layOut, manifestKey, readManifest } from "./manifest.ts";
import { roomOn, unpack } from "./pack.ts";
import { openStore, readSealKey, type StorageOptions } from "./storage.ts";

export type RestoreOptions = StorageOptions & {
  /** Of the backup: the location in its Backup's status. */
  readonly path: string;
  /** "", or a moment to which a server that runs on the data goes on (replay.ts). */
  readonly until: string;
  readonly volumeDirectory: string;
  /** "", or the Restore for which the volume may hold other data, of a Cluster that is stopped. */
  readonly beside?: string;
  readonly previousData?: PreviousData;
  readonly clock: Clock;
  readonly log: Logger;
};

const PATIENCE_MS = 600_000;
const FIRST_MS = 20_000;

/** Does nothing if it has been done. @throws with what stood in the way */
export async function restoreBackup(options: RestoreOptions, signal: AbortSignal): Promise<void> {
  const { beside = "", log, path: folder, until, volumeDirectory: volume } = options;
  const whole = restoredDirectory(volume);
  const record = `${volume}/${RESTORED}`;
  const has = (path: string) => access(path).then(() => true, () => false);
  if (await has(whole)) {
    if (await restoreOf(volume) === beside) return log.info("restored already");
    await rm(whole, { recursive: true }); // of an earlier Restore, which was given up
  }
  if (beside === "" && await has(dataDirectoryOn(volume))) {
    if (await has(record)) return log.info("restored and taken up already");
    throw new Error(
      "the volume of the first member holds other data, and nothing is overwritten: delete its claim, or give the Cluster another name",
    );
  }
  const key = await readSealKey(options);
  const first = openStore(options, FIRST_MS);
  const data = await first.get(manifestKey(folder), signal).finally(() => first.close());
  if (data === undefined) {
    throw new Error(
      `there is no backup at ${folder}: correct the path, which ends before /manifest.json`,
    );
  }
  const manifest = await readManifest(data, key).catch((cause: unknown) => {
    throw new Error(`cannot use the backup at ${folder}`, { cause });
  });
  const { backup, cluster, completedAt, gtidExecuted, serverVersion } = manifest;
  log.info("restoring", { backup, cluster, completedAt, serverVersion });
  await mkdir(volume, { recursive: true });
  const { total } = layOut(manifest);
  if (beside !== "" && options.previousData === "Delete" && await roomOn(volume) <= total) {
    log.info("removing the data before, because there is no room for both");
    await rm(dataDirectoryOn(volume), { recursive: true, force: true });
  }
  const store = openStore(options, PATIENCE_MS);
  const unfinished = `${dataDirectoryOn(volume)}.restoring`;
  await unpack(unfinished, manifest, { store, folder, key }, signal).finally(() => store.close());
  await rm(record, { force: true });
  const restored = { folder, gtidExecuted, time: manifest.copiedAt, beside };
  await writeFile(record, `${JSON.stringify(restored)}\n`, { flush: true });
  // A server of an earlier try may have written to it.
  await rm(replayingDirectory(volume), { recursive: true, force: true });
  await rename(unfinished, until === "" ? whole : replayingDirectory(volume));
  await syncFolder(volume);
}

/** For which one the data that lies there was restored; "" for a new Cluster. */
async function restoreOf(volume: string): Promise<string> {
  const text = await readFile(`${volume}/${RESTORED}`, "utf8").catch(() => "{}");
  return (JSON.parse(text) as { beside?: string }).beside ?? "";
}
