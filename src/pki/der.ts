// Pure: encodes the few ASN.1 types that an X.509 certificate needs, in DER (ITU-T X.690).

/** One element: its tag byte, its length and its content. */
export function element(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  const { length } = content;
  if (length > 0xffff) throw new RangeError("a DER element is longer than 65,535 bytes");
  const size = length < 0x80
    ? [length]
    : length < 0x100
    ? [0x81, length]
    : [0x82, length >> 8, length & 0xff];
  return Buffer.concat([Buffer.from([tag, ...size]), content]);
}

export const sequence = (...parts: readonly Uint8Array[]): Buffer => element(0x30, ...parts);
export const set = (...parts: readonly Uint8Array[]): Buffer => element(0x31, ...parts);
export const octetString = (bytes: Uint8Array): Buffer => element(0x04, bytes);
export const utf8String = (text: string): Buffer => element(0x0c, Buffer.from(text));
export const TRUE: Buffer = element(0x01, Buffer.of(0xff));

/** `bytes` is big-endian, and its first byte must be below 0x80 for a positive number. */
export const integer = (bytes: Uint8Array): Buffer => element(0x02, bytes);

export const bitString = (bytes: Uint8Array, unusedBits = 0): Buffer =>
  element(0x03, Buffer.of(unusedBits), bytes);

/** An object identifier such as "2.5.4.3". */
export function objectId(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split(".").map(Number);
  const bytes = [first * 40 + second, ...rest].flatMap((arc) => {
    const digits = [arc & 0x7f];
    for (let high = arc >> 7; high > 0; high >>= 7) digits.unshift(high & 0x7f | 0x80);
    return digits;
  });
  return element(0x06, Buffer.from(bytes));
}

/** RFC 5280 requires UTCTime up to the year 2049, and GeneralizedTime for later years. */
export function time(unixMs: number): Buffer {
  const digits = new Date(unixMs).toISOString().slice(0, 19).replace(/\D/g, "");
  return digits < "2050"
    ? element(0x17, Buffer.from(`${digits.slice(2)}Z`))
    : element(0x18, Buffer.from(`${digits}Z`));
}
