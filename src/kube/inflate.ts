// Decompresses a gzip response body as a stream, no faster than its reader consumes it.

import { Buffer } from "node:buffer";
import { pipeline, type Readable } from "node:stream";
import { createGunzip } from "node:zlib";

/**
 * The size of a decompressed chunk. Large chunks are cheaper, because each chunk needs a round trip
 * to the worker thread that runs zlib.
 */
const CHUNK_BYTES = 256 << 10;

/**
 * The API server sends about 4 KiB at a time. A pause after a small batch lets more arrive, which
 * saves a sixth of a large list's CPU time. The size is below that of the body's buffer, so the
 * pauses end once they would hold up the server.
 */
const SMALL_BATCH = { bytes: 32 << 10, pauseMs: 25 };

type Sleep = (ms: number) => Promise<void>;

/**
 * Yields the decompressed body, which may be several concatenated gzip streams. Throws if the body
 * cannot be read, is not gzip or is truncated. The body is closed if the caller stops iterating.
 */
export async function* decompressGzipStream(
  body: Readable,
  sleep: Sleep,
): AsyncGenerator<Uint8Array> {
  const inflated = createGunzip({ chunkSize: CHUNK_BYTES });
  inflated.once("close", () => body.destroy());
  pipeline(body, () => readInBatches(body, sleep), inflated, () => {}); // errors are thrown to the code that iterates over `inflated`
  yield* inflated as AsyncIterable<Uint8Array>;
}

async function* readInBatches(body: Readable, sleep: Sleep): AsyncGenerator<Uint8Array> {
  for await (const first of body as AsyncIterable<Uint8Array>) {
    const rest = body.read(body.readableLength) as Uint8Array | null;
    const batch = rest ? Buffer.concat([first, rest]) : first;
    yield batch;
    if (batch.length < SMALL_BATCH.bytes) await sleep(SMALL_BATCH.pauseMs);
  }
}
