// Pure: parses only the metadata of a watch event when the event arrives. This more than halves the
// CPU time per event (`bench.sh watch`).
//
// managedFields are skipped, because they make up almost half of an object and are never used. Spec
// and status are kept as unparsed bytes, called `rest`, until the object is read from the cache.
// Many versions of an object are never read, so their spec and status are never parsed.

import type { KubeObject } from "./object.ts";

/** One line of a watch stream, not yet validated. */
export type RawWatchEvent = {
  type?: unknown;
  kind?: unknown;
  object?: Partial<KubeObject> & { metadata?: { managedFields?: unknown } };
  /** The unparsed fields after the metadata, up to and including the object's closing brace. */
  rest?: Buffer | undefined;
};

const MANAGED_FIELDS_KEY = '"managedFields":';
const PLACEHOLDER = 0;
const SPEC_KEY = ',"spec":{';
const CLOSING_BRACE = 0x7d;
const CLOSING_BRACKET = 0x5d;

/**
 * Parses a watch event up to the object's spec, and returns the remaining bytes unparsed as `rest`.
 * This works only if the metadata comes before the spec, as in built-in kinds. If it does not work,
 * the result is undefined, and the caller parses the entire line.
 *
 * The function finds the keys "managedFields" and "spec" by a plain byte search. Text inside a JSON
 * string cannot match, because its quotes are escaped. Other wrong matches are detected, and the
 * result is then undefined:
 *   - "spec" is a key of some nested object. JSON.parse() then fails on unbalanced braces.
 *   - The first `}]` after "managedFields" is not the end of that list. JSON.parse() fails too.
 *   - "managedFields" is not the key in the object's metadata. The function replaces the list with
 *     a placeholder, and checks after parsing that the placeholder is in the metadata.
 */
export function parseWatchEventLazily(line: Buffer): RawWatchEvent | undefined {
  const cutStart = line.indexOf(`${MANAGED_FIELDS_KEY}[{`);
  const hasCut = cutStart >= 0;
  const cutEnd = hasCut ? endOfObjectArray(line, cutStart) : 0;
  const specStart = line.indexOf(SPEC_KEY, cutEnd);
  const isClosed = line.at(-1) === CLOSING_BRACE && line.at(-2) === CLOSING_BRACE;
  if (specStart < 0 || !isClosed) return undefined;
  const head = hasCut
    ? `${line.toString("utf8", 0, cutStart)}${MANAGED_FIELDS_KEY}${PLACEHOLDER}`
    : "";
  let event: RawWatchEvent;
  try {
    event = JSON.parse(`${head}${line.toString("utf8", cutEnd, specStart)}}}`) as RawWatchEvent;
  } catch {
    return undefined;
  }
  const { type, object: { metadata } = {} } = event;
  if (type === undefined || !metadata || Object.keys(event).length !== 2) return undefined;
  if (metadata.managedFields !== (hasCut ? PLACEHOLDER : undefined)) return undefined;
  metadata.managedFields = undefined;
  event.rest = line.subarray(specStart + 1, -1);
  return event;
}

/**
 * Returns the offset just after the first `}]` that follows `from`. For speed, it searches for the
 * rarer character, `]`, and then checks the byte before it.
 */
function endOfObjectArray(line: Buffer, from: number): number {
  let at = line.indexOf(CLOSING_BRACKET, from);
  while (at > 0 && line[at - 1] !== CLOSING_BRACE) at = line.indexOf(CLOSING_BRACKET, at + 1);
  return at + 1;
}

/**
 * Parses the spec and status that parseWatchEventLazily() left unparsed in `rest`.
 * @throws if the bytes are not JSON, or if spec or status is not an object
 */
export function parseSpecAndStatus(rest: Buffer): object {
  const fields = JSON.parse(`{${rest}`) as { spec?: unknown; status?: unknown };
  const isValid = (value: unknown): boolean => value === undefined || typeof value === "object";
  if (isValid(fields.spec) && isValid(fields.status)) return fields;
  throw new Error("malformed spec or status");
}

/**
 * Copies an object's unparsed spec and status (`rest`) for the cache. `rest` is a view into a
 * larger network buffer, so caching it directly would keep that whole buffer in memory. To reduce
 * garbage collection, the copy overwrites `previous`, the buffer of the object's previous version,
 * if that is large enough.
 */
export function copyUnparsedSpecAndStatus(
  rest: Buffer | undefined,
  previous?: Buffer,
): Buffer | undefined {
  if (!rest || rest.length === rest.buffer.byteLength) return rest; // `rest` is not part of a larger buffer, so it needs no copy
  const copy = previous && previous.buffer.byteLength >= rest.length
    ? Buffer.from(previous.buffer, 0, rest.length)
    : Buffer.allocUnsafeSlow(rest.length);
  rest.copy(copy);
  return copy;
}
