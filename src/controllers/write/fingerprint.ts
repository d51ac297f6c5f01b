// An object's fingerprint is a hash of the content that the operator applied. It is stored in an
// annotation on the object.
//
// The fingerprint lets the operator notice that a field was removed from the desired object.
// Comparing the desired object with the live one would miss that, because the leftover field looks
// like a default or like another writer's field.

import { shortHash } from "../../base/hash.ts";
import type { KubeObject } from "../../kube/object.ts";

export const APPLIED_HASH_ANNOTATION = "mysql.oracle.com/applied";

/** The object with its fingerprint as an annotation. */
export function withAppliedHashAnnotation<T extends KubeObject>(object: T): T {
  const { metadata } = object;
  const annotations = { ...metadata.annotations, [APPLIED_HASH_ANNOTATION]: fingerprint(object) };
  return { ...object, metadata: { ...metadata, annotations } };
}

/** Hashes an object's content, regardless of the order of its keys. */
export function fingerprint(object: object): string {
  return shortHash(JSON.stringify(withSortedKeys(object)));
}

/** Copies a JSON value, with the keys of every object in alphabetical order. */
export function withSortedKeys(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withSortedKeys);
  if (typeof value !== "object" || value === null) return value;
  const fields = value as Readonly<Record<string, unknown>>;
  const inOrder: Record<string, unknown> = {};
  for (const key of Object.keys(fields).sort()) inOrder[key] = withSortedKeys(fields[key]);
  return inOrder;
}

/** The fingerprint that withAppliedHashAnnotation() has put on an object. */
export function appliedHashOf(object: KubeObject | undefined): string | undefined {
  return object?.metadata.annotations?.[APPLIED_HASH_ANNOTATION];
}
