// Measures the contents of the data volume from its files. It avoids SQL, because SHOW BINARY LOGS
// would block behind a commit that waits for a full disk.

import { readdir, readFile, rm, stat, statfs } from "node:fs/promises";
import { basename, join } from "node:path";
import { dataDirectoryOn, POD_PATHS } from "../../api/agent/pod-paths.ts";
import { ignoreNotFound } from "../../base/errors.ts";
import { binlogFileName } from "../../mysql/binlog/binary-logs.ts";
import type { BinlogFile } from "../../mysql/binlog/retention.ts";

/** Size and free space of the file system, in bytes. */
export type DiskSpace = { readonly total: number; readonly free: number };

/** Bytes used on the volume, by kind of file. */
export type VolumeUsage = {
  readonly data: number;
  readonly binaryLogs: number;
  readonly relayLogs: number;
  /** Bytes used by saved copies: the old data that a Restore replaced, and errant transactions. */
  readonly kept: number;
  /** Everything else on the file system. */
  readonly other: number;
};

const RELAY_LOG_INDEX_FILE = "relay-bin-group_replication_applier.index";
const REDO_LOG_DIRECTORY = "#innodb_redo";
/** A file system whose size differs from its claim's by more than this share is shared. */
const SIZE_TOLERANCE = 0.15;

export class DataVolumeFiles {
  readonly #directory: string;
  #listed: { readonly index: string; readonly closed: readonly BinlogFile[] } | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  async space(): Promise<DiskSpace> {
    const { bavail, blocks, bsize } = await statfs(this.#directory);
    return { total: blocks * bsize, free: bavail * bsize };
  }

  /** The text of mysqld-auto.cnf, or "". */
  async persistedVariables(): Promise<string> {
    return await readFile(this.#pathOf("mysqld-auto.cnf"), "utf8").catch(ignoreNotFound) ?? "";
  }

  /** The binary logs, oldest first. */
  async binaryLogs(): Promise<readonly BinlogFile[]> {
    const names = await this.#namesIn("binlog.index");
    const describe = async (name: string): Promise<BinlogFile> => ({
      number: Number(name.split(".").at(-1)),
      bytes: await this.#sizeOf(name),
    });
    const index = names.join();
    if (this.#listed?.index !== index) {
      this.#listed = { index, closed: await Promise.all(names.slice(0, -1).map(describe)) };
    }
    return [...this.#listed.closed, ...await Promise.all(names.slice(-1).map(describe))];
  }

  /**
   * Deletes the file of a binary log that is about to be purged. Until PURGE BINARY LOGS runs,
   * `binaryLogs` still lists that log, with a size of 0.
   */
  async removeBinaryLog(number: number): Promise<void> {
    await rm(this.#pathOf(binlogFileName(number)), { force: true });
    this.#listed = undefined;
  }

  /**
   * The bytes in use on a claim of this capacity, and the part of them that is not a log. If the
   * claim is a folder on a shared disk, this is slow, because it visits every file.
   */
  async usage(capacity: number): Promise<{ used: number; data: number }> {
    const { free, total } = await this.space();
    const sum = (sizes: readonly number[]): number => sizes.reduce((a, b) => a + b, 0);
    const isShared = Math.abs(total / capacity - 1) > SIZE_TOLERANCE;
    const files = isShared ? await this.contents() : undefined;
    const used = files === undefined
      ? total - free
      : sum([files.data, files.binaryLogs, files.relayLogs, files.kept]);
    const redoLogs = await readdir(this.#pathOf(REDO_LOG_DIRECTORY)).catch(ignoreNotFound) ?? [];
    const others = [
      ...redoLogs.map((name) => `${REDO_LOG_DIRECTORY}/${name}`),
      ...await this.#namesIn(RELAY_LOG_INDEX_FILE),
    ];
    const logs = sum(await Promise.all(others.map((name) => this.#sizeOf(name)))) +
      sum((await this.binaryLogs()).map(({ bytes }) => bytes));
    return { used, data: used - logs };
  }

  /** Adds up the space used by each kind of file. This is slow, because it visits every file. */
  async contents(): Promise<VolumeUsage> {
    const sums = { data: 0, binaryLogs: 0, relayLogs: 0, kept: 0, other: 0 };
    // Count each inode once, because the saved copies of binary logs are hard links.
    const counted = new Set<number>();
    for (const path of (await readdir(this.#directory, { recursive: true })).sort()) {
      const file = await stat(join(this.#directory, path)).catch(ignoreNotFound);
      if (file === undefined || counted.has(file.ino)) continue;
      counted.add(file.ino);
      sums[kindOf(path)] += file.blocks * 512;
    }
    const { free, total } = await this.space();
    const known = sums.data + sums.binaryLogs + sums.relayLogs + sums.kept;
    return { ...sums, other: Math.max(sums.other, total - free - known) };
  }

  async #namesIn(index: string): Promise<string[]> {
    const text = await readFile(this.#pathOf(index), "utf8").catch(ignoreNotFound) ?? "";
    return text.split("\n").filter((line) => line !== "").map((line) => basename(line));
  }

  async #sizeOf(name: string): Promise<number> {
    return (await stat(this.#pathOf(name)).catch(ignoreNotFound))?.size ?? 0;
  }

  #pathOf(name: string): string {
    return `${dataDirectoryOn(this.#directory)}/${name}`;
  }
}

function kindOf(path: string): keyof VolumeUsage {
  if (/^data\/binlog\.\d+$/.test(path)) return "binaryLogs";
  if (/^data\/relay-bin[^/]*$/.test(path)) return "relayLogs";
  if (/^(errant|data\.before-\w+)\//.test(path)) return "kept";
  return path.startsWith("data/") ? "data" : "other";
}

const FILE_KINDS: Readonly<
  Record<keyof VolumeUsage, { readonly name: string; readonly remedy: string }>
> = {
  data: { name: "data", remedy: "DROP TABLE frees space afterwards, DELETE does not" },
  binaryLogs: {
    name: "binary logs",
    remedy:
      `To free space, delete the oldest binlog file in ${dataDirectoryOn(POD_PATHS.volume)}, ` +
      "and then run PURGE BINARY LOGS BEFORE NOW() on this member",
  },
  relayLogs: { name: "relay logs", remedy: "Relay logs are deleted once they have been applied" },
  kept: {
    name: "kept copies",
    remedy:
      `To free space, delete the folders errant and data.before-* in ${POD_PATHS.volume}, if you ` +
      "do not need the errant transactions and the pre-restore data that are saved there",
  },
  other: {
    name: "other files",
    remedy:
      "You can also free space by ending a large sort or ALTER TABLE, whose temporary files " +
      "are on this volume, or by deleting files that do not belong to MySQL",
  },
};

/**
 * Pure: returns a message about a full volume. The message says how to shrink the largest category
 * of files, such as the binary logs. It also lists the size of each category.
 */
export function describeVolumeUsage(contents: VolumeUsage): string {
  const parts = (Object.keys(FILE_KINDS) as (keyof VolumeUsage)[])
    .map((kind) => ({ ...FILE_KINDS[kind], mebibytes: Math.round(contents[kind] / 2 ** 20) }))
    .filter(({ mebibytes }) => mebibytes > 0)
    .toSorted((a, b) => b.mebibytes - a.mebibytes);
  const sizes = parts.map(({ mebibytes, name }) => `${mebibytes} MiB of ${name}`);
  return parts[0] === undefined ? "" : `${parts[0].remedy}. The volume holds ${sizes.join(", ")}`;
}
