// Pure: a statement or a part of one, as binary text. Patterns search its mask (lexer.ts), so they
// never match inside strings, quoted names or comments.

import { fromBinaryText, toBinaryText } from "../binary-text.ts";
import { quoteIdentifier } from "../quote.ts";
import { DEFAULT_DIALECT, type Dialect, maskSql, unquote } from "./lexer.ts";

/** The source of a pattern for one whole identifier in a mask. */
export const NAME = '(?:`_*`|"_*"|(?<![\\w$])[\\w$]+(?![\\w$]))';

/** Builds a pattern for masks. It ignores case, and a space in it stands for any blanks. */
export function pattern(source: TemplateStringsArray, ...parts: readonly string[]): RegExp {
  return new RegExp(String.raw(source, ...parts).replaceAll(" ", "\\s+"), "di");
}

/** Quotes a name as binary text. */
export const quoteName = (...parts: readonly string[]): string =>
  toBinaryText(quoteIdentifier(...parts));

export type Match = {
  readonly start: number;
  readonly end: number;
  /** The whole match, and then its groups. The pattern needs the flag `d` for those. */
  readonly parts: readonly [SqlText, ...(SqlText | undefined)[]];
};

export class SqlText {
  readonly text: string;
  readonly #dialect: Dialect;
  #mask: string | undefined;

  constructor(text: string, dialect: Dialect = DEFAULT_DIALECT, mask?: string) {
    this.text = text;
    this.#dialect = dialect;
    this.#mask = mask;
  }

  get mask(): string {
    return this.#mask ??= maskSql(this.text, this.#dialect);
  }

  /** The text as an unquoted and decoded name. */
  get name(): string {
    return fromBinaryText(unquote(this.text));
  }

  /** Another text in the same dialect. */
  with(text: string): SqlText {
    return text === this.text ? this : new SqlText(text, this.#dialect);
  }

  slice(start: number, end?: number): SqlText {
    return new SqlText(this.text.slice(start, end), this.#dialect, this.mask.slice(start, end));
  }

  /** Removes the blanks and comments at both ends. */
  trim(): SqlText {
    const { mask } = this;
    return this.slice(mask.length - mask.trimStart().length, mask.trimEnd().length);
  }

  has(wanted: RegExp): boolean {
    return wanted.test(this.mask);
  }

  find(wanted: RegExp): Match | undefined {
    const found = wanted.exec(this.mask);
    return found === null ? undefined : this.#toMatch(found);
  }

  findAll(wanted: RegExp): Match[] {
    const all = this.mask.matchAll(new RegExp(wanted, `g${wanted.flags}`));
    return Array.from(all, (found) => this.#toMatch(found));
  }

  /** Replaces each match for which `replace` returns a text. */
  replace(wanted: RegExp, replace: (parts: Match["parts"]) => string | undefined): SqlText {
    let text = "";
    let at = 0;
    for (const { end, parts, start } of this.findAll(wanted)) {
      text += this.text.slice(at, start) + (replace(parts) ?? parts[0].text);
      at = end;
    }
    return this.with(text + this.text.slice(at));
  }

  splice(start: number, end: number, text: string): SqlText {
    return this.with(this.text.slice(0, start) + text + this.text.slice(end));
  }

  /** Reads a list with commas, from `start` to its closing parenthesis or the end of the text. */
  list(start: number): { readonly items: SqlText[]; readonly end: number } {
    const items: SqlText[] = [];
    const next = /[(),]/g;
    next.lastIndex = start;
    for (let depth = 0, from = start;;) {
      const { 0: sign, index: end = this.text.length } = next.exec(this.mask) ?? { 0: "" };
      if (sign === "(") depth++;
      else if (sign === ")" && depth > 0) depth--;
      else if (depth === 0 || sign === "") {
        items.push(this.slice(from, end));
        if (sign !== ",") return { items, end };
        from = end + 1;
      }
    }
  }

  #toMatch({ 0: { length }, index: start, indices }: RegExpExecArray): Match {
    const groups = indices?.slice(1).map((range) => range && this.slice(...range)) ?? [];
    return { start, end: start + length, parts: [this.slice(start, start + length), ...groups] };
  }
}

export const joinList = (items: readonly SqlText[]): string => items.map(({ text }) => text).join();
