// A client of Azure Blob Storage. Every object is a block blob, and every upload has a Content-MD5.

import { randomBytes } from "node:crypto";
import { md5Of } from "../base/hash.ts";
import { Secret } from "../base/secret.ts";
import {
  type BlobListing,
  buildSharedKeyHeader,
  classifyAzureResponse,
  parseBlobListing,
} from "./azure-protocol.ts";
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
} from "./retry.ts";
import { type BucketAddress, buildS3RequestUrlParts } from "./s3-address.ts";
import type { S3Request, S3Response, S3ResponseOutcome } from "./s3-answer.ts";
import { type Connections, openConnections, sendHttpRequest } from "./s3-exchange.ts";
import { getPart } from "./s3-parts.ts";
import { encodeCanonicalQueryString } from "./s3-signature.ts";

export type AzureOptions = RetryOptions & {
  readonly place: {
    readonly account: string;
    readonly container: string;
    readonly endpoint?: string | undefined;
    readonly ca?: string | undefined;
    readonly proxy?: string | undefined;
  };
  /** Returns an access token or the account's key. It renews a token that was refused. */
  readonly credentials: (refused?: Secret) => Promise<Secret | { readonly accountKey: Secret }>;
};

const API_VERSION = "2023-11-03";

export class AzureStore implements ObjectStore {
  readonly #options: AzureOptions;
  readonly #agent: Connections;
  readonly #address: BucketAddress;

  constructor(options: AzureOptions) {
    const { account, container, endpoint = `https://${account}.blob.core.windows.net` } =
      options.place;
    this.#options = options;
    this.#address = { bucket: container, endpoint: new URL(endpoint), forcePathStyle: true };
    this.#agent = openConnections(options.place);
  }

  async put(key: string, body: UploadBody, signal: AbortSignal): Promise<void> {
    await this.#call(
      { method: "PUT", key, body, headers: { "x-ms-blob-type": "BlockBlob" } },
      signal,
    );
  }

  async get(key: string, signal: AbortSignal): Promise<Buffer | undefined> {
    return (await this.#call({ method: "GET", key }, signal))?.body;
  }

  async putParts(key: string, parts: AsyncIterable<Buffer>, signal: AbortSignal): Promise<void> {
    let blocks = "";
    for await (const part of parts) {
      // Random IDs keep the blocks of two attempts apart. These hexadecimal digits are valid base64.
      const blockid = randomBytes(16).toString("hex");
      await this.#call({
        method: "PUT",
        key,
        query: { comp: "block", blockid },
        body: toUploadBody(part),
      }, signal);
      blocks += `<Latest>${blockid}</Latest>`;
    }
    const body = toUploadBody(
      Buffer.from(`<?xml version="1.0" encoding="utf-8"?><BlockList>${blocks}</BlockList>`),
    );
    await this.#call({ method: "PUT", key, query: { comp: "blocklist" }, body }, signal);
  }

  /** Azure deletes uncommitted blocks after a week. */
  async discardParts(): Promise<void> {}

  getPart(key: string, from: number, signal: AbortSignal): Promise<Buffer | undefined> {
    return getPart((call) => this.#call(call, signal), key, from);
  }

  async delete(key: string, signal: AbortSignal): Promise<void> {
    await this.#call({ method: "DELETE", key }, signal);
  }

  async *list(prefix: string, signal: AbortSignal): AsyncGenerator<StoredObject> {
    for await (const { objects } of this.#pages({ prefix }, signal)) yield* objects;
  }

  async folders(prefix: string, signal: AbortSignal): Promise<string[]> {
    const found = new Set<string>();
    for await (const page of this.#pages({ prefix, delimiter: "/" }, signal)) {
      page.folders.forEach((folder) => found.add(folder));
    }
    return [...found].filter((folder) => folder.startsWith(prefix));
  }

  async close(): Promise<void> {
    await this.#agent.destroy();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async *#pages(
    selection: Readonly<Record<string, string>>,
    signal: AbortSignal,
  ): AsyncGenerator<BlobListing> {
    let marker = "";
    do {
      const query = Object.fromEntries(
        Object.entries({ restype: "container", comp: "list", ...selection, marker }).filter((
          [, value],
        ) => value),
      );
      const page = parseBlobListing(
        String((await this.#call({ method: "GET", key: "", query }, signal))?.body),
      );
      yield page;
      marker = page.next;
    } while (marker !== "");
  }

  async #call(call: S3Request, signal: AbortSignal): Promise<S3Response | undefined> {
    const { key, method, query } = call;
    const { bucket, endpoint } = this.#address;
    if (query?.comp !== "list") assertValidObjectKey(key);
    return await sendWithRetries(
      {
        what: `${key ? `${method} ${key} in` : "list"} container ${bucket} at ${endpoint.origin}`,
        isSlow: query?.comp === "blocklist",
        send: (attempt) =>
          this.#send(call, attempt).catch((cause) => classifyThrown(cause, this.#address, signal)),
      },
      this.#options,
      signal,
    );
  }

  async #send(
    call: S3Request,
    { idleMs, signal }: RequestAttempt,
    refused?: Secret,
  ): Promise<S3ResponseOutcome> {
    const { clock, credentials, place: { account } } = this.#options;
    const { body, key, method, range } = call;
    const { path } = buildS3RequestUrlParts(this.#address, key);
    const query = encodeCanonicalQueryString(call.query ?? {});
    const headers = {
      ...call.headers,
      "x-ms-version": API_VERSION,
      "x-ms-date": new Date(clock.now()).toUTCString(),
      ...(range && { range: `bytes=${range.first}-${range.last}` }),
      ...(body && { "content-md5": md5Of(body.data) }),
    };
    const secret = await credentials(refused);
    const authorization = secret instanceof Secret
      ? `Bearer ${secret.reveal()}`
      : buildSharedKeyHeader({ ...call, headers }, { ...secret, account, path });
    const request = {
      origin: this.#address.endpoint.origin,
      path: path + (query && `?${query}`),
      method,
      headers: { ...headers, authorization },
      body: body?.data,
      idleMs,
    };
    const answer = await sendHttpRequest({ agent: this.#agent, clock }, request, signal);
    return answer.status === 401 && secret instanceof Secret && refused === undefined
      ? await this.#send(call, { idleMs, signal }, secret)
      : classifyAzureResponse(call, answer);
  }
}
