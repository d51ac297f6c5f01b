// Judges one page of an InnoDB tablespace by its checksum and its place. Like mysqld, it accepts
// every checksum algorithm, because a file keeps the pages of earlier settings. Pure.

import { inflateSync } from "node:zlib";
import { adlerFromZero, crc32c, decodeLz4Block, foldBytes } from "./checksums.ts";

export type Tablespace = {
  readonly id: number;
  /** The size of a page in the file. */
  readonly pageBytes: number;
  /** The tablespace has at least this many pages. */
  readonly pages: number;
  /** True for ROW_FORMAT=COMPRESSED, whose pages have no trailer. */
  readonly isRowCompressed: boolean;
  readonly isEncrypted: boolean;
  /** False if the header is empty, or names another page size than the server has. */
  readonly isHeaderValid: boolean;
};

export type PageVerdict =
  | "intact"
  /** The page is encrypted, or was written with innodb_checksum_algorithm=none. */
  | "unchecked"
  | "has a wrong checksum"
  | "belongs in another place";

/** The offsets of the fields in a page's header, and in the header of page 0 that follows it. */
const AT = {
  checksum: 0,
  number: 4,
  lsn: 16,
  type: 24,
  /** No checksum covers these eight bytes. A page with COMPRESSION has the next five in them. */
  spare: 26,
  version: 26,
  algorithm: 27,
  originalType: 28,
  originalBytes: 30,
  compressedBytes: 32,
  spaceId: 34,
  body: 38,
  spacePages: 46,
  spaceFlags: 54,
  descriptors: 150,
} as const;
/** The offsets within an extent's descriptor. */
const DESCRIPTOR = { state: 20, bitmap: 24 } as const;
const DESCRIPTOR_TYPES = [8, 9];
/** A lower state is uninitialised, and the higher ones have pages in use. */
const FREE_EXTENT_STATE = 1;
export const TABLESPACE_HEADER_BYTES = AT.spaceFlags + 4;
const TRAILER_BYTES = 8;
const NO_CHECKSUM = 0xdeadbeef;
const COMPRESSED_TYPE = 14;
const ENCRYPTED_TYPES = [15, 16, 17];
const COMPRESSION_VERSIONS = [1, 2];
const ZLIB_ALGORITHM = 1;
const LZ4_ALGORITHM = 2;
/** The flags give a page size as 512 << shift, but 0 stands for 16 KiB. */
const DEFAULT_PAGE_SHIFT = 5;
const ENCRYPTION_FLAG = 1 << 13;
const ZEROS = Buffer.alloc(64 << 10);

export function parseTablespaceHeader(header: Buffer, serverPageBytes: number): Tablespace {
  const flags = header.readUInt32BE(AT.spaceFlags);
  const compressedShift = flags >> 1 & 15;
  const pageShift = flags >> 6 & 15 || DEFAULT_PAGE_SHIFT;
  return {
    isHeaderValid: 512 << pageShift === serverPageBytes && header.some(Boolean),
    id: header.readUInt32BE(AT.body),
    pages: header.readUInt32BE(AT.spacePages),
    pageBytes: Math.min(compressedShift ? 512 << compressedShift : Infinity, serverPageBytes),
    isRowCompressed: compressedShift > 0,
    isEncrypted: (flags & ENCRYPTION_FLAG) !== 0,
  };
}

export function classifyPage(stored: Buffer, number: number, space: Tablespace): PageVerdict {
  if (number === 0 && !space.isHeaderValid) return "has a wrong checksum";
  if (isUnused(stored) || isDoublewriteCopy(number, space)) return "intact";
  const type = stored.readUInt16BE(AT.type);
  let verdict: PageVerdict;
  if (space.isEncrypted && ENCRYPTED_TYPES.includes(type)) verdict = "unchecked";
  else if (space.isRowCompressed) verdict = classifyRowCompressed(stored);
  else verdict = classifyPlain(type === COMPRESSED_TYPE ? decompress(stored) : stored);
  if (verdict === "has a wrong checksum") return verdict;
  // Old servers left other values in the system tablespace's pages, so mysqld ignores its ID too.
  const isOwn = space.id === 0 || stored.readUInt32BE(AT.spaceId) === space.id;
  return isOwn && stored.readUInt32BE(AT.number) === number ? verdict : "belongs in another place";
}

/** The numbers of the pages in `bytes` that look unused. `bytes` begins at a page's `position`. */
export function listEmptyPages(bytes: Buffer, position: number, space: Tablespace): number[] {
  const { pageBytes } = space;
  const numbers: number[] = [];
  for (let at = 0; at + pageBytes <= bytes.length; at += pageBytes) {
    if (isUnused(bytes.subarray(at, at + pageBytes))) numbers.push((position + at) / pageBytes);
  }
  return numbers;
}

/** Those of the pages that their extent descriptor page shows in use; none if that is unreadable. */
export function listUsedPages(
  numbers: readonly number[],
  descriptors: Buffer,
  space: Tablespace,
  serverPageBytes: number,
): number[] {
  const isReadable = DESCRIPTOR_TYPES.includes(descriptors.readUInt16BE(AT.type)) &&
    classifyPage(descriptors, descriptors.readUInt32BE(AT.number), space) === "intact";
  if (!isReadable) return [];
  const extentPages = countExtentPages(serverPageBytes);
  return numbers.filter((number) => {
    // A descriptor page covers as many pages as it has bytes.
    const extent = Math.floor(number % space.pageBytes / extentPages);
    const at = AT.descriptors + extent * (DESCRIPTOR.bitmap + extentPages / 4);
    // Each page has two bits, of which the first means free.
    const bit = 2 * (number % extentPages);
    const isFree = descriptors.readUInt8(at + DESCRIPTOR.bitmap + (bit >> 3)) >> bit % 8 & 1;
    return descriptors.readUInt32BE(at + DESCRIPTOR.state) > FREE_EXTENT_STATE && !isFree;
  });
}

/** The position in the redo log of the page's last change. */
export function lsnOf(page: Buffer): number {
  return Number(page.readBigUInt64BE(AT.lsn));
}

function countExtentPages(pageBytes: number): number {
  return Math.max(64, (1 << 20) / pageBytes);
}

function isUnused(page: Buffer): boolean {
  const isZero = (from: number, to: number): boolean =>
    page.compare(ZEROS, from, to, from, to) === 0;
  return isZero(0, AT.spare) && isZero(AT.spaceId, page.length);
}

/** Before MySQL 8.0.20, the system tablespace's second and third extent held copies of other pages. */
function isDoublewriteCopy(number: number, { id, pageBytes }: Tablespace): boolean {
  const extentPages = countExtentPages(pageBytes);
  return id === 0 && number >= extentPages && number < 3 * extentPages;
}

function classifyPlain(page: Buffer | undefined): PageVerdict {
  if (page === undefined) return "has a wrong checksum";
  const trailer = page.length - TRAILER_BYTES;
  const isTorn = page.readUInt32BE(AT.lsn + 4) !== page.readUInt32BE(trailer + 4);
  if (isTorn) return "has a wrong checksum";
  const first = page.readUInt32BE(AT.checksum);
  const last = page.readUInt32BE(trailer);
  const header = page.subarray(AT.number, AT.spare);
  const body = page.subarray(AT.body, trailer);
  if (first === last && first === (crc32c(header) ^ crc32c(body)) >>> 0) return "intact";
  if (first === last && first === NO_CHECKSUM) return "unchecked";
  const isFolded = last === foldBytes(page.subarray(0, AT.spare)) &&
    first === (foldBytes(header) + foldBytes(body)) >>> 0;
  return isFolded ? "intact" : "has a wrong checksum";
}

function classifyRowCompressed(page: Buffer): PageVerdict {
  const stored = page.readUInt32BE(AT.checksum);
  const parts = [
    page.subarray(AT.number, AT.lsn),
    page.subarray(AT.type, AT.spare),
    page.subarray(AT.spaceId),
  ];
  if (stored === parts.reduce((crc, part) => crc ^ crc32c(part), 0) >>> 0) return "intact";
  if (stored === NO_CHECKSUM) return "unchecked";
  return stored === adlerFromZero(Buffer.concat(parts)) ? "intact" : "has a wrong checksum";
}

/** Returns a page of a table with COMPRESSION as it was checksummed; undefined if it is malformed. */
function decompress(stored: Buffer): Buffer | undefined {
  const bodyBytes = stored.length - AT.body;
  const isKnown = COMPRESSION_VERSIONS.includes(stored.readUInt8(AT.version)) &&
    [ZLIB_ALGORITHM, LZ4_ALGORITHM].includes(stored.readUInt8(AT.algorithm));
  if (!isKnown || stored.readUInt16BE(AT.originalBytes) !== bodyBytes) return undefined;
  const packed = stored.subarray(AT.body, AT.body + stored.readUInt16BE(AT.compressedBytes));
  let body: Buffer;
  try {
    body = stored[AT.algorithm] === ZLIB_ALGORITHM
      ? inflateSync(packed, { maxOutputLength: bodyBytes })
      : decodeLz4Block(packed, bodyBytes);
  } catch {
    return undefined;
  }
  if (body.length !== bodyBytes) return undefined;
  const page = Buffer.concat([stored.subarray(0, AT.body), body]);
  page.writeUInt16BE(stored.readUInt16BE(AT.originalType), AT.type);
  return page;
}
