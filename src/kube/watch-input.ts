// Pure: converts watch lines, listed objects and request errors into inputs for the state machine
// in watcher.ts. Error messages never include an object's content, because the object may be a
// Secret.

import { ApiError } from "./api-error.ts";
import { parseWatchEventLazily, type RawWatchEvent } from "./lazy-json.ts";
import type { KubeObject, ObjectMeta, Status } from "./object.ts";
import { apiVersion, type ResourceType } from "./resource.ts";
import type { ListOrWatchEndReason, WatchedObjectEvent, WatchStateInput } from "./watcher.ts";

/**
 * Parses one line of a watch stream into an input for the state machine in watcher.ts. If
 * `deferred` is true, spec and status may stay unparsed (see lazy-json.ts). Never throws: for an
 * invalid line, it returns an input of type "ended" or "skipped".
 */
export function parseWatchLine<T extends KubeObject>(
  type: ResourceType<T>,
  line: Buffer,
  deferred = false,
): WatchStateInput<T> {
  let wire: RawWatchEvent;
  try {
    wire = (deferred ? parseWatchEventLazily(line) : undefined) ?? JSON.parse(line.toString()) ??
      {};
  } catch {
    return {
      type: "ended",
      how: "broken",
      why: `a line of ${line.length} bytes is not JSON, so it is not a valid watch event`,
    };
  }
  const { kind, metadata } = wire.object ?? {};
  switch (wire.type) {
    case "ADDED":
    case "MODIFIED":
    case "DELETED": {
      const wanted = type.metadataOnly ? "PartialObjectMetadata" : type.kind;
      if (isText(kind) && kind !== wanted) {
        // The server ignored the Accept header and sent another format, such as a Table, or full
        // objects when only metadata was requested.
        return {
          type: "ended",
          how: "broken",
          why: `expected kind ${wanted} but received ${kind}`,
        };
      }
      const event = validateWatchedObject(type, wire.object);
      if (event.type === "skipped") return event;
      if (wire.type === "DELETED") event.type = "delete";
      if (wire.rest !== undefined) event.rest = wire.rest;
      return { type: "changed", event, resourceVersion: event.object.metadata.resourceVersion };
    }
    case "BOOKMARK": {
      const { resourceVersion, annotations } = metadata ?? {};
      if (!isText(resourceVersion)) {
        return { type: "skipped", why: "a bookmark event has no resourceVersion" };
      }
      const end = annotations?.["k8s.io/initial-events-end"];
      return { type: "bookmark", resourceVersion, initialEventsEnd: end === "true" };
    }
    case "ERROR":
      return classifyErrorEvent(wire.object as Status);
    default: // some proxies send an error's Status object directly, not inside a watch event
      if (wire.kind === "Status") return classifyErrorEvent(wire as Status);
      return { type: "skipped", why: `a watch event has the unknown type ${String(wire.type)}` };
  }
}

// Classifies a watch event of type ERROR. After such an event, changes may have been missed.
function classifyErrorEvent(status: Status | undefined): WatchStateInput<never> {
  const { code, reason, message } = status ?? {};
  const gone = code === 410 || reason === "Expired" || reason === "Gone";
  const how = gone ? "gone" : code === 429 ? "busy" : "broken";
  return { type: "ended", how, why: `${code} ${reason}: ${message}` };
}

/** Classifies a failed list or watch request. */
export function classifyListOrWatchError(error: unknown): ListOrWatchEndReason {
  const code = error instanceof ApiError ? error.httpStatus : 0;
  if (code === 410) return "gone";
  if (code === 400 || code === 422) return "refused";
  // After a 504, list all objects again ("broken"). The API server returns 504 if it has not
  // reached the requested resourceVersion, for example after etcd was restored from a backup.
  return code === 404 || code === 504 ? "broken" : "busy";
}

type Check = (value: unknown) => boolean;
const isText = (value: unknown): value is string => typeof value === "string" && value !== "";
const isMap: Check = (value) => typeof value === "object" && value !== null;
const isListOfMaps: Check = (value) => Array.isArray(value) && value.every(isMap);
const optional = (check: Check): Check => (value) =>
  (value ?? undefined) === undefined || check(value);

// Type checks for metadata fields. They run when an object is received, so that the rest of the
// program can use these fields without checking them.
const METADATA_CHECKS: readonly [keyof ObjectMeta, Check][] = [
  ["resourceVersion", isText],
  ["uid", optional(isText)],
  ["labels", optional(isMap)],
  ["annotations", optional(isMap)],
  ["ownerReferences", optional(isListOfMaps)],
  ["finalizers", optional(Array.isArray)],
];

/**
 * Validates a received object. A malformed object is returned with the reason in `unreadable`. An
 * object without a name is skipped.
 */
export function validateWatchedObject<T extends KubeObject>(
  type: ResourceType<T>,
  raw: unknown,
): WatchedObjectEvent<T> | WatchStateInput<T> & { type: "skipped" } {
  const object = raw as T & { spec?: unknown; status?: unknown } | null | undefined;
  const metadata = object?.metadata as Record<string, unknown> | null | undefined;
  const hasName = isText(metadata?.name) && (!type.namespaced || isText(metadata?.namespace));
  if (!object || !metadata || !hasName) {
    return { type: "skipped", why: `a received ${type.kind} has no metadata.name` };
  }
  const malformed = METADATA_CHECKS.filter(([field, fits]) => !fits(metadata[field]));
  for (const [field] of malformed) metadata[field] = undefined;
  // Drop managedFields, which are large and unused. Assign undefined, because the `delete` operator
  // would make V8 switch the object to a slower and larger representation.
  if (metadata.managedFields !== undefined) metadata.managedFields = undefined;
  const kind = { apiVersion: apiVersion(type), kind: type.kind };
  if (malformed.length > 0 || ![object.spec, object.status].every(optional(isMap))) {
    const unreadable = `malformed ${malformed[0]?.[0] ?? "spec or status"}`;
    return { type: "apply", object: { ...kind, metadata } as unknown as T, unreadable };
  }
  return { type: "apply", object: type.metadataOnly ? Object.assign(object, kind) : object };
}
