// Spaces periodic scans of the data dictionary by their duration, so that they take the same share
// of a server's time with any number of tables.

import type { Clock } from "../../base/clock.ts";
import { type Session, SqlError } from "../session.ts";
import { hasManyTables } from "./slices.ts";

/** The pause after a scan, as a multiple of its duration. A failure is retried sooner. */
const PAUSE_RATIO = { finished: 50, failed: 10 };
/** A new primary first takes over the clients and fills its caches. */
const NEW_PRIMARY_PAUSE_MS = 60_000;
const ER_QUERY_TIMEOUT = 3024;

export type Scan = { readonly readMs: number; readonly hasFailed: boolean };

/** Pure: the pause before the next scan. */
export function derivePauseMs({ hasFailed, readMs }: Scan, minMs: number): number {
  return Math.max(minMs, readMs * (hasFailed ? PAUSE_RATIO.failed : PAUSE_RATIO.finished));
}

/** How much longer a primary of this age postpones a scan. A short scan never waits. @throws SqlError */
export async function readPostponementMs(session: Session, primaryForMs: number): Promise<number> {
  const restMs = NEW_PRIMARY_PAUSE_MS - primaryForMs;
  return restMs > 0 && await hasManyTables(session) ? restMs : 0;
}

/** True if the client or the server gave up waiting. */
export function isTimeout(error: unknown): boolean {
  return error instanceof SqlError && (error.timedOut || error.errno === ER_QUERY_TIMEOUT);
}

/** Adds up the time of a scan's reads, including those that fail, but not of the waits between them. */
export class ScanTimer {
  readonly #clock: Clock;
  readMs = 0;
  hasTimedOut = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async time<T>(read: () => Promise<T>): Promise<T> {
    const startedAt = this.#clock.monotonic();
    try {
      return await read();
    } catch (error) {
      this.hasTimedOut ||= isTimeout(error);
      throw error;
    } finally {
      this.readMs += this.#clock.monotonic() - startedAt;
    }
  }
}
