// Kubeconfig credential plugins (users[].user.exec): external programs that print a token or a
// client certificate. This file implements the client.authentication.k8s.io protocol; the caller
// supplies the function that starts the process.

import { z } from "zod";
import { type Clock, parseTime } from "../base/clock.ts";
import { parseJson } from "../base/json.ts";
import { Secret } from "../base/secret.ts";
import type { ValueWithLifetime } from "./renewable.ts";

/** Runs a program and waits for it to exit. Implemented by mysql/exec.ts. */
export type RunProgram = (
  request: {
    file: string;
    args: readonly string[];
    env: Readonly<Record<string, string>>;
    timeoutMs: number;
    killAfterMs: number;
  },
  signal: AbortSignal,
) => Promise<
  { code: number | null; stdout: string; stderr: string; timedOut: boolean; error?: Error }
>;

export type ExecPlugin = {
  apiVersion: string;
  /** The plugin's executable: an absolute path, or a name to look up in PATH. */
  command: string;
  args: readonly string[];
  env: Readonly<Record<string, string>>;
  installHint?: string | undefined;
  /** The cluster details to pass to the plugin, if the kubeconfig sets `provideClusterInfo`. */
  cluster?: Readonly<Record<string, unknown>> | undefined;
};

export type ExecPluginCredential = { token?: Secret | undefined; cert?: string; key?: string };

const PLUGIN_TIMEOUT_MS = 60_000;
// A credential is renewed this long before it expires. A short-lived credential is instead renewed
// when half of its lifetime has passed.
const RENEW_MARGIN_MS = 60_000;
const MIN_VALID_MS = 1_000;

const text = z.string().nullish();
const credentialSchema = z.looseObject({
  apiVersion: z.string(),
  kind: z.literal("ExecCredential"),
  status: z.looseObject({
    token: text,
    clientCertificateData: text,
    clientKeyData: text,
    expirationTimestamp: text,
  }),
});

/** Runs the plugin once, with this process's environment plus the variables from the kubeconfig. */
export async function runExecPlugin(
  plugin: ExecPlugin,
  env: Readonly<Record<string, string | undefined>>,
  { run, clock }: { run: RunProgram; clock: Clock },
): Promise<ValueWithLifetime<ExecPluginCredential>> {
  const given = Object.entries({ ...env, ...plugin.env }).filter(([, value]) =>
    value !== undefined
  );
  const result = await run({
    file: plugin.command,
    args: plugin.args,
    env: { ...Object.fromEntries(given), KUBERNETES_EXEC_INFO: renderExecInfoEnvValue(plugin) },
    timeoutMs: PLUGIN_TIMEOUT_MS,
    killAfterMs: 5_000,
  }, new AbortController().signal);
  const what = `credential plugin ${plugin.command}`;
  if (result.code !== 0) {
    const hint = plugin.installHint ? `; ${plugin.installHint.trim()}` : "";
    throw new Error(`${what} failed: ${describeExit(result)}${hint}`, { cause: result.error });
  }
  const { expiresAt, ...value } = parseExecCredential(result.stdout, plugin, what);
  const leftMs = expiresAt === undefined ? Infinity : expiresAt - clock.now();
  const validMs = Math.max(leftMs - Math.min(RENEW_MARGIN_MS, leftMs / 2), MIN_VALID_MS);
  return { value, validMs };
}

/**
 * Pure: builds the JSON for the plugin's environment variable KUBERNETES_EXEC_INFO. It always tells
 * the plugin not to prompt for input.
 */
export function renderExecInfoEnvValue({ apiVersion, cluster }: ExecPlugin): string {
  return JSON.stringify({
    apiVersion,
    kind: "ExecCredential",
    spec: { interactive: false, cluster },
  });
}

/** Pure: parses the plugin's output. Errors never quote the output, which holds the credential. */
export function parseExecCredential(
  stdout: string,
  { apiVersion }: Pick<ExecPlugin, "apiVersion">,
  what: string,
): ExecPluginCredential & { expiresAt: number | undefined } {
  const answer = parseJson(stdout);
  if (answer === undefined) {
    throw new Error(`${what} must print an ExecCredential, but its output is not JSON`);
  }
  const parsed = credentialSchema.safeParse(answer);
  if (!parsed.success) {
    const issue = parsed.error.issues[0];
    throw new Error(`${what}: its output is not a valid ExecCredential: ${issue?.path.join(".")}`);
  }
  const { apiVersion: answered, status } = parsed.data;
  if (answered !== apiVersion) {
    throw new Error(
      `${what} returned apiVersion ${answered}, but the kubeconfig says ${apiVersion}`,
    );
  }
  const { token, clientCertificateData: cert, clientKeyData: key } = status;
  if (!cert !== !key) {
    throw new Error(
      `${what} returned only one of clientCertificateData and clientKeyData; both are required`,
    );
  }
  if (!token && !cert) throw new Error(`${what} returned neither a token nor a client certificate`);
  const expiresAt = parseTime(status.expirationTimestamp ?? undefined);
  if (status.expirationTimestamp && expiresAt === undefined) {
    throw new Error(
      `${what} returned a credential whose expirationTimestamp is not a valid time in RFC 3339 format`,
    );
  }
  const pair = cert && key ? { cert, key } : {};
  return { token: token ? new Secret(token) : undefined, ...pair, expiresAt };
}

function describeExit({ code, stderr, timedOut, error }: Awaited<ReturnType<RunProgram>>): string {
  if (error) return "the plugin could not be started";
  if (timedOut) return `the plugin did not exit within ${PLUGIN_TIMEOUT_MS} ms`;
  const output = stderr.trim().slice(-1000);
  return `the plugin exited with code ${code}${output ? `: ${output}` : ""}`;
}
