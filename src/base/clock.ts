// The only file that uses the system's time, timers and Math.random. All other code takes a Clock
// or a plain number, so that tests control time. Names that end in "At" are points in time, and
// names that end in "Ms" are durations. Wall-clock times are milliseconds since 1970.

import { once } from "node:events";
import timers from "node:timers";

/** Time, timers and randomness behind one injectable interface. */
export interface Clock {
  /** The wall-clock time in milliseconds since 1970. It jumps when the system time is changed. */
  now(): number;
  /** Milliseconds from an arbitrary start. Never goes back. */
  monotonic(): number;
  /** A uniformly distributed random number in [0, 1). Not cryptographically secure. */
  random(): number;
  /** Resolves after ms; rejects with signal.reason as soon as the signal is aborted. */
  sleep(ms: number, signal: AbortSignal): Promise<void>;
  /**
   * Sleeps until the monotonic clock reaches the next multiple of `ms`. This aligns the timers of
   * all polling loops, so one wake-up of the process serves several loops and saves CPU time.
   */
  rest(ms: number, signal: AbortSignal): Promise<void>;
  /**
   * Calls `run` once after `ms`, and keeps the process alive until then. Returns a function that
   * cancels the timer.
   */
  setTimer(ms: number, run: () => void): () => void;
}

// The longest delay that setTimeout supports. With a longer delay it fires at once.
const MAX_TIMER_MS = 2 ** 31 - 1;

function setTimer(ms: number, run: () => void): () => void {
  let handle: ReturnType<typeof setTimeout>;
  const arm = (leftMs: number): void => {
    const stepMs = Math.min(Math.max(leftMs, 0), MAX_TIMER_MS);
    handle = setTimeout(() => leftMs > stepMs ? arm(leftMs - stepMs) : run(), stepMs);
  };
  arm(ms);
  return () => clearTimeout(handle);
}

/** A timer that does not keep the process alive. */
export function setUnrefTimer(ms: number, run: () => void): void {
  timers.setTimeout(run, ms).unref();
}

/** Implements sleep() on top of a clock's setTimer(). */
export function sleepUsingTimer(
  timer: Clock["setTimer"],
  ms: number,
  signal: AbortSignal,
): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return reject(signal.reason);
    const onAbort = (): void => {
      cancel();
      reject(signal.reason);
    };
    const cancel = timer(ms, () => {
      signal.removeEventListener("abort", onAbort);
      resolve();
    });
    signal.addEventListener("abort", onAbort, { once: true });
  });
}

/** A timer may fire slightly early, by up to this many milliseconds. */
const TIMER_TOLERANCE_MS = 20;

/**
 * Returns the milliseconds from `nowMs` to the next multiple of `everyMs`. Sleeping this long
 * aligns the timers of all polling loops, so one wake-up of the process serves several loops and
 * saves CPU time.
 */
export function msUntilNextIntervalBoundary(nowMs: number, everyMs: number): number {
  const left = everyMs - nowMs % everyMs;
  return left < TIMER_TOLERANCE_MS ? left + everyMs : left;
}

export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: () => performance.now(),
  random: () => Math.random(),
  sleep: (ms, signal) => sleepUsingTimer(setTimer, ms, signal),
  rest: (ms, signal) =>
    sleepUsingTimer(setTimer, msUntilNextIntervalBoundary(performance.now(), ms), signal),
  setTimer,
};

/**
 * A timeout. Its `signal` aborts when the parent signal aborts, or with a TimeoutError when the
 * time is up.
 */
export interface Deadline extends Disposable {
  readonly signal: AbortSignal;
  /** True once the timeout has expired. An abort of the parent signal does not set it. */
  readonly expired: boolean;
  /** Restarts the timeout with `ms` from now. */
  restart(ms: number): void;
  /** Cancels the timeout. `signal` is still aborted if the parent signal is aborted. */
  disarm(): void;
  /** Cancels the timer and stops listening to the parent signal. `using` calls it. */
  clear(): void;
}

/**
 * Starts a timeout of `ms`. It does not use AbortSignal.any(), which leaks memory for each signal
 * derived from a long-lived parent.
 */
export function startDeadline(clock: Clock, ms: number, parent?: AbortSignal): Deadline {
  const controller = new AbortController();
  const follow = (): void => controller.abort(parent?.reason);
  let expired = false;
  let cancel = (): void => {};
  const restart = (leftMs: number): void => {
    cancel();
    cancel = clock.setTimer(leftMs, () => {
      expired = true;
      parent?.removeEventListener("abort", follow);
      const message = `no answer within ${Math.round(leftMs)} ms`;
      controller.abort(new DOMException(message, "TimeoutError"));
    });
  };
  const clear = (): void => {
    cancel();
    parent?.removeEventListener("abort", follow);
  };
  restart(ms);
  if (parent?.aborted) follow();
  else parent?.addEventListener("abort", follow, { once: true });
  return {
    signal: controller.signal,
    get expired() {
      return expired;
    },
    restart,
    disarm: () => cancel(),
    clear,
    [Symbol.dispose]: clear,
  };
}

// If the wall clock gets ahead of the monotonic clock by this much, the machine is assumed to have
// been suspended. NTP corrections are smaller.
const MAX_CLOCK_STEP_MS = 2_000;

/**
 * Returns a function that reports the milliseconds elapsed since this call. The monotonic clock
 * stops while the machine is suspended, so the function reports Infinity if it detects a suspend.
 */
export function startStopwatch(clock: Clock): () => number {
  const startedAt = clock.monotonic();
  const wallAt = clock.now();
  return () => {
    const ms = clock.monotonic() - startedAt;
    return clock.now() - wallAt - ms < MAX_CLOCK_STEP_MS ? ms : Infinity;
  };
}

/** Calls `isDone` until it returns true. Returns false after the timeout. */
export async function pollUntil(
  isDone: () => Promise<boolean>,
  { clock, intervalMs, signal, timeoutMs }: {
    clock: Clock;
    intervalMs: number;
    timeoutMs: number;
    signal: AbortSignal;
  },
): Promise<boolean> {
  const deadline = clock.monotonic() + timeoutMs;
  while (!await isDone()) {
    if (clock.monotonic() >= deadline) return false;
    await clock.sleep(intervalMs, signal);
  }
  return true;
}

/** Resolves when the signal is aborted, or immediately if it is already aborted. */
export async function untilAborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, "abort");
}

/** Waits for the promise. If the signal is aborted first, rejects with the signal's reason. */
export function raceWithAbort<T>(promise: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(signal.reason);
    if (signal.aborted) stop();
    else signal.addEventListener("abort", stop, { once: true });
    promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", stop));
  });
}

/**
 * Calls `run` in the next iteration of the event loop, after the callbacks that are already due.
 */
export function runInNextEventLoopTurn(run: () => void): void {
  setImmediate(run);
}

/**
 * Formats a time in RFC 3339 with whole seconds, like Kubernetes' metav1.Time:
 * 2026-01-02T03:04:05Z.
 */
export function formatTime(at: number): string {
  return `${new Date(at).toISOString().slice(0, -".000Z".length)}Z`;
}

/** Formats a time in RFC 3339 with microseconds, like Kubernetes' metav1.MicroTime. */
export function formatMicroTime(at: number): string {
  return new Date(at).toISOString().replace(/Z$/, "000Z");
}

/**
 * Parses an ISO 8601 time with a UTC offset into milliseconds since 1970. Returns undefined for any
 * other text, and for impossible dates such as 30 February, which Date.parse accepts.
 */
export function parseTime(text: string | null | undefined): number | undefined {
  // The API server sends an unset time as null. Temporal would read second 60 as second 59.
  if (!text || text.includes(":60")) return undefined;
  try {
    return Temporal.Instant.from(text).epochMilliseconds;
  } catch {
    return undefined;
  }
}

/**
 * Formats a time as RFC 3339 and keeps any milliseconds. A user may copy the result as a recovery
 * target, and a rounded time would select different transactions.
 */
export function formatExactTime(at: number): string {
  return new Date(at).toISOString().replace(".000Z", "Z");
}
