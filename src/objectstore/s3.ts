// An S3 client over HTTP/1.1. It uses only calls that all S3-compatible services support: PUT, GET,
// DELETE, ListObjectsV2, and multipart uploads (s3-parts.ts). Every body is signed with its
// SHA-256. A PUT also has a Content-MD5, which AWS requires in a bucket with Object Lock.

import { md5Of } from "../base/hash.ts";
import { Secret } from "../base/secret.ts";
import {
  assertValidObjectKey,
  type ObjectStore,
  type StoredObject,
  toUploadBody,
  type UploadBody,
} from "./object-store.ts";
import {
  classifyThrown,
  type RequestAttempt,
  type RetryOptions,
  sendWithRetries,
  toStoreError,
} from "./retry.ts";
import {
  awsDomainOf,
  type BucketAddress,
  buildS3RequestUrlParts,
  resolveSafeRedirect,
  type S3RequestUrlParts,
} from "./s3-address.ts";
import {
  classifyS3Response,
  type S3Request,
  type S3Response,
  type S3ResponseOutcome,
} from "./s3-answer.ts";
import { type Connections, openConnections, sendHttpRequest } from "./s3-exchange.ts";
import { discardParts, getPart, putParts } from "./s3-parts.ts";
import {
  buildSignedHeaders,
  encodeCanonicalQueryString,
  type S3Credentials,
} from "./s3-signature.ts";
import { parseContinuationToken, parseListedFolders, parseObjectListing } from "./s3-xml.ts";

export type S3BucketConfig = {
  readonly bucket: string;
  readonly region: string;
  /** Defaults to the AWS endpoint of the region. */
  readonly endpoint?: string | undefined;
  /** Puts the bucket's name in the path instead of the host name. */
  readonly forcePathStyle: boolean;
  /**
   * The PEM certificate of the CA that signed the endpoint's certificate. Not needed for a public
   * CA.
   */
  readonly ca?: string | undefined;
  readonly proxy?: string | undefined;
  /** Extra headers for requests that create an object. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
};

export type S3Options = RetryOptions & {
  readonly place: S3BucketConfig;
  /** Returns keys, or Google's access token. It is called for each request, because both can expire. */
  readonly keys: () => Promise<S3Credentials | Secret>;
};

const EMPTY_BODY = toUploadBody(Buffer.alloc(0));
/** The HTTP status codes of redirects that preserve the request's method and body. */
const REDIRECT_STATUSES = new Set([307, 308]);
const MAX_REDIRECTS = 3;

export class S3Store implements ObjectStore {
  readonly #options: S3Options;
  readonly #agent: Connections;
  readonly #address: BucketAddress;

  constructor(options: S3Options) {
    this.#options = options;
    const { bucket, endpoint, forcePathStyle, region } = options.place;
    const url = new URL(endpoint ?? `https://s3.${awsDomainOf(region)}`);
    this.#address = { bucket, endpoint: url, forcePathStyle };
    this.#agent = openConnections(options.place);
  }

  async put(key: string, body: UploadBody, signal: AbortSignal): Promise<void> {
    assertValidObjectKey(key);
    const call: S3Request = { method: "PUT", key, body, headers: this.#headers };
    const answer = await this.#call(call, signal);
    if (answer?.headers["etag"] !== undefined) return;
    // The response has no ETag, which can have two causes. A proxy may have removed the header,
    // which is harmless. Or a proxy answered 200 without forwarding the request, so nothing was
    // stored. Read the object back to find out.
    if ((await this.get(key, signal))?.equals(body.data)) return;
    throw toStoreError(this.#describe(call), {
      seen:
        "the storage accepted the upload, but reading the object back did not return the uploaded data",
      remedy: "check any proxy in front of the storage",
    });
  }

  async get(key: string, signal: AbortSignal): Promise<Buffer | undefined> {
    assertValidObjectKey(key);
    return (await this.#call({ method: "GET", key }, signal))?.body;
  }

  async putParts(key: string, parts: AsyncIterable<Buffer>, signal: AbortSignal): Promise<void> {
    assertValidObjectKey(key);
    await putParts(
      { send: (call) => this.#call(call, signal), headers: this.#headers },
      key,
      parts,
    );
  }

  async discardParts(key: string, signal: AbortSignal): Promise<void> {
    assertValidObjectKey(key);
    await discardParts((call) => this.#call(call, signal), key);
  }

  async getPart(key: string, from: number, signal: AbortSignal): Promise<Buffer | undefined> {
    assertValidObjectKey(key);
    return await getPart((call) => this.#call(call, signal), key, from);
  }

  async delete(key: string, signal: AbortSignal): Promise<void> {
    assertValidObjectKey(key);
    await this.#call({ method: "DELETE", key }, signal);
  }

  async *list(prefix: string, signal: AbortSignal, after?: string): AsyncGenerator<StoredObject> {
    for await (const page of this.#pages({ prefix, after }, signal)) {
      yield* parseObjectListing(page).objects;
    }
  }

  async folders(prefix: string, signal: AbortSignal, after?: string): Promise<string[]> {
    const folders: string[] = [];
    for await (const page of this.#pages({ prefix, after, delimiter: "/" }, signal)) {
      folders.push(...parseListedFolders(page));
    }
    return folders.filter((folder) => folder.startsWith(prefix));
  }

  async close(): Promise<void> {
    await this.#agent.destroy();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #headers(): Readonly<Record<string, string>> {
    return this.#options.place.headers ?? {};
  }

  async *#pages(query: ListQuery, signal: AbortSignal): AsyncGenerator<string> {
    const tokens = new Set<string>();
    let token: string | undefined;
    do {
      const call = listCall(query, token);
      const page = String((await this.#call(call, signal))?.body);
      token = parseContinuationToken(page);
      if (token !== undefined && tokens.has(token)) {
        const remedy = "check that the storage and any proxy in front of it support ListObjectsV2";
        throw toStoreError(this.#describe(call), {
          seen: "the object listing repeats a page instead of continuing with the next page",
          remedy,
        });
      }
      if (token !== undefined) tokens.add(token);
      yield page;
    } while (token !== undefined);
  }

  /**
   * Sends an S3 request and retries transient failures. Returns undefined if a GET or DELETE finds
   * no such object.
   */
  #call(call: S3Request, signal: AbortSignal): Promise<S3Response | undefined> {
    const send = async (attempt: RequestAttempt): Promise<S3ResponseOutcome> => {
      const verdict = await this.#attempt(call, attempt);
      const isMissing = verdict.type === "failed" && verdict.mayBeMissing &&
        await this.#isUnlisted(call.key, attempt);
      return isMissing ? { type: "missing" } : verdict;
    };
    const isSlow = call.method === "POST" && call.body !== undefined;
    return sendWithRetries({ what: this.#describe(call), isSlow, send }, this.#options, signal);
  }

  /**
   * Returns true if a listing of the bucket confirms that the object is missing. It is called after
   * an ambiguous 404 response, which may have come from a proxy instead of the storage.
   */
  async #isUnlisted(key: string, thisTry: RequestAttempt): Promise<boolean> {
    const verdict = await this.#attempt(listCall({ prefix: key }), thisTry);
    if (verdict.type !== "done") return false;
    const { next, objects } = parseObjectListing(String(verdict.answer.body));
    return next === undefined && objects.every((object) => object.key !== key);
  }

  #attempt(call: S3Request, thisTry: RequestAttempt): Promise<S3ResponseOutcome> {
    return this.#follow(call, thisTry).catch((cause) =>
      classifyThrown(cause, this.#address, thisTry.signal)
    );
  }

  /** Sends the S3 request, and follows the redirects that resolveSafeRedirect() considers safe. */
  async #follow(call: S3Request, thisTry: RequestAttempt): Promise<S3ResponseOutcome> {
    let target = buildS3RequestUrlParts(this.#address, call.key);
    for (let redirects = 0;; redirects++) {
      const answer = await this.#send(call, target, thisTry);
      const { location } = answer.headers;
      if (answer.status < 300 || answer.status >= 400 || location === undefined) {
        return classifyS3Response(call, answer);
      }
      const to = new URL(location, `${target.protocol}//${target.host}${target.path}`);
      const next = resolveSafeRedirect(target, to, this.#address.bucket);
      if (
        next === undefined || !REDIRECT_STATUSES.has(answer.status) || redirects === MAX_REDIRECTS
      ) {
        return {
          type: "failed",
          isTransient: false,
          seen: `${answer.status} redirect to ${to.origin}, which is not followed`,
          remedy: "set endpoint and region to the bucket's own endpoint and region",
        };
      }
      target = next;
    }
  }

  async #send(
    call: S3Request,
    target: S3RequestUrlParts,
    { idleMs, signal }: RequestAttempt,
  ): Promise<S3Response> {
    const { clock, keys, place: { region } } = this.#options;
    const { method, range, body = EMPTY_BODY } = call;
    const { host, path, protocol } = target;
    const query = encodeCanonicalQueryString(call.query ?? {});
    const headers = {
      ...call.headers,
      ...(range && { range: `bytes=${range.first}-${range.last}` }),
      ...(method === "PUT" && { "content-md5": md5Of(body.data) }),
    };
    const unsigned = { method, host, path, query, headers, bodyHash: body.sha256 };
    const credentials = await keys();
    return await sendHttpRequest(
      { agent: this.#agent, clock },
      {
        origin: `${protocol}//${host}`,
        path: path + (query && `?${query}`),
        method,
        headers: credentials instanceof Secret
          ? { ...headers, authorization: `Bearer ${credentials.reveal()}` }
          : buildSignedHeaders(unsigned, { keys: credentials, region, now: clock.now() }),
        body: method === "PUT" || method === "POST" ? body.data : undefined,
        idleMs,
      },
      signal,
    );
  }

  #describe({ key, method }: S3Request): string {
    const { bucket, endpoint } = this.#address;
    const what = key === "" ? "list" : `${method} ${key} in`;
    return `${what} bucket ${bucket} at ${endpoint.origin}${endpoint.pathname.replace(/\/$/, "")}`;
  }
}

type ListQuery = {
  readonly prefix: string;
  readonly delimiter?: string;
  readonly after?: string;
};

function listCall({ prefix, delimiter, after }: ListQuery, token?: string): S3Request {
  const query: Record<string, string> = { "list-type": "2", prefix };
  if (delimiter !== undefined) query["delimiter"] = delimiter;
  if (token !== undefined) query["continuation-token"] = token;
  else if (after !== undefined) query["start-after"] = after;
  return { method: "GET", key: "", query };
}
