// A folder as a place for objects: a volume that somebody backs up, exports or mounts elsewhere.

import { mkdir, open, readdir, readFile, rename, rm, stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  assertKey,
  type Body,
  type ObjectStore,
  PART_BYTES,
  type StoredObject,
  StoreError,
} from "./object-store.ts";

/** An object that is being written; never listed. */
const UNFINISHED = ".unfinished";

export class FolderStore implements ObjectStore {
  readonly #root: string;

  constructor(root: string) {
    this.#root = root;
  }

  async put(key: string, { data }: Body, signal: AbortSignal): Promise<void> {
    await this.putParts(key, [data], signal);
  }

  async putParts(
    key: string,
    parts: AsyncIterable<Buffer> | Iterable<Buffer>,
    signal: AbortSignal,
  ): Promise<void> {
    const path = this.#pathOf(key);
    await this.#try("write", key, async () => {
      await mkdir(dirname(path), { recursive: true });
      const file = await open(path + UNFINISHED, "w", 0o640);
      try {
        for await (const part of parts) await file.writeFile(part, { signal });
        await file.sync();
      } finally {
        await file.close();
      }
      await rename(path + UNFINISHED, path);
      await syncFolder(dirname(path));
    });
  }

  get(key: string, signal: AbortSignal): Promise<Buffer | undefined> {
    return this.#try("read", key, () => readFile(this.#pathOf(key), { signal }).catch(unlessGone));
  }

  async discardParts(key: string): Promise<void> {
    await this.#try("delete", key, () => rm(this.#pathOf(key) + UNFINISHED, { force: true }));
  }

  getPart(key: string, from: number): Promise<Buffer | undefined> {
    return this.#try("read", key, async () => {
      const file = await open(this.#pathOf(key)).catch(unlessGone);
      try {
        const part = Buffer.alloc(PART_BYTES);
        const found = await file?.read(part, 0, PART_BYTES, from);
        return found && part.subarray(0, found.bytesRead);
      } finally {
        await file?.close();
      }
    });
  }

  async delete(key: string): Promise<void> {
    await this.#try("delete", key, () => rm(this.#pathOf(key), { force: true }));
  }

  async *list(prefix: string): AsyncGenerator<StoredObject> {
    const folder = prefix.slice(0, prefix.lastIndexOf("/") + 1);
    const entries = await this.#try(
      "list",
      prefix,
      () =>
        readdir(join(this.#root, folder), { recursive: true, withFileTypes: true })
          .catch(unlessGone),
    ) ?? [];
    for (const entry of entries) {
      const path = join(entry.parentPath, entry.name);
      const key = path.slice(join(this.#root, "/").length);
      if (!entry.isFile() || !key.startsWith(prefix) || key.endsWith(UNFINISHED)) continue;
      const found = await this.#try("look at", key, () => stat(path).catch(unlessGone));
      if (found !== undefined) yield { key, bytes: found.size };
    }
  }

  async folders(prefix: string): Promise<string[]> {
    const parent = prefix.slice(0, prefix.lastIndexOf("/") + 1);
    const read = () => readdir(join(this.#root, parent), { withFileTypes: true }).catch(unlessGone);
    return (await this.#try("list", prefix, read) ?? []).filter((entry) => entry.isDirectory())
      .map(({ name }) => parent + name).filter((folder) => folder.startsWith(prefix));
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #pathOf(key: string): string {
    assertKey(key);
    return join(this.#root, key);
  }

  async #try<T>(verb: string, key: string, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (cause) {
      const code = cause instanceof Error && "code" in cause ? cause.code : undefined;
      if (typeof code !== "string" || code === "ABORT_ERR") throw cause;
      const remedy = REMEDIES[code] ?? "see what is wrong with the volume";
      throw new StoreError(`cannot ${verb} ${key} on the backup volume: ${code}; ${remedy}`, {
        cause,
      });
    }
  }
}

const REMEDIES: Readonly<Record<string, string>> = {
  ENOSPC: "it is full: make it larger, or delete old backups",
  EDQUOT: "its quota is used up: raise it, or delete old backups",
  EROFS: "it is mounted read-only: use a claim that can be written to",
  EACCES: "user 27 may not write there: set the folder's owner or mode",
};

/** For catch(): undefined for a missing path. @throws every other error */
export function unlessGone(error: unknown): undefined {
  if (error instanceof Error && "code" in error && error.code === "ENOENT") return undefined;
  throw error;
}

/** @throws if that cannot be known: a path that cannot be read is not a missing one */
export async function exists(path: string): Promise<boolean> {
  return await stat(path).catch(unlessGone) !== undefined;
}

/** Only then a new name in it survives a power cut. */
export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path);
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
