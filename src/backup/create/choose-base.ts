// Decides whether a new copy is stored as a differential. The operator proposes a base. Whenever the
// storage leaves a doubt about that base, the copy is stored in full, and its result says why.

import { manifestObjectKey, storageRootOfBackup } from "../../api/backup/log-archive.ts";
import { readDistrust } from "../../archive/distrust.ts";
import { describeError } from "../../base/errors.ts";
import { sha256 } from "../../base/hash.ts";
import { runInParallel } from "../../base/parallel.ts";
import { isUnreadable, StoreError } from "../../objectstore/object-store.ts";
import {
  type BackupLocation,
  DEFAULT_TRANSFERS,
  describeLostData,
  getUnsealed,
  type StoredBackup,
} from "../chunks.ts";
import { listDifferentials } from "../dependents.ts";
import { hashObjectName, type Manifest, sumBytes } from "../manifest.ts";
import { decryptAndParseManifest } from "../offline/open-manifest.ts";

export type Base = StoredBackup & { readonly manifestSha256: string };
export type FullBackupCause = NonNullable<Manifest["full"]>;
type NewCopy = Pick<Manifest, "epoch" | "instance" | "serverVersion">;

/** Reads the manifest of the base that the operator has proposed. @throws StoreError */
export async function openBase(
  folder: string,
  { folder: own, key, store }: BackupLocation,
  signal: AbortSignal,
): Promise<Base | FullBackupCause> {
  if (storageRootOfBackup(folder) !== storageRootOfBackup(own)) {
    return { because: "the last full backup is in another Cluster's folder" };
  }
  const data = await store.get(manifestObjectKey(folder), signal);
  if (data === undefined) return damaged(`there is no backup at ${folder}`);
  const opened = await decryptAndParseManifest(data, key ? [key] : []);
  if (opened.state === "unreadable") return damaged(opened.problem);
  if (opened.state === "locked" || opened.key !== key) {
    return { because: "the encryption key has changed since the last full backup" };
  }
  return { folder, manifest: opened.manifest, manifestSha256: sha256(data) };
}

/** Pure. Two members have different bytes even for equal rows, and an upgrade rewrites many. */
export function describeWhyBaseIsUnsuitable(base: Manifest, copy: NewCopy): string | undefined {
  if (base.hashes === undefined) return "the last full backup has no page hashes";
  if (base.epoch !== copy.epoch) {
    return "a new transaction history has begun since the last full backup";
  }
  if (base.serverVersion !== copy.serverVersion) {
    return `the last full backup is of MySQL ${base.serverVersion}`;
  }
  if (base.instance !== copy.instance) {
    return `the last full backup is of ${base.instance}, which was not available as a secondary`;
  }
  return undefined;
}

/** Returns why `copy` must be stored in full, if it must. @throws StoreError */
export async function findDoubtAboutBase(
  { folder, manifest }: Base,
  { copy, ...own }: BackupLocation & { readonly copy: NewCopy },
  signal: AbortSignal,
): Promise<FullBackupCause | undefined> {
  const location = { ...own, folder };
  const { store } = location;
  const loss = await describeLostData(manifest, location, signal);
  if (loss !== undefined) return damaged(loss);
  const distrust = await readDistrust(store, folder, signal);
  if (distrust !== undefined) return { because: `the last full backup is ${distrust.level}` };
  const mismatch = describeWhyBaseIsUnsuitable(manifest, copy);
  if (mismatch !== undefined) return { because: mismatch };
  const last = (await listDifferentials(store, folder, signal)).at(-1);
  let lastBytes = 0;
  for await (const { bytes } of last ? store.list(`${last}/data/`, signal) : []) lastBytes += bytes;
  if (lastBytes > sumBytes(manifest.chunks) / 2) {
    return { because: "the last differential was over half the size of its base" };
  }
  return await findUnreadableHashes(manifest, location, signal);
}

/** Without its hashes, the base can still be restored, so it is not damaged. */
async function findUnreadableHashes(
  { hashes = [] }: Manifest,
  location: BackupLocation,
  signal: AbortSignal,
): Promise<FullBackupCause | undefined> {
  try {
    await runInParallel(hashes.length, DEFAULT_TRANSFERS, async (number) => {
      await getUnsealed(
        location,
        { name: hashObjectName(number), expected: hashes[number] },
        signal,
      );
    });
    return undefined;
  } catch (error) {
    if (error instanceof StoreError || signal.aborted) throw error;
    return { because: `the last full backup's page hashes are unusable: ${describeError(error)}` };
  }
}

/** Handles an error of `openBase` or `findDoubtAboutBase`. @throws unless an object is unreadable */
export function fullIfUnreadable(error: unknown): FullBackupCause {
  if (!isUnreadable(error)) throw error;
  return { because: `the last full backup cannot be checked: ${error.message}` };
}

function damaged(loss: string): FullBackupCause {
  return { because: `the last full backup is damaged: ${loss}`, isBaseDamaged: true };
}
