// Pure: splits the bytes of a binary log into transactions, piece by piece and in constant memory. It checks the structure;
// the server that applies the log checks the checksums.

import {
  EVENT_TYPES,
  type EventHeader,
  type GtidEvent,
  HEADER_BYTES,
  readChecksumBytes,
  readGtidEvent,
  readHeader,
  readStatement,
  type Statement,
} from "./events.ts";

export const MAGIC = Buffer.from([0xfe, 0x62, 0x69, 0x6e]);

/** Only the start of a longer statement is read. */
const MAX_EVENT_BYTES = 128 * 1024;

export type Transaction = GtidEvent & {
  /** Offset of its first byte. */
  readonly at: number;
  /** Its first statement: DDL, or BEGIN. Absent if the transaction is compressed, which DDL never is. */
  statement?: Statement;
};

export class BinlogScanner {
  readonly #onTransaction: (transaction: Transaction) => void;
  /** Offset of the event that is being read; 0 for the magic number. */
  #at = 0;
  #header: EventHeader | undefined;
  /** The first bytes of that event. */
  #held: Buffer = EMPTY;
  /** How many of its bytes have arrived. */
  #seen = 0;
  #checksumBytes = 0;
  #open: Transaction | undefined;

  /** The callback gets each transaction when its last byte has arrived. */
  constructor(onTransaction: (transaction: Transaction) => void) {
    this.#onTransaction = onTransaction;
  }

  /** Takes the next bytes of the log. @throws if they cannot be that */
  push(bytes: Buffer): void {
    for (let offset = 0; offset < bytes.length;) {
      const needed = this.#at === 0 ? MAGIC.length : this.#header?.length ?? HEADER_BYTES;
      const piece = bytes.subarray(offset, offset + needed - this.#seen);
      offset += piece.length;
      this.#seen += piece.length;
      this.#hold(piece);
      if (this.#seen < needed) return;
      if (this.#at === 0) this.#readMagic();
      else {
        this.#header ??= this.#readHeader();
        if (this.#seen === this.#header.length) this.#readEvent(this.#header);
      }
    }
  }

  #hold(piece: Buffer): void {
    if (this.#header !== undefined && !this.#needsBody(this.#header)) return;
    const kept = piece.subarray(0, MAX_EVENT_BYTES - this.#held.length);
    this.#held = this.#held.length === 0 ? kept : Buffer.concat([this.#held, kept]);
  }

  #needsBody({ type }: EventHeader): boolean {
    if (type === EVENT_TYPES.query) return this.#open?.statement === undefined;
    return isGtidEvent(type) || type === EVENT_TYPES.formatDescription;
  }

  #readMagic(): void {
    if (!this.#held.equals(MAGIC)) throw new Error("it does not start as a binary log does");
    this.#advance(MAGIC.length);
  }

  #readHeader(): EventHeader {
    const header = readHeader(this.#held);
    if (header.length < HEADER_BYTES || header.end !== (this.#at + header.length) % 2 ** 32) {
      throw new Error(`the event at byte ${this.#at} does not belong there`);
    }
    return header;
  }

  #readEvent({ length, type }: EventHeader): void {
    if (type === EVENT_TYPES.formatDescription) this.#checksumBytes = readChecksumBytes(this.#held);
    else if (isGtidEvent(type)) {
      if (this.#open) throw new Error(`the transaction at byte ${this.#open.at} has no end`);
      this.#open = { ...readGtidEvent(this.#held), at: this.#at };
    } else if (type === EVENT_TYPES.query && this.#open !== undefined) {
      this.#open.statement ??= readStatement(this.#held.subarray(0, length - this.#checksumBytes));
    }
    this.#advance(length);
    if (this.#open === undefined || this.#open.at + this.#open.bytes !== this.#at) return;
    const transaction = this.#open;
    this.#open = undefined;
    this.#onTransaction(transaction);
  }

  #advance(length: number): void {
    this.#at += length;
    this.#header = undefined;
    this.#held = EMPTY;
    this.#seen = 0;
  }
}

const EMPTY = Buffer.alloc(0);

const isGtidEvent = (type: number): boolean =>
  type === EVENT_TYPES.gtid || type === EVENT_TYPES.taggedGtid;
