// Decompresses a gzip response body as a stream, no faster than its reader consumes it.

import { pipeline, type Readable } from "node:stream";
import { createGunzip } from "node:zlib";

/** Each output chunk costs a round trip to zlib's thread, so large chunks are cheaper. */
const CHUNK_BYTES = 256 << 10;

/**
 * Yields the decompressed bytes of one or more gzip members. Throws if the body fails, is not gzip
 * or is truncated. Leaving the loop early closes the body.
 */
export async function* inflate(body: Readable): AsyncGenerator<Uint8Array> {
  const inflated = createGunzip({ chunkSize: CHUNK_BYTES });
  inflated.once("close", () => body.destroy());
  pipeline(body, inflated, () => {}); // errors reach the reader through `inflated`
  yield* inflated as AsyncIterable<Uint8Array>;
}
