// Decompresses a gzip response body as a stream, no faster than its reader consumes it.

import { pipeline, type Readable } from "node:stream";
import { createGunzip } from "node:zlib";

/**
 * The size of a decompressed chunk. Large chunks are cheaper, because each chunk needs a round trip
 * to the worker thread that runs zlib.
 */
const CHUNK_BYTES = 256 << 10;

/**
 * Yields the decompressed body, which may be several concatenated gzip streams. Throws if the body
 * cannot be read, is not gzip or is truncated. The body is closed if the caller stops iterating.
 */
export async function* decompressGzipStream(body: Readable): AsyncGenerator<Uint8Array> {
  const inflated = createGunzip({ chunkSize: CHUNK_BYTES });
  inflated.once("close", () => body.destroy());
  pipeline(body, inflated, () => {}); // errors are thrown to the code that iterates over `inflated`
  yield* inflated as AsyncIterable<Uint8Array>;
}
