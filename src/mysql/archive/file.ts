// Pure: splits a binary log into transactions, as a stream and in constant memory. It checks the
// structure only; the server that applies the log verifies the checksums.

import {
  BINLOG_EVENT_TYPES,
  type BinlogEventHeader,
  decodeQueryEvent,
  EVENT_HEADER_BYTES,
  type GtidEvent,
  isGtidEvent,
  mapsSystemTable,
  type QueryEvent,
  readChecksumLength,
  readEventHeader,
  readGtidEvent,
} from "./events.ts";

export const BINLOG_MAGIC_NUMBER = Buffer.from([0xfe, 0x62, 0x69, 0x6e]);

/** The scanner keeps at most this many bytes of an event, so a longer SQL statement is cut off. */
const MAX_EVENT_BYTES = 128 * 1024;
/** In an event's header. */
const SERVER_ID_OFFSET = 5;

export type BinlogTransaction = GtidEvent & {
  /** The offset of the transaction's first byte in the binary log. */
  readonly at: number;
  /** The server_id of the server that first committed the transaction. */
  readonly origin: number;
  /**
   * The transaction's first statement, which is DDL or BEGIN. Absent if the transaction is
   * compressed. MySQL never compresses DDL.
   */
  statement?: QueryEvent;
  /**
   * True if the transaction updates or deletes a recovery account's rows in the schema `mysql`. This
   * is not detected in a compressed transaction.
   */
  editsRecoveryAccount?: boolean;
  /** True if the server logged an incident, which stops every applier. */
  hasIncident?: boolean;
};

/** Gets each event before its transaction. `start` is valid only during the call. */
export type EventListener = (header: BinlogEventHeader, start: Buffer) => void;

export class BinlogScanner {
  readonly #onEvent: EventListener | undefined;
  readonly #onTransaction: (transaction: BinlogTransaction) => void;
  /** The offset of the event that is being read. 0 while the log's magic number is being read. */
  #at = 0;
  #header: BinlogEventHeader | undefined;
  /** The buffered first bytes of the event that is being read. */
  #buffered: Buffer = EMPTY;
  /** How many bytes of the current event have arrived. */
  #receivedBytes = 0;
  #checksumBytes = 0;
  #transaction: BinlogTransaction | undefined;
  /** Whether the current transaction has changed rows in the schema `mysql`. */
  #hasSystemRows = false;

  /** The callback gets each transaction when its last byte has arrived. */
  constructor(onTransaction: (transaction: BinlogTransaction) => void, onEvent?: EventListener) {
    this.#onEvent = onEvent;
    this.#onTransaction = onTransaction;
  }

  /**
   * Consumes the next bytes of the log. The caller may overwrite them afterwards.
   * @throws if they are not valid binary log data
   */
  push(bytes: Buffer): void {
    for (let offset = 0; offset < bytes.length;) {
      const needed = this.#at === 0
        ? BINLOG_MAGIC_NUMBER.length
        : this.#header?.length ?? EVENT_HEADER_BYTES;
      const piece = bytes.subarray(offset, offset + needed - this.#receivedBytes);
      offset += piece.length;
      this.#receivedBytes += piece.length;
      this.#buffer(piece);
      if (this.#receivedBytes < needed) break;
      if (this.#at === 0) this.#readMagic();
      else {
        this.#header ??= this.#readEventHeader();
        if (this.#receivedBytes === this.#header.length) this.#readEvent(this.#header);
      }
    }
    if (this.#buffered.buffer === bytes.buffer) this.#buffered = Buffer.from(this.#buffered);
  }

  /** Continues at `offset`, where a transaction must start. Push the log's first event before. */
  skipTo(offset: number): void {
    this.#transaction = undefined;
    this.#advance(offset - this.#at);
  }

  #buffer(piece: Buffer): void {
    if (this.#header !== undefined && !this.#needsBody(this.#header)) return;
    const kept = piece.subarray(0, MAX_EVENT_BYTES - this.#buffered.length);
    this.#buffered = this.#buffered.length === 0 ? kept : Buffer.concat([this.#buffered, kept]);
  }

  #needsBody({ type }: BinlogEventHeader): boolean {
    if (this.#onEvent !== undefined) return true;
    if (type === BINLOG_EVENT_TYPES.query) return this.#transaction?.statement === undefined;
    if (changesExistingRows(type)) return this.#hasSystemRows;
    return isGtidEvent(type) || type === BINLOG_EVENT_TYPES.tableMap ||
      type === BINLOG_EVENT_TYPES.formatDescription;
  }

  #readMagic(): void {
    if (!this.#buffered.equals(BINLOG_MAGIC_NUMBER)) {
      throw new Error("the file does not start with the magic number of a binary log");
    }
    this.#advance(BINLOG_MAGIC_NUMBER.length);
  }

  #readEventHeader(): BinlogEventHeader {
    const header = readEventHeader(this.#buffered);
    if (header.length < EVENT_HEADER_BYTES || header.end !== (this.#at + header.length) % 2 ** 32) {
      throw new Error(`the event at byte ${this.#at} has an invalid length or position`);
    }
    return header;
  }

  #readEvent(header: BinlogEventHeader): void {
    const { length, type } = header;
    this.#onEvent?.(header, this.#buffered);
    if (type === BINLOG_EVENT_TYPES.formatDescription) {
      this.#checksumBytes = readChecksumLength(this.#buffered);
    } else if (isGtidEvent(type)) {
      if (this.#transaction) {
        throw new Error(`the transaction at byte ${this.#transaction.at} is incomplete`);
      }
      const origin = this.#buffered.readUInt32LE(SERVER_ID_OFFSET);
      this.#transaction = { ...readGtidEvent(this.#buffered), at: this.#at, origin };
      this.#hasSystemRows = false;
    } else if (type === BINLOG_EVENT_TYPES.query && this.#transaction !== undefined) {
      this.#transaction.statement ??= decodeQueryEvent(
        this.#buffered.subarray(0, length - this.#checksumBytes),
      );
    } else if (type === BINLOG_EVENT_TYPES.tableMap) {
      this.#hasSystemRows ||= mapsSystemTable(this.#buffered);
    } else if (type === BINLOG_EVENT_TYPES.incident && this.#transaction !== undefined) {
      this.#transaction.hasIncident = true;
    } else if (this.#hasSystemRows && changesExistingRows(type) && this.#transaction) {
      this.#transaction.editsRecoveryAccount ||= this.#buffered.includes(RECOVERY_ACCOUNT_PREFIX);
    }
    this.#advance(length);
    if (
      this.#transaction === undefined || this.#transaction.at + this.#transaction.bytes !== this.#at
    ) return;
    const transaction = this.#transaction;
    this.#transaction = undefined;
    this.#onTransaction(transaction);
  }

  #advance(length: number): void {
    this.#at += length;
    this.#header = undefined;
    this.#buffered = EMPTY;
    this.#receivedBytes = 0;
  }
}

const EMPTY = Buffer.alloc(0);
const RECOVERY_ACCOUNT_PREFIX = "mysql_innodb_cluster_";

const changesExistingRows = (type: number): boolean =>
  type === BINLOG_EVENT_TYPES.updateRows || type === BINLOG_EVENT_TYPES.deleteRows;
