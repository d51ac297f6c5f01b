// The fingerprint is a hash of an object as it was applied, stored in an annotation on the object.
//
// Comparing the live object with the desired one cannot detect a field that is no longer desired,
// because the live object also has defaults and other writers' fields. The fingerprint detects it,
// because it changes with anything that we send. It does not depend on the order of keys.

import { shortHash } from "../../base/hash.ts";
import type { KubeObject } from "../../kube/object.ts";

export const APPLIED_ANNOTATION = "mysql.oracle.com/applied";

/** The object with its fingerprint as an annotation. */
export function withFingerprint<T extends KubeObject>(object: T): T {
  const { metadata } = object;
  const annotations = { ...metadata.annotations, [APPLIED_ANNOTATION]: fingerprint(object) };
  return { ...object, metadata: { ...metadata, annotations } };
}

/** Equal for objects with the same fields. */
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
  return object?.metadata.annotations?.[APPLIED_ANNOTATION];
}
