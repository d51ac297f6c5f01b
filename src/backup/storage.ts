// Opens the object store that a `storageProvider` field describes, and reads the encryption keys.

import { Secret } from "../base/secret.ts";
import { readdir, readFile } from "node:fs/promises";
import type { StorageProvider } from "../api/backup/storage-provider.ts";
import type { Clock } from "../base/clock.ts";
import { assertNever, ignoreNotFound } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import { AzureStore } from "../objectstore/azure.ts";
import {
  createAzureTokenProvider,
  createGoogleTokenProvider,
} from "../objectstore/cloud-tokens.ts";
import { exists, FolderStore } from "../objectstore/folder.ts";
import { type ObjectStore, StoreError } from "../objectstore/object-store.ts";
import { createS3CredentialsProvider } from "../objectstore/s3-keys.ts";
import { type S3BucketConfig, S3Store } from "../objectstore/s3.ts";
import {
  deriveEncryptionKey,
  type EncryptionKey,
  MIN_ENCRYPTION_KEY_LENGTH,
} from "../base/seal.ts";

export type StorageOptions = {
  readonly storage: StorageProvider;
  /** The mount path of the Secret with the storage credentials. */
  readonly keysDirectory: string;
  /** The mount path of the backup volume, if the storage is a PersistentVolumeClaim. */
  readonly backupsDirectory: string;
  /** The mount path of the Secret with the encryption key. */
  readonly encryptionDirectory: string;
  /** How many chunks of a backup are transferred at once. */
  readonly transfers?: number | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
  /** The logger that receives a warning whenever a storage request is retried. */
  readonly log?: Logger | undefined;
};

/**
 * Opens the configured backup storage. The store retries a failed S3 request for `retryMs`.
 * @throws StoreError if there are no credentials
 */
export function openBackupStore(options: StorageOptions, retryMs: number): ObjectStore {
  const kind = storageKind(options.storage);
  switch (kind) {
    case "s3":
      return openS3Store(options, options.storage.s3!, retryMs);
    case "azure":
      return openAzureStore(options, options.storage.azure!, retryMs);
    case "persistentVolumeClaim":
      return new FolderStore(options.backupsDirectory);
    default:
      return assertNever(kind);
  }
}

/** Returns the name of the storage provider's field that is set, such as "s3". */
function storageKind(storage: StorageProvider): keyof StorageProvider {
  const kinds = Object.keys(storage) as (keyof StorageProvider)[];
  const kind = kinds.find((name) => storage[name] !== undefined);
  if (kind === undefined) {
    throw new Error("storageProvider is empty: set s3, azure or persistentVolumeClaim");
  }
  return kind;
}

function openS3Store(
  options: StorageOptions,
  s3: NonNullable<StorageProvider["s3"]>,
  retryMs: number,
): ObjectStore {
  const { clock, env, keysDirectory } = options;
  const { bucket, credentialsSecret, forcePathStyle, proxy, region } = s3;
  const isGoogle = s3.identity === "Google";
  const directory = credentialsSecret === undefined ? undefined : keysDirectory;
  return new S3Store({
    place: {
      bucket,
      forcePathStyle,
      region,
      endpoint: withDefaultScheme(s3.endpoint) ??
        (isGoogle ? "https://storage.googleapis.com" : undefined),
      proxy,
      ca: s3.caBundle === undefined ? undefined : decodeCaBundle(s3.caBundle),
      headers: encryptionHeaders(s3.serverSideEncryption),
    },
    keys: isGoogle && !directory
      ? createGoogleTokenProvider(options)
      : createS3CredentialsProvider({ directory, proxy, region, env, clock }),
    retryMs,
    clock,
    log: options.log,
  });
}

function openAzureStore(
  { clock, env, keysDirectory, log }: StorageOptions,
  azure: NonNullable<StorageProvider["azure"]>,
  retryMs: number,
): ObjectStore {
  const { caBundle, credentialsSecret, endpoint, proxy } = azure;
  const readKey = async (): Promise<{ accountKey: Secret }> => {
    const text = await readFile(`${keysDirectory}/accountKey`, "utf8").catch(() => "");
    if (text.trim() === "") {
      throw new StoreError("the credentials' Secret needs the key accountKey");
    }
    return { accountKey: new Secret(text.trim()) };
  };
  const credentials = credentialsSecret ? readKey : createAzureTokenProvider({ clock, env, proxy });
  const place = {
    ...azure,
    endpoint: withDefaultScheme(endpoint),
    ca: caBundle && decodeCaBundle(caBundle),
  };
  return new AzureStore({ place, credentials, retryMs, clock, log });
}

/** Adds "https://" if the endpoint has no scheme. oracle/mysql-operator accepted such endpoints. */
function withDefaultScheme(endpoint: string | undefined): string | undefined {
  return endpoint === undefined || /^https?:/.test(endpoint) ? endpoint : `https://${endpoint}`;
}

function decodeCaBundle(bundle: string): string {
  return bundle.includes("-----BEGIN") ? bundle : Buffer.from(bundle, "base64").toString();
}

function encryptionHeaders(
  encryption: NonNullable<StorageProvider["s3"]>["serverSideEncryption"],
): S3BucketConfig["headers"] {
  if (encryption === undefined) return {};
  const header = "x-amz-server-side-encryption";
  const { keyId, type } = encryption;
  return { [header]: type, ...(keyId !== undefined && { [`${header}-aws-kms-key-id`]: keyId }) };
}

/** Reads the encryption key; undefined if the Pod has none. @throws if the key is unusable */
export async function readBackupEncryptionKey(
  { encryptionDirectory }: StorageOptions,
): Promise<EncryptionKey | undefined> {
  if (!await exists(encryptionDirectory)) return undefined;
  return deriveEncryptionKey((await readFile(`${encryptionDirectory}/key`, "utf8")).trim());
}

/**
 * Reads all encryption keys from a mounted Secret, which may hold the current key and former ones.
 * Every file with at least MIN_ENCRYPTION_KEY_LENGTH characters is treated as a key.
 */
export async function readEncryptionKeysFromSecret(
  directory: string | undefined,
): Promise<EncryptionKey[]> {
  const names = directory === undefined ? [] : await readdir(directory).catch(ignoreNotFound) ?? [];
  const keys: EncryptionKey[] = [];
  // Skip the kubelet's internal entries in a Secret volume, whose names start with "..".
  for (const name of names.filter((one) => !one.startsWith(".."))) {
    const text = (await readFile(`${directory}/${name}`, "utf8")).trim();
    if (text.length >= MIN_ENCRYPTION_KEY_LENGTH) keys.push(deriveEncryptionKey(text));
  }
  return keys;
}
