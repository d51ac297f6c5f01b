// From what a manifest says of a storage to something that objects can be put into.

import { readdir, readFile } from "node:fs/promises";
import type { StorageProvider } from "../api/backup/storage-provider.ts";
import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import { exists, FolderStore, unlessGone } from "../objectstore/folder.ts";
import type { ObjectStore } from "../objectstore/object-store.ts";
import { keysOf } from "../objectstore/s3-keys.ts";
import { type S3Place, S3Store } from "../objectstore/s3.ts";
import { type SealKey, sealKey, SHORTEST_KEY } from "../objectstore/seal.ts";

export type StorageOptions = {
  readonly storage: StorageProvider;
  /** Where a Pod has the Secrets and the volume. */
  readonly keysDirectory: string;
  readonly backupsDirectory: string;
  readonly encryptionDirectory: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  /** Gets a warning for each storage request that is retried. */
  readonly log?: Logger | undefined;
};

/** @throws StoreError when there are no keys */
export function openStore(options: StorageOptions, patienceMs: number): ObjectStore {
  const { backupsDirectory, clock, env, keysDirectory, storage: { s3 } } = options;
  if (s3 === undefined) return new FolderStore(backupsDirectory);
  const { bucket, credentialsSecret, forcePathStyle, region } = s3;
  const directory = credentialsSecret === undefined ? undefined : keysDirectory;
  return new S3Store({
    place: {
      ...{ bucket, forcePathStyle, region, endpoint: endpointOf(s3.endpoint) },
      ca: s3.caBundle === undefined ? undefined : pemOf(s3.caBundle),
      headers: encryptionHeaders(s3.serverSideEncryption),
    },
    keys: keysOf({ directory, region, env, clock }),
    patienceMs,
    clock,
    log: options.log,
  });
}

/** The original took an address without a scheme. */
function endpointOf(endpoint: string | undefined): string | undefined {
  return endpoint === undefined || /^https?:/.test(endpoint) ? endpoint : `https://${endpoint}`;
}

function pemOf(bundle: string): string {
  return bundle.includes("-----BEGIN") ? bundle : Buffer.from(bundle, "base64").toString();
}

function encryptionHeaders(
  encryption: NonNullable<StorageProvider["s3"]>["serverSideEncryption"],
): S3Place["headers"] {
  if (encryption === undefined) return {};
  const header = "x-amz-server-side-encryption";
  const { keyId, type } = encryption;
  return { [header]: type, ...(keyId !== undefined && { [`${header}-aws-kms-key-id`]: keyId }) };
}

/** Undefined if the Pod was given none. @throws when it cannot be used */
export async function readSealKey(
  { encryptionDirectory }: StorageOptions,
): Promise<SealKey | undefined> {
  if (!await exists(encryptionDirectory)) return undefined;
  return sealKey((await readFile(`${encryptionDirectory}/key`, "utf8")).trim());
}

/** Every entry of a mounted Secret that can be a key, so that a Secret can keep former keys beside the current one. */
export async function readKeys(directory: string | undefined): Promise<SealKey[]> {
  const names = directory === undefined ? [] : await readdir(directory).catch(unlessGone) ?? [];
  const keys: SealKey[] = [];
  // The kubelet's own entries start with two dots.
  for (const name of names.filter((one) => !one.startsWith(".."))) {
    const text = (await readFile(`${directory}/${name}`, "utf8")).trim();
    if (text.length >= SHORTEST_KEY) keys.push(sealKey(text));
  }
  return keys;
}
