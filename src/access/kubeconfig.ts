// Pure: reads the API server's address and the location of the credentials from kubeconfig files.
// An unsupported setting causes an error that names the setting and suggests an alternative.

import { resolve } from "node:path";
import { Secret } from "../base/secret.ts";
import type { ExecPlugin } from "./exec-plugin.ts";
import {
  type KubeconfigClusterFields,
  type KubeconfigEntry,
  type KubeconfigFile,
  type KubeconfigUserFields,
  readCurrentContext,
} from "./kubeconfig-file.ts";

/** Where a token, key or certificate comes from: inline in the kubeconfig, or from a file. */
export type InlineOrFileSource = { inline: Secret } | { file: string };

export type ApiServerAccessSettings = {
  server: string;
  namespace: string;
  ca?: InlineOrFileSource | undefined;
  clientCert?: InlineOrFileSource | undefined;
  clientKey?: InlineOrFileSource | undefined;
  token?: InlineOrFileSource | undefined;
  /** The kubeconfig's inline token, as a fallback in case its `tokenFile` cannot be read. */
  fallbackToken?: Secret | undefined;
  exec?: ExecPlugin | undefined;
  /**
   * HTTP headers to add to every request. They implement the kubeconfig's impersonation settings
   * and its `disable-compression` setting.
   */
  headers?: Record<string, string | string[]> | undefined;
  /** The kubeconfig's `proxy-url`. It is wrapped in a Secret because it may hold a password. */
  proxyUrl?: Secret | undefined;
  /** The name to expect in the API server's certificate. Defaults to the host name in `server`. */
  serverName?: string | undefined;
  insecure: boolean;
};

/** Returns the access settings of the current context. Errors name the faulty entry. */
export function parseKubeconfig(files: readonly KubeconfigFile[]): ApiServerAccessSettings {
  const { cluster, user, namespace } = readCurrentContext(files);
  const access = { ...clusterAccess(cluster), ...(user && userAccess(user, cluster)), namespace };
  if (!cluster.fields["disable-compression"]) return access;
  return { ...access, headers: { ...access.headers, "accept-encoding": "identity" } };
}

function clusterAccess(
  cluster: KubeconfigEntry<KubeconfigClusterFields>,
): Omit<ApiServerAccessSettings, "namespace"> {
  const { server, "proxy-url": proxyUrl, "tls-server-name": serverName } = cluster.fields;
  const what = `cluster ${cluster.name} of the kubeconfig`;
  if (!server) throw new Error(`${what} has no server`);
  const ca = source("certificate-authority", cluster);
  const insecure = Boolean(cluster.fields["insecure-skip-tls-verify"]);
  if (insecure && ca) {
    throw new Error(
      `${what} sets both a certificate authority and insecure-skip-tls-verify; remove one of the two settings`,
    );
  }
  const secret = proxyUrl ? new Secret(proxyUrl) : undefined;
  return { server, insecure, ca, serverName: serverName || undefined, proxyUrl: secret };
}

function userAccess(
  user: KubeconfigEntry<KubeconfigUserFields>,
  cluster: KubeconfigEntry<KubeconfigClusterFields>,
): Partial<ApiServerAccessSettings> {
  const what = `user ${user.name} of the kubeconfig`;
  const unsupported = ["auth-provider", "username"].find((field) => user.fields[field] ?? false);
  if (unsupported) {
    const remedy = "use an exec plugin, a client certificate, a token or a tokenFile";
    throw new Error(`${what} uses ${unsupported}, which is not supported; ${remedy}`);
  }
  const clientCert = source("client-certificate", user);
  const clientKey = source("client-key", user);
  if (!clientCert !== !clientKey) {
    throw new Error(`${what} needs both a client certificate and its key, or neither`);
  }
  const token = tokenSource(user);
  // As in kubectl, an explicit token or certificate takes precedence over the plugin.
  const exec = token || clientCert ? undefined : execPlugin(user, cluster);
  const { tokenFile, token: inline } = user.fields;
  const fallbackToken = tokenFile && inline ? new Secret(inline) : undefined;
  const headers = impersonation(user.fields, what);
  return { clientCert, clientKey, token, fallbackToken, exec, headers };
}

function tokenSource(
  { fields, directory }: KubeconfigEntry<KubeconfigUserFields>,
): InlineOrFileSource | undefined {
  if (fields.tokenFile) return { file: resolve(directory, fields.tokenFile) };
  return fields.token ? { inline: new Secret(fields.token) } : undefined;
}

const EXEC_API = "client.authentication.k8s.io/";
const EXEC_EXTENSION = "client.authentication.k8s.io/exec";

function execPlugin(
  user: KubeconfigEntry<KubeconfigUserFields>,
  cluster: KubeconfigEntry<KubeconfigClusterFields>,
): ExecPlugin | undefined {
  const { exec } = user.fields;
  if (!exec) return undefined;
  const what = `the exec plugin of kubeconfig user ${user.name}`;
  const { apiVersion, command, interactiveMode, installHint } = exec;
  if (!command) throw new Error(`${what} has no command`);
  if (apiVersion !== `${EXEC_API}v1` && apiVersion !== `${EXEC_API}v1beta1`) {
    throw new Error(
      `${what} has apiVersion ${apiVersion}; the supported versions are ${EXEC_API}v1 and v1beta1`,
    );
  }
  if (interactiveMode === "Always") {
    throw new Error(
      `${what} has interactiveMode Always, and there is no terminal for the plugin's prompts; authenticate with a token instead`,
    );
  }
  return {
    apiVersion,
    command: command.includes("/") ? resolve(user.directory, command) : command,
    args: exec.args ?? [],
    env: Object.fromEntries((exec.env ?? []).map(({ name, value }) => [name, value])),
    installHint: installHint ?? undefined,
    cluster: exec.provideClusterInfo ? clusterInfo(cluster) : undefined,
  };
}

/**
 * Builds the field `spec.cluster` of the ExecCredential that is passed to a credential plugin. If
 * the CA certificate is in a separate file, the caller reads that file and adds its content.
 */
function clusterInfo(
  { fields }: KubeconfigEntry<KubeconfigClusterFields>,
): Record<string, unknown> {
  const own = fields.extensions?.find(({ name }) => name === EXEC_EXTENSION);
  return {
    server: fields.server,
    "tls-server-name": fields["tls-server-name"] ?? undefined,
    "insecure-skip-tls-verify": fields["insecure-skip-tls-verify"] ?? undefined,
    "certificate-authority-data": fields["certificate-authority-data"] ?? undefined,
    "proxy-url": fields["proxy-url"] ?? undefined,
    "disable-compression": fields["disable-compression"] ?? undefined,
    config: own?.extension,
  };
}

/** Returns the Impersonate-* HTTP headers, or undefined if impersonation is not configured. */
function impersonation(
  fields: KubeconfigUserFields,
  what: string,
): ApiServerAccessSettings["headers"] | undefined {
  const { as: user, "as-uid": uid, "as-groups": groups, "as-user-extra": extra } = fields;
  const more = Object.entries(extra ?? {});
  if (!user) {
    if (!uid && !groups?.length && more.length === 0) return undefined;
    throw new Error(
      `${what} sets "as-uid", "as-groups" or "as-user-extra", which also require the field "as"`,
    );
  }
  const several = (values: string[]) => values.length === 1 ? values[0] ?? "" : values;
  return {
    "impersonate-user": user,
    ...(uid ? { "impersonate-uid": uid } : {}),
    ...(groups?.length ? { "impersonate-group": several(groups) } : {}),
    ...Object.fromEntries(
      more.map(([key, values]) => [`impersonate-extra-${encodeHeaderKey(key)}`, several(values)]),
    ),
  };
}

/** Encodes a key for use in a header name: lower case, with invalid characters percent-encoded. */
function encodeHeaderKey(key: string): string {
  return encodeURIComponent(key.toLowerCase())
    .replace(/[()@,;:\\"/[\]?={}]/g, (c) => `%${c.charCodeAt(0).toString(16).toUpperCase()}`);
}

// Returns where to read a certificate or key from. As in kubectl, inline data such as
// `client-key-data` takes precedence over a file path such as `client-key`.
function source(
  name: "certificate-authority" | "client-certificate" | "client-key",
  { fields, directory }: KubeconfigEntry<Record<string, unknown>>,
): InlineOrFileSource | undefined {
  const data = fields[`${name}-data`] as string | null | undefined;
  const file = fields[name] as string | null | undefined;
  if (data) return { inline: new Secret(Buffer.from(data, "base64").toString("utf8")) };
  return file ? { file: resolve(directory, file) } : undefined;
}
