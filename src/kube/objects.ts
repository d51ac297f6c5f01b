// Typed API verbs for one kind: client.of(pods).get(…) returns a Pod. This file builds the
// requests; client.ts sends and retries them.

import { isNotFound } from "./api-error.ts";
import type { KubeObject } from "./object.ts";
import {
  buildMetadataOnlyAcceptHeader,
  buildQueryParams,
  type KubeRequest,
  type ObjectSelector,
} from "./request.ts";
import { apiVersion, describeObjectRef, type ObjectRef, resourcePath } from "./resource.ts";
import type { ObjectOrSubresourceRef, ResourceType } from "./resource.ts";
import { TransportError } from "./transport.ts";

/**
 * If `limit` is set, list() returns one page of results. To get the next page, pass the
 * `continueToken` of the previous page.
 */
export type ListOptions = ObjectSelector & {
  limit?: number | undefined;
  continueToken?: string | undefined;
};
export type ListPage<T> = {
  items: T[];
  resourceVersion: string;
  continueToken: string | undefined;
};
type WireList<T> = {
  kind?: string;
  items?: T[];
  metadata?: { resourceVersion?: string; continue?: string };
};
export type WriteOptions = {
  subresource?: string;
  fieldManager?: string;
  dryRun?: boolean; // the server validates and answers as usual, but stores nothing
};
/**
 * Options for server-side apply. `force` defaults to true, because a controller must take over
 * conflicting fields from other field managers.
 */
export type ApplyOptions = WriteOptions & { fieldManager: string; force?: boolean };
/** `body` is a JSON merge patch, or a list of JSON patch operations if `contentType` is "json". */
export type PatchOptions = WriteOptions & { body: unknown; contentType?: "merge" | "json" };
/** Preconditions: the object is deleted only if it has this uid and resourceVersion. */
export type DeleteOptions = { uid?: string; resourceVersion?: string };

/** The part of KubeClient that this file uses. */
export type KubeRequestSender = {
  raw<R = unknown>(request: KubeRequest, signal: AbortSignal): Promise<R>;
};

/** The API calls (get, list, create, apply, patch, replace, delete) for objects of one kind. */
export class ResourceClient<T extends KubeObject> {
  readonly #client: KubeRequestSender;
  readonly #type: ResourceType<T>;

  constructor(client: KubeRequestSender, type: ResourceType<T>) {
    this.#client = client;
    this.#type = type;
  }

  /** Returns the object, or undefined if it does not exist. */
  async get(target: ObjectOrSubresourceRef, signal: AbortSignal): Promise<T | undefined> {
    const request = {
      ...this.#request("GET", "get", target),
      headers: buildMetadataOnlyAcceptHeader(this.#type),
    };
    return await this.#client.raw<T>(request, signal).catch(ifNotFound(undefined));
  }

  /** Lists the selected objects with a consistent read. For many objects, prefer a watch. */
  async list(
    { namespace, labelSelector, fieldSelector, limit, continueToken }: ListOptions,
    signal: AbortSignal,
  ): Promise<ListPage<T>> {
    const { kind, metadataOnly, plural } = this.#type;
    const list = await this.#client.raw<WireList<T>>({
      what: `list ${plural}`,
      method: "GET",
      path: resourcePath(this.#type, { namespace }),
      query: buildQueryParams({ labelSelector, fieldSelector, limit, continue: continueToken }),
      headers: buildMetadataOnlyAcceptHeader(this.#type, "List"),
    }, signal);
    const { resourceVersion, continue: more } = list.metadata ?? {};
    const isWrong = metadataOnly && list.kind !== "PartialObjectMetadataList";
    if (!resourceVersion || list.kind === "Table" || isWrong) {
      throw new TransportError(`cannot list ${plural}: the response is not a list`);
    }
    // The API server omits `apiVersion` and `kind` from list items, so add them.
    const typeMeta = { apiVersion: apiVersion(this.#type), kind };
    const items = (list.items ?? []).map((item) => ({ ...item, ...typeMeta }));
    return { items, resourceVersion, continueToken: more || undefined };
  }

  async create(object: T, signal: AbortSignal): Promise<T> {
    const request = this.#request("POST", "create", object.metadata);
    const path = resourcePath(this.#type, { namespace: object.metadata.namespace });
    return await this.#client.raw({ ...request, path, ...buildWrite("json", object) }, signal);
  }

  /**
   * Writes the object with server-side apply. The body is JSON, but is sent with the content type
   * `application/apply-patch+yaml`, which every API server version accepts.
   */
  async apply(object: T, options: ApplyOptions, signal: AbortSignal): Promise<T> {
    const request = this.#request("PATCH", "apply", { ...object.metadata, ...options });
    const content = buildWrite("apply-patch+yaml", object, { force: true, ...options });
    return await this.#client.raw({ ...request, ...content }, signal);
  }

  /**
   * Patches the object. If the patch body contains `metadata.resourceVersion` or `metadata.uid`,
   * the API server applies the patch only if the stored object has the same value.
   */
  async patch(ref: ObjectRef, options: PatchOptions, signal: AbortSignal): Promise<T> {
    const request = this.#request("PATCH", "patch", { ...ref, ...options });
    const content = buildWrite(
      `${options.contentType ?? "merge"}-patch+json`,
      options.body,
      options,
    );
    return await this.#client.raw({ ...request, ...content }, signal);
  }

  /** Replaces the object (PUT). Fails with Conflict if it has changed since it was read. */
  async replace(object: T, options: WriteOptions, signal: AbortSignal): Promise<T> {
    const request = this.#request("PUT", "replace", { ...object.metadata, ...options });
    return await this.#client.raw({ ...request, ...buildWrite("json", object, options) }, signal);
  }

  /** Deletes the object. Returns false if it did not exist. */
  async delete(ref: ObjectRef, options: DeleteOptions, signal: AbortSignal): Promise<boolean> {
    const body = { kind: "DeleteOptions", apiVersion: "v1", preconditions: options };
    const content = { ...buildWrite("json", body), query: {} };
    const request = { ...this.#request("DELETE", "delete", ref), ...content };
    return await this.#client.raw(request, signal).then(() => true, ifNotFound(false));
  }

  #request(
    method: KubeRequest["method"],
    verb: string,
    target: ObjectOrSubresourceRef,
  ): KubeRequest {
    const what = `${verb} ${describeObjectRef(this.#type, target)}`;
    return { method, what, path: resourcePath(this.#type, target), query: {}, headers: {} };
  }
}

/**
 * Builds the query, headers and body of a write. It requests strict field validation, so that the
 * server rejects an unknown field instead of dropping it silently.
 */
function buildWrite(
  contentType: string,
  body: unknown,
  { fieldManager, force, dryRun }: WriteOptions & { force?: boolean } = {},
): Pick<KubeRequest, "query" | "headers" | "body"> {
  const how = { fieldManager, force, dryRun: dryRun ? "All" : undefined };
  return {
    query: buildQueryParams({ ...how, fieldValidation: "Strict" }),
    headers: { "content-type": `application/${contentType}` },
    body: JSON.stringify(body),
  };
}

/** A catch() handler that returns `value` for NotFound and rethrows any other error. */
const ifNotFound = <V>(value: V) => (error: unknown): V => {
  if (isNotFound(error)) return value;
  throw error;
};
