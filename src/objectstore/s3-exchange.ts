// Sends one HTTP request to S3 and reads the complete response. The request times out when no data
// moves for a while (an idle timeout). This detects a dead connection within seconds, but still
// lets a large object take minutes on a slow link.

import { Agent, type Dispatcher, ProxyAgent } from "undici";
import { type Clock, startDeadline } from "../base/clock.ts";
import type { S3Request, S3Response } from "./s3-answer.ts";

export type HttpRequest = {
  readonly origin: string;
  /** Includes the query string. */
  readonly path: string;
  readonly method: S3Request["method"];
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Buffer | undefined;
  readonly idleMs: number;
};

/**
 * The timeout for an entire request. It ends a very slow transfer that never hits the idle timeout.
 */
const TOTAL_TIMEOUT_MS = 600_000;
const SLICE_BYTES = 256 * 1024;

/**
 * Sends the request and returns the complete response. @throws a network error or a TimeoutError
 */
export async function sendHttpRequest(
  { agent, clock }: { readonly agent: Connections; readonly clock: Clock },
  { body, headers, idleMs, method, origin, path }: HttpRequest,
  signal: AbortSignal,
): Promise<S3Response> {
  using total = startDeadline(clock, TOTAL_TIMEOUT_MS, signal);
  using idle = startDeadline(clock, idleMs, total.signal);
  let isOver = false;
  // Splits a large request body into slices, and restarts the idle timeout at each slice. The HTTP
  // client (undici) takes the next slice only after the socket has accepted the previous one, so
  // each slice shows that the upload is progressing.
  function* slices(data: Buffer): Generator<Buffer> {
    for (let at = 0; at < data.length && !isOver; at += SLICE_BYTES) {
      idle.restart(idleMs);
      yield data.subarray(at, at + SLICE_BYTES);
    }
  }
  try {
    const isLarge = body !== undefined && body.length > SLICE_BYTES;
    const response = await agent.request({
      origin,
      path,
      method,
      headers: isLarge ? { ...headers, "content-length": String(body.length) } : headers,
      // undici accepts any iterable as the body, although its type declarations do not allow it.
      body: isLarge ? slices(body) as unknown as Buffer : body ?? null,
      signal: idle.signal,
    });
    const chunks: Buffer[] = [];
    idle.restart(idleMs);
    for await (const chunk of response.body) {
      idle.restart(idleMs);
      chunks.push(chunk);
    }
    const named = Object.entries(response.headers).map(([name, value]) => [name, String(value)]);
    return {
      status: response.statusCode,
      headers: Object.fromEntries(named),
      body: Buffer.concat(chunks),
    };
  } finally {
    isOver = true;
  }
}

export type Connections = Dispatcher;

/** `proxy` is the URL of an HTTP proxy. TLS still ends at the service. */
export function openConnections(
  { ca, proxy }: { readonly ca?: string | undefined; readonly proxy?: string | undefined },
): Connections {
  const connect = { timeout: 10_000, allowH2: false, ...(ca !== undefined && { ca }) };
  // Disable undici's timeouts, because sendHttpRequest() enforces its own.
  const options = { allowH2: false, connections: 32, headersTimeout: 0, bodyTimeout: 0 };
  return proxy === undefined
    ? new Agent({ ...options, connect })
    : new ProxyAgent({ ...options, uri: proxy, requestTls: connect });
}
