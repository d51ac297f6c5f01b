// Reading events in any chunks, and out of compressed and damaged transactions.

import { Readable } from "node:stream";
import { zstdCompressSync } from "node:zlib";
import t from "tap";
import { forEachEvent } from "../../../../src/mysql/archive/event-stream.ts";
import { BINLOG_EVENT_TYPES } from "../../../../src/mysql/archive/events.ts";
import { BINLOG_MAGIC_NUMBER } from "../../../../src/mysql/archive/file.ts";
import { Chance } from "../../../model/random.ts";

const KEPT_BYTES = 5_000;

function eventOf(type: number, ...body: Buffer[]): Buffer {
  const event = Buffer.concat([Buffer.alloc(19), ...body]);
  event.writeUInt8(type, 4);
  event.writeUInt32LE(event.length, 9);
  event.writeUInt32LE(BINLOG_MAGIC_NUMBER.length + event.length, 13);
  return event;
}

function logOf(compressed: Buffer, plainBytes: number): Buffer {
  const fields = Buffer.from([2, 1, 0, 3, 4, 253, 0, 0, 0, 0]);
  fields.writeUIntLE(plainBytes, 6, 3);
  return Buffer.concat([
    BINLOG_MAGIC_NUMBER,
    eventOf(BINLOG_EVENT_TYPES.compressedTransaction, fields, compressed),
  ]);
}

t.test("a compressed transaction yields its events, or an error if it is damaged", async (t) => {
  for (let seed = 0; seed < 10; seed++) {
    const chance = new Chance(seed);
    const read = async (log: Buffer): Promise<Buffer> => {
      const chunks = [];
      for (let at = 0; at < log.length;) chunks.push(log.subarray(at, at += 1 + chance.below(60)));
      const events: Buffer[] = [];
      await forEachEvent(Readable.from(chunks), (event) => void events.push(event), KEPT_BYTES);
      return Buffer.concat(events);
    };
    const events = Array.from(
      { length: seed % 2 ? 3 : 100 },
      (_, n) => eventOf(BINLOG_EVENT_TYPES.writeRows, Buffer.alloc(chance.below(20_000), n)),
    );
    const plain = Buffer.concat(events);
    const compressed = zstdCompressSync(plain);
    const log = logOf(compressed, plain.length);
    t.ok(Buffer.concat(events.map((one) => one.subarray(0, KEPT_BYTES))).equals(await read(log)));
    for (
      const damaged of [
        log.subarray(0, -9),
        logOf(compressed.subarray(0, -9), plain.length),
        logOf(compressed.subarray(1), plain.length),
      ]
    ) {
      await t.rejects(read(damaged), RangeError);
    }
  }
});
