// Pure: writes a JSON value so that its scalars keep their types. MySQL stores decimals, times and
// binary strings in JSON, but its text shows them as doubles and strings.

import { quoteSql } from "../../accounts/accounts.ts";
import { SqlText } from "../sql-text.ts";
import { toHex } from "./literals.ts";

/** In a mask, a string with the colon that makes it a key, another scalar, or a bracket. */
const TOKEN = /"_*":?|[^\s,[\]{}]+|[[\]{}]/g;
const BRACKETS: Readonly<Record<string, string>> = {
  "[": "JSON_ARRAY(",
  "{": "JSON_OBJECT(",
  "]": ")",
  "}": ")",
};
/** The column types by their numbers in MySQL's protocol. */
const BLOB_TYPES: Readonly<Record<string, string>> = {
  249: "TINYBLOB",
  250: "MEDIUMBLOB",
  251: "LONGBLOB",
  252: "BLOB",
};

/** Whether MySQL parses a scalar's text to the same value. It can round a long double wrongly. */
function isKeptByText(text: string, type: string): boolean {
  if (type === "DOUBLE") return /^-?[\d.]{1,16}$/.test(text);
  if (type.endsWith("INTEGER")) return (type === "INTEGER") === (Number(text) < 2 ** 32);
  return type === "STRING" || type === "BOOLEAN";
}

/** Only a column can have some types, and JSON_TABLE provides one. */
const throughColumn = (value: string, type: string): string =>
  `(SELECT CAST(v AS JSON) FROM JSON_TABLE(JSON_ARRAY(${value}), '$[0]' COLUMNS (v ${type} PATH '$')) t)`;

function renderScalar(text: string, type: string): string | undefined {
  if (type === "BOOLEAN") return text;
  if (type === "DOUBLE") return /e/i.test(text) ? text : `${text}e0`;
  if (type === "INTEGER") return text;
  if (type === "UNSIGNED INTEGER") return `CAST(${text} AS UNSIGNED)`;
  if (type === "DECIMAL") return text.includes(".") ? text : `${text}.`;
  const string: string = JSON.parse(text);
  const quoted = quoteSql(string);
  if (type === "STRING") return quoted;
  if (type === "DATE") return `CAST(${quoted} AS DATE)`;
  if (type === "TIME" || type === "DATETIME") return `CAST(${quoted} AS ${type}(6))`;
  // The text is a local time, which may be outside the range of TIMESTAMP in UTC.
  if (type === "TIMESTAMP") {
    const isInRange = string >= "1970-01-01 00:00:01" && string < "2038-01-19 03:14:08";
    return isInRange || string.startsWith("0000")
      ? throughColumn(quoted, "TIMESTAMP(6)")
      : undefined;
  }
  const [, number = "", base64 = ""] = /^base64:type(\d+):(.*)/s.exec(string) ?? [];
  const bytes = Buffer.from(base64, "base64");
  const hex = toHex(bytes);
  if (number === "15") return hex;
  if (number === "16") return throughColumn(`CAST(${hex} AS UNSIGNED)`, `BIT(${8 * bytes.length})`);
  const column = number === "254" ? `BINARY(${bytes.length})` : BLOB_TYPES[number];
  return column && throughColumn(hex, column);
}

export type JsonForm = "text" | "inexact" | { readonly expression: string };

/** `text` is binary text, and `types` lists the types of its scalars (../checksum.ts). */
export function decideJsonForm(text: string, types: string): JsonForm {
  const remaining = types.split(",").reverse();
  let [needsExpression, isExact] = [false, true];
  // JSON's strings follow the lexical rules of SQL's.
  const expression = new SqlText(text).mask.replace(TOKEN, (masked: string, at: number) => {
    const token = text.slice(at, at + masked.length);
    if (token === "null" || token in BRACKETS) return BRACKETS[token] ?? token;
    if (masked.endsWith(":")) return `${renderScalar(token.slice(0, -1), "STRING")},`;
    const type = remaining.pop() ?? "";
    const scalar = renderScalar(token, type);
    needsExpression ||= !isKeptByText(token, type);
    isExact &&= scalar !== undefined;
    return scalar ?? "";
  });
  if (!isExact) return "inexact";
  if (!needsExpression) return "text";
  return {
    expression: /^[[{]/.test(text) ? expression : `JSON_EXTRACT(JSON_ARRAY(${expression}), '$[0]')`,
  };
}
