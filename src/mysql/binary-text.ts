// Pure: converts "binary text", in which each character stands for one byte. SQL in this form passes
// through strings and regular expressions unchanged, whatever its character set.

import { isUtf8 } from "node:buffer";

export const toBinaryText = (text: string): string => Buffer.from(text).toString("latin1");

/** Bytes that are not UTF-8 are read as Latin-1. The result shares no memory with `binary`. */
export function fromBinaryText(binary: string): string {
  const bytes = Buffer.from(binary, "latin1");
  return bytes.toString(isUtf8(bytes) ? "utf8" : "latin1");
}
