// Reads the certificates that a MySQL server presents, and explains how to trust them. The
// connection ends after the TLS handshake, so the server gets neither a user name nor a password.

import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { connect as connectTls } from "node:tls";
import { type Clock, startDeadline } from "../base/clock.ts";
import type { Endpoint } from "./shell/request.ts";

const TIMEOUT_MS = 4_000;
/** The packet SSLRequest: 32 bytes, number 1, with the flags CLIENT_PROTOCOL_41 and CLIENT_SSL. */
const SSL_REQUEST = Buffer.concat([Buffer.of(32, 0, 0, 1, 0, 0x0a), Buffer.alloc(30)]);

/** The last certificate of the server's chain. Undefined if there is no TLS server. */
export async function readPresentedCa(
  server: Endpoint,
  clock: Clock,
): Promise<X509Certificate | undefined> {
  using deadline = startDeadline(clock, TIMEOUT_MS);
  const socket = connect(server.port, server.host);
  try {
    await once(socket, "data", { signal: deadline.signal });
    socket.write(SSL_REQUEST);
    const secure = connectTls({ socket, rejectUnauthorized: false, ca: [] }).on("error", () => {});
    await once(secure, "secureConnect", { signal: deadline.signal });
    let last = secure.getPeerCertificate(true);
    while (last.issuerCertificate && last.issuerCertificate !== last) last = last.issuerCertificate;
    return new X509Certificate(last.raw);
  } catch {
    return undefined; // the refusal is then given without a certificate
  } finally {
    socket.destroy();
  }
}

/** Pure: why a source gets no password, and the remedy. It has no final full stop. */
export function describeUntrustedSource(presented: X509Certificate | undefined): string {
  const refusal = "no password is sent to a source that is not verified. Set " +
    "spec.replica.source.caBundle to its CA, or accept any server with insecureSkipTLSVerify: true";
  if (presented === undefined) return refusal;
  const issuer = JSON.stringify(presented.issuer);
  // OpenSSL trusts only a chain that ends with a self-signed certificate.
  if (!presented.verify(presented.publicKey)) return `${refusal}. Its CA is ${issuer}`;
  return `${refusal}. If its CA has the SHA-256 fingerprint ${presented.fingerprint256}, pin it ` +
    `with caBundle: ${JSON.stringify(presented.toString())}`;
}
