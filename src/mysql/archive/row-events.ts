// Pure: takes the rows out of row events, and puts them into new events for any table with the same
// column types. Values stay as the server has encoded them. No event here has a checksum.

import { BINLOG_EVENT_TYPES, EVENT_HEADER_BYTES, readPackedInteger } from "./events.ts";

export type RowChange = "insert" | "update" | "delete";

export type RowImages = {
  /** The end of a Table_map event, from the number of columns on. */
  readonly layout: Buffer;
  /** Whole rows. An update takes them in pairs of old and new. */
  readonly rows: readonly Buffer[];
};

export type EventTarget = {
  readonly schema: string;
  readonly name: string;
  readonly change: RowChange;
  readonly hasGeneratedKey?: boolean;
  readonly checksForeignKeys?: boolean;
  readonly serverId: number;
  /** In milliseconds since 1970. */
  readonly time: number;
};

const TYPES = { insert: 30, update: 31, delete: 32 } as const;
/** Both kinds of event start with a table ID (6 bytes) and flags (2). */
const BODY_AT = EVENT_HEADER_BYTES + 8;
const TM_BIT_LEN_EXACT_F = 1;
const TM_GENERATED_INVISIBLE_PK_F = 4;
const STMT_END_F = 1;
const NO_FOREIGN_KEY_CHECKS_F = 2;
const NO_EXTRA_DATA = Buffer.from([2, 0]);

export function copyLayout(tableMap: Buffer): Buffer {
  const nameAt = BODY_AT + tableMap.readUInt8(BODY_AT) + 2;
  return Buffer.from(tableMap.subarray(nameAt + tableMap.readUInt8(nameAt) + 2));
}

/** Returns undefined if the event omits columns, or has only the changed parts of JSON values. */
export function copyWholeRows(event: Buffer): Buffer | undefined {
  const type = event.readUInt8(4);
  if (type < TYPES.insert || type > TYPES.delete) return undefined;
  let at = BODY_AT + event.readUInt16LE(BODY_AT);
  const { end, value: columns } = readPackedInteger(event, at);
  at = end;
  for (let bitmaps = type === TYPES.update ? 2 : 1; bitmaps > 0; bitmaps--) {
    for (let column = 0; column < columns; column++) {
      if ((event.readUInt8(at + (column >> 3)) & 1 << (column & 7)) === 0) return undefined;
    }
    at += Math.ceil(columns / 8);
  }
  return Buffer.from(event.subarray(at));
}

export const renderBinlogStatement = (events: readonly Buffer[]): string =>
  `BINLOG '${Buffer.concat(events).toString("base64")}'`;

/** The statement fires no trigger. The session must have been sent a format description. */
export function renderRowChange({ layout, rows }: RowImages, target: EventTarget): string {
  const { change, checksForeignKeys, hasGeneratedKey, name, schema, serverId, time } = target;
  const event = (type: number, flags: number, body: readonly Buffer[]): Buffer[] => {
    const head = Buffer.alloc(BODY_AT);
    head.writeUInt32LE(Math.floor(time / 1000), 0);
    head.writeUInt8(type, 4);
    head.writeUInt32LE(serverId, 5);
    head.writeUInt32LE(body.reduce((sum, { length }) => sum + length, BODY_AT), 9);
    head.writeUInt8(1, EVENT_HEADER_BYTES);
    head.writeUInt16LE(flags, BODY_AT - 2);
    return [head, ...body];
  };
  const names = [schema, name].map((one) =>
    Buffer.from([Buffer.byteLength(one), ...Buffer.from(one), 0])
  );
  const { end, value: columns } = readPackedInteger(layout, 0);
  const bitmaps = Buffer.alloc(Math.ceil(columns / 8) * (change === "update" ? 2 : 1), 0xff);
  const mapFlags = TM_BIT_LEN_EXACT_F | (hasGeneratedKey ? TM_GENERATED_INVISIBLE_PK_F : 0);
  const flags = STMT_END_F | (checksForeignKeys ? 0 : NO_FOREIGN_KEY_CHECKS_F);
  return renderBinlogStatement([
    ...event(BINLOG_EVENT_TYPES.tableMap, mapFlags, [...names, layout]),
    ...event(TYPES[change], flags, [NO_EXTRA_DATA, layout.subarray(0, end), bitmaps, ...rows]),
  ]);
}
