// Pure: signs a request with AWS Signature Version 4, which all S3-compatible services accept.

import { createHmac } from "node:crypto";
import { sha256 } from "../base/hash.ts";
import type { Secret } from "../base/secret.ts";

export type S3Credentials = {
  readonly accessKey: string;
  readonly secretKey: Secret;
  /** Set for temporary credentials. */
  readonly sessionToken?: Secret | undefined;
};

export type UnsignedRequest = {
  readonly method: string;
  readonly host: string;
  /** The URL path, already percent-encoded. */
  readonly path: string;
  /** The query string, as returned by encodeCanonicalQueryString(). */
  readonly query: string;
  readonly headers: Readonly<Record<string, string>>;
  /** SHA-256 of the body, hexadecimal. */
  readonly bodyHash: string;
};

/** Returns all request headers, including Authorization. `now` is in milliseconds since 1970. */
export function buildSignedHeaders(
  { method, host, path, query, headers, bodyHash }: UnsignedRequest,
  { keys, region, now }: {
    readonly keys: S3Credentials;
    readonly region: string;
    readonly now: number;
  },
): Record<string, string> {
  const time = new Date(now).toISOString().replace(/[-:]|\.\d+/g, "");
  const scope = `${time.slice(0, 8)}/${region}/s3/aws4_request`;
  const all: Record<string, string> = {
    ...headers,
    host,
    "x-amz-date": time,
    "x-amz-content-sha256": bodyHash,
    ...(keys.sessionToken && { "x-amz-security-token": keys.sessionToken.reveal() }),
  };
  const names = Object.keys(all).sort();
  const signed = names.join(";");
  const lines = names.map((name) => `${name}:${all[name]?.trim()}`);
  const canonical = [method, path, query, ...lines, "", signed, bodyHash].join("\n");
  const toSign = ["AWS4-HMAC-SHA256", time, scope, sha256(canonical)].join("\n");
  const key = scope.split("/").reduce<string | Buffer>(hmac, `AWS4${keys.secretKey.reveal()}`);
  const signature = Buffer.from(hmac(key, toSign)).toString("hex");
  const authorization = `AWS4-HMAC-SHA256 Credential=${keys.accessKey}/${scope}, ` +
    `SignedHeaders=${signed}, Signature=${signature}`;
  return { ...all, authorization };
}

function hmac(key: string | Buffer, text: string): Buffer {
  return createHmac("sha256", key).update(text).digest();
}

/** The canonical query string: encoded and sorted, as the signature requires. */
export function encodeCanonicalQueryString(query: Readonly<Record<string, string>>): string {
  return Object.entries(query).map(([name, value]) => `${encodePart(name)}=${encodePart(value)}`)
    .sort().join("&");
}

/** Percent-encodes everything except letters, digits and -._~. */
function encodePart(text: string): string {
  return encodeURIComponent(text).replace(
    /[!'()*]/g,
    (sign) => `%${sign.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
