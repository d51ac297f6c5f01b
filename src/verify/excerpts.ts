// Shows where two definitions differ. The checksums prove the difference, so an excerpt that
// cannot be read is left out.

import { buildDialect, maskSql } from "../mysql/dump/lexer.ts";
import { quoteIdentifier } from "../mysql/quote.ts";
import type { SchemaObject } from "../mysql/schemas.ts";
import type { Row } from "../mysql/session.ts";
import { Obstacle, type Server } from "./server.ts";

/** `shown` has the length of `text`. */
type Line = { readonly text: string; readonly shown: string };

const MAX_LINES = 3;
const MAX_LENGTH = 80;
/** These parts differ between equal tables. */
const TABLE_NOISE = / AUTO_INCREMENT=\d+| CHARACTER SET \w+(?= COLLATE)|,$/gm;

/** The differing lines of SHOW CREATE, by server. */
export async function readExcerpts(
  { kind, name, schema }: SchemaObject,
  one: Pick<Server, "name" | "query">,
  other: Pick<Server, "name" | "query">,
): Promise<Record<string, string[]> | undefined> {
  const sql = `SHOW CREATE ${kind} ${
    name ? quoteIdentifier(schema, name) : quoteIdentifier(schema)
  }`;
  try {
    const [a, b] = [parseLines(await one.query(sql)), parseLines(await other.query(sql))];
    if (a === undefined || b === undefined) return undefined;
    let [onlyA, onlyB] = [without(a, b), without(b, a)];
    if (onlyA.length + onlyB.length === 0) [onlyA, onlyB] = [moved(a, b), moved(b, a)];
    return { [one.name]: clip(onlyA, onlyB), [other.name]: clip(onlyB, onlyA) };
  } catch (error) {
    if (error instanceof Obstacle) return undefined;
    throw error;
  }
}

/** Strings and comments in views and programs are masked, because they may hold keys. */
function parseLines([row = {}]: readonly Row[]): Line[] | undefined {
  const [title, value] = Object.entries(row).find(([key]) => /^(Create |SQL Orig)/.test(key)) ?? [];
  if (!value) return undefined;
  const plain = (text: string): Line => ({ text, shown: text });
  const sql = String(value);
  if (title === "Create Table" || title === "Create Database") {
    return sql.replace(TABLE_NOISE, "").split("\n").map(plain);
  }
  const mask = maskSql(sql, buildDialect(String(row["sql_mode"]), "utf8mb4"))
    .replace(/`_*`/g, ({ length }, at: number) => sql.slice(at, at + length));
  return [
    ...[...sql.matchAll(/.+/g)].map(({ 0: text, index }) => ({
      text,
      shown: mask.slice(index, index + text.length),
    })),
    ...["sql_mode", "time_zone"].map((key) => plain(`${key}: ${row[key]}`)),
  ];
}

function without(lines: readonly Line[], others: readonly Line[]): Line[] {
  const texts = new Set(others.map(({ text }) => text));
  return lines.filter(({ text }) => !texts.has(text));
}

function moved(lines: readonly Line[], others: readonly Line[]): Line[] {
  return lines.filter(({ text }, at) => text !== others[at]?.text);
}

/** Of a long line, keeps the part where it starts to differ from its counterpart. */
function clip(lines: readonly Line[], others: readonly Line[]): string[] {
  const clipped = lines.slice(0, MAX_LINES).map(({ shown, text }, at) => {
    let same = 0;
    while (same < text.length && text[same] === others[at]?.text[same]) same++;
    const start = Math.max(0, Math.min(same - MAX_LENGTH / 2, text.length - MAX_LENGTH));
    const part = shown.slice(start, start + MAX_LENGTH).replace(/[\p{Cc}\p{Cs}]/gu, " ").trim();
    return `${start > 0 ? "..." : ""}${part}${start + MAX_LENGTH < text.length ? "..." : ""}`;
  });
  return lines.length > MAX_LINES ? [...clipped, `(${lines.length - MAX_LINES} more)`] : clipped;
}
