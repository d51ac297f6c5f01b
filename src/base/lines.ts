// Splits a byte stream, such as a Kubernetes watch, into lines.
//
// A final line without a newline is dropped, because it may be truncated; node:readline would
// return it. Truncation can happen even if the HTTP/2 stream ended without an error. The dropped
// watch event is not lost: the API server sends it again when the watch is resumed.

const LINE_FEED = 10;
const CARRIAGE_RETURN = 13;

/** Splits chunks into lines. Each byte is scanned only once, however long the lines are. */
export class LineDecoder {
  readonly #maxLineBytes: number;
  // The chunks of the current, still incomplete line.
  #pending: Buffer[] = [];
  #pendingBytes = 0;

  /**
   * To bound memory use, an unfinished line is returned as it is once it reaches `maxLineBytes`.
   */
  constructor(maxLineBytes = 32 << 20) {
    this.#maxLineBytes = maxLineBytes;
  }

  /**
   * Returns the non-empty lines that end in this chunk. The returned buffers may share memory with
   * the chunk.
   */
  push(chunk: Uint8Array): Buffer[] {
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    const lines: Buffer[] = [];
    let start = 0;
    for (let end; (end = bytes.indexOf(LINE_FEED, start)) !== -1; start = end + 1) {
      const line = this.#complete(bytes.subarray(start, end));
      if (line.length > 1 || (line.length === 1 && line[0] !== CARRIAGE_RETURN)) lines.push(line);
    }
    if (start === bytes.length) return lines;
    this.#pending.push(Buffer.from(bytes.subarray(start))); // copied, because the caller may reuse the chunk
    this.#pendingBytes += bytes.length - start;
    if (this.#pendingBytes >= this.#maxLineBytes) lines.push(this.#complete(Buffer.of()));
    return lines;
  }

  #complete(end: Buffer): Buffer {
    if (this.#pendingBytes === 0) return end;
    const line = Buffer.concat([...this.#pending, end]);
    this.#pending = [];
    this.#pendingBytes = 0;
    return line;
  }
}
