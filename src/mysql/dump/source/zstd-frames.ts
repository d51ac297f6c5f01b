// Splits a zstd file into its frames (RFC 8878, section 3.1). Depending on the runtime's version,
// node:zlib accepts a truncated frame or ignores all frames after the first, without an error.

import { DumpError } from "../error.ts";

const FRAME_MAGIC = 0xfd2fb528;
/** The magic number of a skippable frame, without its last four bits. */
const SKIPPABLE_MAGIC = 0x184d2a5;
const RUN_LENGTH_BLOCK = 1;

export class ZstdFrames {
  readonly #source: AsyncIterator<Buffer>;
  #buffer: Buffer = Buffer.alloc(0);

  constructor(source: AsyncIterator<Buffer>) {
    this.#source = source;
  }

  /** Moves to the next frame with data. Returns false at the end of the file. @throws DumpError */
  async findNext(): Promise<boolean> {
    while (await this.#fill(1)) {
      const magic = (await this.#peek(4)).readUInt32LE();
      if (magic === FRAME_MAGIC) return true;
      if (magic >>> 4 !== SKIPPABLE_MAGIC) {
        throw new DumpError("the file is damaged: other data follows a zstd frame");
      }
      let left = (await this.#take(8)).readUInt32LE(4);
      while (left > 0) left -= (await this.#take(Math.min(left, 65_536))).length;
    }
    return false;
  }

  /** Yields the bytes of the current frame. @throws DumpError */
  async *read(): AsyncGenerator<Buffer> {
    const descriptor = (await this.#peek(5)).readUInt8(4);
    const isSingleSegment = (descriptor & 0x20) !== 0;
    const windowBytes = isSingleSegment ? 0 : 1;
    const dictionaryBytes = [0, 1, 2, 4][descriptor & 3] ?? 0;
    const sizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][descriptor >> 6] ?? 0;
    const checksumBytes = descriptor & 4;
    yield await this.#take(5 + windowBytes + dictionaryBytes + sizeBytes);
    for (let isLast = false; !isLast;) {
      const header = (await this.#peek(3)).readUIntLE(0, 3);
      isLast = (header & 1) === 1;
      const contentBytes = (header >> 1 & 3) === RUN_LENGTH_BLOCK ? 1 : header >> 3;
      yield await this.#take(3 + contentBytes + (isLast ? checksumBytes : 0));
    }
  }

  async #fill(bytes: number): Promise<boolean> {
    while (this.#buffer.length < bytes) {
      const next = await this.#source.next();
      if (next.done) return false;
      this.#buffer = Buffer.concat([this.#buffer, next.value]);
    }
    return true;
  }

  async #peek(bytes: number): Promise<Buffer> {
    if (await this.#fill(bytes)) return this.#buffer.subarray(0, bytes);
    throw new DumpError("the file is truncated: it ends inside a zstd frame");
  }

  async #take(bytes: number): Promise<Buffer> {
    const taken = await this.#peek(bytes);
    this.#buffer = this.#buffer.subarray(bytes);
    return taken;
  }
}
