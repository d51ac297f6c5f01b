// Pure: describes resource kinds and builds their API paths. A ResourceType also carries the
// TypeScript type of its objects, so client.of(pods).get(…) returns a Pod.

import type { KubeObject, Lease } from "./object.ts";

export interface ResourceType<T extends KubeObject = KubeObject> {
  readonly group: string; // empty for the core group
  readonly version: string;
  readonly kind: string;
  readonly plural: string;
  readonly namespaced: boolean;
  readonly metadataOnly?: boolean; // requests only apiVersion, kind and metadata
  readonly object?: T; // never set; exists only so that TypeScript can infer the object type T
}

export type ObjectRef = { namespace?: string | undefined; name: string };
/** An object or one of its subresources, such as status or scale. */
export type ObjectOrSubresourceRef = ObjectRef & { subresource?: string | undefined };

/**
 * Defines a Kubernetes resource type from its API version, kind and plural name, for example
 * ("apps/v1", "StatefulSet", "statefulsets").
 */
export function resourceType<T extends KubeObject>(
  apiVersion: string,
  kind: string,
  plural: string,
  namespaced = true,
): ResourceType<T> {
  const [version = "", group = ""] = apiVersion.split("/").reverse();
  return { group, version, kind, plural, namespaced };
}

/** Returns a copy of `type` for which get, list and watch fetch only the objects' metadata. */
export const metadataOnly = (type: ResourceType): ResourceType => ({ ...type, metadataOnly: true });

/** The resource type of Kubernetes Leases. */
export const leases = resourceType<Lease>("coordination.k8s.io/v1", "Lease", "leases");

/** The value of an object's apiVersion field, such as "v1" or "apps/v1". */
export const apiVersion = ({ group, version }: ResourceType): string =>
  group === "" ? version : `${group}/${version}`;

/** Names an object in messages, such as "StatefulSet db/main". */
export function describeObjectRef(type: ResourceType, ref: Partial<ObjectRef>): string {
  const path = [ref.namespace, ref.name].filter((part) => part !== undefined).join("/");
  return `${type.kind} ${path}`.trim();
}

/**
 * Returns the URL path of an object or its subresource, or of the collection if `target` has no
 * name. Throws if a namespaced object has no namespace, or if a name such as ".." would allow path
 * traversal.
 */
export function resourcePath(
  type: ResourceType,
  target: Partial<ObjectOrSubresourceRef> = {},
): string {
  const { namespace, name, subresource } = target;
  if (type.namespaced && namespace === undefined && name !== undefined) {
    throw new Error(`${type.kind} ${name} is namespaced and no namespace was given`);
  }
  const root = type.group === "" ? ["api"] : ["apis", type.group];
  const scope = type.namespaced && namespace !== undefined ? ["namespaces", namespace] : [];
  const parts = [...root, type.version, ...scope, type.plural, name, subresource];
  return "/" + parts.filter((part) => part !== undefined).map(pathSegment).join("/");
}

function pathSegment(text: string): string {
  if (text === "" || text === "." || text === ".." || /[/%]/.test(text)) {
    throw new Error(
      `${
        JSON.stringify(text)
      } cannot be part of an API path, because it is not a valid Kubernetes name`,
    );
  }
  return encodeURIComponent(text);
}

const INTEGER = /^[1-9][0-9]*$/;

/**
 * Compares the resourceVersions of two objects of the same kind. Returns a negative number if `a`
 * is older, 0 if they are equal, and a positive number if `a` is newer. If a version is not an
 * integer, the order is unknown and `a` is treated as newer. Use this only to discard stale data.
 */
export function compareResourceVersions(a: string | undefined, b: string | undefined): number {
  if (a === b && a !== undefined) return 0;
  if (!a || !b || !INTEGER.test(a) || !INTEGER.test(b)) return 1;
  return a.length - b.length || (a < b ? -1 : 1);
}
