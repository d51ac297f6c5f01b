// Configures undici's connections to the API server: TLS, HTTP/2 and the detection of a dead peer.

import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import nodeTls from "node:tls";
import { Agent, buildConnector } from "undici";
import type { Secret } from "../base/secret.ts";

export type TlsSettings = {
  ca?: string | undefined;
  cert?: string | undefined;
  key?: string | undefined;
  serverName?: string | undefined;
  insecure: boolean;
};

/** The TLS settings and bearer token with which a client authenticates to the API server. */
export type Credentials = { readonly tls: TlsSettings; readonly token?: Secret | undefined };

/** The address of an API server and the credentials for it. src/access creates this object. */
export interface Connection {
  readonly server: string; // https://host:port, possibly with a base path
  readonly namespace: string; // the default namespace
  /** Added to every request. They override request headers of the same name. */
  readonly headers?: Readonly<Record<string, string | string[]>> | undefined;
  /** Opens a tunnel to the server. Set only if a proxy is used. */
  readonly dial?: () => Promise<Duplex>;
  /**
   * Returns the current credentials. The client calls this for every request, and compares the
   * result with `===` to detect changes. So return the same object while the credentials are
   * unchanged. Also reuse its `tls` object, because a new one makes the client open new
   * connections.
   */
  credentials(): Promise<Credentials>;
  /**
   * Called after the API server rejected the credentials `used`. Returns newer credentials if any
   * are available, and otherwise `used`.
   */
  renew(used: Credentials): Promise<Credentials>;
}

/** The connection could not be established, so the request was not sent. */
export class NotConnectedError extends Error {
  override readonly name = "NotConnectedError";
}

/**
 * Creates an undici Agent, a pool of connections to the API server with these TLS settings. It
 * closes an HTTP/2 connection after at most `deadMs` of silence.
 */
export function createConnectionPool(
  connection: Connection,
  tls: TlsSettings,
  deadMs: number,
): Agent {
  // Use HTTP/1.1 if any header has several values. On HTTP/2, undici 8.14.1 joins the values with
  // commas, which would merge two Impersonate-Group headers into one group.
  const allowH2 = !Object.values(connection.headers ?? {}).some(Array.isArray);
  const connect = connector(connection, tls, allowH2);
  // Use undici's Agent class, because it opens a new connection when the server starts to close the
  // old one (HTTP/2 GOAWAY). undici's Client class would block new requests until the running ones
  // end.
  //
  // The number of connections is unlimited. With a limit, long-running watches could occupy all
  // HTTP/2 streams and block other requests.
  return new Agent({
    allowH2,
    // Disable undici's timeouts. Every request has its own deadline, and a watch can be idle for
    // minutes.
    headersTimeout: 0,
    bodyTimeout: 0,
    keepAliveTimeout: 60_000,
    // Enlarge the HTTP/2 flow-control windows, because the defaults allow only a few MB/s at a
    // round-trip time of 10 ms. `initialWindowSize` is set at the top level, because undici ignores
    // it inside `h2Options`.
    initialWindowSize: 8 << 20,
    h2Options: {
      connectionWindowSize: 16 << 20,
      // undici closes a connection whose last PING is unanswered when the next one is due. TCP alone
      // would take 15 minutes to notice a dead server.
      pingInterval: Math.ceil(deadMs / 2),
    },
    connect: (to: buildConnector.Options, callback: buildConnector.Callback) =>
      connect(to, (...[cause, socket]) => {
        // Always wrap a connection error. undici treats some of its own error types specially, and
        // would leave the request pending forever if it got one of them here.
        if (cause) return callback(new NotConnectedError("no connection", { cause }), null);
        callback(null, socket);
      }),
  });
}

function connector(
  { dial }: Connection,
  { serverName, insecure, ...material }: TlsSettings,
  allowH2: boolean,
): buildConnector.connector {
  const direct = buildConnector({
    ...material,
    ca: material.ca ?? loadSystemCas(),
    servername: serverName,
    rejectUnauthorized: !insecure,
    allowH2,
    preferH2: true,
    timeout: 10_000,
    keepAlive: true,
    keepAliveInitialDelay: 15_000,
  });
  if (!dial) return direct;
  return (to, callback) => {
    dial().then((stream) => {
      const socket = stream as Socket; // safe, because undici calls only stream methods
      if (to.protocol === "https:") direct({ ...to, httpSocket: socket }, callback);
      else callback(null, socket);
    }, (error: Error) => callback(error, null));
  };
}

let systemCas: string[] | undefined;

/** Returns the CA certificates of the JavaScript runtime and of the operating system. */
function loadSystemCas(): string[] {
  return systemCas ??= [
    ...nodeTls.getCACertificates("default"),
    ...nodeTls.getCACertificates("system"),
  ];
}
