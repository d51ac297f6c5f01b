// Checks that the data volume has free space and that a small write reaches the disk. It runs in
// the background, because a write to a frozen disk never returns. mysqld reports neither problem:
// its commits hang while it stays ONLINE and answers reads.

import { open, statfs } from "node:fs/promises";
import type { Clock } from "../../base/clock.ts";
import { codeOf, describeError } from "../../base/errors.ts";
import type { DiskProblem } from "../decide/facts.ts";
import { DataVolumeFiles, describeVolumeUsage } from "./volume.ts";

export type DiskIo = {
  readonly freeBytes: () => Promise<number>;
  /** Whether the file system has run out of inodes. */
  readonly lacksInodes?: () => Promise<boolean>;
  /** Resolves when a write is on the disk. */
  readonly write: () => Promise<void>;
  /** Lists the volume's files. Undefined in the test simulation, whose disk has no files. */
  readonly volume?: DataVolumeFiles;
};

const CHECK_INTERVAL_MS = 5_000;
/**
 * The volume counts as full below this much free space. mysqld grows its files in larger
 * increments, so it cannot use the remaining space.
 */
export const MIN_FREE_BYTES = 1 << 20;
/** mysqld aborts if it cannot create its next binary log. */
const MIN_FREE_INODES = 8;
/**
 * The disk counts as stalled if a test write takes this long. The timeout is generous, so that a
 * disk that is only slow does not cause a failover.
 */
export const DISK_WRITE_TIMEOUT_MS = 15_000;

/** Detects a full or stalled data volume. */
export class DiskObserver {
  readonly #io: DiskIo;
  readonly #clock: Clock;
  /** When the running check began, or undefined if none is running. */
  #pendingSince: number | undefined;
  #dueAt = -Infinity;
  #full: DiskProblem | undefined;
  #failing: DiskProblem | undefined;

  constructor(io: DiskIo, clock: Clock) {
    this.#io = io;
    this.#clock = clock;
  }

  /** Returns the current disk problem, if any, and starts a check if one is due. Never blocks. */
  poll(): DiskProblem | undefined {
    const now = this.#clock.monotonic();
    const since = this.#pendingSince;
    if (since !== undefined) {
      const detail = "the agent's test write to the data volume is hanging";
      return now - since < DISK_WRITE_TIMEOUT_MS
        ? this.#lastProblem()
        : { type: "stalled", since, detail };
    }
    if (now >= this.#dueAt) {
      this.#pendingSince = now;
      this.#probe(now).finally(() => {
        this.#dueAt = this.#clock.monotonic() + CHECK_INTERVAL_MS;
        this.#pendingSince = undefined;
      });
    }
    return this.#lastProblem();
  }

  #lastProblem(): DiskProblem | undefined {
    return this.#full ?? this.#failing;
  }

  async #describeFull(since: number): Promise<DiskProblem> {
    // Report the full disk even if the volume's contents cannot be listed.
    const contents = await this.#io.volume?.contents().catch(() => undefined);
    return {
      type: "full",
      since,
      detail: contents === undefined ? "" : describeVolumeUsage(contents),
    };
  }

  async #probe(now: number): Promise<void> {
    try {
      const full = await this.#io.freeBytes() < MIN_FREE_BYTES;
      const type = full ? "full" : await this.#io.lacksInodes?.() ? "inodes" : undefined;
      if (type !== this.#full?.type) {
        const since = this.#full?.since ?? now;
        this.#full = full ? await this.#describeFull(since) : type && { type, since, detail: "" };
      }
      await this.#io.write();
      this.#failing = undefined;
    } catch (error) {
      const since = this.#failing?.since ?? now;
      const type = codeOf(error) === "EROFS" ? "readOnly" : "stalled";
      this.#failing = { type, since, detail: describeError(error) };
    }
  }
}

/** Creates the disk checks for the mounted volume. Test writes go to the file "agent-probe". */
export function createDiskIo(directory: string): DiskIo {
  const volume = new DataVolumeFiles(directory);
  return {
    volume,
    freeBytes: async () => (await volume.space()).free,
    lacksInodes: async () => {
      // A file system without a fixed number of inodes reports none at all.
      const { ffree, files } = await statfs(directory);
      return files > 0 && ffree < MIN_FREE_INODES;
    },
    write: async () => {
      await using file = await open(`${directory}/agent-probe`, "w", 0o600);
      await file.write("x");
      await file.sync();
    },
  };
}
