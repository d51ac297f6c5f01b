// Runs a watch by driving the state machine in watcher.ts. This file sends the requests that the
// state machine asks for, enforces their timeouts, and passes back each response or error. A watch
// ends only when it is aborted.

import { backoffDelay } from "../base/backoff.ts";
import { type Clock, type Deadline, runInNextEventLoopTurn, startDeadline } from "../base/clock.ts";
import { describeError } from "../base/errors.ts";
import { createFirstOccurrenceCheck, type Logger } from "../base/log.ts";
import { ApiError } from "./api-error.ts";
import type { KubeClient } from "./client.ts";
import { LineDecoder } from "../base/lines.ts";
import type { KubeObject } from "./object.ts";
import { buildWatchRequest, type ObjectSelector } from "./request.ts";
import { describeObjectRef, type ResourceType } from "./resource.ts";
import { classifyListOrWatchError, parseWatchLine, validateWatchedObject } from "./watch-input.ts";
import { nextWatchTransition, startStreamingList } from "./watcher.ts";
import type {
  CacheUpdateEvent,
  WatcherCommand,
  WatchStateInput,
  WatchTransition,
} from "./watcher.ts";

export type WatchOptions<T extends KubeObject> = ObjectSelector & {
  client: KubeClient;
  type: ResourceType<T>;
  log: Logger;
  clock: Clock;
  /** A callback that receives every event, in order. It must not throw. */
  take: (event: CacheUpdateEvent<T>) => void;
  /**
   * If true, an object's spec and status are left unparsed where possible. Their raw JSON is passed
   * in the event's `rest` field.
   */
  deferred?: boolean;
  /** Requests the initial list with gzip compression. Later changes are watched uncompressed. */
  compressed?: boolean;
  onRestart?: (why: string) => void; // called whenever the watch must be reopened
  onUnreadable?: (what: string) => void; // called for each unreadable event or object
};

const BACKOFF = { baseMs: 500, maxMs: 15_000, jitter: 0.5 };
// The backoff is reset only after this long without a failure. Otherwise a server that accepts a
// watch and then fails at once would be retried at full speed.
const BACKOFF_RESET_MS = 120_000;
// If the server refuses a streaming list (a watch that first sends all existing objects), the
// client uses ordinary list requests for this long.
const STREAMING_RETRY_DELAY_MS = 600_000;
// Each watch gets a random server-side timeout between this value and twice this value, so that
// watches do not all reconnect at once.
const MIN_WATCH_TIMEOUT_SECONDS = 300;
const CLOSE_MARGIN_MS = 15_000;
// A watch is considered dead after this long without data. A healthy API server sends a bookmark
// event every minute. While it sends the initial list, it sends a bookmark every second, so the
// shorter timeout applies.
const IDLE_TIMEOUT_MS = 100_000;
const INITIAL_IDLE_TIMEOUT_MS = 30_000;
const SHORT_WATCH_MS = 1000;
const PAGE_SIZE = 500;
// How often the loop that reads a watch yields to the event loop, so that timers, HTTP/2 PINGs and
// Lease renewals can run.
const YIELD_INTERVAL_MS = 10;
// A busy watch is read in batches, which costs less CPU time than waking up for each change. If
// this many changes arrive within YIELD_INTERVAL_MS, reading pauses for BATCH_PAUSE_MS so that a
// batch can build up.
const BATCH_THRESHOLD = 5;
const BATCH_PAUSE_MS = 25;

/** Delivers the current state of the selected objects, then every change, until aborted. */
export function watch<T extends KubeObject>(options: WatchOptions<T>, signal: AbortSignal) {
  return new WatchDriver(options, signal).run();
}

class WatchDriver<T extends KubeObject> {
  readonly #options: WatchOptions<T>;
  readonly #signal: AbortSignal;
  readonly #log: Logger;
  readonly #isNew = createFirstOccurrenceCheck();
  #step: WatchTransition<T> = startStreamingList();
  #attempt = 0;
  #lastBackoffAt = -Infinity;
  #retryAfterMs = 0;
  #streamingAllowedAt = -Infinity;
  #why = "";

  constructor(options: WatchOptions<T>, signal: AbortSignal) {
    this.#options = options;
    this.#signal = signal;
    this.#log = options.log.with({ watch: describeObjectRef(options.type, options) });
  }

  /**
   * Executes the state machine's commands in a loop. If a command throws, the error is passed to
   * the state machine as its next input.
   */
  async run(): Promise<never> {
    this.#advance(this.#step);
    while (true) {
      const { command } = this.#step;
      try {
        if (command.type === "list") await this.#list(command);
        if (command.type === "watch") await this.#follow(command);
      } catch (error) {
        this.#signal.throwIfAborted();
        this.#retryAfterMs = error instanceof ApiError ? error.retryAfterMs ?? 0 : 0;
        this.#feed({
          type: "ended",
          how: classifyListOrWatchError(error),
          why: describeError(error),
        });
      }
    }
  }

  async #list({ continueToken, paged }: WatcherCommand & { type: "list" }): Promise<void> {
    const { client, type } = this.#options;
    const options = { ...this.#options, continueToken, limit: paged ? PAGE_SIZE : undefined };
    const { items, ...page } = await client.of(type).list(options, this.#signal);
    const read = items.map((item) => validateWatchedObject(type, item));
    for (const one of read) if (one.type === "skipped") this.#report(one.why);
    this.#feed({ type: "page", events: read.filter((one) => one.type !== "skipped"), ...page });
  }

  async #follow({ resourceVersion, backoff }: WatcherCommand & { type: "watch" }): Promise<void> {
    const { client, clock, type } = this.#options;
    if (backoff) await this.#backOff();
    if (resourceVersion === undefined && clock.monotonic() < this.#streamingAllowedAt) {
      const why = "the server recently refused a streaming list";
      return void this.#feed({ type: "ended", how: "refused", why });
    }
    const timeoutSeconds = Math.round(MIN_WATCH_TIMEOUT_SECONDS * (1 + clock.random()));
    const request = buildWatchRequest(type, this.#options, { resourceVersion, timeoutSeconds });
    if (this.#isCompressed) request.headers["accept-encoding"] = "gzip";
    const lifetimeMs = timeoutSeconds * 1000 + CLOSE_MARGIN_MS;
    using deadline = startDeadline(clock, lifetimeMs, this.#signal);
    const chunks = await client.openStream(request, deadline.signal);
    await this.#read(chunks, deadline, clock.monotonic() + lifetimeMs);
  }

  async #read(
    chunks: AsyncGenerator<Uint8Array>,
    deadline: Deadline,
    endsAt: number,
  ): Promise<void> {
    const { clock, deferred, type } = this.#options;
    const openedAt = clock.monotonic();
    const decoder = new LineDecoder();
    let idleMs = this.#isInitial ? INITIAL_IDLE_TIMEOUT_MS : Infinity;
    let changes = 0;
    let yieldedAt = openedAt;
    let why = "the server closed the watch";
    const isCompressed = this.#isCompressed;
    try {
      deadline.restart(Math.min(idleMs, endsAt - openedAt));
      for await (const chunk of chunks) {
        let bookmarked = false;
        for (const line of decoder.push(chunk)) {
          this.#signal.throwIfAborted();
          const input = parseWatchLine(type, line, deferred);
          if (!this.#feed(input)) return; // the watch has ended: ignore its remaining lines
          if (isCompressed && !this.#isInitial) return this.#reopenUncompressed();
          if (!this.#isInitial) changes++;
          bookmarked ||= input.type === "bookmark" && !this.#isInitial;
        }
        // Enable the idle timeout once the server has shown that it sends periodic bookmarks.
        // Without bookmarks, a long silence is normal and does not mean that the watch is dead.
        if (bookmarked) idleMs = IDLE_TIMEOUT_MS;

        // Restart the idle timer only after a bookmark, or once per YIELD_INTERVAL_MS. Doing so for
        // every chunk would cost more than parsing the chunk. As a result, the timer may fire up to
        // YIELD_INTERVAL_MS early.
        if (!bookmarked && clock.monotonic() - yieldedAt < YIELD_INTERVAL_MS) continue;
        deadline.restart(Math.min(idleMs, endsAt - clock.monotonic()));
        if (changes < BATCH_THRESHOLD) await new Promise<void>(runInNextEventLoopTurn);
        else await clock.sleep(BATCH_PAUSE_MS, deadline.signal);
        changes = 0;
        yieldedAt = clock.monotonic();
      }
    } catch (error) {
      why = describeError(error);
    }
    this.#signal.throwIfAborted();
    const lastedMs = clock.monotonic() - openedAt;
    // If the initial list has not finished after this long, assume that the server does not support
    // streaming lists. Such a server never sends the bookmark that ends the list.
    const isUnsupported = this.#isInitial && lastedMs >= INITIAL_IDLE_TIMEOUT_MS;
    const how = isUnsupported ? "refused" : lastedMs < SHORT_WATCH_MS ? "short" : "closed";
    this.#feed({ type: "ended", how, why });
  }

  get #isInitial(): boolean {
    return this.#step.state.phase === "streaming";
  }

  get #isCompressed(): boolean {
    return this.#isInitial && this.#options.compressed === true;
  }

  /**
   * Reopens the watch without compression after the initial list. Compressing single events is not
   * worth the CPU time. The metrics do not count this reopening as a watch restart.
   */
  #reopenUncompressed(): void {
    this.#advance(
      nextWatchTransition(this.#step.state, { type: "ended", how: "closed", why: "listed" }),
    );
  }

  /**
   * Feeds one input to the state machine. Returns true if the caller should keep reading the
   * stream.
   */
  #feed(input: WatchStateInput<T>): boolean {
    if (input.type === "skipped") this.#report(input.why);
    if (input.type === "ended") {
      const { how, why } = input;
      const now = this.#options.clock.monotonic();
      if (how === "refused" && now >= this.#streamingAllowedAt) {
        this.#streamingAllowedAt = now + STREAMING_RETRY_DELAY_MS;
      }
      this.#why = `${how}: ${why}`;
      this.#log.debug("watch restarting", { why: this.#why });
      this.#options.onRestart?.(this.#why);
    }
    return this.#advance(nextWatchTransition(this.#step.state, input));
  }

  #advance(step: WatchTransition<T>): boolean {
    const { take, type } = this.#options;
    for (const event of step.events) {
      if ("unreadable" in event) {
        this.#report(`${describeObjectRef(type, event.object.metadata)}: ${event.unreadable}`);
      }
      take(event);
    }
    this.#step = step; // advance the state last, so that the events are delivered again if take() throws
    return step.command.type === "read";
  }

  // Reports an event or object that could not be parsed. The metric counts every occurrence, but a
  // repeated message is logged only once.
  #report(what: string): void {
    this.#options.onUnreadable?.(what);
    if (this.#isNew(what)) {
      this.#log.warn("cannot parse an event or object from the API server", { what });
    }
  }

  async #backOff(): Promise<void> {
    const { clock } = this.#options;
    if (clock.monotonic() - this.#lastBackoffAt > BACKOFF_RESET_MS) this.#attempt = 0;
    const backoffMs = backoffDelay(this.#attempt++, BACKOFF, () => clock.random());
    const delayMs = Math.max(backoffMs, this.#retryAfterMs);
    this.#retryAfterMs = 0;
    // During a long outage, warn every few minutes instead of at every attempt.
    if (this.#attempt % 20 === 4) {
      this.#log.warn("watch keeps failing", { why: this.#why, nextTryMs: delayMs });
    }
    await clock.sleep(delayMs, this.#signal);
    this.#lastBackoffAt = clock.monotonic();
  }
}
