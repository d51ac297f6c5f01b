// Checks the pages of a copy's tablespaces while the upload holds their bytes.

import { open, stat } from "node:fs/promises";
import { join } from "node:path";
import { ignoreNotFound } from "../../base/errors.ts";
import { runInParallel } from "../../base/parallel.ts";
import {
  classifyPage,
  parseTablespaceHeader,
  type Tablespace,
  TABLESPACE_HEADER_BYTES,
} from "../../mysql/backup/pages.ts";
import type { FileRangeInChunk, Manifest } from "../manifest.ts";

export type CopiedTablespaces = {
  /** The Pod that was copied. */
  readonly donor: string;
  readonly innodbPageSize: number;
  /** The files that the copy's data dictionary lists, relative to the data directory. */
  readonly files: readonly string[];
  /** Those of the system tablespace, in their order. */
  readonly systemFiles: readonly string[];
};

/** The files of the system tablespace continue each other's page numbers. */
type TablespaceFile = Tablespace & { readonly firstPage: number };

const PARALLEL_READS = 16;
const READ_BYTES = 8 << 20;

export class PageChecker {
  readonly #donor: string;
  readonly #files: ReadonlyMap<string, TablespaceFile>;
  /** How many pages could not be checked, and the file of one of them. */
  unchecked: Manifest["uncheckedPages"];

  private constructor(donor: string, files: ReadonlyMap<string, TablespaceFile>) {
    this.#donor = donor;
    this.#files = files;
  }

  /** Reads the header of each tablespace in `directory`. */
  static async open(directory: string, copy: CopiedTablespaces): Promise<PageChecker> {
    const files = new Map<string, TablespaceFile>();
    await runInParallel(copy.files.length, PARALLEL_READS, async (index) => {
      const path = copy.files[index]!;
      const header = Buffer.alloc(TABLESPACE_HEADER_BYTES);
      // The caller names the missing files after the upload.
      const file = await open(join(directory, path)).catch(ignoreNotFound);
      await file?.read(header, 0, header.length, 0).finally(() => file.close());
      files.set(path, { ...parseTablespaceHeader(header, copy.innodbPageSize), firstPage: 0 });
    });
    let firstPage = 0;
    for (const path of copy.systemFiles) {
      const system = files.get(copy.systemFiles[0]!)!;
      files.set(path, { ...system, firstPage });
      firstPage += Math.floor((await stat(join(directory, path))).size / system.pageBytes);
    }
    return new PageChecker(copy.donor, files);
  }

  /** The ID of a file's tablespace, which a rename keeps. Undefined if it names no single file. */
  spaceIdOf(path: string): number | undefined {
    return this.#files.get(path)?.id || undefined;
  }

  /** @throws if a page in this piece of `chunk` is damaged */
  check(chunk: Buffer, { length, offset, path, position }: FileRangeInChunk): void {
    const file = this.#files.get(path);
    if (file === undefined) return;
    const { firstPage, pageBytes } = file;
    // A page is split between two chunks only if its file does not end with a whole page.
    const splitBytes = (pageBytes - position % pageBytes) % pageBytes;
    if (splitBytes > 0) this.#countUnchecked(path);
    for (let at = splitBytes; at + pageBytes <= length; at += pageBytes) {
      const number = (position + at) / pageBytes;
      const page = chunk.subarray(offset + at, offset + at + pageBytes);
      const verdict = classifyPage(page, firstPage + number, file);
      if (verdict === "unchecked") this.#countUnchecked(path);
      else if (verdict !== "intact") {
        throw new DamagedCopyError(this.#donor, `page ${number} of ${path} ${verdict}`);
      }
    }
  }

  #countUnchecked(file: string): void {
    this.unchecked = { count: (this.unchecked?.count ?? 0) + 1, file };
  }
}

export class DamagedCopyError extends Error {
  constructor(donor: string, damage: string) {
    super(
      `the copy of ${donor} is damaged: ${damage}. If every attempt reports this, that member's ` +
        "data is damaged too: see deploy/docs/backup-restore.md#damaged-pages",
    );
  }
}

/** Checks all pages without an upload. @throws DamagedCopyError */
export async function checkAllPages(directory: string, copy: CopiedTablespaces): Promise<void> {
  const checker = await PageChecker.open(directory, copy);
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  for (const path of copy.files) {
    const file = await open(join(directory, path));
    try {
      for (let position = 0, length = READ_BYTES; length === READ_BYTES; position += length) {
        ({ bytesRead: length } = await file.read(buffer, 0, READ_BYTES, position));
        checker.check(buffer, { path, position, offset: 0, length });
      }
    } finally {
      await file.close();
    }
  }
}
