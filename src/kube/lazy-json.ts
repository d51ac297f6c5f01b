// Lazy parsing of watch events: only the metadata is parsed when an event arrives. Pure.
//
// managedFields make up almost half of an object and are never read here. Spec and status make up
// most of the remainder, and many versions of an object are replaced before anything reads them.
// So managedFields are skipped, and spec and status stay unparsed bytes (`rest`) until the object
// is read from the store. This more than halves the CPU time per event (`bench.sh watch`).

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
 * Parses an event up to its object's spec, and returns the remaining bytes as `rest`. This works
 * for the field order of the API server's built-in kinds, metadata before spec. For any other line
 * it returns undefined, and the caller parses the line in full.
 *
 * Proof that a byte search cuts at the right places:
 * 1. Quotes inside a JSON string are escaped, so the two searched keys match only real keys.
 * 2. The text before the spec key becomes valid JSON by adding `}}` only if that key is nested
 *    exactly two objects deep. The inner object is `object`, because `type` is the only other field.
 * 3. managedFields is an array of objects that contain no arrays, so it ends at the first `}]`. If
 *    that match is inside a string or ends an inner array, quotes or brackets are left unpaired and
 *    the parse fails.
 * 4. If another field named managedFields was cut out, the placeholder is missing from the object's
 *    metadata, which is checked.
 */
export function parseEventLazily(line: Buffer): RawWatchEvent | undefined {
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
 * Returns the offset just after the first `}]` from position `from`. The search looks for `]`
 * first, which is faster because `]` occurs less often than `}`.
 */
function endOfObjectArray(line: Buffer, from: number): number {
  let at = line.indexOf(CLOSING_BRACKET, from);
  while (at > 0 && line[at - 1] !== CLOSING_BRACE) at = line.indexOf(CLOSING_BRACKET, at + 1);
  return at + 1;
}

/**
 * Parses the spec and status that parseEventLazily() left unparsed in `rest`.
 * @throws if the bytes are not JSON, or if spec or status is not an object
 */
export function parseSpecAndStatus(rest: Buffer): object {
  const fields = JSON.parse(`{${rest}`) as { spec?: unknown; status?: unknown };
  const isValid = (value: unknown): boolean => value === undefined || typeof value === "object";
  if (isValid(fields.spec) && isValid(fields.status)) return fields;
  throw new Error("malformed spec or status");
}

/**
 * Copies an object's unparsed spec and status (`rest`) before they are cached. `rest` is a slice of
 * a network chunk, so caching it directly would keep the entire chunk in memory. The copy is
 * written into `previous`, the buffer of the object's previous version, if it fits. This reduces
 * garbage collection for objects that change often.
 */
export function copyUnparsedJson(rest: Buffer | undefined, previous?: Buffer): Buffer | undefined {
  if (!rest || rest.length === rest.buffer.byteLength) return rest; // `rest` shares no memory, so needs no copy
  const copy = previous && previous.buffer.byteLength >= rest.length
    ? Buffer.from(previous.buffer, 0, rest.length)
    : Buffer.allocUnsafeSlow(rest.length);
  rest.copy(copy);
  return copy;
}
