// The checksum algorithms of InnoDB pages, and the decoder of LZ4 blocks. Node.js has none of them:
// its crc32() uses another polynomial. Pure.

const CRC_POLYNOMIAL = 0x82f63b78;
/** Eight tables of 256 entries. Table N has the effect of a byte that N zero bytes follow. */
const CRC_TABLES = buildCrcTables();

function buildCrcTables(): Int32Array {
  const tables = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? crc >>> 1 ^ CRC_POLYNOMIAL : crc >>> 1;
    tables[byte] = crc;
  }
  for (let index = 256; index < tables.length; index++) {
    const shorter = tables[index - 256]!;
    tables[index] = shorter >>> 8 ^ tables[shorter & 255]!;
  }
  return tables;
}

/** CRC-32C. It takes eight bytes in each step, which gives about 1 GB/s. */
export function crc32c(data: Buffer): number {
  const view = new DataView(data.buffer, data.byteOffset, data.length);
  let crc = -1;
  let at = 0;
  for (; at + 8 <= data.length; at += 8) {
    crc = crcOfWord(crc ^ view.getInt32(at, true), 1024) ^
      crcOfWord(view.getInt32(at + 4, true), 0);
  }
  for (; at < data.length; at++) crc = crc >>> 8 ^ CRC_TABLES[(crc ^ data[at]!) & 255]!;
  return ~crc >>> 0;
}

function crcOfWord(word: number, first: number): number {
  return CRC_TABLES[first + 768 + (word & 255)]! ^ CRC_TABLES[first + 512 + (word >>> 8 & 255)]! ^
    CRC_TABLES[first + 256 + (word >>> 16 & 255)]! ^ CRC_TABLES[first + (word >>> 24)]!;
}

/** The hash of innodb_checksum_algorithm=innodb, for uncompressed pages. */
export function foldBytes(data: Buffer): number {
  let fold = 0;
  for (let at = 0; at < data.length; at++) {
    const byte = data[at]!;
    const mixed = ((fold ^ byte ^ 1653893711) << 8) + fold;
    fold = ((mixed ^ 1463735687) + byte) | 0;
  }
  return fold >>> 0;
}

/** The same for ROW_FORMAT=COMPRESSED: Adler-32, but with a start value of 0. */
export function adlerFromZero(data: Buffer): number {
  let low = 0;
  let high = 0;
  for (let at = 0; at < data.length; at++) {
    low = (low + data[at]!) % 65_521;
    high = (high + low) % 65_521;
  }
  return (high << 16 | low) >>> 0;
}

/** Decodes one LZ4 block of at most `maxBytes`. @throws RangeError if it is malformed */
export function decodeLz4Block(block: Buffer, maxBytes: number): Buffer {
  const output = Buffer.alloc(maxBytes);
  let read = 0;
  let written = 0;
  // A length of 15 continues in further bytes, up to the first that is below 255.
  const readLength = (start: number): number => {
    let length = start;
    for (let last = start === 15 ? 255 : 0; last === 255; length += last) {
      last = block.readUInt8(read++);
    }
    return length;
  };
  for (;;) {
    const token = block.readUInt8(read++);
    for (let left = readLength(token >> 4); left > 0; left--) {
      output.writeUInt8(block.readUInt8(read++), written++);
    }
    if (read === block.length) return output.subarray(0, written);
    const distance = block.readUInt16LE(read);
    read += 2;
    // The match may overlap the bytes that it produces.
    for (let left = readLength(token & 15) + 4; left > 0; left--) {
      output.writeUInt8(output.readUInt8(written - distance), written++);
    }
  }
}
