// Keeps the recovery window that the primary reports. Its start is read from the storage in the
// background, so that a slow or unreadable object does not delay the uploads. The window's end
// advances only while its start is current, because a gap may have been recorded since.

import type { Finding } from "../../../api/agent/findings.ts";
import type { RecoveryWindow } from "../../../api/backup/recovery-point.ts";
import { formatTime } from "../../../base/clock.ts";
import { describeError } from "../../../base/errors.ts";
import { sameJson } from "../../../base/json.ts";
import { isUnreadable } from "../../../objectstore/object-store.ts";
import type { ContextFields } from "../../context.ts";
import { ConsecutiveFailureCounter } from "../../observe/failures.ts";
import { deriveWindow, type RecoveryWindowStart } from "./archive-window.ts";

export type WindowTrackerOptions = ContextFields<"clock" | "log"> & {
  /** Called with the time up to which the archive is now complete, in milliseconds since 1970. */
  readonly reached: (until: number) => void;
};

type WindowEnd = { readonly epoch: string; readonly until: number };

type StartReader = {
  readonly intervalMs: number;
  readonly read: (signal: AbortSignal) => Promise<RecoveryWindowStart>;
};

/** The interval is long because each update of the instance report is a write to the API server. */
const PUBLISH_INTERVAL_MS = 60_000;

export class RecoveryWindowTracker {
  window: RecoveryWindow | undefined;
  readonly #options: WindowTrackerOptions;
  readonly #failures = new ConsecutiveFailureCounter(
    "reading the recovery window",
    "Binary logs are still uploaded, but status.recoveryWindow does not advance",
    {
      when: isUnreadable,
      text:
        'Make the object readable. An object named "check" may be deleted instead, because it is written again',
    },
  );
  #start: RecoveryWindowStart | undefined;
  #end: WindowEnd | undefined;
  #reading: AbortController | undefined;
  #nextReadAt = -Infinity;
  #isCurrent = false;
  #isUrgent = false;

  constructor(options: WindowTrackerOptions) {
    this.#options = options;
  }

  get findings(): readonly Finding[] {
    return this.#failures.findings;
  }

  /** True if no stored backup can be rolled forward to the present with the archived logs. */
  get lacksBackup(): boolean {
    return this.#start !== undefined && !this.#start.time;
  }

  /** True if the next call of `advance` reads the start. */
  get isDue(): boolean {
    return this.#reading === undefined && this.#options.clock.monotonic() >= this.#nextReadAt;
  }

  /** Call after each checkpoint. */
  advance(end: WindowEnd, reader: StartReader): void {
    if (this.isDue) void this.#read(end, reader);
    else if (this.#isCurrent) this.#extend(end);
  }

  /** Discards a running read, and makes the next one due. */
  expire(): void {
    this.#reading?.abort();
    this.#reading = undefined;
    this.#nextReadAt = -Infinity;
    this.#isCurrent = false;
  }

  /** Publishes the exact end now, and again when it next advances. */
  flush(): void {
    this.#isUrgent = true;
    this.#publish();
  }

  async #read(end: WindowEnd, { intervalMs, read }: StartReader): Promise<void> {
    const { clock, log } = this.#options;
    const { signal } = this.#reading = new AbortController();
    this.#isCurrent = false;
    try {
      const start = await read(signal);
      if (signal.aborted) return;
      this.#start = start;
      this.#isCurrent = true;
      this.#failures.succeeded();
      this.#extend(end);
    } catch (error) {
      if (signal.aborted) return;
      if (this.findings.length === 0) {
        log.warn("cannot read the recovery window", { err: describeError(error) });
      }
      this.#failures.failed(error);
    }
    this.#reading = undefined;
    this.#nextReadAt = clock.monotonic() + intervalMs;
  }

  #extend(end: WindowEnd): void {
    this.#end = end;
    this.#publish();
    this.#isUrgent = false;
    this.#options.reached(end.until);
  }

  #publish(): void {
    if (this.#end === undefined) return;
    const { epoch, until } = this.#end;
    const before = this.window;
    const window = deriveWindow(epoch, formatTime(until), this.#start);
    const isRecent = before !== undefined &&
      sameJson(before, { ...window, latest: before.latest }) &&
      Math.abs(until - Date.parse(before.latest)) < PUBLISH_INTERVAL_MS;
    if (!isRecent || this.#isUrgent) this.window = window;
  }
}
