// An object store in a directory, used for backups on a PersistentVolumeClaim.

import { mkdir, open, opendir, readdir, readFile, rename, rm, rmdir, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import { codeOf, ignoreNotFound } from "../base/errors.ts";
import {
  assertValidObjectKey,
  MULTIPART_PART_BYTES,
  type ObjectStore,
  type StoredObject,
  StoreError,
  type UploadBody,
} from "./object-store.ts";

/** The file name suffix of an object that is still being written. Such files are never listed. */
const UNFINISHED_SUFFIX = ".unfinished";

export class FolderStore implements ObjectStore {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  async put(key: string, { data }: UploadBody, signal: AbortSignal): Promise<void> {
    await this.putParts(key, [data], signal);
  }

  async putParts(
    key: string,
    parts: AsyncIterable<Buffer> | Iterable<Buffer>,
    signal: AbortSignal,
  ): Promise<void> {
    const path = this.#pathOf(key);
    await this.#try("write", key, async () => {
      const create = async () => {
        await mkdir(dirname(path), { recursive: true });
        return await open(path + UNFINISHED_SUFFIX, "w", 0o640);
      };
      // Another process's delete() can remove the folder between the two steps.
      const file = await create().catch(ignoreNotFound) ?? await create();
      try {
        for await (const part of parts) await file.writeFile(part, { signal });
        await file.sync();
      } finally {
        await file.close();
      }
      await rename(path + UNFINISHED_SUFFIX, path);
      await syncFolder(dirname(path));
    });
  }

  get(key: string, signal: AbortSignal): Promise<Buffer | undefined> {
    return this.#try(
      "read",
      key,
      () => readFile(this.#pathOf(key), { signal }).catch(ignoreNotFound),
    );
  }

  async discardParts(key: string): Promise<void> {
    await this.#try(
      "delete",
      key,
      () => rm(this.#pathOf(key) + UNFINISHED_SUFFIX, { force: true }),
    );
  }

  getPart(key: string, from: number): Promise<Buffer | undefined> {
    return this.#try("read", key, async () => {
      await using file = await open(this.#pathOf(key)).catch(ignoreNotFound);
      const part = Buffer.alloc(MULTIPART_PART_BYTES);
      const found = await file?.read(part, 0, MULTIPART_PART_BYTES, from);
      return found && part.subarray(0, found.bytesRead);
    });
  }

  async delete(key: string): Promise<void> {
    const path = this.#pathOf(key);
    await this.#try("delete", key, () => rm(path, { force: true }));
    // Without this, each removed log or backup would leave folders behind. rmdir fails unless the
    // folder is empty.
    for (let folder = dirname(key); folder !== "."; folder = dirname(folder)) {
      if (!await rmdir(join(this.#root, folder)).then(() => true, () => false)) return;
    }
  }

  /** Reads only the folders that can hold such keys, and a few entries at a time. */
  async *list(prefix: string, signal?: AbortSignal, after = ""): AsyncGenerator<StoredObject> {
    const parent = prefix.slice(0, prefix.lastIndexOf("/") + 1);
    const start = () => opendir(join(this.#root, parent)).catch(ignoreNotFound);
    await using folder = await this.#try("list", prefix, start);
    if (folder === undefined) return;
    const next = () => this.#try("list", prefix, () => folder.read().catch(ignoreNotFound));
    for (let entry = await next(); entry; entry = await next()) {
      const key = parent + entry.name;
      if (!key.startsWith(prefix)) continue;
      if (entry.isDirectory()) yield* this.list(`${key}/`, signal, after);
      if (!entry.isFile() || key <= after || key.endsWith(UNFINISHED_SUFFIX)) continue;
      const path = join(this.#root, key);
      const found = await this.#try("stat", key, () => stat(path).catch(ignoreNotFound));
      if (found !== undefined) yield { key, bytes: found.size };
    }
  }

  async folders(prefix: string): Promise<string[]> {
    const parent = prefix.slice(0, prefix.lastIndexOf("/") + 1);
    const read = () =>
      readdir(join(this.#root, parent), { withFileTypes: true }).catch(ignoreNotFound);
    return (await this.#try("list", prefix, read) ?? []).filter((entry) => entry.isDirectory())
      .map(({ name }) => parent + name).filter((folder) => folder.startsWith(prefix));
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #pathOf(key: string): string {
    assertValidObjectKey(key);
    return join(this.#root, key);
  }

  async #try<T>(verb: string, key: string, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (cause) {
      const code = codeOf(cause);
      // An error of the data's source is not a problem of the volume.
      if (!code.startsWith("E")) throw cause;
      const remedy = REMEDIES[code] ?? "check the volume";
      throw new StoreError(`cannot ${verb} ${key} on the backup volume: ${code}; ${remedy}`, {
        cause,
      });
    }
  }
}

const REMEDIES: Readonly<Record<string, string>> = {
  ENAMETOOLONG: "the file name is too long for the volume, so give the Backup a shorter name",
  ENOSPC: "the volume is full: expand it or delete old backups",
  EDQUOT: "the volume's quota is used up: raise the quota or delete old backups",
  EROFS: "the volume is mounted read-only: use a writable PersistentVolumeClaim",
  EACCES: "UID 27 (mysql) has no permission: change the backup folder's owner or mode",
};

/**
 * Returns true if a file or directory exists at `path`.
 * @throws on any error other than ENOENT, so that an unreadable path does not count as missing
 */
export async function exists(path: string): Promise<boolean> {
  return await stat(path).catch(ignoreNotFound) !== undefined;
}

/**
 * Flushes a directory to disk, so that a file created or renamed in it survives a power failure.
 */
export async function syncFolder(path: string): Promise<void> {
  await using folder = await open(path);
  await folder.sync();
}
