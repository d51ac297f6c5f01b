// Chooses the proxy for the API server and opens an HTTP CONNECT tunnel through it. TLS and HTTP/2
// run end to end inside the tunnel.

import { BlockList, isIP } from "node:net";
import type { Duplex } from "node:stream";
import tls from "node:tls";
import { buildConnector, Client } from "undici";
import { type Clock, raceWithAbort, startDeadline } from "../base/clock.ts";
import { describeError } from "../base/errors.ts";

type Env = Readonly<Record<string, string | undefined>>;

/**
 * Returns the proxy to use, if any. The kubeconfig's `proxy-url` takes precedence over the
 * variables HTTPS_PROXY and HTTP_PROXY. Those variables do not apply to loopback addresses or to
 * servers in NO_PROXY. Throws if the proxy's URL is not http(s).
 */
export function chooseProxy(server: URL, from: { proxyUrl?: string; env: Env }): URL | undefined {
  if (from.proxyUrl) return parseProxy(from.proxyUrl, "proxy-url of the kubeconfig");
  const name = server.protocol === "https:" ? "HTTPS_PROXY" : "HTTP_PROXY";
  // An empty variable counts as unset.
  const value = from.env[name] || from.env[name.toLowerCase()];
  const noProxy = from.env.NO_PROXY || from.env.no_proxy || "";
  if (!value || isExempt(server, noProxy)) return undefined;
  return parseProxy(value.includes("://") ? value : `http://${value}`, name);
}

// Parses a proxy URL. Errors do not quote the URL, because it may hold a password.
function parseProxy(value: string, where: string): URL {
  const url = URL.canParse(value) ? new URL(value) : undefined;
  if (url?.protocol === "http:" || url?.protocol === "https:") return url;
  const kind = url ? `is a ${url.protocol.slice(0, -1)} proxy` : "is not a URL";
  throw new Error(`${where} ${kind}, which is not supported; use an http:// or https:// proxy`);
}

const LOOPBACK = ["localhost", "127.0.0.0/8", "::1/128"];

/**
 * True if the server is reached without a proxy: it is on loopback or matches NO_PROXY. A NO_PROXY
 * entry is a domain (with its subdomains), an IP address, a CIDR range or "*", with an optional
 * port. undici's own EnvHttpProxyAgent has no CIDR ranges.
 */
function isExempt(server: URL, noProxy: string): boolean {
  const host = server.hostname.replace(/^\[|\]$/g, "");
  const port = server.port || (server.protocol === "https:" ? "443" : "80");
  const entries = noProxy.split(/[\s,]+/).filter(Boolean);
  return [...LOOPBACK, ...entries].some((entry) => {
    if (entry === "*") return true;
    const [, name = entry, only = port] = /^(\[[^\]]+\]|[^:]+):(\d+)$/.exec(entry) ?? [];
    return only === port && matches(host, name.replace(/^\[|\]$/g, "").toLowerCase());
  });
}

function matches(host: string, entry: string): boolean {
  const [address = "", prefix] = entry.split("/");
  if (isIP(address) === 0) {
    const name = entry.replace(/^\*?\./, "");
    return host === name || host.endsWith(`.${name}`);
  }
  if (isIP(host) === 0) return false;
  const family = (ip: string) => isIP(ip) === 6 ? "ipv6" : "ipv4";
  const list = new BlockList();
  const widest = isIP(address) === 6 ? 128 : 32;
  list.addSubnet(address, prefix === undefined ? widest : Number(prefix), family(address));
  return list.check(host, family(host));
}

const TUNNEL_TIMEOUT_MS = 10_000;

/**
 * Opens a tunnel to the API server through the proxy. `ca` is the Kubernetes cluster's CA
 * certificate. When connecting to an HTTPS proxy, it is trusted in addition to the default CAs.
 */
export async function openProxyTunnel(
  proxy: URL,
  server: URL,
  { ca, clock }: { ca: string | undefined; clock: Clock },
): Promise<Duplex> {
  const port = server.port || (server.protocol === "https:" ? "443" : "80");
  const target = `${server.hostname}:${port}`;
  const headers: Record<string, string> = { host: target };
  if (proxy.username) {
    const login = [proxy.username, proxy.password].map(decodeURIComponent).join(":");
    headers["proxy-authorization"] = `Basic ${Buffer.from(login).toString("base64")}`;
  }
  const connect = buildConnector({ allowH2: false, ca: ca && [...tls.rootCertificates, ca] });
  const client = new Client(proxy.origin, {
    // undici would expect the proxy's certificate to name the server in the header `host`.
    connect: (to, callback) => connect({ ...to, servername: "" }, callback),
  });
  using deadline = startDeadline(clock, TUNNEL_TIMEOUT_MS);
  try {
    const request = client.connect({ path: target, headers });
    const { socket, statusCode } = await raceWithAbort(request, deadline.signal);
    if (statusCode === 200) return socket;
    socket.destroy();
    throw new Error(`it answered ${statusCode}`);
  } catch (cause) {
    const message = `cannot reach ${target} through the proxy ${proxy.origin}`;
    throw new Error(`${message}: ${describeError(cause)}`);
  } finally {
    await client.destroy(); // an open tunnel no longer belongs to the client
  }
}
