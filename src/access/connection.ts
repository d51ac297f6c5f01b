// Builds the connection to the API server and keeps its credentials current. Credential files are
// reread every few seconds, because the kubelet and certificate tools rotate them in place. A
// credential plugin is run again before its credential expires.

import { readFile } from "node:fs/promises";
import { isDeepStrictEqual } from "node:util";
import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import { Secret } from "../base/secret.ts";
import type { Connection, Credentials } from "../kube/dispatcher.ts";
import { type ExecPluginCredential, runExecPlugin, type RunProgram } from "./exec-plugin.ts";
import { findApiServerAccess, type KubeconfigLookupOptions } from "./find-access.ts";
import type { ApiServerAccessSettings, InlineOrFileSource } from "./kubeconfig.ts";
import { chooseProxy, openProxyTunnel } from "./proxy.ts";
import { RenewableCredential } from "./renewable.ts";

const REREAD_INTERVAL_MS = 10_000;
const MIN_PLUGIN_RUN_INTERVAL_MS = 5_000;

export type ApiServerAccessOptions = KubeconfigLookupOptions & {
  /** Overrides the API server's address from the kubeconfig or the Pod's environment. */
  master?: string | undefined;
  clock: Clock;
  log: Logger;
  /** The function that runs a credential plugin. Required only if the kubeconfig names a plugin. */
  run?: RunProgram;
};

/**
 * Loads the Kubernetes API server's address and credentials.
 * @throws if no API server is configured, or if the configuration is invalid or unsupported
 */
export async function loadConnection(options: ApiServerAccessOptions): Promise<Connection> {
  const access = await findApiServerAccess(options);
  if (!options.master) return connectionOf(access, options);
  // Drop the kubeconfig's `tls-server-name`, because it belongs to the address that is overridden.
  return connectionOf({ ...access, server: options.master, serverName: undefined }, options);
}

function connectionOf(
  access: ApiServerAccessSettings,
  options: ApiServerAccessOptions,
): Connection {
  const { server, namespace, headers, insecure, proxyUrl } = access;
  const { clock, env, log } = options;
  const url = URL.canParse(server) ? new URL(server) : undefined;
  if (url?.protocol !== "https:" && url?.protocol !== "http:") {
    throw new Error(`API server address ${JSON.stringify(server)} is not an http(s) URL`);
  }
  if (insecure) {
    log.warn(
      "the API server's certificate is not verified; set certificate-authority in the kubeconfig",
    );
  }
  // Credentials are only ever sent over TLS.
  const credentials = credentialsOf(url.protocol === "https:" ? access : { insecure }, options);
  const proxy = chooseProxy(url, { env, ...(proxyUrl ? { proxyUrl: proxyUrl.reveal() } : {}) });
  return {
    server: server.replace(/\/+$/, ""),
    namespace,
    headers,
    ...(proxy && {
      dial: async () => {
        const { tls } = await credentials.current();
        return await openProxyTunnel(proxy, url, { ca: tls.ca, clock });
      },
    }),
    credentials: () => credentials.current(),
    renew: (used) => credentials.renew(used),
  };
}

type CredentialSources = Partial<Omit<ApiServerAccessSettings, "server" | "namespace">>;

function credentialsOf(
  access: CredentialSources,
  options: ApiServerAccessOptions,
): RenewableCredential<Credentials> {
  const plugin = pluginOf(access, options);
  let fromPlugin: ExecPluginCredential | undefined;
  let last: Credentials = { tls: { insecure: false } };
  return new RenewableCredential(async (refused) => {
    const { ca, clientCert, clientKey, serverName, insecure = false } = access;
    fromPlugin = await (refused && fromPlugin ? plugin?.renew(fromPlugin) : plugin?.current());
    const text = await readToken(access, last);
    const { token: pluginToken, ...pluginCert } = fromPlugin ?? {};
    const tls = {
      insecure,
      serverName,
      ca: ca && await read(ca),
      cert: clientCert && await read(clientCert),
      key: clientKey && await read(clientKey),
      ...pluginCert,
    };
    last = reuseUnchanged(last, {
      tls,
      token: text === undefined ? pluginToken : new Secret(text),
    });
    return { value: last, validMs: REREAD_INTERVAL_MS };
  }, options);
}

/**
 * Returns the bearer token, if one is configured. If the kubeconfig has both a `tokenFile` and an
 * inline token, the file takes precedence. The inline token (`fallbackToken`) is used only as long
 * as the file has never been readable.
 */
async function readToken(
  { token, fallbackToken }: CredentialSources,
  last: Credentials,
): Promise<string | undefined> {
  if (token === undefined) return undefined;
  const text = await read(token).catch((error: unknown) => {
    if (fallbackToken === undefined || last.token !== undefined) throw error;
    return fallbackToken.reveal();
  });
  if (text.trim() === "") throw new Error("the bearer token for the API server is empty");
  return text.trim();
}

function pluginOf(
  { exec, ca }: CredentialSources,
  { env, run, ...deps }: ApiServerAccessOptions,
): RenewableCredential<ExecPluginCredential> | undefined {
  if (!exec) return undefined;
  if (!run) {
    throw new Error(
      `the credential plugin ${exec.command} cannot be run, because this command does not support credential plugins (the minimal image starts no processes); use a token or a client certificate in the kubeconfig`,
    );
  }
  return new RenewableCredential(
    async () => {
      const data = exec.cluster && ca
        ? { "certificate-authority-data": Buffer.from(await read(ca)).toString("base64") }
        : {};
      const cluster = exec.cluster ? { cluster: { ...exec.cluster, ...data } } : {};
      return await runExecPlugin({ ...exec, ...cluster }, env, { run, clock: deps.clock });
    },
    deps,
    MIN_PLUGIN_RUN_INTERVAL_MS,
  );
}

/**
 * Returns the new credentials (`now`), but keeps the old objects where nothing has changed, so that
 * callers can detect a change with `===`. If the credentials are equal, the result is `old` itself.
 * If only the token differs, the result shares its `tls` object with `old`.
 */
function reuseUnchanged(old: Credentials, now: Credentials): Credentials {
  if (!isDeepStrictEqual(old.tls, now.tls)) return now;
  const same = old.token?.reveal() === now.token?.reveal();
  return same ? old : { ...now, tls: old.tls };
}

async function read(source: InlineOrFileSource): Promise<string> {
  return "inline" in source ? source.inline.reveal() : await readFile(source.file, "utf8");
}
