// Records core/v1 Events in the background. `emit` never blocks or fails: Events are dropped if the
// queue is full or the API server rejects them. Repeated Events are not aggregated here, because
// callers emit an Event only when something has changed (cluster/status/events.ts).
//
// Events are rate-limited per object and reason. Without the limit, two controllers that keep
// undoing each other's changes would produce an endless stream of Events.

import { type Event, events } from "../../api/kinds.ts";
import { type Clock, formatTime } from "../../base/clock.ts";
import { isAbortError } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { TokenBucket } from "../../base/token-bucket.ts";
import { ApiError } from "../../kube/api-error.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { KubeObject } from "../../kube/object.ts";

export type EventContent = {
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
  /**
   * Set if one reason covers several causes. Each cause has its own rate limit, so that a frequent
   * cause cannot suppress the Event for a rare one.
   */
  readonly cause?: string;
};

export type EventRecorderOptions = {
  client: KubeClient;
  component: string; // the program that reports the Events, e.g. mysql-operator
  instance: string; // the replica of that program, e.g. its Pod's name
  clock: Clock;
  log: Logger;
};

const MAX_QUEUE_LENGTH = 256;
// The rate limit for each pair of object and Event reason: a burst of ten Events, then one every
// ten minutes.
const RATE_LIMIT = { burst: 10, everyMs: 600_000 };
const MAX_RATE_LIMITERS = 1024;
const MAX_MESSAGE_BYTES = 1024;
const MAX_NAME_LENGTH = 253;
const MAX_ATTEMPTS = 12; // covers an API server outage of two minutes
const RETRY_DELAY_MS = 10_000;

export class EventRecorder {
  readonly #options: EventRecorderOptions;
  readonly #stop = new AbortController();
  /** Rate limiters by object and reason, least recently used first. */
  readonly #limiters = new Map<string, TokenBucket>();
  readonly #queue: Event[] = [];
  #sending: Promise<void> | undefined;
  #serial: number;

  constructor(options: EventRecorderOptions) {
    this.#options = options;
    this.#serial = Math.floor(options.clock.random() * 0x1000);
  }

  /** Queues an Event about an object. */
  emit(object: KubeObject, content: EventContent): void {
    if (this.#queue.length >= MAX_QUEUE_LENGTH || !this.#mayEmit(object, content)) {
      const { reason, message } = content;
      this.#options.log.debug("event dropped", { object: object.metadata.name, reason, message });
      return;
    }
    this.#queue.push(this.#render(object, content));
    this.#sending ??= this.#send();
  }

  /** Waits up to `timeoutMs` for queued Events to be sent, then drops the rest. */
  async flush(timeoutMs: number): Promise<void> {
    const cancel = this.#options.clock.setTimer(timeoutMs, () => this.#stop.abort());
    await this.#sending;
    cancel();
  }

  #mayEmit(object: KubeObject, { reason, cause }: EventContent): boolean {
    const { kind, metadata: { namespace, name, uid } } = object;
    const now = this.#options.clock.monotonic();
    const key = [kind, namespace, name, uid, reason, cause].join("\0");
    const tokens = this.#limiters.get(key) ?? new TokenBucket(RATE_LIMIT, now);
    this.#limiters.delete(key);
    this.#limiters.set(key, tokens);
    const [oldest = ""] = this.#limiters.keys();
    if (this.#limiters.size > MAX_RATE_LIMITERS) this.#limiters.delete(oldest);
    return tokens.take(now);
  }

  async #send(): Promise<void> {
    const { clock } = this.#options;
    const { signal } = this.#stop;
    for (let event = this.#queue.shift(); event !== undefined; event = this.#queue.shift()) {
      for (let attempt = 1; attempt <= MAX_ATTEMPTS && !signal.aborted; attempt++) {
        if (await this.#write(event)) break;
        // The first delay is random, so that clients do not all retry at once.
        const waitMs = attempt === 1 ? RETRY_DELAY_MS * clock.random() : RETRY_DELAY_MS;
        await clock.sleep(waitMs, signal).catch(() => {}); // an abort ends the retry loop
      }
    }
    // Mark the send loop as stopped, so that the next emit() starts a new one. Do not add an
    // `await` between the loop and this line: an Event queued during that wait would not be sent.
    this.#sending = undefined;
  }

  /**
   * Sends one Event. Returns false if it should be sent again, as after a network error. Returns
   * true if the API server created or rejected it, or if the request was aborted.
   */
  async #write(event: Event): Promise<boolean> {
    const { client, log } = this.#options;
    try {
      await client.of(events).create(event, this.#stop.signal);
      return true;
    } catch (error) {
      const isFinal = error instanceof ApiError || isAbortError(error);
      const { metadata: { name }, reason } = event;
      if (isFinal) log.debug("event refused", { event: name, reason, err: error });
      return isFinal;
    }
  }

  #render(object: KubeObject, { type, reason, message }: EventContent): Event {
    const { clock, component, instance } = this.#options;
    const now = clock.now();
    const { apiVersion, kind, metadata: { namespace, name, uid, resourceVersion } } = object;
    // Event names must be unique across processes, so the suffix combines the time with a counter
    // that starts at a random value.
    const suffix = `.${Math.trunc(now).toString(16)}${(this.#serial++ & 0xfff).toString(16)}`;
    const stem = name.slice(0, MAX_NAME_LENGTH - suffix.length).replace(/[.-]+$/, "");
    const involved = { apiVersion, kind, namespace, name, uid, resourceVersion };
    return {
      apiVersion: "v1",
      kind: "Event",
      metadata: { name: stem + suffix, namespace: namespace ?? "default" },
      involvedObject: involved as Event["involvedObject"], // undefined fields are not sent
      type,
      reason,
      message: shortened(message),
      count: 1,
      firstTimestamp: formatTime(now),
      lastTimestamp: formatTime(now),
      source: { component, host: instance },
      reportingComponent: component,
      reportingInstance: instance,
    };
  }
}

function shortened(message: string): string {
  const bytes = Buffer.from(message);
  if (bytes.length <= MAX_MESSAGE_BYTES) return message;
  // Truncating can split a multi-byte character, which then decodes as U+FFFD. Remove that.
  return bytes.subarray(0, MAX_MESSAGE_BYTES - 3).toString().replace(/\uFFFD$/, "") + "…";
}
