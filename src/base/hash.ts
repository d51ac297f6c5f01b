// Computes SHA-256 hashes of strings and buffers.

import { hash } from "node:crypto";

/** The SHA-256 of the data, in hexadecimal. */
export function sha256(data: string | Buffer): string {
  return hash("sha256", data, "hex");
}

/** The first 16 hex digits of the SHA-256, enough to rule out accidental collisions. */
export function shortHash(text: string): string {
  return sha256(text).slice(0, 16);
}

/** As the header Content-MD5 has it. */
export function md5Of(data: Buffer): string {
  return hash("md5", data, "base64");
}
