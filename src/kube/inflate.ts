// A body in gzip, of one member or of many, as the bytes that it stands for. Inflates no more than its reader takes.

import process from "node:process";
import { pipeline, type Readable } from "node:stream";
import type { Clock } from "../base/clock.ts";

// The API server sends 4 kB at a time, and each portion goes to zlib's thread and back: few large ones cost less.
const [ENOUGH_BYTES, GATHER_MS] = [48 << 10, 25];
const CHUNK_BYTES = 256 << 10;

/**
 * A chunk lasts until the next one is asked for. Throws where the body fails, is no gzip or ends within a member. Leaving it
 * early ends the body.
 */
export async function* inflate(body: Readable, clock: Clock): AsyncGenerator<Uint8Array> {
  const zlib = process.getBuiltinModule("node:zlib"); // no agent needs it
  const inflated = zlib.createGunzip({ chunkSize: CHUNK_BYTES });
  inflated.once("close", () => body.destroy());
  pipeline(gather(body, clock), inflated, () => {}); // the reader gets the error
  for await (const chunk of inflated as AsyncIterable<Uint8Array<ArrayBuffer>>) {
    yield chunk;
    // zlib has filled this memory and goes on in another. Left to the garbage collector, dozens of MB would pile up.
    const end = chunk.byteOffset + chunk.length;
    if (end === CHUNK_BYTES && end === chunk.buffer.byteLength) chunk.buffer.transfer(0);
  }
}

async function* gather(body: Readable, clock: Clock): AsyncGenerator<Buffer> {
  for await (const first of body as AsyncIterable<Buffer>) {
    if (first.length + body.readableLength < ENOUGH_BYTES) {
      await new Promise<void>((resolve) => clock.setTimer(GATHER_MS, resolve));
    }
    yield Buffer.concat([first, body.read(body.readableLength) ?? Buffer.of()]);
  }
}
