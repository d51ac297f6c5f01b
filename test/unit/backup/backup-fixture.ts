// Stores the files of a folder as physical backups, without a server.

import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { manifestObjectKey } from "../../../src/api/backup/log-archive.ts";
import { baseNameKey, basePointerKey } from "../../../src/archive/bases.ts";
import type { Base } from "../../../src/backup/create/choose-base.ts";
import { encodeManifest, type Manifest } from "../../../src/backup/manifest.ts";
import { uploadDataDirectory } from "../../../src/backup/pack.ts";
import { sha256 } from "../../../src/base/hash.ts";
import { deriveEncryptionKey, type EncryptionKey } from "../../../src/base/seal.ts";
import { FolderStore } from "../../../src/objectstore/folder.ts";
import { toUploadBody } from "../../../src/objectstore/object-store.ts";
import { putJsonObject } from "../../../src/objectstore/records.ts";

export const ROOT = "db.main.0a1b2c3d";
const TIME = "2026-01-02T03:04:05Z";
const signal = new AbortController().signal;

/** Maps each file's path to the hash of its content, and each folder's path to "". */
export function contentOf(directory: string): Record<string, string> {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" }).sort();
  return Object.fromEntries(paths.map((path) => {
    const whole = join(directory, path);
    return [path, statSync(whole).isDirectory() ? "" : sha256(readFileSync(whole))];
  }));
}

export class BackupFixture {
  /** The data directory that is backed up. */
  readonly source: string;
  readonly objects: FolderStore;
  readonly key: EncryptionKey | undefined;
  /** The options with which a Job reaches the storage. */
  readonly access;
  /** The tablespace IDs, by path. */
  readonly spaces = new Map<string, number>();

  constructor(folder: string, keyText?: string) {
    this.source = `${folder}/source`;
    this.access = {
      storage: { persistentVolumeClaim: { claimName: "backups" } },
      keysDirectory: "",
      backupsDirectory: `${folder}/storage`,
      encryptionDirectory: `${folder}/key`,
    };
    this.objects = new FolderStore(this.access.backupsDirectory);
    mkdirSync(this.source);
    if (keyText === undefined) return;
    this.key = deriveEncryptionKey(keyText);
    mkdirSync(`${folder}/key`);
    writeFileSync(`${folder}/key/key`, keyText);
  }

  /** Stores a differential of `base`, or a full backup that may become one. */
  async store(name: string, base?: Base): Promise<Base> {
    const { key, objects: store } = this;
    const folder = `${ROOT}/backups/${name}-1`;
    const pages = { check() {}, spaceIdOf: (path: string) => this.spaces.get(path) };
    const upload = { store, folder, key, base, pages, mayBecomeBase: true };
    const manifest: Manifest = {
      ...{ format: 1, madeBy: "0.6.0", cluster: "db/main", backup: name, instance: "main-1" },
      ...{
        serverVersion: "9.7.4",
        gtidExecuted: "",
        epoch: "e-0",
        copiedAt: TIME,
        completedAt: TIME,
      },
      ...await uploadDataDirectory(this.source, upload, signal),
    };
    if (base !== undefined) {
      const record = { name: basename(base.folder) };
      Object.assign(manifest, { format: 2, base: { ...record, sha256: base.manifestSha256 } });
      await putJsonObject(store, { key: basePointerKey(folder), record }, signal);
      await putJsonObject(store, { key: baseNameKey(folder, record.name), record }, signal);
    }
    const body = toUploadBody(await encodeManifest(manifest, key));
    await store.put(manifestObjectKey(folder), body, signal);
    return { folder, manifest, manifestSha256: body.sha256 };
  }
}
