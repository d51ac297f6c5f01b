// Finds the first field in which a live object differs from the desired one. Pure.
//
// These differences are ignored:
//   - Fields that only the live object has. They are defaults or belong to other writers.
//     Selectors are an exception, because an added key makes them match other Pods or nodes.
//   - Extra items in a list that Kubernetes merges by key, such as an injected sidecar or
//     environment variable. All other lists must match exactly.
//   - Owner references. cluster/classify.ts checks ownership before any write.
//   - The notation of a quantity. The API server normalises it (1000m becomes 1).

import { quantityValue } from "../../api/quantity.ts";
import { sameJson } from "../../base/json.ts";
import { PORT_KEYS } from "./edited-ports.ts";

/** Paths whose strings are quantities. */
const QUANTITY_PATH = /\.(requests|limits)\.[^.]+$|\.sizeLimit$/;

/** Server-side apply replaces these selectors as a whole. */
const SELECTOR_PATH = /\.(selector|(label|namespace|node|pod)Selector)(\.matchLabels)?$/;

/** An object or a list, also inside a string. */
const JSON_START = /^"?(\{|\[[{"\\])/;

/** Lists that server-side apply merges, with their merge keys. */
const MERGE_KEYS: Readonly<Record<string, readonly string[]>> = {
  containers: ["name"],
  env: ["name"],
  imagePullSecrets: ["name"],
  initContainers: ["name"],
  ports: PORT_KEYS,
  topologySpreadConstraints: ["topologyKey", "whenUnsatisfiable"],
  volumeMounts: ["mountPath"],
  volumes: ["name"],
};

/**
 * Describes the first difference, such as `spec.replicas 1 → 3`. Returns undefined if the live
 * object has all desired values.
 */
export function describeFirstDifference(desired: object, live: object): string | undefined {
  return compare(desired, live, "");
}

function compare(desired: unknown, live: unknown, path: string): string | undefined {
  if (desired === undefined) return undefined;
  if (Array.isArray(desired)) return compareLists(desired, live, path);
  if (typeof desired === "object" && desired !== null) return compareMaps(desired, live, path);
  if (desired === live || sameQuantity(desired, live, path)) return undefined;
  if ([live, desired].some((value) => JSON_START.test(brief(value)))) {
    return `${path.slice(1)} differs`;
  }
  return `${path.slice(1)} ${brief(live)} → ${brief(desired)}`;
}

function compareMaps(desired: object, live: unknown, path: string): string | undefined {
  if (typeof live !== "object" || live === null) {
    // The API server often omits an empty map (it keeps emptyDir: {}, but may drop resources: {}).
    return sameJson(desired, {}) ? undefined : `${path.slice(1)} is missing`;
  }
  if (SELECTOR_PATH.test(path)) {
    const added = Object.keys(live).find((key) => fieldOf(desired, key) === undefined);
    if (added !== undefined) return `${path.slice(1)}.${added} is not wanted`;
  }
  for (const key of Object.keys(desired).sort()) {
    const difference = compare(fieldOf(desired, key), fieldOf(live, key), `${path}.${key}`);
    if (difference !== undefined) return difference;
  }
  return undefined;
}

function compareLists(
  desired: readonly unknown[],
  live: unknown,
  path: string,
): string | undefined {
  const found = Array.isArray(live) ? live as readonly unknown[] : [];
  if (path === ".metadata.ownerReferences") return undefined;
  const keys = MERGE_KEYS[path.slice(path.lastIndexOf(".") + 1)];
  if (keys === undefined && found.length !== desired.length) {
    return `${path.slice(1)} has ${found.length} → ${desired.length} items`;
  }
  for (const [index, item] of desired.entries()) {
    const match = keys === undefined
      ? found[index]
      : found.find((other) => keys.every((key) => fieldOf(other, key) === fieldOf(item, key)));
    const difference = compare(item, match, `${path}.${fieldOf(item, "name") ?? index}`);
    if (difference !== undefined) return difference;
  }
  return undefined;
}

function sameQuantity(desired: unknown, live: unknown, path: string): boolean {
  if (!QUANTITY_PATH.test(path)) return false;
  const [wanted, found] = [desired, live].map((value) =>
    typeof value === "string" || typeof value === "number" ? quantityValue(value) : undefined
  );
  return wanted !== undefined && wanted === found;
}

function fieldOf(item: unknown, name: string): unknown {
  return (item as Readonly<Record<string, unknown>> | null | undefined)?.[name];
}

/** Formats a value for a message. Long values, such as a configuration file, are truncated. */
function brief(value: unknown): string {
  const text = value === undefined ? "nothing" : String(JSON.stringify(value));
  return text.length <= 60 ? text : `${text.slice(0, 59)}…`;
}
