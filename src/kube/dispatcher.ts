// How undici connects: TLS and its credentials, HTTP/2 settings, and noticing when a peer is dead. Knows
// nothing of requests.

import type { Socket } from "node:net";
import process from "node:process";
import type { Duplex } from "node:stream";
import type { TLSSocket } from "node:tls";
import type { buildConnector as Connecting } from "undici";
import type { Clock } from "../base/clock.ts";
import { Agent, buildConnector } from "../base/http-agent.ts";
import type { Secret } from "../base/secret.ts";

export type TlsMaterial = {
  ca?: string | undefined;
  cert?: string | undefined;
  key?: string | undefined;
  serverName?: string | undefined;
  insecure: boolean;
};

export type Credentials = { readonly tls: TlsMaterial; readonly token?: Secret | undefined };

/** Where an API server is, how it is reached and what proves who is at either end: src/access finds these things. */
export interface Connection {
  readonly server: string; // https://host:port, possibly with a base path
  readonly namespace: string; // the one meant when none is named
  /** Sent with every request, in place of its own of the same name. */
  readonly headers?: Readonly<Record<string, string | string[]>> | undefined;
  /** Opens a byte stream to the server where that is not plain TCP: through a proxy. */
  readonly dial?: () => Promise<Duplex>;
  /**
   * What is valid now; asked for every request. As long as nothing has changed it is the same object, and
   * its `tls` as long as that has not: another one means other connections.
   */
  credentials(): Promise<Credentials>;
  /** Called when the server refused `used`: newer ones, or the same object when there are none. */
  renew(used: Credentials): Promise<Credentials>;
}

/** A peer is asked for a sign of life every pingMs and given up after deadMs without one. */
type Patience = { clock: Clock; pingMs: number; deadMs: number };

const LOOKS = 10; // how often within deadMs

/** There was no connection, so nothing was sent. */
export class NotConnectedError extends Error {
  override readonly name = "NotConnectedError";
}

/** As many connections to the API server as its requests need, all made with this material. */
export function openAgent(connection: Connection, tls: TlsMaterial, patience: Patience): Agent {
  const { clock, deadMs, pingMs } = patience;
  // undici 8.12.4 joins the values of a repeated header by commas on HTTP/2: two groups would become one.
  const allowH2 = !Object.values(connection.headers ?? {}).some(Array.isArray);
  const connect = connector(connection, tls, allowH2);
  // An Agent, because it gives up a pool whose connection the server wants to end: its Client would keep
  // new requests waiting for the running ones. No limit on connections: when a session's streams are used
  // up, undici opens another one; with a limit, requests would wait behind watches without an error.
  return new Agent({
    allowH2,
    // Every request has a deadline of its own, and watches are quiet for minutes.
    headersTimeout: 0,
    bodyTimeout: 0,
    keepAliveTimeout: 60_000,
    // Only this top-level option is honoured. The defaults give a few MB/s at 10 ms round trip.
    initialWindowSize: 8 << 20,
    h2Options: { pingInterval: pingMs, connectionWindowSize: 16 << 20 },
    connect: (to: Connecting.Options, callback: Connecting.Callback) =>
      connect(to, (...[cause, socket]) => {
        // Wrapped: after some errors of its own undici keeps the request waiting without an end.
        if (cause) return callback(new NotConnectedError("no connection", { cause }), null);
        if ((socket as TLSSocket).alpnProtocol === "h2") endWhenSilent(socket, clock, deadMs);
        callback(null, socket);
      }),
  });
}

function connector(
  { dial }: Connection,
  { serverName, insecure, ...material }: TlsMaterial,
  allowH2: boolean,
): Connecting.connector {
  const direct = buildConnector({
    ...material,
    ca: material.ca ?? systemAuthorities(),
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
      const socket = stream as Socket; // undici only uses it as a stream
      if (to.protocol === "https:") direct({ ...to, httpSocket: socket }, callback);
      else callback(null, socket);
    }, (error: Error) => callback(error, null));
  };
}

let authorities: string[] | undefined;

/** Those of the machine, a company's own among them, beside the runtime's; undefined where it cannot tell. */
function systemAuthorities(): string[] | undefined {
  const tls = process.getBuiltinModule("node:tls"); // an import would read the root certificates at every start
  // Deno has no such function and asks DENO_TLS_CA_STORE.
  if (typeof tls.getCACertificates !== "function") return undefined;
  return authorities ??= [...tls.getCACertificates("default"), ...tls.getCACertificates("system")];
}

/**
 * Destroys the socket when nothing has come for deadMs. For HTTP/2, where undici sends PINGs but never notices that no
 * answer comes, and unanswered PINGs also keep TCP's keepalive from noticing: a dead peer would be silent for a quarter
 * of an hour. Looks are counted, not time: of a process that was suspended nobody has been silent.
 */
function endWhenSilent(socket: Socket, clock: Clock, deadMs: number): void {
  let [bytes, silentLooks] = [-1, 0];
  let cancel = (): void => {};
  const look = (): void => {
    silentLooks = socket.bytesRead === bytes ? silentLooks + 1 : 0;
    bytes = socket.bytesRead;
    if (silentLooks < LOOKS) cancel = clock.setTimer(deadMs / LOOKS, look);
    else socket.destroy(new Error(`the peer did not answer a ping for ${deadMs} ms`));
  };
  socket.once("close", () => cancel());
  look();
}
