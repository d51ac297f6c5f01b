// Opens the backup storage for the commands that run outside Kubernetes. Credentials and encryption
// keys come from the user's local files, or with --storage as in a Job. Error messages never include
// the content of those files.

import { isUtf8 } from "node:buffer";
import { readFile, stat } from "node:fs/promises";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import type { StorageProvider } from "../../api/backup/storage-provider.ts";
import type { Clock } from "../../base/clock.ts";
import { codeOf, describeError, ignoreNotFound } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { Secret } from "../../base/secret.ts";
import { readUtf8File } from "../../base/text.ts";
import { FolderStore } from "../../objectstore/folder.ts";
import type { ObjectStore } from "../../objectstore/object-store.ts";
import type { S3Credentials } from "../../objectstore/s3-signature.ts";
import { S3Store } from "../../objectstore/s3.ts";
import { deriveEncryptionKey, type EncryptionKey } from "../../base/seal.ts";
import { openBackupStore, type StorageOptions } from "../storage.ts";

export type CliBackupStorageOptions = {
  /** The S3 bucket. If it is undefined, the backups are read from the local directory `folder`. */
  readonly bucket: string | undefined;
  readonly storage?: StorageProvider | undefined;
  readonly env?: StorageOptions["env"];
  readonly folder: string | undefined;
  readonly endpoint: string | undefined;
  readonly region: string;
  readonly forcePathStyle: boolean;
  readonly caFile: string | undefined;
  readonly credentials: string;
  readonly profile: string;
  readonly keyFiles: readonly string[];
  readonly clock: Clock;
  readonly log: Logger;
};

export type CliBackupStorage = {
  readonly store: ObjectStore;
  readonly keys: readonly EncryptionKey[];
};

/** How long one request is retried. Short, because a user is waiting at the terminal. */
const STORAGE_RETRY_TIMEOUT_MS = 60_000;

/**
 * Opens the storage and reads the encryption keys. The caller must close the store.
 * @throws if a file is unusable; the error names the flag that gave the file
 */
export async function openCliBackupStorage(
  options: CliBackupStorageOptions,
): Promise<CliBackupStorage> {
  const keys: EncryptionKey[] = [];
  for (const file of options.keyFiles) {
    keys.push(
      ...await readFlagFile("key-file", file, (path) => readEncryptionKeys(path, options.log)),
    );
  }
  return { store: await openStorage(options), keys };
}

async function openStorage(options: CliBackupStorageOptions): Promise<ObjectStore> {
  const { bucket, caFile, clock, credentials, folder = "", forcePathStyle, log, region } = options;
  const { env = {}, storage } = options;
  if (storage !== undefined) {
    const mounts = {
      keysDirectory: resolveLocalPath(credentials),
      backupsDirectory: "",
      encryptionDirectory: "",
    };
    return openBackupStore({ ...mounts, storage, env, clock, log }, STORAGE_RETRY_TIMEOUT_MS);
  }
  if (bucket === undefined) return await readFlagFile("folder", folder, openFolder);
  const endpoint = options.endpoint?.replace(/^(?!https?:\/\/)/, "https://");
  const ca = caFile === undefined
    ? undefined
    : await readFlagFile("ca-file", caFile, readCertificates);
  const read = (path: string): Promise<S3Credentials> => readCredentials(path, options.profile);
  const keys = await readFlagFile("credentials", credentials, read);
  return new S3Store({
    place: { bucket, ca, endpoint, forcePathStyle, region },
    keys: () => Promise.resolve(keys),
    retryMs: STORAGE_RETRY_TIMEOUT_MS,
    clock,
    log,
  });
}

/**
 * Returns an absolute path. Also expands a leading `~`, because a shell does not expand it in
 * arguments such as `--flag=~/a,~/b`.
 */
export const resolveLocalPath = (path: string): string =>
  resolve(path.replace(/^~(?=\/|$)/, () => homedir()));

async function readFlagFile<T>(
  flag: string,
  path: string,
  read: (path: string) => Promise<T>,
): Promise<T> {
  try {
    return await read(resolveLocalPath(path));
  } catch (error) {
    // Do not print a --key-file path that does not exist. The user may have passed the encryption
    // key itself by mistake.
    const isMissing = ["ENOENT", "ENAMETOOLONG"].includes(codeOf(error));
    if (isMissing && flag === "key-file") {
      throw new Error(
        "cannot use --key-file: there is no such file. The flag takes a path, not the key",
      );
    }
    const cause = isMissing ? "the path does not exist" : describeError(error);
    throw new Error(`cannot use --${flag} ${path}: ${cause}`);
  }
}

async function openFolder(path: string): Promise<ObjectStore> {
  if (!(await stat(path)).isDirectory()) throw new Error("the path is not a folder");
  return new FolderStore(path);
}

async function readCertificates(path: string): Promise<string> {
  const text = (await readUtf8File(path)).trim();
  if (!text.includes("-----BEGIN")) throw new Error("the file holds no certificate in PEM format");
  return text;
}

/**
 * Reads an encryption key file. If the file has CRLF line endings, returns two keys: one from the
 * unchanged text, and one from the text converted to LF. The Secret that encrypted the backup may
 * have held either form. It may also have held random bytes, so a file that is not UTF-8 is decoded
 * as in a Job, and not refused.
 */
async function readEncryptionKeys(path: string, log: Logger): Promise<EncryptionKey[]> {
  const bytes = await readFile(path);
  if (!isUtf8(bytes)) {
    log.warn("the key file is not UTF-8; if its key does not fit, save it as UTF-8", { path });
  }
  const text = new TextDecoder().decode(bytes).trim();
  return [...new Set([text.replaceAll("\r\n", "\n"), text])].map(deriveEncryptionKey);
}

async function readCredentials(path: string, profile: string): Promise<S3Credentials> {
  if (!(await stat(path)).isDirectory()) return parseCredentials(await readUtf8File(path), profile);
  const read = async (name: string): Promise<string> =>
    (await readUtf8File(join(path, name)).catch(ignoreNotFound) ?? "").trim();
  const keys = toS3Keys(
    await read("accessKey"),
    await read("secretKey"),
    await read("sessionToken"),
  );
  if (keys === undefined) throw new Error("the folder needs the files accessKey and secretKey");
  return keys;
}

/** Pure: parses one profile of an AWS credentials or config file. @throws if it has no keys */
export function parseCredentials(text: string, profile: string): S3Credentials {
  const profiles = new Map<string, Map<string, string>>();
  let section: Map<string, string> | undefined;
  for (const line of text.split(/\r\n?|\n/).map((one) => one.trim())) {
    const header = /^\[\s*(?:profile\s+)?([^\]]*)\]/.exec(line)?.[1]?.trim();
    if (header !== undefined) section = profiles.getOrInsert(header, new Map());
    const [, name, value = ""] = /^(\w+)\s*=\s*(.*)$/.exec(line) ?? [];
    if (name !== undefined) section?.set(name.toLowerCase(), value.replace(/\s+[#;].*/, ""));
  }
  const values = profiles.get(profile);
  if (values === undefined) {
    const known = [...profiles.keys()].join(", ");
    const remedy = known
      ? `set --profile to one of ${known}`
      : "the file is not an AWS credentials file";
    throw new Error(`the file has no section [${profile}]: ${remedy}`);
  }
  const get = (name: string): string => values.get(`aws_${name}`) ?? "";
  const keys = toS3Keys(get("access_key_id"), get("secret_access_key"), get("session_token"));
  if (keys !== undefined) return keys;
  throw new Error(
    `the profile ${profile} needs aws_access_key_id and aws_secret_access_key; ` +
      "roles and single sign-on are not supported",
  );
}

function toS3Keys(accessKey: string, secretKey: string, token: string): S3Credentials | undefined {
  if (accessKey === "" || secretKey === "") return undefined;
  const sessionToken = token === "" ? undefined : new Secret(token);
  return { accessKey, secretKey: new Secret(secretKey), sessionToken };
}
