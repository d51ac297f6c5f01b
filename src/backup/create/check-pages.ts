// Checks the pages of a copy's tablespaces while the upload holds their bytes.

import { join } from "node:path";
import { describeSnapshotDamage } from "../../api/backup/damage.ts";
import { TerminalError } from "../../base/errors.ts";
import { runInParallel } from "../../base/parallel.ts";
import {
  checkPages,
  type PageLayout,
  readRange,
  readTablespaceFile,
  type TablespaceFile,
} from "../../mysql/pages/check.ts";
import { listInnodbFiles } from "../../mysql/pages/files.ts";
import type { Session } from "../../mysql/session.ts";
import type { FileRangeInChunk, Manifest } from "../manifest.ts";
import { pathsInDataDirectory } from "../server-files.ts";

export type CopiedTablespaces = PageLayout & {
  /** The Pod that was copied. */
  readonly donor: string;
  /** The files that the copy's data dictionary lists, relative to the data directory. */
  readonly files: readonly string[];
};

/** Lists the files of the temporary server, whose data is a copy of the Pod `donor`. */
export async function readCopiedTablespaces(
  session: Session,
  donor: string,
): Promise<CopiedTablespaces> {
  const innodb = await listInnodbFiles(session);
  const system = innodb.files.filter(({ kind }) => kind === "system tablespace");
  return {
    donor,
    innodbPageSize: innodb.innodbPageSize,
    files: pathsInDataDirectory(innodb),
    systemFiles: pathsInDataDirectory({ ...innodb, files: system }),
  };
}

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
      // The caller names the missing files after the upload.
      files.set(path, await readTablespaceFile(directory, path, copy));
    });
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
    const { bad, unchecked } = checkPages(chunk.subarray(offset, offset + length), position, file);
    if (bad !== undefined) throw new DamagedCopyError(this.#donor, bad.damage);
    if (unchecked > 0) {
      this.unchecked = { count: (this.unchecked?.count ?? 0) + unchecked, file: path };
    }
  }
}

export class DamagedCopyError extends Error {
  readonly donor: string;
  readonly damage: string;

  constructor(donor: string, damage: string) {
    super(
      `the copy of ${donor} is damaged: ${damage}. The next attempt prefers another member, ` +
        "if there is one: see deploy/docs/backup-restore.md#damaged-pages",
    );
    this.donor = donor;
    this.damage = damage;
  }
}

/** Checks all pages without an upload, and returns those that it could not. @throws DamagedCopyError */
export async function checkAllPages(
  directory: string,
  copy: CopiedTablespaces,
): Promise<Manifest["uncheckedPages"]> {
  const checker = await PageChecker.open(directory, copy);
  const buffer = Buffer.allocUnsafe(READ_BYTES);
  for (const path of copy.files) {
    for (let position = 0, length = READ_BYTES; length === READ_BYTES; position += length) {
      ({ length } = await readRange(join(directory, path), position, buffer));
      checker.check(buffer, { path, position, offset: 0, length });
    }
  }
  return checker.unchecked;
}

/** For the restored copy of the snapshot Backup at `folder`. A retry would find the same damage. */
export async function checkSnapshotPages(
  directory: string,
  copy: CopiedTablespaces,
  folder: string,
): Promise<void> {
  await checkAllPages(directory, copy).catch((error: unknown) => {
    if (!(error instanceof DamagedCopyError)) throw error;
    throw new TerminalError(
      describeSnapshotDamage(folder, `has a page that is damaged: ${error.damage}`),
    );
  });
}
