// Sends a KubeRequest over HTTP/2, or HTTP/1.1 if ALPN selects it, and returns the raw response. It
// adds the common headers, renews rejected credentials and records request metrics.
//
// A clean end of a body does not prove that the body is complete: Node.js reports some stream
// resets and lost connections as a normal end.

import diagnostics from "node:diagnostics_channel";
import type { ClientHttp2Stream } from "node:http2";
import type { Agent, Dispatcher } from "undici";
import { type Clock, nextTurn, startDeadline, unlessAborted } from "../base/clock.ts";
import { abortReason, describeError } from "../base/errors.ts";
import { firstTimeFilter, type Logger } from "../base/log.ts";
import type { MetricRegistry } from "../base/metrics.ts";
import type { Connection, Credentials, TlsMaterial } from "./dispatcher.ts";
import { NotConnectedError, openAgent } from "./dispatcher.ts";
import { inflate } from "./inflate.ts";
import { describeRequest, type KubeRequest } from "./request.ts";

/**
 * Names a connection pool. With separate pools, watches cannot delay other requests, and neither
 * can delay a Lease renewal.
 */
export type Lane = "watch" | "request" | "lease";

/**
 * No complete response arrived. Unless `unsent` is true, the server may have executed the request.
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
  /** An HTTP/2 connection is pinged every pingMs and closed after deadMs without any data. */
  pingMs?: number;
  deadMs?: number;
};

/** `limitMs` is the timeout for the complete body with text(), or for the headers with chunks(). */
export type SendOptions = { lane: Lane; signal: AbortSignal; limitMs: number };

/** The caller must consume the body with text() or chunks(). */
export type TransportResponse = Awaited<ReturnType<Transport["send"]>>;

// Workaround: undici 8.8–8.12.4 sends no RST_STREAM for a request that is aborted in the tick of
// its dispatch. When the response arrives, Node.js creates an orphaned stream whose 'error' event
// would crash the process. Only such a stream has :status among its request headers, so only
// orphans are reset here.
type Created = { stream: ClientHttp2Stream; headers?: Record<string, unknown> };
diagnostics.subscribe("http2.client.stream.created", (message) => {
  const { stream, headers } = message as Created;
  stream.on("error", () => {}); // the body's reader gets the error as well
  if (headers?.[":status"] !== undefined) stream.close(8);
});

export class Transport {
  readonly #connection: Connection;
  readonly #options: TransportOptions & { pingMs: number; deadMs: number };
  readonly #url: URL;
  readonly #warn: ReturnType<typeof warningLog>;
  readonly #agents = new Map<Lane, Agent>();
  #tls: TlsMaterial | undefined;
  readonly #active = new Set<(reason: Error) => void>();
  #closed = false;

  constructor(connection: Connection, options: TransportOptions) {
    this.#connection = connection;
    this.#options = { pingMs: 10_000, deadMs: 25_000, ...options };
    this.#url = new URL(connection.server);
    this.#warn = warningLog(options.log);
  }

  /** Sends and waits for status and headers. Rejects with signal.reason or a TransportError. */
  async send(request: KubeRequest, how: SendOptions) {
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
      /** Streams the body. Leaving the loop early closes the stream. */
      chunks: () => {
        limit.disarm();
        if (headers["content-encoding"] === "gzip") return inflate(body);
        return body[Symbol.asyncIterator]() as AsyncGenerator<Uint8Array>;
      },
    };
  }

  /** Aborts all requests and closes all connections. */
  async close(): Promise<void> {
    this.#closed = true;
    for (const abort of this.#active) abort(abortReason("the client was closed"));
    // Let the streams close before their connections: in the other order, undici fails an assertion
    // on Deno.
    await new Promise<void>((resolve) => nextTurn(() => nextTurn(resolve)));
    await Promise.all([...this.#agents.values()].map((agent) => agent.destroy()));
  }

  // A request that got 401 was not executed, so it is safe to resend with renewed credentials.
  async #exchange(request: KubeRequest, how: SendOptions): Promise<Dispatcher.ResponseData> {
    // Reading a token file or running a plugin can hang, so the request's deadline applies.
    const used = await unlessAborted(this.#connection.credentials(), how.signal);
    const answer = await this.#dispatch(request, how, used);
    if (answer.statusCode !== 401) return answer;
    const renewed = await unlessAborted(this.#connection.renew(used), how.signal);
    if (renewed === used) return answer;
    await answer.body.text();
    return await this.#dispatch(request, how, renewed);
  }

  async #dispatch(
    request: KubeRequest,
    { lane, signal }: SendOptions,
    { tls, token }: Credentials,
  ): Promise<Dispatcher.ResponseData> {
    signal.throwIfAborted();
    // Delay an abort by one event loop turn, so that it never falls in the tick of the dispatch
    // (see the workaround at the top).
    const controller = new AbortController();
    const abort = (reason: Error): void => nextTurn(() => controller.abort(reason));
    const release = (): boolean => this.#active.delete(abort);
    this.#active.add(abort);
    signal.addEventListener("abort", () => abort(signal.reason), { once: true });
    const sentAt = this.#options.clock.monotonic();
    let code: number | undefined;
    try {
      const answer = await this.#agent(lane, tls).request({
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
      answer.body.on("error", () => {}); // the reader gets the error; without a listener it would crash the process
      this.#warn(answer.headers.warning?.toString(), describeRequest(request));
      return answer;
    } catch (error) {
      release();
      throw error;
    } finally {
      this.#observe(request.method, code, (this.#options.clock.monotonic() - sentAt) / 1000);
    }
  }

  #agent(lane: Lane, tls: TlsMaterial): Agent {
    if (this.#closed) throw new Error("the client was closed");
    if (tls !== this.#tls) {
      // Running watches keep their old connections until they end. New requests use new ones.
      for (const agent of this.#agents.values()) agent.close().catch(() => {});
      this.#agents.clear();
      this.#tls = tls;
    }
    const agent = this.#agents.get(lane) ?? openAgent(this.#connection, tls, this.#options);
    this.#agents.set(lane, agent);
    return agent;
  }

  // The metrics have client-go's names. Each retry is counted, and a watch is counted when it
  // starts.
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
 * Pure: extracts the texts of a header like `299 - "a text", 299 - "with \"quotes\""`. Kubernetes
 * uses only code 299; other codes come from HTTP caches.
 */
export function parseWarnings(header: string): string[] {
  return [...header.matchAll(/\b299 \S+ "((?:[^"\\]|\\.)*)"/g)]
    .map(([, quoted = ""]) => quoted.replace(/\\(.)/g, "$1"));
}

/** Returns a function that logs the warnings of a response, each distinct text only once. */
export function warningLog(log: Logger) {
  const isNew = firstTimeFilter();
  return (header = "", request: string): void =>
    parseWarnings(header).filter(isNew)
      .forEach((warning) => log.warn("API server warning", { request, warning }));
}
