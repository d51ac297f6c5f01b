// Decodes a text file in UTF-8 or UTF-16, with or without a byte order mark. Invalid bytes become
// U+FFFD.

export function decodeText(bytes: Uint8Array): string {
  const [first, second] = bytes;
  const startsWith = (a: number, b: number) => first === a && second === b;
  // UTF-16 text without a byte order mark is detected by a zero in its first two bytes. This
  // assumes that the text starts with an ASCII character.
  const encoding = startsWith(0xff, 0xfe) || first && second === 0
    ? "utf-16le"
    : startsWith(0xfe, 0xff) || first === 0 && second
    ? "utf-16be"
    : "utf-8";
  return new TextDecoder(encoding).decode(bytes);
}
