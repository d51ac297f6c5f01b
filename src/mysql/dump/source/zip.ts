// Reads the only file of a zip archive (PKWARE's APPNOTE, section 4.3). Deno and the first
// releases of Node.js 26 have no zlib.ZipFile.

import { buffer } from "node:stream/consumers";
import { crc32, createInflateRaw } from "node:zlib";
import { DumpError } from "../error.ts";
import { through } from "./decode.ts";

export type ReadRange = (start: number, length: number) => AsyncGenerator<Buffer>;

/** Holds the closing record with the longest comment, and the directory of a few files. */
const TAIL_BYTES = 2 ** 17;
const [STORED, DEFLATED] = [0, 8];
/** Folders, and what macOS adds to an archive. */
const IGNORED_ENTRY = /\/$|^__MACOSX\/|(^|\/)\.DS_Store$/;
const NEEDS_ZIP64 = 0xffff_ffff;

/** @throws DumpError */
export async function* readZip(read: ReadRange, size: number): AsyncGenerator<Buffer> {
  const tailAt = Math.max(0, size - TAIL_BYTES);
  const entry = parseOnlyEntry(await buffer(read(tailAt, size - tailAt)), tailAt);
  const [method, length] = [entry.readUInt16LE(10), entry.readUInt32LE(20)];
  const headerAt = entry.readUInt32LE(42);
  const isEncrypted = (entry.readUInt16LE(8) & 1) === 1;
  if (isEncrypted || method !== STORED && method !== DEFLATED || length === NEEDS_ZIP64) {
    throw unsupported("is encrypted, very large or not deflated");
  }
  const header = await buffer(read(headerAt, 30));
  if (header.length < 30) throw damaged();
  const data = read(headerAt + 30 + header.readUInt16LE(26) + header.readUInt16LE(28), length);
  let checksum = 0;
  for await (const chunk of method === STORED ? data : through(data, createInflateRaw())) {
    checksum = crc32(chunk, checksum);
    yield chunk;
  }
  if (checksum !== entry.readUInt32LE(16)) throw damaged();
}

function parseOnlyEntry(tail: Buffer, tailAt: number): Buffer {
  const closing = tail.lastIndexOf("PK\x05\x06");
  if (closing < 0 || closing + 22 > tail.length) throw damaged();
  let at = tail.readUInt32LE(closing + 16) - tailAt;
  if (at < 0 || at + tailAt === NEEDS_ZIP64) throw unsupported("is very large");
  const entries: Buffer[] = [];
  for (let left = tail.readUInt16LE(closing + 10); left > 0; left--) {
    const entry = tail.subarray(at);
    if (entry.length < 46 || entry.toString("latin1", 0, 4) !== "PK\x01\x02") throw damaged();
    const nameEnd = 46 + entry.readUInt16LE(28);
    if (!IGNORED_ENTRY.test(entry.toString("latin1", 46, nameEnd))) entries.push(entry);
    at += nameEnd + entry.readUInt16LE(30) + entry.readUInt16LE(32);
  }
  if (entries[0] !== undefined && entries.length === 1) return entries[0];
  throw unsupported(`has ${entries.length} files`);
}

const damaged = (): DumpError => new DumpError("the zip archive is truncated or damaged");

const unsupported = (problem: string): DumpError =>
  new DumpError(
    `the zip archive ${problem}; for each SQL file that "unzip -l FILE" lists, run: ` +
      "unzip -p FILE NAME | kubectl mysql import CLUSTER -",
  );
