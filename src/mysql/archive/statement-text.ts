// Pure: decodes a logged statement, which is in its client's character set.

import { isUtf8 } from "node:buffer";

/** MySQL's collation IDs for each encoding that TextDecoder has. All others are read as UTF-8. */
const COLLATION_IDS: Readonly<Record<string, readonly number[]>> = {
  big5: [1, 84],
  cp866: [36, 68],
  cp1250: [26, 34, 44, 66, 99],
  cp1251: [14, 23, 50, 51, 52],
  cp1252: [5, 8, 15, 31, 47, 48, 49, 94],
  cp1256: [57, 67],
  cp1257: [29, 58, 59],
  "euc-jp": [12, 91, 97, 98],
  "euc-kr": [19, 85],
  gb18030: [24, 28, 86, 87, 248, 249, 250],
  greek: [25, 70],
  hebrew: [16, 71],
  "iso-8859-13": [20, 41, 42, 79],
  "koi8-r": [7, 74],
  "koi8-u": [22, 75],
  latin2: [2, 9, 21, 27, 77],
  latin5: [30, 78],
  macintosh: [39, 53],
  sjis: [13, 88, 95, 96],
  "tis-620": [18, 89],
};

const Q_FLAGS2_CODE = 0;
const Q_SQL_MODE_CODE = 1;
const Q_AUTO_INCREMENT = 3;
const Q_CHARSET_CODE = 4;
const Q_CATALOG_NZ_CODE = 6;

/** MySQL writes the status variables in a fixed order. Returns 0 if they name no character set. */
function readClientCollationId(variables: Buffer): number {
  let at = 0;
  if (variables[at] === Q_FLAGS2_CODE) at += 5;
  if (variables[at] === Q_SQL_MODE_CODE) at += 9;
  if (variables[at] === Q_CATALOG_NZ_CODE) at += 2 + variables.readUInt8(at + 1);
  if (variables[at] === Q_AUTO_INCREMENT) at += 5;
  return variables[at] === Q_CHARSET_CODE ? variables.readUInt16LE(at + 1) : 0;
}

/** `variables` are the Query event's status variables. @throws RangeError if they are cut off */
export function decodeStatement(text: Buffer, variables: Buffer): string {
  // The server writes some statements itself in UTF-8, such as CREATE TABLE ... SELECT, and still
  // names the client's character set. It never rewrites the name of a scheduled event.
  const asUtf8 = text.toString();
  if (isUtf8(text) && !/(?<!`)\bEVENT\b/i.test(asUtf8)) return asUtf8;
  const id = readClientCollationId(variables);
  const [encoding] = Object.entries(COLLATION_IDS).find(([, ids]) => ids.includes(id)) ?? [];
  return new TextDecoder(encoding).decode(text);
}
