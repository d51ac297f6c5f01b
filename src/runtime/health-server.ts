// A minimal HTTP server for probes and metrics. It accepts only GET, and `handle` supplies the
// responses.

import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import process from "node:process";
import { describeError } from "../base/errors.ts";

// Load node:http with getBuiltinModule() to save memory. An `import` would evaluate all of the
// module's exports, including a WebSocket client that takes 2 MB.
const { createServer } = process.getBuiltinModule("node:http");

export type HealthRequest = { path: string; query: URLSearchParams };
export type HealthResponse = { status: number; body: string; contentType?: string };

export interface HealthServerOptions {
  address: string; // "::" means all IPv4 and IPv6 addresses, or only the IPv4 ones if the host has no IPv6
  port: number; // 0 picks a free port
  /** The signal is aborted when the client has disconnected or the server closes. */
  handle(request: HealthRequest, signal: AbortSignal): Promise<HealthResponse> | HealthResponse;
}

export type HealthServer = Awaited<ReturnType<typeof startHealthServer>>;

/**
 * Starts listening; rejects if the port cannot be bound. close() drops idle connections and waits
 * for running requests.
 */
export async function startHealthServer({ address: host, port, handle }: HealthServerOptions) {
  const running = new Set<AbortController>();
  let isClosing = false;
  const limits = { requestTimeout: 10_000, headersTimeout: 10_000 };
  const server = createServer(limits, async (request, response) => {
    const abortRequest = new AbortController();
    running.add(abortRequest);
    response.once("close", () => {
      running.delete(abortRequest);
      // Skip abort() for a finished response. It is not needed then, and it is slow because it
      // builds a stack trace.
      if (!response.writableEnded) abortRequest.abort();
    });
    const ready = await answer(request, (parsed) => handle(parsed, abortRequest.signal))
      .catch((error: unknown) => errorResponse(500, describeError(error)));
    send(response, ready, isClosing);
  });
  // Without a host, the runtime chooses IPv6 if the machine has it.
  server.listen({ host: host === "::" ? undefined : host, port });
  await once(server, "listening").catch((cause) => {
    throw new Error(`cannot listen on ${host}:${port}`, { cause });
  });
  const close = (): Promise<void> =>
    new Promise((resolve) => {
      isClosing = true;
      server.close(() => resolve());
      for (const abortRequest of running) abortRequest.abort();
      server.closeIdleConnections();
    });
  return { port: (server.address() as AddressInfo).port, close };
}

function errorResponse(status: number, error: string): HealthResponse {
  return { status, body: JSON.stringify({ error }) };
}

async function answer(
  { method, url = "/" }: IncomingMessage,
  handle: (request: HealthRequest) => Promise<HealthResponse> | HealthResponse,
): Promise<HealthResponse> {
  if (method !== "GET") return errorResponse(405, "method not allowed");
  const parsed = URL.parse(url, "http://localhost");
  if (!parsed) return errorResponse(400, "bad request");
  return await handle({ path: parsed.pathname, query: parsed.searchParams });
}

// Writes the response. During shutdown it also closes the connection, because a keep-alive
// connection would block close().
function send(
  response: ServerResponse,
  { status, body, contentType = "application/json" }: HealthResponse,
  isClosing: boolean,
): void {
  if (response.destroyed) return;
  if (isClosing) response.setHeader("connection", "close");
  if (status === 405) response.setHeader("allow", "GET");
  const length = Buffer.byteLength(body);
  response.writeHead(status, { "content-type": contentType, "content-length": length }).end(body);
}
