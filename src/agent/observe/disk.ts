// Checks that the data volume has free space and that a small write reaches the disk. It runs in
// the background, because a write to a frozen disk never returns. mysqld reports neither problem:
// its commits hang while it stays ONLINE and answers reads.

import { open } from "node:fs/promises";
import type { Clock } from "../../base/clock.ts";
import { describeError } from "../../base/errors.ts";
import type { DiskProblem } from "../decide/facts.ts";
import { describeContents, Volume } from "./volume.ts";

export type DiskIo = {
  readonly freeBytes: () => Promise<number>;
  /** Resolves when a write is on the disk. */
  readonly write: () => Promise<void>;
  /** Absent on a disk without files, as in the simulation. */
  readonly volume?: Volume;
};

const INTERVAL_MS = 5_000;
/** With less free space the volume counts as full, since mysqld extends its files by more. */
export const FULL_BYTES = 1 << 20;
/** A write that takes this long counts as stalled. A merely slow disk is no reason to fail over. */
export const STALL_MS = 15_000;

/** Detects a full or stalled data volume. */
export class DiskObserver {
  readonly #ports: DiskIo;
  readonly #clock: Clock;
  /** When the running check began, or undefined if none is running. */
  #pendingSince: number | undefined;
  #dueAt = -Infinity;
  #full: DiskProblem | undefined;
  #failing: DiskProblem | undefined;

  constructor(ports: DiskIo, clock: Clock) {
    this.#ports = ports;
    this.#clock = clock;
  }

  /** Returns the current disk problem, if any, and starts a check if one is due. Never blocks. */
  poll(): DiskProblem | undefined {
    const now = this.#clock.monotonic();
    const since = this.#pendingSince;
    if (since !== undefined) {
      const detail = "a test write does not return";
      return now - since < STALL_MS ? this.#lastProblem() : { type: "stalled", since, detail };
    }
    if (now >= this.#dueAt) {
      this.#pendingSince = now;
      this.#probe(now).finally(() => {
        this.#dueAt = this.#clock.monotonic() + INTERVAL_MS;
        this.#pendingSince = undefined;
      });
    }
    return this.#lastProblem();
  }

  #lastProblem(): DiskProblem | undefined {
    return this.#full ?? this.#failing;
  }

  async #describeFull(since: number): Promise<DiskProblem> {
    // The disk is full even if a folder cannot be read.
    const contents = await this.#ports.volume?.contents().catch(() => undefined);
    return {
      type: "full",
      since,
      detail: contents === undefined ? "" : describeContents(contents),
    };
  }

  async #probe(now: number): Promise<void> {
    try {
      const full = await this.#ports.freeBytes() < FULL_BYTES;
      this.#full = full ? this.#full ?? await this.#describeFull(now) : undefined;
      await this.#ports.write();
      this.#failing = undefined;
    } catch (error) {
      const since = this.#failing?.since ?? now;
      this.#failing = { type: "stalled", since, detail: describeError(error) };
    }
  }
}

/** Disk access for the mounted volume. Only the agent uses the probe file. */
export function createDiskIo(directory: string): DiskIo {
  const volume = new Volume(directory);
  return {
    volume,
    freeBytes: async () => (await volume.space()).free,
    write: async () => {
      const file = await open(`${directory}/agent-probe`, "w", 0o600);
      try {
        await file.write("x");
        await file.sync();
      } finally {
        await file.close();
      }
    },
  };
}
