// Which keys a request to S3 is signed with: those of a mounted Secret, or those that a cloud gives to the Pod's
// ServiceAccount. Nothing is asked that no variable of the Pod names.

import { readFile } from "node:fs/promises";
import { type Clock, parseTime } from "../base/clock.ts";
import { describeError } from "../base/errors.ts";
import { Secret } from "../base/secret.ts";
import { StoreError } from "./object-store.ts";
import { isTransient } from "./s3-answer.ts";
import { textOf } from "./s3-xml.ts";
import type { S3Keys } from "./s3-signature.ts";

export type KeysOptions = {
  /** Where the Secret is mounted; undefined: there is none. */
  readonly directory?: string | undefined;
  readonly region: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: Clock;
};

/** The service that issues credentials is down or busy. S3Store retries this as it retries the storage. */
export class KeysUnavailableError extends StoreError {
  readonly remedy: string = "see why the cloud's credential service does not answer this Pod";
}

type Lent = { readonly keys: S3Keys; readonly endsAt: number };

/** Keys are renewed this long before they end. */
const EARLY_MS = 300_000;
const LIMITS = { headersTimeout: 10_000, bodyTimeout: 10_000 };

/** What S3Store asks before each request. */
export function keysOf(options: KeysOptions): () => Promise<S3Keys> {
  const { clock, directory, env } = options;
  if (directory !== undefined) return () => readKeys(directory);
  const borrow = env["AWS_WEB_IDENTITY_TOKEN_FILE"] !== undefined
    ? () => byWebIdentity(options)
    : env["AWS_CONTAINER_CREDENTIALS_FULL_URI"] !== undefined
    ? () => byContainer(env)
    : undefined;
  if (borrow === undefined) {
    throw new StoreError(
      "there are no keys for S3: name a Secret as credentialsSecret, or a ServiceAccount to which the cloud gives a role",
    );
  }
  let lent: Lent | undefined;
  return async () => {
    if (lent === undefined || clock.now() > lent.endsAt - EARLY_MS) lent = await borrow();
    return lent.keys;
  };
}

/** Anew each time: whoever renews the Secret need not wait. The line break that an editor leaves is not part of a key. */
async function readKeys(directory: string): Promise<S3Keys> {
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

/** The whole of undici is loaded for this alone. @throws KeysUnavailableError */
async function ask(
  who: string,
  url: string,
  options: object,
): Promise<{ readonly status: number; readonly text: string }> {
  const { request } = await import("undici");
  try {
    const answer = await request(url, { ...LIMITS, ...options });
    return { status: answer.statusCode, text: await answer.body.text() };
  } catch (error) {
    throw new KeysUnavailableError(`no keys for S3 by ${who}: ${describeError(error)}`);
  }
}

const WEB_IDENTITY = "the web identity";
const POD_IDENTITY = "the Pod's identity";

async function byWebIdentity({ env, region }: KeysOptions): Promise<Lent> {
  const token = await readFile(env["AWS_WEB_IDENTITY_TOKEN_FILE"] ?? "", "utf8");
  const form = new URLSearchParams({
    Action: "AssumeRoleWithWebIdentity",
    Version: "2011-06-15",
    RoleArn: env["AWS_ROLE_ARN"] ?? "",
    RoleSessionName: env["AWS_ROLE_SESSION_NAME"] ?? "mysql-operator",
    WebIdentityToken: token.trim(),
  });
  const url = env["AWS_ENDPOINT_URL_STS"] ?? `https://sts.${region}.amazonaws.com`;
  const { status, text: xml } = await ask(WEB_IDENTITY, url, {
    method: "POST",
    headers: { "content-type": "application/x-www-form-urlencoded" },
    body: form.toString(),
  });
  return lentBy(WEB_IDENTITY, status, {
    accessKey: textOf(xml, "AccessKeyId"),
    secretKey: textOf(xml, "SecretAccessKey"),
    sessionToken: textOf(xml, "SessionToken"),
    ends: textOf(xml, "Expiration"),
    code: textOf(xml, "Code"),
    said: textOf(xml, "Message"),
  });
}

async function byContainer(env: KeysOptions["env"]): Promise<Lent> {
  const file = env["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"];
  const authorization = file === undefined ? undefined : (await readFile(file, "utf8")).trim();
  const url = env["AWS_CONTAINER_CREDENTIALS_FULL_URI"] ?? "";
  const { status, text } = await ask(POD_IDENTITY, url, {
    headers: { ...(authorization && { authorization }) },
  });
  const said = status === 200 ? fieldsOf(text) : {};
  return lentBy(POD_IDENTITY, status, {
    accessKey: said["AccessKeyId"],
    secretKey: said["SecretAccessKey"],
    sessionToken: said["Token"],
    ends: said["Expiration"],
    code: "",
    said: status === 200 ? "" : text.slice(0, 200), // a 200 may hold a part of the credentials
  });
}

function fieldsOf(json: string): Record<string, string> {
  try {
    return { ...JSON.parse(json) };
  } catch {
    return {}; // lentBy() reports the missing fields; the parser's message would quote the text
  }
}

type Answer =
  & Readonly<Record<"accessKey" | "secretKey" | "sessionToken" | "ends", string | undefined>>
  & {
    readonly code: string;
    readonly said: string;
  };

function lentBy(
  who: string,
  status: number,
  { accessKey, secretKey, sessionToken, ends, code, said }: Answer,
): Lent {
  const endsAt = parseTime(ends);
  if (status !== 200 || !accessKey || !secretKey || !sessionToken || endsAt === undefined) {
    const why = status === 200 ? "without complete credentials" : said;
    const seen = `no keys for S3 by ${who}: ${status} ${why}`.trim();
    if (status === 200 || isTransient(status, code)) throw new KeysUnavailableError(seen);
    throw new StoreError(
      `${seen}; see which role the ServiceAccount has, and whom that role trusts`,
    );
  }
  const secret = { secretKey: new Secret(secretKey), sessionToken: new Secret(sessionToken) };
  return { keys: { accessKey, ...secret }, endsAt };
}
