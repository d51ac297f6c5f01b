// An S3 client over HTTP/1.1. It uses only calls that all S3-compatible services support: PUT, GET,
// DELETE, ListObjectsV2, and multipart uploads (s3-parts.ts). Every body is signed with its
// SHA-256. A PUT also has a Content-MD5, which AWS requires in a bucket with Object Lock.

import { createHash } from "node:crypto";
import { Agent } from "undici";
import { backoffDelay } from "../base/backoff.ts";
import type { Clock } from "../base/clock.ts";
import { describeError } from "../base/errors.ts";
import type { Logger } from "../base/log.ts";
import {
  assertValidObjectKey,
  type ObjectStore,
  type StoredObject,
  StoreError,
  toUploadBody,
  type UploadBody,
} from "./object-store.ts";
import {
  type BucketAddress,
  buildS3RequestUrlParts,
  classifyNetworkError,
  resolveSafeRedirect,
  type S3RequestUrlParts,
} from "./s3-address.ts";
import {
  classifyS3Response,
  type S3Failure,
  type S3Request,
  type S3Response,
  type S3ResponseOutcome,
} from "./s3-answer.ts";
import { sendHttpRequest } from "./s3-exchange.ts";
import { CredentialsUnavailableError } from "./s3-keys.ts";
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
  /** Extra headers for requests that create an object. */
  readonly headers?: Readonly<Record<string, string>> | undefined;
};

export type S3Options = {
  readonly place: S3BucketConfig;
  /** Returns the S3 credentials. It is called for each request, because credentials can expire. */
  readonly keys: () => Promise<S3Credentials>;
  /** How long an S3 request is retried while the storage is unreachable or busy. */
  readonly retryMs: number;
  readonly clock: Clock;
  /** If set, a warning is logged here for each retry. */
  readonly log?: Logger | undefined;
};

/**
 * How long the first attempt of a request may go without sending or receiving data. The timeout
 * doubles after each attempt that times out, so that a slow storage can still answer.
 */
const INITIAL_IDLE_TIMEOUT_MS = 10_000;
const MAX_IDLE_TIMEOUT_MS = 120_000;
const BACKOFF = { baseMs: 200, maxMs: 10_000, jitter: 1 };
const EMPTY_BODY = toUploadBody(Buffer.alloc(0));
/** The HTTP status codes of redirects that preserve the request's method and body. */
const REDIRECT_STATUSES = new Set([307, 308]);
const MAX_REDIRECTS = 3;

/** The idle timeout and abort signal for one attempt at an S3 request. */
type Attempt = { readonly idleMs: number; readonly signal: AbortSignal };

export class S3Store implements ObjectStore {
  readonly #options: S3Options;
  readonly #agent: Agent;
  readonly #address: BucketAddress;

  constructor(options: S3Options) {
    this.#options = options;
    const { bucket, ca, endpoint, forcePathStyle, region } = options.place;
    const url = new URL(endpoint ?? `https://s3.${region}.amazonaws.com`);
    this.#address = { bucket, endpoint: url, forcePathStyle };
    this.#agent = new Agent({
      allowH2: false,
      connections: 32,
      connect: { timeout: 10_000, ...(ca !== undefined && { ca }) },
      // Disable undici's timeouts, because sendHttpRequest() enforces its own.
      headersTimeout: 0,
      bodyTimeout: 0,
    });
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
    throw this.#error(call, {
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
        throw this.#error(call, {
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
  async #call(call: S3Request, signal: AbortSignal): Promise<S3Response | undefined> {
    const { clock, log, retryMs } = this.#options;
    const end = clock.monotonic() + retryMs;
    // Completing a multipart upload gets the longest timeout, because the storage may send nothing
    // while it assembles the parts.
    const isJoining = call.method === "POST" && call.body !== undefined;
    let idleMs = isJoining ? MAX_IDLE_TIMEOUT_MS : INITIAL_IDLE_TIMEOUT_MS;
    for (let attempt = 0;; attempt++) {
      const verdict = await this.#attempt(call, { idleMs, signal });
      if (verdict.type === "done") return verdict.answer;
      if (verdict.type === "missing") return undefined;
      if (verdict.mayBeMissing && await this.#isUnlisted(call.key, { idleMs, signal })) {
        return undefined;
      }
      const waitMs = backoffDelay(attempt, BACKOFF, () => clock.random());
      if (!verdict.isTransient || clock.monotonic() + waitMs > end) {
        throw this.#error(call, verdict);
      }
      log?.warn("storage request failed, retrying", {
        request: this.#describe(call),
        err: verdict.seen,
        attempt: attempt + 1,
        secondsLeft: Math.round((end - clock.monotonic()) / 1000),
      });
      const isTimeout = verdict.cause instanceof Error && verdict.cause.name === "TimeoutError";
      if (isTimeout) idleMs = Math.min(2 * idleMs, MAX_IDLE_TIMEOUT_MS);
      await clock.sleep(waitMs, signal);
    }
  }

  /**
   * Returns true if a listing of the bucket confirms that the object is missing. It is called after
   * an ambiguous 404 response, which may have come from a proxy instead of the storage.
   */
  async #isUnlisted(key: string, thisTry: Attempt): Promise<boolean> {
    const verdict = await this.#attempt(listCall({ prefix: key }), thisTry);
    if (verdict.type !== "done") return false;
    const { next, objects } = parseObjectListing(String(verdict.answer.body));
    return next === undefined && objects.every((object) => object.key !== key);
  }

  async #attempt(call: S3Request, thisTry: Attempt): Promise<S3ResponseOutcome> {
    try {
      return await this.#follow(call, thisTry);
    } catch (cause) {
      thisTry.signal.throwIfAborted();
      if (cause instanceof CredentialsUnavailableError) {
        return { type: "failed", isTransient: true, seen: cause.message, remedy: cause.remedy };
      }
      if (cause instanceof StoreError) throw cause; // the credentials are missing or invalid
      const seen = describeError(cause);
      return { type: "failed", seen, cause, ...classifyNetworkError(seen, this.#address) };
    }
  }

  /** Sends the S3 request, and follows the redirects that resolveSafeRedirect() considers safe. */
  async #follow(call: S3Request, thisTry: Attempt): Promise<S3ResponseOutcome> {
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
    { idleMs, signal }: Attempt,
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
    return await sendHttpRequest({ agent: this.#agent, clock }, {
      origin: `${protocol}//${host}`,
      path: path + (query && `?${query}`),
      method,
      headers: buildSignedHeaders(unsigned, { keys: await keys(), region, now: clock.now() }),
      body: method === "PUT" || method === "POST" ? body.data : undefined,
      idleMs,
    }, signal);
  }

  #describe({ key, method }: S3Request): string {
    const { bucket, endpoint } = this.#address;
    const what = key === "" ? "list" : `${method} ${key} in`;
    return `${what} bucket ${bucket} at ${endpoint.origin}${endpoint.pathname.replace(/\/$/, "")}`;
  }

  #error(call: S3Request, failure: Pick<S3Failure, "cause" | "remedy" | "seen">): StoreError {
    const { cause, remedy = "check the storage's documentation for this error", seen } = failure;
    return new StoreError(`cannot ${this.#describe(call)}: ${seen}; ${remedy}`, { cause });
  }
}

type ListQuery = {
  readonly prefix: string;
  readonly delimiter?: string;
  readonly after?: string | undefined;
};

function listCall({ after, ...query }: ListQuery, token?: string): S3Request {
  const start = after === undefined ? {} : { "start-after": after };
  const page = token === undefined ? start : { "continuation-token": token };
  return { method: "GET", key: "", query: { "list-type": "2", ...query, ...page } };
}

function md5Of(data: Buffer): string {
  return createHash("md5").update(data).digest("base64");
}
