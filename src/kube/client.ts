// The API client: sends requests, parses responses and turns error responses into ApiError. One
// timeout covers connecting and all retries. A request is retried only when that is safe: it was
// never sent, it is a read, or the server asked for a retry.

import { backoffDelay } from "../base/backoff.ts";
import { parseJson } from "../base/json.ts";
import { ApiError, parseApiErrorStatus } from "./api-error.ts";
import type { Connection } from "./dispatcher.ts";
import type { KubeObject } from "./object.ts";
import { ResourceClient } from "./objects.ts";
import { describeRequest, type KubeRequest } from "./request.ts";
import type { ResourceType } from "./resource.ts";
import { Transport, TransportError } from "./transport.ts";
import type { ConnectionPoolName, TransportOptions, TransportResponse } from "./transport.ts";

const REQUEST_TIMEOUT_MS = 30_000;
const MAX_ATTEMPTS = 4;
const RETRY_BACKOFF = { baseMs: 100, maxMs: 1000, jitter: 0.5 };
const MAX_RETRY_AFTER_MS = 300_000;

export type ClientOptions = TransportOptions & {
  /** The connection pool that this client uses. Watches always use the "watch" pool instead. */
  pool?: ConnectionPoolName;
  /** The request timeout. For a watch, it covers only the wait for the response headers. */
  limitMs?: number;
  /** Called right before each write is sent. It can throw to prevent the write. */
  beforeWrite?: () => void;
};

/** Creates a client for the Kubernetes API server. */
export const connect = (connection: Connection, options: ClientOptions): KubeClient =>
  new KubeClient(new Transport(connection, options), options);

export class KubeClient {
  readonly #transport: Transport;
  readonly #options: ClientOptions;

  constructor(transport: Transport, options: ClientOptions) {
    this.#transport = transport;
    this.#options = options;
  }

  /** Returns a client that uses the given connection pool. Watches still use the "watch" pool. */
  withPool(pool: ConnectionPoolName): KubeClient {
    return new KubeClient(this.#transport, { ...this.#options, pool });
  }

  /**
   * Returns a client that calls `beforeWrite` before each write, for example to check that this
   * operator replica is still the leader.
   */
  withGuard(beforeWrite: () => void): KubeClient {
    return new KubeClient(this.#transport, { ...this.#options, beforeWrite });
  }

  of<T extends KubeObject>(type: ResourceType<T>): ResourceClient<T> {
    return new ResourceClient(this, type);
  }

  /**
   * Sends a watch request, using the connection pool for watches. Resolves to the streamed body
   * when the response headers have arrived.
   */
  async openStream(request: KubeRequest, signal: AbortSignal): Promise<AsyncGenerator<Uint8Array>> {
    const { limitMs = REQUEST_TIMEOUT_MS } = this.#options;
    const response = await this.#transport.send(request, { pool: "watch", signal, limitMs });
    if (response.status !== 200) throw await this.#toApiError(request, response);
    return response.chunks();
  }

  async close(): Promise<void> {
    await this.#transport.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Sends any request. Returns the parsed JSON, or the text of a non-JSON response such as /readyz.
   */
  async raw<T = unknown>(request: KubeRequest, signal: AbortSignal): Promise<T> {
    const { clock, log, pool = "request", limitMs = REQUEST_TIMEOUT_MS } = this.#options;
    const endsAt = clock.monotonic() + limitMs;
    for (let attempt = 1;; attempt++) {
      try {
        if (request.method !== "GET") this.#options.beforeWrite?.();
        const how = { pool, signal, limitMs: endsAt - clock.monotonic() };
        return await this.#read<T>(request, await this.#transport.send(request, how));
      } catch (error) {
        const waitMs = this.#retryDelay(request, error, attempt);
        // If the retry would start after the deadline, throw the current error, which is more
        // informative than a timeout error.
        const inTime = waitMs !== undefined && clock.monotonic() + waitMs < endsAt;
        if (!inTime || signal.aborted) throw error;
        log.debug("retrying request", {
          what: describeRequest(request),
          attempt,
          waitMs,
          err: error,
        });
        await clock.sleep(waitMs, signal);
      }
    }
  }

  async #read<T>(request: KubeRequest, response: TransportResponse): Promise<T> {
    if (response.status < 200 || response.status > 299) {
      throw await this.#toApiError(request, response);
    }
    const text = await response.text();
    if (!response.header("content-type")?.includes("json")) return text as T;
    const answer = parseJson(text);
    if (answer !== undefined) return answer as T;
    // The body is not valid JSON, so assume that it was truncated. Node.js can report a lost
    // connection as a normal end of the body.
    const seen = `the response was cut off after ${text.length} characters`;
    throw new TransportError(`cannot ${describeRequest(request)}: ${seen}`);
  }

  async #toApiError(request: KubeRequest, response: TransportResponse): Promise<ApiError> {
    return new ApiError(`cannot ${describeRequest(request)}`, response.status, {
      status: parseApiErrorStatus(await response.text()),
      retryAfterMs: parseRetryAfter(response.header("retry-after"), this.#options.clock.now()),
    });
  }

  // Returns the delay before a retry, or undefined if the request must not be retried. Reads and
  // unsent requests are always safe to retry. A write is also safe to retry if the response has a
  // Retry-After header, because the server has then not executed it.
  #retryDelay({ method }: KubeRequest, error: unknown, attempt: number): number | undefined {
    if (attempt >= MAX_ATTEMPTS) return undefined;
    if (error instanceof ApiError) {
      return error.httpStatus === 429 || error.httpStatus >= 500 ? error.retryAfterMs : undefined;
    }
    const safe = error instanceof TransportError && (method === "GET" || error.unsent);
    return safe
      ? backoffDelay(attempt - 1, RETRY_BACKOFF, () => this.#options.clock.random())
      : undefined;
  }
}

/** Converts a Retry-After header, in seconds or as a date, to milliseconds from now. */
function parseRetryAfter(value: string | undefined, now: number): number | undefined {
  if (value === undefined) return undefined;
  const at = /^\d+$/.test(value) ? now + Number(value) * 1000 : Date.parse(value);
  return Number.isNaN(at) ? undefined : Math.min(Math.max(at - now, 0), MAX_RETRY_AFTER_MS);
}
