// Pure: decodes the binary log events that point-in-time recovery needs: GTIDs and statements.

import type { Gtid } from "../replication/gtid.ts";
import { decodeStatement } from "./statement-text.ts";

export const EVENT_HEADER_BYTES = 19;

export const BINLOG_EVENT_TYPES = {
  query: 2,
  formatDescription: 15,
  tableMap: 19,
  incident: 26,
  writeRows: 30,
  updateRows: 31,
  deleteRows: 32,
  gtid: 33,
  partialUpdateRows: 39,
  compressedTransaction: 40,
  taggedGtid: 42,
} as const;

export type BinlogEventHeader = {
  readonly type: number;
  readonly length: number;
  /** The file offset at which the event ends. The field has 32 bits, so it wraps at 4 GiB. */
  readonly end: number;
};

export function readEventHeader(bytes: Buffer): BinlogEventHeader {
  return { type: bytes.readUInt8(4), length: bytes.readUInt32LE(9), end: bytes.readUInt32LE(13) };
}

export const isGtidEvent = (type: number): boolean =>
  type === BINLOG_EVENT_TYPES.gtid || type === BINLOG_EVENT_TYPES.taggedGtid;

export type GtidEvent = {
  readonly gtid: Gtid;
  /** When the originating server committed the transaction, in milliseconds since 1970. */
  readonly committedAt: number;
  /** The total size of the transaction's events, including this GTID event. */
  readonly bytes: number;
};

/** @throws RangeError if the event is too short */
export function readGtidEvent(event: Buffer): GtidEvent {
  const body = event.subarray(EVENT_HEADER_BYTES);
  return readEventHeader(event).type === BINLOG_EVENT_TYPES.gtid
    ? readPlainGtid(body)
    : readTaggedGtid(body);
}

/**
 * Decodes an untagged GTID event. Its fields are: flags (1 byte), UUID (16), transaction number
 * (8), logical clock (17), one or two commit times (7 each), and the transaction's length.
 */
function readPlainGtid(body: Buffer): GtidEvent {
  const hasOriginalTime = (body.readUInt8(48) & 0x80) !== 0;
  const timeAt = hasOriginalTime ? 49 : 42;
  const micros = body.readUIntLE(timeAt, 6) + (body.readUInt8(timeAt + 6) & 0x7f) * 2 ** 48;
  return {
    gtid: { source: formatUuid(body.subarray(1, 17)), number: body.readBigInt64LE(17) },
    committedAt: micros / 1000,
    bytes: readPackedInteger(body, timeAt + 7).value,
  };
}

/** `end` is the offset after the integer. */
export function readPackedInteger(bytes: Buffer, at: number): { value: number; end: number } {
  const first = bytes.readUInt8(at);
  if (first < 251) return { value: first, end: at + 1 };
  return first === 254
    ? { value: Number(bytes.readBigUInt64LE(at + 1)), end: at + 9 }
    : { value: bytes.readUIntLE(at + 1, first - 250), end: at + first - 249 };
}

const TAGGED_GTID_FIELD_IDS = {
  uuid: 1,
  number: 2,
  tag: 3,
  time: 6,
  originalTime: 7,
  length: 8,
} as const;

/**
 * Decodes the tagged GTID event of MySQL 8.3 and later. The event starts with a version, a size and
 * the ID of the last mandatory field. Pairs of a field ID and its value follow. Every number, even
 * each byte of the UUID, is a variable-length integer.
 */
function readTaggedGtid(body: Buffer): GtidEvent {
  let at = 0;
  const next = (): bigint => {
    // The first byte gives the integer's length. Count its consecutive 1 bits, starting at the
    // lowest bit: that many more bytes follow.
    const first = body.readUInt8(at);
    const more = 31 - Math.clz32(~first & (first + 1));
    let value = 0n;
    for (let index = more; index >= 0; index--) {
      value = value << 8n | BigInt(body.readUInt8(at + index));
    }
    at += more + 1;
    return value >> BigInt(Math.min(more + 1, 8));
  };
  for (let skipped = 0; skipped < 3; skipped++) next();
  const numbers = new Map<number, bigint>();
  let source = "";
  while (!numbers.has(TAGGED_GTID_FIELD_IDS.length)) {
    const field = Number(next());
    if (field === TAGGED_GTID_FIELD_IDS.uuid) {
      source = formatUuid(Buffer.from(Array.from({ length: 16 }, () => Number(next()))));
    } else if (field === TAGGED_GTID_FIELD_IDS.tag) {
      const length = Number(next());
      if (length > 0) source += `:${body.toString("latin1", at, at + length)}`;
      at += length;
    } else numbers.set(field, next());
  }
  const micros = numbers.get(TAGGED_GTID_FIELD_IDS.originalTime) ??
    numbers.get(TAGGED_GTID_FIELD_IDS.time);
  return {
    // The transaction number is stored with its sign in the lowest bit, so shift that bit out.
    gtid: { source, number: (numbers.get(TAGGED_GTID_FIELD_IDS.number) ?? 0n) >> 1n },
    committedAt: Number(micros ?? 0n) / 1000,
    bytes: Number(numbers.get(TAGGED_GTID_FIELD_IDS.length)),
  };
}

function formatUuid(bytes: Buffer): string {
  const part = (from: number, to: number): string => bytes.toString("hex", from, to);
  return `${part(0, 4)}-${part(4, 6)}-${part(6, 8)}-${part(8, 10)}-${part(10, 16)}`;
}

/** Returns the length in bytes of the checksum that ends each event of this binary log. */
export function readChecksumLength(formatDescription: Buffer): number {
  return formatDescription.readUInt8(formatDescription.length - 5) === 0 ? 0 : 4;
}

/** A Table_map event has a table ID (6 bytes), flags (2), and the schema's length and name. */
const SYSTEM_SCHEMA_FIELD = Buffer.from("\x05mysql\0");

/** True if a Table_map event names a table of the schema `mysql`. */
export function mapsSystemTable(event: Buffer): boolean {
  return SYSTEM_SCHEMA_FIELD.every((byte, index) => event[EVENT_HEADER_BYTES + 8 + index] === byte);
}

/** The table ID with which a Table_map event or a row event starts. */
export const readTableId = (event: Buffer): number => event.readUIntLE(EVENT_HEADER_BYTES, 6);

const readTableFlags = (event: Buffer): number => event.readUInt16LE(EVENT_HEADER_BYTES + 6);
const TM_REFERRED_FK_DB_F = 0x02;
const NO_FOREIGN_KEY_CHECKS_F = 0x02;
const USE_SQL_FOREIGN_KEY_F = 0x10;

/** True if a Table_map event names a foreign key's parent. An applier's own log lacks this flag. */
export const mapsParentTable = (event: Buffer): boolean =>
  (readTableFlags(event) & TM_REFERRED_FK_DB_F) !== 0;

/** True if InnoDB runs the cascades of a row event, so that they are not in the log. */
export const cascadesInInnodb = (event: Buffer): boolean =>
  (readTableFlags(event) & (NO_FOREIGN_KEY_CHECKS_F | USE_SQL_FOREIGN_KEY_F)) === 0;

export type QueryEvent = {
  /** The session's default schema; "" if it had none. */
  readonly schema: string;
  readonly text: string;
  /** Set if the statement's result depends on the time zone of the system that runs it. */
  readonly usesSystemZone?: true;
};

/** The status variable Q_TIME_ZONE_CODE. MySQL logs it only if the statement has used the zone. */
const SYSTEM_ZONE_VARIABLE = Buffer.from("\x05\x06SYSTEM");

/**
 * Decodes a Query event. Pass `event` without its trailing checksum.
 * @throws RangeError if the event is too short
 */
export function decodeQueryEvent(event: Buffer): QueryEvent {
  const schemaAt = EVENT_HEADER_BYTES + 13 + event.readUInt16LE(EVENT_HEADER_BYTES + 11);
  const schemaEnd = schemaAt + event.readUInt8(EVENT_HEADER_BYTES + 8);
  const variables = event.subarray(EVENT_HEADER_BYTES + 13, schemaAt);
  return {
    schema: event.toString("utf8", schemaAt, schemaEnd),
    text: decodeStatement(event.subarray(schemaEnd + 1), variables),
    ...variables.includes(SYSTEM_ZONE_VARIABLE) && { usesSystemZone: true },
  };
}

/** The ID of the server on which the event originated. */
export const readServerId = (event: Buffer): number => event.readUInt32LE(5);

/**
 * The server ID and connection ID of a Query event in the log of the server `writerId`. Undefined
 * for a replicated event, because an applier logs its own connection ID.
 */
export function readSession(event: Buffer, writerId: number | undefined): string | undefined {
  if (readServerId(event) !== writerId) return undefined;
  return `${writerId}/${event.readUInt32LE(EVENT_HEADER_BYTES)}`;
}
