// Reads the events of a binary log, including those inside compressed transactions. It holds one
// event at a time. Readers that need no rows use the cheaper BinlogScanner.

import { pipeline, Readable } from "node:stream";
import { createZstdDecompress, zstdDecompressSync } from "node:zlib";
import {
  BINLOG_EVENT_TYPES,
  EVENT_HEADER_BYTES,
  isGtidEvent,
  readChecksumLength,
  readEventHeader,
  readGtidEvent,
  readPackedInteger,
} from "./events.ts";
import { BINLOG_MAGIC_NUMBER } from "./file.ts";

/** `event` has its header as logged, and no checksum. */
export type EventVisitor = (event: Buffer, type: number) => void | Promise<void>;

const PAYLOAD_FIELDS = { end: 0, compression: 2, uncompressedBytes: 3 } as const;
const MAX_PAYLOAD_HEADER_BYTES = 128;
const NO_COMPRESSION = 255;
/** Up to this size, setting up a stream would cost more than the decompression. */
const SMALL_PAYLOAD_BYTES = 256 * 1024;

class ByteReader {
  readonly #source: AsyncIterator<Buffer>;
  #buffer: Buffer = Buffer.alloc(0);

  constructor(source: AsyncIterable<Buffer>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async hasMore(): Promise<boolean> {
    while (this.#buffer.length === 0) {
      const next = await this.#source.next();
      if (next.done) return false;
      this.#buffer = next.value;
    }
    return true;
  }

  async *stream(bytes: number): AsyncGenerator<Buffer> {
    for (let left = bytes; left > 0;) {
      if (!await this.hasMore()) throw new RangeError("the log ends inside an event");
      const piece = this.#shift(left);
      left -= piece.length;
      yield piece;
    }
  }

  /** Consumes `bytes`, and returns the first `kept` of them. */
  async take(bytes: number, kept: number = bytes): Promise<Buffer> {
    if (bytes <= this.#buffer.length) return this.#shift(bytes).subarray(0, kept);
    const taken = Buffer.allocUnsafe(kept);
    let at = 0;
    for await (const piece of this.stream(bytes)) if (at < kept) at += piece.copy(taken, at);
    return taken;
  }

  /** Returns at least `bytes`, without consuming them. */
  async peek(bytes: number): Promise<Buffer> {
    if (bytes > this.#buffer.length) {
      this.#buffer = Buffer.concat([await this.take(bytes), this.#buffer]);
    }
    return this.#buffer;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#source.return?.();
  }

  #shift(bytes: number): Buffer {
    const piece = this.#buffer.subarray(0, bytes);
    this.#buffer = this.#buffer.subarray(piece.length);
    return piece;
  }
}

/**
 * Reads one log from its first byte. Events are cut off at `maxEventBytes`.
 * @throws RangeError if the log is invalid, or the error of `chunks` or of a callback
 */
export async function forEachEvent(
  chunks: AsyncIterable<Buffer>,
  visit: EventVisitor,
  maxEventBytes: number = Infinity,
  onTransactionEnd?: () => void,
): Promise<void> {
  await using reader = new ByteReader(chunks);
  let [at, checksumBytes, transactionEnd] = [BINLOG_MAGIC_NUMBER.length, 0, 0];
  if (await reader.hasMore() && !BINLOG_MAGIC_NUMBER.equals(await reader.take(at))) {
    throw new RangeError("the file does not start with the magic number of a binary log");
  }
  while (await reader.hasMore()) {
    const { end, length, type } = readEventHeader(await reader.peek(EVENT_HEADER_BYTES));
    // In an excerpt of a log, any transaction can be the first.
    if (transactionEnd === 0 && isGtidEvent(type)) at = (end - length) >>> 0;
    if (length < EVENT_HEADER_BYTES || end !== (at + length) % 2 ** 32) {
      throw new RangeError(`the event at byte ${at} has an invalid length or position`);
    }
    if (type === BINLOG_EVENT_TYPES.formatDescription) {
      checksumBytes = readChecksumLength((await reader.peek(length)).subarray(0, length));
    }
    if (type === BINLOG_EVENT_TYPES.compressedTransaction) {
      await visitPayload(readPayload(reader, length - checksumBytes), visit, maxEventBytes);
      await reader.take(checksumBytes);
    } else {
      const event = await reader.take(length, Math.min(length - checksumBytes, maxEventBytes));
      if (isGtidEvent(type)) transactionEnd = at + readGtidEvent(event).bytes;
      await visit(event, type);
    }
    at += length;
    if (at === transactionEnd) onTransactionEnd?.();
  }
}

/** The events in a payload have neither a position nor a checksum. */
async function visitPayload(
  payload: AsyncIterable<Buffer>,
  visit: EventVisitor,
  maxEventBytes: number,
): Promise<void> {
  await using reader = new ByteReader(payload);
  while (await reader.hasMore()) {
    const { length, type } = readEventHeader(await reader.peek(EVENT_HEADER_BYTES));
    if (length < EVENT_HEADER_BYTES) throw new RangeError("a compressed event is too short");
    await visit(await reader.take(length, Math.min(length, maxEventBytes)), type);
  }
}

/** A Transaction_payload event has fields, each with an ID and a length, and then the data. */
async function* readPayload(reader: ByteReader, length: number): AsyncGenerator<Buffer> {
  const head = await reader.peek(Math.min(length, MAX_PAYLOAD_HEADER_BYTES));
  const fields = new Map<number, number>();
  let at = EVENT_HEADER_BYTES;
  for (; head.readUInt8(at) !== PAYLOAD_FIELDS.end; at += 2 + head.readUInt8(at + 1)) {
    fields.set(head.readUInt8(at), readPackedInteger(head, at + 2).value);
  }
  await reader.take(++at);
  if (fields.get(PAYLOAD_FIELDS.compression) === NO_COMPRESSION) {
    return yield* reader.stream(length - at);
  }
  let left = fields.get(PAYLOAD_FIELDS.uncompressedBytes) ?? Infinity;
  try {
    const pieces = left <= SMALL_PAYLOAD_BYTES
      ? [zstdDecompressSync(await reader.take(length - at))]
      : pipeline(
        Readable.from(reader.stream(length - at), { objectMode: false }),
        createZstdDecompress({ chunkSize: SMALL_PAYLOAD_BYTES }),
        () => {}, // the loop gets the errors too
      );
    for await (const piece of pieces) {
      left -= piece.length;
      yield piece;
    }
  } catch (error) {
    // Deno's zlib errors have no code.
    const name = error instanceof Error ? Reflect.get(error, "code") ?? error.message : "";
    if (!/^(Z_|zstd)/i.test(name)) throw error;
  }
  if (left !== 0) throw new RangeError("a compressed transaction cannot be decompressed");
}
