// Pure: writes values as SQL literals, in binary text.

import { isAscii } from "node:buffer";
import { quoteSql } from "../../accounts/accounts.ts";
import { isFloatingPointType, isNumberedType, isNumberOrTimeType } from "../../exact-value.ts";

export type ToLiteral = (value: Buffer) => string;

export const toHex: ToLiteral = (value) => `x'${value.toString("hex")}'`;
export const toQuoted: ToLiteral = (value) => quoteSql(value.toString("latin1"));
const toNumber: ToLiteral = (value) => value.toString("latin1");

/** `type` is the column's DATA_TYPE. The values are those of `exactValueSql`, not converted. */
export function chooseLiteral(type: string, characterSet: string): ToLiteral {
  if (isNumberedType(type) || /^((tiny|small|medium|big)?int|decimal)$/.test(type)) return toNumber;
  // Without quotes, -0.0 would be a DECIMAL, which has no negative zero.
  if (isFloatingPointType(type) || isNumberOrTimeType(type) || type === "json") return toQuoted;
  if (characterSet.startsWith("utf8")) return toQuoted;
  // Other character sets have characters that Unicode lacks, so only ASCII is written as text.
  if (!/^(ascii|latin\d|cp125\d)$/.test(characterSet)) return toHex;
  return (value) => (isAscii(value) ? toQuoted : toHex)(value);
}
