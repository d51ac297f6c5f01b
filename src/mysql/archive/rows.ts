// Pure: splits row events into rows and columns. A row event has neither a count nor separators, so
// this needs the stored length of every column type. Pass events without their checksum.

import {
  BINLOG_EVENT_TYPES,
  EVENT_HEADER_BYTES,
  readPackedInteger,
  readTableId,
} from "./events.ts";

export type RowChange = "INSERT" | "UPDATE" | "DELETE";

export type MappedColumn = {
  /** A value of MySQL's enum_field_types. */
  readonly type: number;
  /** The type's parameters, as a little-endian number. */
  readonly meta: number;
};

export type TableMap = {
  readonly id: number;
  readonly schema: string;
  readonly table: string;
  readonly columns: readonly MappedColumn[];
};

/** `bytes` includes the value's length prefix, and is null for NULL. */
export type ValueVisitor = (
  row: number,
  image: "before" | "after",
  column: number,
  bytes: Buffer | null,
) => void;

const ROW_CHANGES: Readonly<Record<number, RowChange>> = {
  [BINLOG_EVENT_TYPES.writeRows]: "INSERT",
  [BINLOG_EVENT_TYPES.updateRows]: "UPDATE",
  [BINLOG_EVENT_TYPES.partialUpdateRows]: "UPDATE",
  [BINLOG_EVENT_TYPES.deleteRows]: "DELETE",
};

export const rowChangeOf = (type: number): RowChange | undefined => ROW_CHANGES[type];

type ColumnFormat = {
  readonly metaBytes: number;
  readonly lengthOf: (meta: number, event: Buffer, at: number) => number;
};

const prefixed = (bytes: number, event: Buffer, at: number): number =>
  bytes + event.readUIntLE(at, bytes);
const fixed = (bytes: number, metaBytes = 0): ColumnFormat => ({
  metaBytes,
  lengthOf: () => bytes,
});
const withFraction = (bytes: number): ColumnFormat => ({
  metaBytes: 1,
  lengthOf: (digits) => bytes + Math.ceil(digits / 2),
});
const BLOB: ColumnFormat = { metaBytes: 1, lengthOf: prefixed };
const bytesOfBits = (bits: number): number => Math.ceil(bits / 8);
const bytesOfDigits = (digits: number): number =>
  Math.floor(digits / 9) * 4 + Math.ceil(digits % 9 / 2);

const TYPES = { varchar: 15, array: 20, json: 245, enum: 247, set: 248 } as const;

const FORMATS: Readonly<Record<number, ColumnFormat>> = {
  1: fixed(1), // TINYINT
  2: fixed(2), // SMALLINT
  3: fixed(4), // INT
  4: fixed(4, 1), // FLOAT
  5: fixed(8, 1), // DOUBLE
  6: fixed(0), // NULL
  8: fixed(8), // BIGINT
  9: fixed(3), // MEDIUMINT
  10: fixed(3), // DATE
  13: fixed(1), // YEAR
  14: fixed(3), // DATE in an array
  [TYPES.varchar]: {
    metaBytes: 2,
    lengthOf: (maxBytes, event, at) => prefixed(maxBytes > 255 ? 2 : 1, event, at),
  },
  16: { metaBytes: 2, lengthOf: (meta) => (meta >> 8) + bytesOfBits(meta & 255) }, // BIT
  17: withFraction(4), // TIMESTAMP
  18: withFraction(5), // DATETIME
  19: withFraction(3), // TIME
  // The hidden column of a multi-valued index.
  [TYPES.array]: { metaBytes: 1, lengthOf: (_, event, at) => prefixed(4, event, at) },
  242: BLOB, // VECTOR
  [TYPES.json]: BLOB,
  // DECIMAL has its precision, and then its scale.
  246: {
    metaBytes: 2,
    lengthOf: (meta) => bytesOfDigits((meta & 255) - (meta >> 8)) + bytesOfDigits(meta >> 8),
  },
  252: BLOB,
  // CHAR, ENUM and SET have their real type, and then their length. A length above 255 clears
  // bits of the type.
  254: {
    metaBytes: 2,
    lengthOf: (meta, event, at) =>
      (meta & 255) === TYPES.enum || (meta & 255) === TYPES.set
        ? meta >> 8
        : prefixed((meta & 0x30) === 0x30 ? 1 : 2, event, at),
  },
  255: BLOB, // GEOMETRY
};

function formatOf(type: number): ColumnFormat {
  const format = FORMATS[type];
  if (format === undefined) throw new RangeError(`a column has the unknown type ${type}`);
  return format;
}

/** Table_map and row events start with a table ID (6 bytes) and flags (2). */
const BODY_AT = EVENT_HEADER_BYTES + 8;

/** @throws RangeError if the event is invalid */
export function decodeTableMap(event: Buffer): TableMap {
  let at = BODY_AT;
  const nextField = (): Buffer => {
    const { end, value } = readPackedInteger(event, at);
    return event.subarray(end, at = end + value);
  };
  const nextName = (): string => {
    const name = String(nextField());
    at++; // the terminating zero
    return name;
  };
  const [schema, table, types, metadata] = [nextName(), nextName(), nextField(), nextField()];
  let metaAt = 0;
  const columns = Array.from(types, (type) => {
    const { metaBytes } = formatOf(type);
    const meta = metaBytes && metadata.readUIntLE(metaAt, metaBytes);
    metaAt += metaBytes;
    // An array's parameter is the type of its elements, whose own parameters follow.
    if (type === TYPES.array) metaAt += meta === TYPES.varchar ? 3 : formatOf(meta).metaBytes;
    return { type, meta };
  });
  return { id: readTableId(event), schema, table, columns };
}

const hasBit = (event: Buffer, at: number, bit: number): boolean =>
  (event.readUInt8(at + (bit >> 3)) >> (bit & 7) & 1) === 1;

/**
 * Visits the logged values, and returns the number of rows. `visitOptions` gets the bounds of the
 * field that binlog_row_value_options adds to each row.
 * @throws RangeError if the event is invalid
 */
export function walkRows(
  event: Buffer,
  { columns }: TableMap,
  visit?: ValueVisitor,
  visitOptions?: (from: number, to: number) => void,
): number {
  const type = event.readUInt8(4);
  const change = rowChangeOf(type);
  const width = readPackedInteger(event, BODY_AT + event.readUInt16LE(BODY_AT));
  let at = width.end;
  const readImageLayout = (image: "before" | "after") => {
    const present = [...columns.entries()].filter(([column]) =>
      column < width.value && hasBit(event, at, column)
    );
    at += bytesOfBits(width.value);
    return { image, present };
  };
  const layouts = [readImageLayout(change === "INSERT" ? "after" : "before")];
  if (change === "UPDATE") layouts.push(readImageLayout("after"));
  // The minimal image of a row that has only default values is empty.
  if (layouts.every(({ present }) => present.length === 0)) return 1;
  let row = 0;
  for (; at < event.length; row++) {
    for (const { image, present } of layouts) {
      if (image === "after" && type === BINLOG_EVENT_TYPES.partialUpdateRows) {
        const from = at;
        at = skipPartialJsonBits(event, at, columns);
        visitOptions?.(from, at);
      }
      const nullsAt = at;
      at += bytesOfBits(present.length);
      present.forEach(([column, { meta, type }], bit) => {
        const [from, isNull] = [at, hasBit(event, nullsAt, bit)];
        if (!isNull) at += formatOf(type).lengthOf(meta, event, at);
        visit?.(row, image, column, isNull ? null : event.subarray(from, at));
      });
    }
  }
  if (at > event.length) throw new RangeError("a row event ends inside a row");
  return row;
}

function skipPartialJsonBits(event: Buffer, at: number, columns: readonly MappedColumn[]): number {
  const { end, value: options } = readPackedInteger(event, at);
  return end +
    (options & 1) * bytesOfBits(columns.filter(({ type }) => type === TYPES.json).length);
}

/**
 * With PARTIAL_JSON, every UPDATE has an event type of its own. Returns such an event as a plain
 * one, unless a value in it is partial. Returns any other event unchanged.
 */
export function toPlainUpdate(event: Buffer, map: TableMap): Buffer {
  if (event.readUInt8(4) !== BINLOG_EVENT_TYPES.partialUpdateRows) return event;
  const jsonColumns = map.columns.flatMap(({ type }, column) => type === TYPES.json ? column : []);
  const parts: Buffer[] = [];
  const before: (Buffer | null)[] = [];
  let [at, isPartial] = [0, false];
  let partialColumns: readonly number[] = [];
  const replace = (from: number, to: number, ...bytes: Buffer[]): void => {
    parts.push(event.subarray(at, from), ...bytes);
    at = to;
  };
  const visitValue: ValueVisitor = (_row, image, column, bytes) => {
    if (image === "before") before[column] = bytes;
    if (image === "before" || bytes === null || !partialColumns.includes(column)) return;
    // A JSON value that the statement has not set is logged as an empty list of changes.
    const [old, from] = [before[column], bytes.byteOffset - event.byteOffset];
    if (old && bytes.every((byte) => byte === 0)) replace(from, from + bytes.length, old);
    else isPartial = true;
  };
  walkRows(event, map, visitValue, (from, to) => {
    // One byte of options is followed by a bit for each JSON column, or by nothing.
    partialColumns = jsonColumns.filter((_, bit) => to > from + 1 && hasBit(event, from + 1, bit));
    replace(from, to);
  });
  if (isPartial) return event;
  const plain = Buffer.concat([...parts, event.subarray(at)]);
  plain.writeUInt8(BINLOG_EVENT_TYPES.updateRows, 4);
  plain.writeUInt32LE(plain.length, 9);
  return plain;
}
