// Sends a KubeRequest to the API server, and returns the raw response. It uses HTTP/2 if the TLS
// handshake selects it, and otherwise HTTP/1.1. It adds the common headers, renews rejected
// credentials and records request metrics.
//
// Callers must check that a response body is complete. Node.js reports some stream resets and lost
// connections as a normal end of the body.

import diagnostics from "node:diagnostics_channel";
import type { ClientHttp2Stream } from "node:http2";
import type { Agent, Dispatcher } from "undici";
import { type Clock, raceWithAbort, runInNextEventLoopTurn, startDeadline } from "../base/clock.ts";
import { createAbortError, describeError } from "../base/errors.ts";
import { createFirstOccurrenceCheck, type Logger } from "../base/log.ts";
import type { MetricRegistry } from "../base/metrics.ts";
import type { Connection, Credentials, TlsSettings } from "./dispatcher.ts";
import { createConnectionPool, NotConnectedError } from "./dispatcher.ts";
import { decompressGzipStream } from "./inflate.ts";
import { describeRequest, type KubeRequest } from "./request.ts";

/**
 * The name of a connection pool. Watches, ordinary requests and Lease requests each have their own
 * pool, so that they cannot delay each other.
 */
export type ConnectionPoolName = "watch" | "request" | "lease";

/**
 * The error for a request that got no complete response. The API server may still have executed the
 * request, unless `unsent` is true.
 */
export class TransportError extends Error {
  override readonly name = "TransportError";
  readonly code = "KUBE_TRANSPORT";
  readonly unsent: boolean = this.cause instanceof NotConnectedError;
}

export type TransportOptions = {
  userAgent: string;
  clock: Clock;
  log: Logger;
  metrics?: MetricRegistry;
  /** An HTTP/2 connection is closed after at most this long without an answer to a ping. */
  deadMs?: number;
};

/**
 * `limitMs` is the request's timeout. If the response is read with text(), the timeout covers the
 * entire body. Calling chunks() cancels the timeout, so a streamed body can take any time.
 */
export type SendRequestOptions = { pool: ConnectionPoolName; signal: AbortSignal; limitMs: number };

/** A response whose headers have arrived. The caller must read the body with text() or chunks(). */
export type TransportResponse = Awaited<ReturnType<Transport["send"]>>;

// Works around a bug in the HTTP client undici 8.8–8.12.4. If a request is sent and aborted in the
// same event loop tick, undici does not reset its HTTP/2 stream. When the response arrives, Node.js
// creates a stream that belongs to no request, and an error on that stream would crash the process.
// The listener below resets such streams. It recognises them by the `:status` header, which only
// responses have.
type StreamCreatedMessage = { stream: ClientHttp2Stream; headers?: Record<string, unknown> };
diagnostics.subscribe("http2.client.stream.created", (message) => {
  const { stream, headers } = message as StreamCreatedMessage;
  stream.on("error", () => {}); // prevents a crash; the code that reads the body still gets the error
  if (headers?.[":status"] !== undefined) stream.close(8);
});

/** Sends HTTP requests to the Kubernetes API server, and owns the connection pools for them. */
export class Transport {
  readonly #connection: Connection;
  readonly #options: TransportOptions & { deadMs: number };
  readonly #url: URL;
  readonly #warn: ReturnType<typeof createApiWarningLogger>;
  readonly #agents = new Map<ConnectionPoolName, Agent>();
  #tls: TlsSettings | undefined;
  readonly #active = new Set<(reason: Error) => void>();
  #closed = false;

  constructor(connection: Connection, options: TransportOptions) {
    this.#connection = connection;
    this.#options = { deadMs: 25_000, ...options };
    this.#url = new URL(connection.server);
    this.#warn = createApiWarningLogger(options.log);
  }

  /**
   * Sends the request, and resolves when the response headers have arrived. Rejects with the
   * signal's reason if it is aborted, and otherwise with a TransportError.
   */
  async send(request: KubeRequest, how: SendRequestOptions) {
    const limit = startDeadline(this.#options.clock, how.limitMs, how.signal);
    const fail = (cause: unknown): never => {
      limit.clear();
      how.signal.throwIfAborted();
      const seen = describeError(limit.expired ? limit.signal.reason : cause);
      throw new TransportError(`cannot ${describeRequest(request)}: ${seen}`, { cause });
    };
    const { body, headers, statusCode: status } = await this
      .#exchange(request, { ...how, signal: limit.signal }).catch(fail);
    body.once("close", () => limit.clear());
    return {
      status,
      header: (name: string) => headers[name]?.toString(), // repeated headers are joined with commas
      text: () => body.text().catch(fail),
      /** Streams the body. The stream is closed if the caller stops iterating. */
      chunks: () => {
        limit.disarm();
        if (headers["content-encoding"] === "gzip") {
          return decompressGzipStream(body, (ms) => this.#options.clock.sleep(ms, how.signal));
        }
        return body[Symbol.asyncIterator]() as AsyncGenerator<Uint8Array>;
      },
    };
  }

  /** Aborts all requests and closes all connections. */
  async close(): Promise<void> {
    this.#closed = true;
    for (const abort of this.#active) abort(createAbortError("the client was closed"));
    // Wait for the aborted HTTP/2 streams to close before closing their connections. Otherwise an
    // internal assertion of undici fails when the program runs on Deno.
    await new Promise<void>((resolve) =>
      runInNextEventLoopTurn(() => runInNextEventLoopTurn(resolve))
    );
    await Promise.all([...this.#agents.values()].map((agent) => agent.destroy()));
  }

  // Sends the request. After a 401 response, sends it again with renewed credentials. That is safe,
  // because the server did not execute the rejected request.
  async #exchange(request: KubeRequest, how: SendRequestOptions): Promise<Dispatcher.ResponseData> {
    // Getting the credentials can hang on a token file or a credential plugin, so the request's
    // timeout applies to this step too.
    const used = await raceWithAbort(this.#connection.credentials(), how.signal);
    const answer = await this.#dispatch(request, how, used);
    if (answer.statusCode !== 401) return answer;
    const renewed = await raceWithAbort(this.#connection.renew(used), how.signal);
    if (renewed === used) return answer;
    await answer.body.text();
    return await this.#dispatch(request, how, renewed);
  }

  async #dispatch(
    request: KubeRequest,
    { pool, signal }: SendRequestOptions,
    { tls, token }: Credentials,
  ): Promise<Dispatcher.ResponseData> {
    signal.throwIfAborted();
    // Delay an abort by one event loop turn. undici mishandles a request that is aborted in the
    // tick in which it was dispatched (see the workaround at the top of this file).
    const controller = new AbortController();
    const abort = (reason: Error): void => runInNextEventLoopTurn(() => controller.abort(reason));
    const release = (): boolean => this.#active.delete(abort);
    this.#active.add(abort);
    signal.addEventListener("abort", () => abort(signal.reason), { once: true });
    const sentAt = this.#options.clock.monotonic();
    let code: number | undefined;
    try {
      const answer = await this.#agent(pool, tls).request({
        ...request,
        origin: this.#url.origin,
        path: this.#url.pathname.replace(/\/$/, "") + request.path,
        headers: {
          accept: "application/json",
          "user-agent": this.#options.userAgent,
          ...request.headers,
          ...this.#connection.headers,
          authorization: token && `Bearer ${token.reveal()}`,
        },
        signal: controller.signal,
      });
      code = answer.statusCode;
      answer.body.once("close", release);
      answer.body.on("error", () => {}); // prevents a crash; the code that reads the body still gets the error
      this.#warn(answer.headers.warning?.toString(), describeRequest(request));
      return answer;
    } catch (error) {
      release();
      throw error;
    } finally {
      this.#observe(request.method, code, (this.#options.clock.monotonic() - sentAt) / 1000);
    }
  }

  #agent(pool: ConnectionPoolName, tls: TlsSettings): Agent {
    if (this.#closed) throw new Error("the client was closed");
    if (tls !== this.#tls) {
      // The TLS settings have changed, so new requests get new connections. Running watches keep
      // their old connections until they end.
      for (const agent of this.#agents.values()) agent.close().catch(() => {});
      this.#agents.clear();
      this.#tls = tls;
    }
    const agent = this.#agents.get(pool) ??
      createConnectionPool(this.#connection, tls, this.#options.deadMs);
    this.#agents.set(pool, agent);
    return agent;
  }

  // Records a request in the metrics, which have the same names as in client-go. Each retry counts
  // as a request, and a watch is counted when it starts.
  #observe(method: string, code: number | undefined, seconds: number): void {
    const { metrics } = this.#options;
    const { host } = this.#url;
    const totalHelp = "Requests to the API server, by status code, method and host.";
    metrics?.counter("rest_client_requests_total", totalHelp, ["code", "method", "host"])
      .inc({ code: String(code ?? "<error>"), method, host });
    const durationHelp =
      "Time from sending a request until its response headers arrive, by method and host.";
    metrics?.histogram("rest_client_request_duration_seconds", durationHelp, ["verb", "host"])
      .observe({ verb: method, host }, seconds);
  }
}

/**
 * Pure: extracts the messages from a Warning header such as `299 - "a text", 299 - "another"`. Only
 * warnings with code 299 come from Kubernetes. Other codes come from HTTP caches and are ignored.
 */
export function parseWarningHeader(header: string): string[] {
  return [...header.matchAll(/\b299 \S+ "((?:[^"\\]|\\.)*)"/g)]
    .map(([, quoted = ""]) => quoted.replace(/\\(.)/g, "$1"));
}

/** Returns a function that logs the warnings of a response, each distinct text only once. */
export function createApiWarningLogger(log: Logger) {
  const isNew = createFirstOccurrenceCheck();
  return (header = "", request: string): void =>
    parseWarningHeader(header).filter(isNew)
      .forEach((warning) => log.warn("API server warning", { request, warning }));
}
