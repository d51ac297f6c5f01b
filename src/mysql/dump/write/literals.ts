// Pure: writes values as SQL literals. Rows go byte by byte into a buffer, because a string for each
// value would double the time of a dump.

import { isAscii } from "node:buffer";
import { isFloatingPointType, isNumberedType, isNumberOrTimeType } from "../exact-value.ts";

const [QUOTE, BACKSLASH] = [0x27, 0x5c];
/** For each byte, the letter that follows its backslash, or 0. */
const ESCAPES = new Uint8Array(256);
for (const pair of ["\x000", "\nn", "\rr", "\x1aZ", "''", "\\\\"]) {
  ESCAPES[pair.charCodeAt(0)] = pair.charCodeAt(1);
}

export class LiteralBuffer {
  length = 0;
  #bytes: Buffer = Buffer.alloc(0);

  addText(text: string): void {
    const bytes = this.#reserve(text.length);
    if (text.length > 8) this.length += bytes.write(text, this.length, "latin1");
    else for (let at = 0; at < text.length; at++) bytes[this.length++] = text.charCodeAt(at);
  }

  addValue(value: Buffer, isQuoted: boolean): void {
    const bytes = this.#reserve(2 * value.length + 2);
    let end = this.length;
    if (isQuoted) bytes[end++] = QUOTE;
    for (let at = 0, { length } = value; at < length; at++) {
      const byte = value[at]!;
      const letter = ESCAPES[byte]!;
      if (letter !== 0) bytes[end++] = BACKSLASH;
      bytes[end++] = letter || byte;
    }
    if (isQuoted) bytes[end++] = QUOTE;
    this.length = end;
  }

  /** Empties the buffer, and returns its content as binary text. */
  take(): string {
    const text = this.#bytes.toString("latin1", 0, this.length);
    this.length = 0;
    return text;
  }

  #reserve(more: number): Buffer {
    const needed = this.length + more;
    if (needed > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * needed);
    return this.#bytes;
  }
}

export type AddLiteral = (to: LiteralBuffer, value: Buffer) => void;

export const toHex = (value: Buffer): string => `x'${value.toString("hex")}'`;

const addHex: AddLiteral = (to, value) => to.addText(toHex(value));
const addQuoted: AddLiteral = (to, value) => to.addValue(value, true);
const addNumber: AddLiteral = (to, value) => to.addValue(value, false);

/** `type` is the column's DATA_TYPE. The values are those of `exactValueSql`, not converted. */
export function chooseLiteral(type: string, characterSet: string, scale: number): AddLiteral {
  if (isNumberedType(type) || /^((tiny|small|medium|big)?int|decimal)$/.test(type)) {
    return addNumber;
  }
  if (type === "double" && scale > 0) {
    return (to, value) => to.addText(`'${findInputFor(Number(value), scale) ?? value}'`);
  }
  // Without quotes, -0.0 would be a DECIMAL, which has no negative zero.
  if (isFloatingPointType(type) || isNumberOrTimeType(type) || type === "json") return addQuoted;
  if (characterSet.startsWith("utf8")) return addQuoted;
  // Other character sets have characters that Unicode lacks, so only ASCII is written as text.
  if (!/^(ascii|latin\d|cp125\d)$/.test(characterSet)) return addHex;
  return (to, value) => (isAscii(value) ? addQuoted : addHex)(to, value);
}

/**
 * DOUBLE(M, D) rounds each input, and rounding a stored value again can change its last bit. This
 * returns an input that gives the stored value: the value itself, or a neighbour.
 */
function findInputFor(stored: number, scale: number): number | undefined {
  const factor = Number(`1e${scale}`);
  const store = (input: number): number => {
    const scaled = (input - Math.floor(input)) * factor;
    const roundedToEven = scaled % 2 === 0.5 ? Math.floor(scaled) : Math.round(scaled);
    return Math.floor(input) + roundedToEven / factor;
  };
  const step = Math.max(Math.abs(stored) * Number.EPSILON, 1 / factor) / 4;
  return [0, 1, -1, 2, -2, 3, -3, 4, -4].map((steps) => stored + steps * step)
    .find((input) => store(input) === stored);
}
