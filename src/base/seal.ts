// Compresses data for storage and, if there is an encryption key, encrypts it. The result is
// called "sealed" data. The encryption also authenticates the object's name, so decryption fails if
// one encrypted object has been swapped for another.

import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";
import { finished } from "node:stream/promises";
import { promisify } from "node:util";
import { constants, createZstdCompress, zstdDecompress } from "node:zlib";

/** An encryption key. Its `id` identifies the key without revealing it. */
export type EncryptionKey = { readonly bytes: Buffer; readonly id: string };

const CIPHER = "aes-256-gcm";
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
export const MIN_ENCRYPTION_KEY_LENGTH = 32;
/**
 * Use a low zstd compression level. On database files, higher levels take four times the CPU time
 * and save no space. Without its checksum, zstd decompresses many changed bytes without an error.
 */
const ZSTD_OPTIONS = {
  params: { [constants.ZSTD_c_compressionLevel]: 1, [constants.ZSTD_c_checksumFlag]: 1 },
};

/** zstd returns to the event loop whenever its output buffer is full, by default every 16 KiB. */
const OUTPUT_BYTES = 256 << 10;

const decompress = (data: Buffer): Promise<Buffer> =>
  promisify(zstdDecompress)(data, { chunkSize: OUTPUT_BYTES });

/** Derives the encryption key from the text in a Secret. @throws if the text is too short */
export function deriveEncryptionKey(text: string): EncryptionKey {
  if (text.length < MIN_ENCRYPTION_KEY_LENGTH) {
    throw new Error(
      `the encryption key has ${text.length} characters but needs at least ${MIN_ENCRYPTION_KEY_LENGTH}: generate one with openssl rand -base64 32`,
    );
  }
  const derive = (purpose: string, length: number) =>
    Buffer.from(hkdfSync("sha256", text, "", `mysql-operator backup ${purpose}`, length));
  return { bytes: derive("data", 32), id: derive("id", 8).toString("hex") };
}

/**
 * Compresses the data, and encrypts it if `key` is given. `name` is the stored object's name. Data
 * that comes in pieces may reuse one buffer.
 */
export async function compressAndEncrypt(
  data: Buffer | AsyncIterable<Buffer>,
  name: string,
  key?: EncryptionKey,
): Promise<Buffer> {
  const packed = await (Buffer.isBuffer(data) ? compress([data], OUTPUT_BYTES) : compress(data));
  if (key === undefined) return Buffer.concat(packed);
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, key.bytes, nonce).setAAD(Buffer.from(name));
  const encrypted = packed.map((part) => cipher.update(part));
  return Buffer.concat([nonce, ...encrypted, cipher.final(), cipher.getAuthTag()]);
}

// pipeline() would request the next piece while zstd still reads the previous one.
async function compress(
  pieces: Iterable<Buffer> | AsyncIterable<Buffer>,
  chunkSize?: number,
): Promise<Buffer[]> {
  const packed: Buffer[] = [];
  const zstd = createZstdCompress({ ...ZSTD_OPTIONS, chunkSize }).on(
    "data",
    (part: Buffer) => packed.push(part),
  );
  const feed = async (): Promise<void> => {
    for await (const piece of pieces) await new Promise((consumed) => zstd.write(piece, consumed));
    zstd.end();
  };
  await Promise.all([feed(), finished(zstd)]).finally(() => zstd.destroy());
  return packed;
}

const ZSTD_MAGIC = 0xfd2fb528;

/**
 * Decrypts and decompresses the data, trying each key in turn. Unencrypted data is only
 * decompressed. Returns undefined if the data is damaged or no key works.
 *
 * Several keys may be needed for one binary log archive, because users can add, change or remove
 * its encryption key at any time.
 */
export async function decryptAndDecompressWithAnyKey(
  data: Buffer,
  name: string,
  keys: readonly EncryptionKey[],
): Promise<Buffer | undefined> {
  for (const key of isEncrypted(data) ? keys : [undefined, ...keys]) {
    const opened = await decryptAndDecompress(data, name, key).catch(() => undefined);
    if (opened !== undefined) return opened;
  }
  return undefined;
}

export const isEncrypted = (data: Buffer): boolean =>
  data.length >= NONCE_BYTES + TAG_BYTES && data.readUInt32LE(0) !== ZSTD_MAGIC;

/** Decrypts and decompresses. @throws if the data is damaged, or the name or the key is wrong */
export async function decryptAndDecompress(
  data: Buffer,
  name: string,
  key?: EncryptionKey,
): Promise<Buffer> {
  if (key === undefined) return await decompress(data);
  const end = data.length - TAG_BYTES;
  const cipher = createDecipheriv(CIPHER, key.bytes, data.subarray(0, NONCE_BYTES))
    .setAAD(Buffer.from(name)).setAuthTag(data.subarray(end));
  return await decompress(
    Buffer.concat([cipher.update(data.subarray(NONCE_BYTES, end)), cipher.final()]),
  );
}
