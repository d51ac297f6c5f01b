// Reads a backup's manifest, and decrypts it with the matching one of several encryption keys.

import { parseJson } from "../../base/json.ts";
import type { EncryptionKey } from "../../base/seal.ts";
import {
  decodeManifest,
  findManifestEncryptionKey,
  FORMAT_VERSION,
  type Manifest,
  SNAPSHOT_FORMAT,
} from "../manifest.ts";

export type ManifestReadResult =
  /** `key` is undefined if the backup is not encrypted. */
  | { readonly state: "open"; readonly manifest: Manifest; readonly key: EncryptionKey | undefined }
  | { readonly state: "locked"; readonly isSnapshot: boolean }
  | { readonly state: "unreadable"; readonly isEncrypted: boolean; readonly problem: string };

export async function decryptAndParseManifest(
  data: Buffer,
  keys: readonly EncryptionKey[],
): Promise<ManifestReadResult> {
  const outer: { key?: unknown; format?: unknown } = Object(parseJson(data.toString()));
  const isEncrypted = typeof outer.key === "string";
  const key = findManifestEncryptionKey(data, keys);
  if (isEncrypted && key === undefined) {
    return { state: "locked", isSnapshot: outer.format === SNAPSHOT_FORMAT };
  }
  try {
    return { state: "open", manifest: await decodeManifest(data, key), key };
  } catch {
    const problem = Number(outer.format) > FORMAT_VERSION
      ? `the backup has format ${outer.format}, which is too new: use a newer mysql-operator`
      : "its manifest.json is damaged";
    return { state: "unreadable", isEncrypted, problem };
  }
}
