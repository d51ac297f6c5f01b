// Reads a part of a binary log in constant memory.

import { open } from "node:fs/promises";

/** A small piece also keeps each scan short, so that the agent's main loop is not delayed. */
const PIECE_BYTES = 256 << 10;

/**
 * Yields the bytes from `from` to `to`. All pieces share one buffer, so each is valid only until the
 * next is requested. New buffers would pile up until the next full garbage collection.
 */
export async function* readLogPieces(
  path: string,
  from: number,
  to: number,
): AsyncGenerator<Buffer> {
  const buffer = Buffer.allocUnsafe(Math.min(PIECE_BYTES, Math.max(0, to - from)));
  await using file = await open(path);
  for (let at = from; at < to;) {
    const { bytesRead } = await file.read(buffer, 0, Math.min(buffer.length, to - at), at);
    if (bytesRead === 0) throw new Error(`${path} was truncated while it was being archived`);
    at += bytesRead;
    yield buffer.subarray(0, bytesRead);
  }
}
