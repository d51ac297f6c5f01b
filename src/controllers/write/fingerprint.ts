// The fingerprint is a hash of an object as the operator applied it, stored in an annotation on the
// object. It does not depend on the order of keys.
//
// It detects that a field was removed from the desired object. A comparison with the live object
// cannot detect that, because the live object also has defaults and other writers' fields.

import { shortHash } from "../../base/hash.ts";
import type { KubeObject } from "../../kube/object.ts";

export const APPLIED_HASH_ANNOTATION = "mysql.oracle.com/applied";

/** The object with its fingerprint as an annotation. */
export function withFingerprint<T extends KubeObject>(object: T): T {
  const { metadata } = object;
  const annotations = { ...metadata.annotations, [APPLIED_HASH_ANNOTATION]: fingerprint(object) };
  return { ...object, metadata: { ...metadata, annotations } };
}

/** Hashes an object's content, regardless of the order of its keys. */
export function fingerprint(object: object): string {
  return shortHash(JSON.stringify(ordered(object)));
}

function ordered(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(ordered);
  if (typeof value !== "object" || value === null) return value;
  const fields = value as Readonly<Record<string, unknown>>;
  const inOrder: Record<string, unknown> = {};
  for (const key of Object.keys(fields).sort()) inOrder[key] = ordered(fields[key]);
  return inOrder;
}

/** The fingerprint that withFingerprint() has put on an object. */
export function fingerprintOf(object: KubeObject | undefined): string | undefined {
  return object?.metadata.annotations?.[APPLIED_HASH_ANNOTATION];
}
