// Provides S3 credentials. They are either read from a mounted Secret, or are temporary credentials
// that the cloud provider issues to the Pod's ServiceAccount. The provider's credential service is
// contacted only if it is configured in the Pod's environment variables.

import { readFile } from "node:fs/promises";
import { request } from "undici";
import { type Clock, parseTime } from "../base/clock.ts";
import { describeError } from "../base/errors.ts";
import { Secret } from "../base/secret.ts";
import { StoreError } from "./object-store.ts";
import { awsDomainOf } from "./s3-address.ts";
import { isTransientS3Error } from "./s3-answer.ts";
import { openConnections } from "./s3-exchange.ts";
import { findXmlElementText } from "./s3-xml.ts";
import type { S3Credentials } from "./s3-signature.ts";

export type S3CredentialsOptions = {
  /** The mount path of the credentials Secret, if there is one. */
  readonly directory?: string | undefined;
  readonly region: string;
  readonly proxy?: string | undefined;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
};

/**
 * The cloud's credential service is down or busy. S3Store retries after this error, as it does
 * after a transient storage error.
 */
export class CredentialsUnavailableError extends StoreError {
  readonly remedy: string = "check why the cloud's credential service does not answer this Pod";
}

export type TemporaryCredentials<T = S3Credentials> = {
  readonly keys: T;
  readonly expiresAt: number;
};

/** Temporary credentials are renewed this long before they expire. */
const RENEW_MARGIN_MS = 300_000;
const TIMEOUTS = { headersTimeout: 10_000, bodyTimeout: 10_000 };

/** Returns the function that S3Store calls for credentials before each request. */
export function createS3CredentialsProvider(
  options: S3CredentialsOptions,
): () => Promise<S3Credentials> {
  const { clock, directory, env } = options;
  if (directory !== undefined) return () => readKeys(directory);
  const fetchTemporary = env["AWS_WEB_IDENTITY_TOKEN_FILE"] !== undefined
    ? () => fetchWithWebIdentity(options)
    : env["AWS_CONTAINER_CREDENTIALS_FULL_URI"] !== undefined
    ? () => fetchWithPodIdentity(env)
    : undefined;
  if (fetchTemporary === undefined) {
    throw new StoreError(
      "no S3 credentials: set credentialsSecret, or use a ServiceAccount that is bound to a cloud role",
    );
  }
  return cacheUntilExpiry(fetchTemporary, clock);
}

export function cacheUntilExpiry<T>(
  fetchTemporary: () => Promise<TemporaryCredentials<T>>,
  clock: Clock,
): (refused?: unknown) => Promise<T> {
  let cached: TemporaryCredentials<T> | undefined;
  return async (refused) => {
    if (
      cached === undefined || cached.keys === refused ||
      clock.now() > cached.expiresAt - RENEW_MARGIN_MS
    ) {
      cached = await fetchTemporary();
    }
    return cached.keys;
  };
}

/**
 * Reads the credentials from the mounted Secret, and trims the trailing newline that editors add.
 * It is called for each request, so that rotated credentials take effect at once.
 */
async function readKeys(directory: string): Promise<S3Credentials> {
  const read = (name: string) =>
    readFile(`${directory}/${name}`, "utf8").then((text) => text.trim(), () => "");
  const [accessKey, secretKey, sessionToken] = await Promise.all(
    ["accessKey", "secretKey", "sessionToken"].map(read),
  );
  if (!accessKey || !secretKey) {
    throw new StoreError("the credentials' Secret needs the keys accessKey and secretKey");
  }
  return {
    accessKey,
    secretKey: new Secret(secretKey),
    ...(sessionToken && { sessionToken: new Secret(sessionToken) }),
  };
}

/** Sends a request to a credential service. @throws CredentialsUnavailableError */
export async function callService(
  what: string,
  url: string,
  { proxy, ...options }: Record<string, unknown> & { readonly proxy?: string | undefined },
): Promise<{ readonly status: number; readonly text: string }> {
  const dispatcher = openConnections({ proxy });
  try {
    const answer = await request(url, { ...TIMEOUTS, ...options, dispatcher });
    return { status: answer.statusCode, text: await answer.body.text() };
  } catch (error) {
    throw new CredentialsUnavailableError(`cannot get ${what}: ${describeError(error)}`);
  } finally {
    await dispatcher.destroy();
  }
}

const WEB_IDENTITY = "S3 credentials for the web identity";
const POD_IDENTITY = "S3 credentials for the Pod's identity";

async function fetchWithWebIdentity(
  { env, proxy, region }: S3CredentialsOptions,
): Promise<TemporaryCredentials> {
  const token = await readFile(env["AWS_WEB_IDENTITY_TOKEN_FILE"] ?? "", "utf8");
  const form = new URLSearchParams({
    Action: "AssumeRoleWithWebIdentity",
    Version: "2011-06-15",
    RoleArn: env["AWS_ROLE_ARN"] ?? "",
    RoleSessionName: env["AWS_ROLE_SESSION_NAME"] ?? "mysql-operator",
    WebIdentityToken: token.trim(),
  });
  const url = env["AWS_ENDPOINT_URL_STS"] ?? `https://sts.${awsDomainOf(region)}`;
  const { status, text: xml } = await callService(WEB_IDENTITY, url, {
    method: "POST",
    headers: { "content-type": "application/x-www-form-urlencoded" },
    body: form.toString(),
    proxy,
  });
  return checkCredentials(WEB_IDENTITY, status, {
    accessKey: findXmlElementText(xml, "AccessKeyId"),
    secretKey: findXmlElementText(xml, "SecretAccessKey"),
    sessionToken: findXmlElementText(xml, "SessionToken"),
    expiration: findXmlElementText(xml, "Expiration"),
    code: findXmlElementText(xml, "Code"),
    message: findXmlElementText(xml, "Message"),
  });
}

async function fetchWithPodIdentity(
  env: S3CredentialsOptions["env"],
): Promise<TemporaryCredentials> {
  const file = env["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"];
  const authorization = file === undefined ? undefined : (await readFile(file, "utf8")).trim();
  const url = env["AWS_CONTAINER_CREDENTIALS_FULL_URI"] ?? "";
  const { status, text } = await callService(POD_IDENTITY, url, {
    headers: { ...(authorization && { authorization }) },
  });
  const fields = status === 200 ? fieldsOf(text) : {};
  return checkCredentials(POD_IDENTITY, status, {
    accessKey: fields["AccessKeyId"],
    secretKey: fields["SecretAccessKey"],
    sessionToken: fields["Token"],
    expiration: fields["Expiration"],
    code: "",
    message: status === 200 ? "" : text.slice(0, 200), // never quote a 200 response, which may contain credentials
  });
}

function fieldsOf(json: string): Record<string, string> {
  try {
    return { ...JSON.parse(json) };
  } catch {
    // Drop the JSON error, because its message could quote credentials. checkCredentials() then
    // reports that the response has no complete credentials.
    return {};
  }
}

type CredentialResponse =
  & Readonly<Record<"accessKey" | "secretKey" | "sessionToken" | "expiration", string | undefined>>
  & {
    readonly code: string;
    readonly message: string;
  };

function checkCredentials(
  source: string,
  status: number,
  { accessKey, secretKey, sessionToken, expiration, code, message }: CredentialResponse,
): TemporaryCredentials {
  const expiresAt = parseTime(expiration);
  if (status !== 200 || !accessKey || !secretKey || !sessionToken || expiresAt === undefined) {
    const why = status === 200 ? "without complete credentials" : message;
    const seen = `cannot get ${source}: ${status} ${why}`.trim();
    if (status === 200 || isTransientS3Error(status, code)) {
      throw new CredentialsUnavailableError(seen);
    }
    throw new StoreError(
      `${seen}; check the ServiceAccount's role and that role's trust policy`,
    );
  }
  const secret = { secretKey: new Secret(secretKey), sessionToken: new Secret(sessionToken) };
  return { keys: { accessKey, ...secret }, expiresAt };
}
