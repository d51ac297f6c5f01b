// A restore leaves a hold in the storage, so that retention spares its backup even if another operator
// manages that. A running differential holds its base. A hold expires soon after its Job has died.

import { z } from "zod";
import { isClusterFolder, storageRootOfBackup } from "../api/backup/log-archive.ts";
import { formatTime } from "../base/clock.ts";
import { parseJson } from "../base/json.ts";
import type { Logger } from "../base/log.ts";
import {
  ignoreStoreError,
  isUnreadable,
  listObjectKeys,
  type ObjectStore,
} from "../objectstore/object-store.ts";
import { getObjectText, putJsonObject } from "../objectstore/records.ts";
import { openBackupStore, type StorageOptions } from "./storage.ts";

type HoldOptions = StorageOptions & {
  readonly path: string;
  readonly podUid: string;
  readonly log: Logger;
};

const LIFETIME_MS = 900_000;
const RENEWAL_INTERVAL_MS = 300_000;
const REQUEST_TIMEOUT_MS = 5_000;

/** `path` is a backup's folder, or the Cluster's while any backup may be chosen. */
const holdSchema = z.object({ path: z.string(), until: z.iso.datetime() });

const holdsFolder = (path: string): string => `${storageRootOfBackup(path)}/holds/`;
/** Another site may reach the same storage under another prefix. */
const nameOf = (path: string): string => path.slice(path.lastIndexOf("/") + 1);

/** With `isContinued`, a success keeps the hold for the Pod's next container. */
export async function withHold<T>(
  options: HoldOptions,
  work: () => Promise<T>,
  { isContinued = false } = {},
): Promise<T> {
  const { clock, log, path, podUid } = options;
  if (!isClusterFolder(storageRootOfBackup(path))) return await work();
  const store = openBackupStore(options, REQUEST_TIMEOUT_MS);
  const prefix = `${holdsFolder(path)}${podUid}-`;
  // A restore must also work with credentials that can only read.
  const attempt = (request: (signal: AbortSignal) => Promise<void>): Promise<void> =>
    request(AbortSignal.timeout(REQUEST_TIMEOUT_MS)).catch((err: unknown) =>
      log.warn("cannot update the hold that keeps retention from removing this backup", { err })
    );
  let cancel = (): void => {};
  const renew = (): Promise<void> => {
    cancel = clock.setTimer(RENEWAL_INTERVAL_MS, renew);
    // A retention policy refuses overwrites, so each renewal is a new object.
    const key = prefix + Math.floor(clock.now());
    const record = { path, until: formatTime(clock.now() + LIFETIME_MS) };
    return attempt((signal) => putJsonObject(store, { key, record }, signal));
  };
  const release = async (signal: AbortSignal): Promise<void> => {
    const newestFirst = (await listObjectKeys(store, prefix, signal)).toSorted().reverse();
    for (const key of newestFirst) await store.delete(key, signal);
  };
  await renew();
  let isKept = false;
  try {
    const result = await work();
    isKept = isContinued;
    return result;
  } finally {
    cancel();
    if (!isKept) await attempt(release);
    await store.close();
  }
}

/** `path` is the prefix of a Backup's attempts. @throws if a Job holds one of them */
export async function assertNotHeld(
  store: ObjectStore,
  { clock, path }: Pick<HoldOptions, "clock" | "path">,
  signal: AbortSignal,
): Promise<void> {
  if (!isClusterFolder(storageRootOfBackup(path))) return;
  for (const key of await listObjectKeys(store, holdsFolder(path), signal)) {
    const text = await getObjectText(store, key, signal).catch((error) => {
      // The key ends in the time at which the hold was written.
      const hasExpired = Number(key.split("-").at(-1)) + LIFETIME_MS < clock.now();
      if (!hasExpired || !isUnreadable(error)) throw error;
    });
    const hold = holdSchema.safeParse(parseJson(text ?? "")).data;
    if (hold === undefined || Date.parse(hold.until) < clock.now()) {
      await store.delete(key, signal).catch(ignoreStoreError);
    } else if (isClusterFolder(hold.path) || nameOf(hold.path).startsWith(`${nameOf(path)}-`)) {
      throw new Error(
        `the backup is kept until a restore or a differential backup has ended, which holds it with ${key}`,
      );
    }
  }
}
