// Events (core/v1) for people. Recording is never waited for and never fails: a full queue and a refusing server lose
// Events, nothing else. Whoever emits them does so on a change only (cluster/status/events.ts), so nothing is counted here.
//
// Two parties that undo each other's changes for ever make changes for ever: so much is told of one thing, no more.

import { type Event, events } from "../../api/kinds.ts";
import { type Clock, formatTime } from "../../base/clock.ts";
import { isAbort } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import { TokenBucket } from "../../base/token-bucket.ts";
import { ApiError } from "../../kube/api-error.ts";
import type { KubeClient } from "../../kube/client.ts";
import type { KubeObject } from "../../kube/object.ts";

export type EventContent = {
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
};

export type RecorderOptions = {
  client: KubeClient;
  component: string; // which program reports, e.g. mysql-operator
  instance: string; // which copy of it, e.g. the Pod's name
  clock: Clock;
  log: Logger;
};

const LONGEST_QUEUE = 256;
// Per object and reason: ten Events at once, then one every ten minutes.
const MOST_OF_ONE = { burst: 10, everyMs: 600_000 };
const MOST_REMEMBERED = 1024;
const LONGEST_MESSAGE_BYTES = 1024;
const LONGEST_NAME = 253;
const ATTEMPTS = 12; // two minutes of a server that does not answer
const RETRY_MS = 10_000;

export class EventRecorder {
  readonly #options: RecorderOptions;
  readonly #stop = new AbortController();
  /** What may still be told, by object and reason; what was longest not talked about comes first. */
  readonly #left = new Map<string, TokenBucket>();
  readonly #queue: Event[] = [];
  #sending: Promise<void> | undefined;
  #serial: number;

  constructor(options: RecorderOptions) {
    this.#options = options;
    this.#serial = Math.floor(options.clock.random() * 0x1000);
  }

  /** Says something about an object. */
  emit(object: KubeObject, content: EventContent): void {
    if (this.#queue.length >= LONGEST_QUEUE || !this.#mayTell(object, content)) {
      const { reason, message } = content;
      this.#options.log.debug("event dropped", { object: object.metadata.name, reason, message });
      return;
    }
    this.#queue.push(this.#render(object, content));
    this.#sending ??= this.#send();
  }

  /** Gives what is queued this long to be sent; the rest is dropped. */
  async flush(timeoutMs: number): Promise<void> {
    const cancel = this.#options.clock.setTimer(timeoutMs, () => this.#stop.abort());
    await this.#sending;
    cancel();
  }

  #mayTell({ kind, metadata: { namespace, name, uid } }: KubeObject, { reason }: EventContent) {
    const now = this.#options.clock.monotonic();
    const key = [kind, namespace, name, uid, reason].join("\0");
    const tokens = this.#left.get(key) ?? new TokenBucket(MOST_OF_ONE, now);
    this.#left.delete(key);
    this.#left.set(key, tokens);
    const [oldest = ""] = this.#left.keys();
    if (this.#left.size > MOST_REMEMBERED) this.#left.delete(oldest);
    return tokens.take(now);
  }

  async #send(): Promise<void> {
    const { clock } = this.#options;
    const { signal } = this.#stop;
    for (let event = this.#queue.shift(); event !== undefined; event = this.#queue.shift()) {
      for (let attempt = 1; attempt <= ATTEMPTS && !signal.aborted; attempt++) {
        if (await this.#write(event)) break;
        // The first at any time, so that not everybody comes back at once.
        const waitMs = attempt === 1 ? RETRY_MS * clock.random() : RETRY_MS;
        await clock.sleep(waitMs, signal).catch(() => {}); // the loop sees the abort
      }
    }
    this.#sending = undefined; // here, in the same turn as the look at an empty queue
  }

  /** True when there is nothing more to try: it is there (perhaps since an answer that was lost) or refused. */
  async #write(event: Event): Promise<boolean> {
    const { client, log } = this.#options;
    try {
      await client.of(events).create(event, this.#stop.signal);
      return true;
    } catch (error) {
      const isOver = error instanceof ApiError || isAbort(error);
      const { metadata: { name }, reason } = event;
      if (isOver) log.debug("event refused", { event: name, reason, err: error });
      return isOver;
    }
  }

  #render(object: KubeObject, { type, reason, message }: EventContent): Event {
    const { clock, component, instance } = this.#options;
    const now = clock.now();
    const { apiVersion, kind, metadata: { namespace, name, uid, resourceVersion } } = object;
    // Unique among recorders: the time, then a number that begins anywhere.
    const suffix = `.${Math.trunc(now).toString(16)}${(this.#serial++ & 0xfff).toString(16)}`;
    const stem = name.slice(0, LONGEST_NAME - suffix.length).replace(/[.-]+$/, "");
    const involved = { apiVersion, kind, namespace, name, uid, resourceVersion };
    return {
      apiVersion: "v1",
      kind: "Event",
      metadata: { name: stem + suffix, namespace: namespace ?? "default" },
      involvedObject: involved as Event["involvedObject"], // what is undefined is not sent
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
  if (bytes.length <= LONGEST_MESSAGE_BYTES) return message;
  // A character that is cut in two becomes U+FFFD.
  return bytes.subarray(0, LONGEST_MESSAGE_BYTES - 3).toString().replace(/\uFFFD$/, "") + "…";
}
