// Pure: defines an API request, and builds the query parameters and headers for lists and watches.

import { resourcePath, type ResourceType } from "./resource.ts";

export type KubeRequest = {
  method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE";
  path: string; // an absolute URL path, without the query string
  query: Record<string, string>;
  headers: Record<string, string>;
  body?: string;
  what?: string; // describes the request in messages: "get ConfigMap db/main"
};

/** Selects the objects that a list or watch returns. */
export type ObjectSelector = {
  namespace?: string | undefined;
  labelSelector?: string | undefined;
  fieldSelector?: string | undefined;
};

export const describeRequest = ({ what, method, path }: KubeRequest): string =>
  what ?? `${method} ${path}`;

/**
 * Builds a watch request. Without a resourceVersion, it requests a "streaming list": the server
 * first sends all existing objects as ADDED events. A bookmark event with the annotation
 * k8s.io/initial-events-end marks their end. Changes follow as in any watch.
 */
export function buildWatchRequest(
  type: ResourceType,
  { namespace, labelSelector, fieldSelector }: ObjectSelector,
  from: { resourceVersion: string | undefined; timeoutSeconds: number },
): KubeRequest {
  const path = resourcePath(type, { namespace });
  const always = { watch: 1, allowWatchBookmarks: true, labelSelector, fieldSelector };
  const initial = { sendInitialEvents: true, resourceVersionMatch: "NotOlderThan" };
  const begin = from.resourceVersion === undefined ? initial : {};
  const query = buildQueryParams({ ...always, ...from, ...begin });
  return {
    what: `watch ${path}`,
    method: "GET",
    path,
    query,
    headers: buildMetadataOnlyAcceptHeader(type),
  };
}

/** If `type.metadataOnly` is set, returns an Accept header that requests only object metadata. */
export function buildMetadataOnlyAcceptHeader(
  type: ResourceType,
  list: "List" | "" = "",
): Record<string, string> {
  if (!type.metadataOnly) return {};
  return { accept: `application/json;as=PartialObjectMetadata${list};g=meta.k8s.io;v=v1` };
}

export function buildQueryParams(query: Record<string, unknown>): Record<string, string> {
  const given = Object.entries(query).filter(([, value]) => value !== undefined);
  return Object.fromEntries(given.map(([name, value]) => [name, String(value)]));
}
