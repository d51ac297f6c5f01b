// How bytes are kept in a storage: compressed, and encrypted if there is a key. Each piece is sealed under its name, so
// that nobody can put one in the place of another.

import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";
import { promisify } from "node:util";
import { constants, zstdCompress, zstdDecompress } from "node:zlib";

export type SealKey = { readonly bytes: Buffer; /** Tells keys apart. */ readonly id: string };

const CIPHER = "aes-256-gcm";
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
export const SHORTEST_KEY = 32;
/** Other levels cost four times as much and save nothing of files that a database writes. */
const FAST = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };

const compress = promisify(zstdCompress) as (data: Buffer, how: typeof FAST) => Promise<Buffer>;
const decompress = promisify(zstdDecompress) as (data: Buffer) => Promise<Buffer>;

/** The key that belongs to the text in a Secret. @throws when it is too short to be one */
export function sealKey(text: string): SealKey {
  if (text.length < SHORTEST_KEY) {
    throw new Error(
      `the encryption key has ${text.length} characters and needs ${SHORTEST_KEY}: openssl rand -base64 32 makes one`,
    );
  }
  const derive = (purpose: string, length: number) =>
    Buffer.from(hkdfSync("sha256", text, "", `mysql-operator backup ${purpose}`, length));
  return { bytes: derive("data", 32), id: derive("id", 8).toString("hex") };
}

export async function seal(data: Buffer, name: string, key?: SealKey): Promise<Buffer> {
  const packed = await compress(data, FAST);
  if (key === undefined) return packed;
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, key.bytes, nonce).setAAD(Buffer.from(name));
  return Buffer.concat([nonce, cipher.update(packed), cipher.final(), cipher.getAuthTag()]);
}

const ZSTD_MAGIC = 0xfd2fb528;

/**
 * For the archive, whose key may have been set, changed or removed at any time. Returns undefined if the data is damaged or
 * none of the keys fits.
 */
export async function unsealWithAny(
  data: Buffer,
  name: string,
  keys: readonly SealKey[],
): Promise<Buffer | undefined> {
  for (const key of isEncrypted(data) ? keys : [undefined, ...keys]) {
    const opened = await unseal(data, name, key).catch(() => undefined);
    if (opened !== undefined) return opened;
  }
  return undefined;
}

export const isEncrypted = (data: Buffer): boolean =>
  data.length >= NONCE_BYTES + TAG_BYTES && data.readUInt32LE(0) !== ZSTD_MAGIC;

/** @throws when it was not sealed so */
export async function unseal(data: Buffer, name: string, key?: SealKey): Promise<Buffer> {
  if (key === undefined) return await decompress(data);
  const end = data.length - TAG_BYTES;
  const cipher = createDecipheriv(CIPHER, key.bytes, data.subarray(0, NONCE_BYTES))
    .setAAD(Buffer.from(name)).setAuthTag(data.subarray(end));
  return await decompress(
    Buffer.concat([cipher.update(data.subarray(NONCE_BYTES, end)), cipher.final()]),
  );
}
