// Computes password hashes in the format of the table mysql.user. A hash lets an SQL file set a
// password without containing the password. It also lets the agent check whether an account still
// has the password from its Secret.

import { createHash, hash as hashOnce } from "node:crypto";

export const SHA2_PLUGIN = "caching_sha2_password";

const CRYPT_BASE64_ALPHABET = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
const SALT_BYTES = 20;
/**
 * Matches a caching_sha2_password hash. The hash consists of `$A$`, the number of rounds in
 * thousands (three hexadecimal digits), `$`, the salt and the digest.
 */
const SHA2_HASH_PATTERN = /^\$A\$([0-9A-F]{3})\$(.{20})(.{43})$/s;
/** The server rejects every login with a longer password. */
export const MAX_PASSWORD_BYTES = 256;

/**
 * Hashes a password for `IDENTIFIED WITH caching_sha2_password AS '<hash>'`. The hash needs no
 * escaping in SQL. The salt is derived from `saltSeed`, so the same arguments always give the same
 * hash.
 * @throws if the password is too long
 */
export function hashPassword(password: string, saltSeed: string): string {
  const key = Buffer.from(password);
  if (key.length > MAX_PASSWORD_BYTES) {
    throw new Error(`Cannot use the password: MySQL accepts at most ${MAX_PASSWORD_BYTES} bytes`);
  }
  const seed = sha256([Buffer.from(saltSeed)]).subarray(0, SALT_BYTES);
  const salt = Array.from(
    seed,
    (byte) => CRYPT_BASE64_ALPHABET[byte % CRYPT_BASE64_ALPHABET.length],
  ).join("");
  return `$A$005$${salt}${shaCrypt(key, Buffer.from(salt), 5_000)}`;
}

/** Whether `hash` (in latin1) matches the password. Undefined if the hash format is unknown. */
export function passwordMatchesHash(
  plugin: string,
  hash: string,
  password: string,
): boolean | undefined {
  if (hash === "") return false;
  if (plugin === "mysql_native_password") {
    const once = createHash("sha1").update(password).digest();
    return hash === `*${createHash("sha1").update(once).digest("hex").toUpperCase()}`;
  }
  const [, thousands, salt = "", digest] =
    (plugin === SHA2_PLUGIN && SHA2_HASH_PATTERN.exec(hash)) || [];
  if (thousands === undefined) return undefined;
  const rounds = parseInt(thousands, 16) * 1000;
  return shaCrypt(Buffer.from(password), Buffer.from(salt, "latin1"), rounds) === digest;
}

/** Implements the SHA-256 variant of Unix crypt. MySQL uses this algorithm with a longer salt. */
function shaCrypt(key: Buffer, salt: Buffer, rounds: number): string {
  const alternate = sha256([key, salt, key]);
  const start = [key, salt, Buffer.alloc(key.length, alternate)];
  for (let bits = key.length; bits > 0; bits >>= 1) start.push(bits & 1 ? alternate : key);
  let digest = sha256(start);
  const keyBlock = Buffer.alloc(key.length, sha256(Array(key.length).fill(key)));
  const saltBlock = Buffer.alloc(salt.length, sha256(Array(16 + digest.readUInt8(0)).fill(salt)));
  for (let round = 0; round < rounds; round++) {
    const isOdd = round % 2 === 1;
    const parts = [isOdd ? keyBlock : digest];
    if (round % 3 !== 0) parts.push(saltBlock);
    if (round % 7 !== 0) parts.push(keyBlock);
    parts.push(isOdd ? digest : keyBlock);
    digest = sha256(parts);
  }
  return encodeCryptBase64(digest);
}

/**
 * Encodes a digest in the base64 variant that Unix crypt uses. Each group of three bytes is taken
 * from positions ten apart. The group's lowest six bits are written first.
 */
function encodeCryptBase64(digest: Buffer): string {
  const at = (index: number): number => digest.readUInt8(index % 30);
  const digits = (value: number, count: number): string =>
    Array.from({ length: count }, (_, place) => CRYPT_BASE64_ALPHABET[value >> 6 * place & 63])
      .join("");
  let text = "";
  for (let group = 0; group < 10; group++) {
    const first = group * 21;
    text += digits(at(first) << 16 | at(first + 10) << 8 | at(first + 20), 4);
  }
  return text + digits(digest.readUInt16LE(30), 3);
}

function sha256(parts: readonly Buffer[]): Buffer {
  return hashOnce("sha256", Buffer.concat(parts), "buffer");
}
