// `backup check` and `backup create`: one try of one Backup, in a Pod with a throw-away server. Look at the storage → copy a
// member → store the copy → its manifest. Whoever dies before the manifest leaves nothing that anybody would take for a backup, and the
// next try has a folder of its own; whoever dies after it leaves a whole one, which the next try finds and reports.

import { type BackupResult } from "../../api/backup/backup.ts";
import { formatTime } from "../../base/clock.ts";
import {
  deleteKeys,
  listKeys,
  type ObjectStore,
  type StoredObject,
  StoreError,
} from "../../objectstore/object-store.ts";
import { registerBackup } from "../catalog.ts";
import { cloneMember, type CloneOptions } from "./clone.ts";
import { type Manifest, manifestKey, readManifest, writeManifest } from "../manifest.ts";
import { pack } from "../pack.ts";
import { chunksProblem, putAndReadBack, sizeProblem } from "./read-back.ts";
import { assertAllStored } from "../server-files.ts";
import type { SealKey } from "../../objectstore/seal.ts";
import { openStore, readSealKey, type StorageOptions } from "../storage.ts";

export type CreateOptions = StorageOptions & CloneOptions & {
  /** Every try's folder begins so: the path of the Backup. */
  readonly path: string;
  /** Tells this try from the others. */
  readonly attempt: string;
  readonly namespace: string;
  readonly clusterName: string;
  readonly backupName: string;
  /** Of the throw-away server. */
  readonly dataDirectory: string;
  readonly madeBy: string;
  /** "" if there is none. */
  readonly epoch: string;
};

/** So soon it is said that a storage cannot be used; later it may be away for as long as PATIENCE_MS. */
const CHECK_MS = 20_000;
const PATIENCE_MS = 600_000;

type Attempt = StorageOptions & Pick<CreateOptions, "attempt" | "path">;
const folderOf = ({ attempt, path }: Attempt): string => `${path}-${attempt}`;

/** `backup check`: before any server is made for it, whether an object can be written, read and listed. @throws why not */
export async function checkStorage(options: Attempt, signal: AbortSignal): Promise<void> {
  await readSealKey(options);
  const store = openStore(options, CHECK_MS);
  try {
    // First, so that nothing is written to an endpoint that has the bucket in its path.
    for await (const _ of store.list(`${options.path}-`, signal)) break;
    const begun = await begin(store, options, signal);
    const problem = await sizeProblem(store, begun, signal);
    if (problem !== undefined) {
      throw new StoreError(
        `the storage does not list what it has stored: ${problem}; check that the endpoint contains neither the bucket nor a folder`,
      );
    }
  } finally {
    await store.close();
  }
}

const begunKey = (folder: string): string => `${folder}/begun`;

async function begin(
  store: ObjectStore,
  options: Attempt,
  signal: AbortSignal,
): Promise<StoredObject> {
  const key = begunKey(folderOf(options));
  const data = Buffer.from(JSON.stringify({ at: formatTime(options.clock.now()) }));
  await putAndReadBack(store, { key, data }, signal);
  return { key, bytes: data.length };
}

/** @throws with what stood in the way */
export async function createBackup(
  options: CreateOptions,
  signal: AbortSignal,
): Promise<BackupResult> {
  const { path } = options;
  const key = await readSealKey(options);
  const store = openStore(options, PATIENCE_MS);
  try {
    const { folder, manifest } = await findWhole(store, options, { key, signal }) ??
      await copyAndStore(options, { store, key }, signal);
    await removeOthers(store, { path, folder }, signal);
    await registerBackup({ store, key }, { folder, manifest }, signal);
    return resultOf(folder, manifest);
  } finally {
    await store.close();
  }
}

type Whole = { readonly folder: string; readonly manifest: Manifest };

async function copyAndStore(
  options: CreateOptions,
  { key, store }: { readonly store: ObjectStore; readonly key: SealKey | undefined },
  signal: AbortSignal,
): Promise<Whole> {
  const folder = folderOf(options);
  await begin(store, options, signal);
  const copy = await cloneMember(options, signal);
  options.log.info("storing", { folder });
  const { clock, log } = options;
  const packed = await pack(options.dataDirectory, { store, folder, key, clock, log }, signal);
  assertAllStored(copy.files, packed.files);
  const manifest: Manifest = {
    format: 1,
    madeBy: options.madeBy,
    cluster: `${options.namespace}/${options.clusterName}`,
    backup: options.backupName,
    instance: copy.donor,
    serverVersion: copy.serverVersion,
    lowerCaseTableNames: copy.lowerCaseTableNames,
    innodbPageSize: copy.innodbPageSize,
    gtidExecuted: copy.gtidExecuted,
    ...(options.epoch && { epoch: options.epoch }),
    copiedAt: copy.at,
    completeUntil: copy.completeUntil,
    completedAt: formatTime(options.clock.now()),
    ...packed,
  };
  if (await store.get(begunKey(folder), signal) === undefined) {
    throw new Error("another try has made this backup, and removed what this one had stored");
  }
  const problem = await chunksProblem(store, { folder, manifest }, signal);
  if (problem !== undefined) {
    throw new StoreError(
      `the storage does not have what it accepted: ${problem}; check the bucket's expiry rules and any proxy in front of it`,
    );
  }
  const data = await writeManifest(manifest, key);
  await putAndReadBack(store, { key: manifestKey(folder), data }, signal);
  return { folder, manifest };
}

/** What tries have left that did not come to their end. One that still runs, on a node that was given up, sees it. */
async function removeOthers(
  store: ObjectStore,
  { folder, path }: { readonly path: string; readonly folder: string },
  signal: AbortSignal,
): Promise<void> {
  const keys = (await listKeys(store, `${path}-`, signal))
    .filter((key) => !key.startsWith(`${folder}/`));
  await deleteKeys(store, { keys, first: "/begun" }, signal);
}

async function findWhole(
  store: ObjectStore,
  { log, path }: CreateOptions,
  { key, signal }: { readonly key: SealKey | undefined; readonly signal: AbortSignal },
): Promise<Whole | undefined> {
  for await (const found of store.list(`${path}-`, signal)) {
    const folder = found.key.slice(0, found.key.lastIndexOf("/"));
    const data = found.key === manifestKey(folder) ? await store.get(found.key, signal) : undefined;
    if (data === undefined) continue;
    const whole = { folder, manifest: await readManifest(data, key) };
    const problem = await chunksProblem(store, whole, signal);
    if (problem === undefined) return whole;
    log.warn("the backup of an earlier try is incomplete and will be replaced", { problem });
  }
  return undefined;
}

function resultOf(location: string, manifest: Manifest): BackupResult {
  const sum = (parts: readonly { bytes: number }[]) =>
    parts.reduce((total, { bytes }) => total + bytes, 0);
  const { completedAt, gtidExecuted, instance, serverVersion: version } = manifest;
  return {
    ...{ location, instance, version, gtidExecuted, completedAt },
    bytes: sum(manifest.files),
    storedBytes: sum(manifest.chunks),
  };
}
