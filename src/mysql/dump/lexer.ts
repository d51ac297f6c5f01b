// Pure: MySQL's lexical rules, which say where strings, quoted names and comments end. All code that
// reads SQL uses them.

/** The patterns for one combination of sql_mode and the client's character set. */
export type Dialect = {
  /** The source of a pattern for the start of a span, which is anything but plain code. */
  readonly spanStart: string;
  /** For each quote, a sticky pattern for a part of the quoted text. */
  readonly quoted: Readonly<Record<string, RegExp>>;
};

const GBK = "[\\x81-\\xfe][\\x40-\\x7e\\x80-\\xfe]";
const SJIS = "[\\x81-\\x9f\\xe0-\\xfc][\\x40-\\x7e\\x80-\\xfc]";
/** In these character sets, a character's second byte can look like a backslash or a backtick. */
export const WIDE_CHARACTER: ReadonlyMap<string, string> = new Map([
  ["big5", "[\\xa1-\\xf9][\\x40-\\x7e\\xa1-\\xfe]"],
  ["gbk", GBK],
  ["gb18030", GBK],
  ["sjis", SJIS],
  ["cp932", SJIS],
]);
/** MySQL runs the contents of a version comment. Version 999999 is MariaDB's sandbox marker. */
export const VERSION_MARKER: RegExp = /^\/\*!(?!999999)(\d{6}(?=\s)|\d{5})?/;

export function buildDialect(sqlMode: string, characterSet: string): Dialect {
  const wide = WIDE_CHARACTER.get(characterSet.toLowerCase());
  const hasEscapes = !/NO_BACKSLASH_ESCAPES/i.test(sqlMode);
  const partOf = (quote: string, isEscaping: boolean): RegExp => {
    const plain = wide ? `[^${quote}\\\\\\x81-\\xfe]+|${wide}|[\\x81-\\xfe]` : `[^${quote}\\\\]+`;
    // The limit keeps the stack of the regular expression small.
    return new RegExp(`(?:${plain}|\\\\${isEscaping ? "[^]" : ""}|${quote}${quote}){1,999}`, "y");
  };
  return {
    spanStart: `['"\`#]|/\\*|--(?=[ \\t-\\r]|$)${wide ? `|${wide}` : ""}`,
    quoted: {
      "'": partOf("'", hasEscapes),
      '"': partOf('"', hasEscapes && !/ANSI/i.test(sqlMode)),
      "`": partOf("`", false),
    },
  };
}

export const DEFAULT_DIALECT: Dialect = buildDialect("", "utf8mb4");

/** Returns the end of the span that starts at `at`, or Infinity if the text ends inside it. */
export function findSpanEnd(sql: string, at: number, { quoted }: Dialect): number {
  const first = sql.charAt(at);
  const part = quoted[first];
  if (part !== undefined) {
    for (part.lastIndex = at + 1;;) {
      const end = part.lastIndex;
      if (sql[end] === first && sql[end + 1] !== first) return end + 1;
      if (!part.test(sql)) return Infinity;
    }
  }
  if (!"/#-".includes(first)) return at + 2;
  const marker = VERSION_MARKER.exec(sql.slice(at, at + 10));
  if (marker !== null) return at + marker[0].length;
  const end = first === "/" ? sql.indexOf("*/", at + 2) : sql.indexOf("\n", at);
  return end < 0 ? Infinity : end + (first === "/" ? 2 : 0);
}

/** Stands in a mask for the markers around a version comment. It matches `\s`. */
export const MASKED_MARKER = "\v";

/**
 * Returns text of the same length, in which a pattern can match only code. It has blanks instead of
 * comments, and underscores instead of quoted text and of characters outside ASCII.
 */
export function maskSql(sql: string, dialect: Dialect = DEFAULT_DIALECT): string {
  const next = new RegExp(`${dialect.spanStart}|\\*/`, "g");
  let mask = "";
  let isVersioned = false;
  for (let found; (found = next.exec(sql)) !== null; next.lastIndex = mask.length) {
    const { 0: start, index } = found;
    mask += sql.slice(mask.length, index);
    const length = Math.min(findSpanEnd(sql, index, dialect), sql.length) - index;
    if (start in dialect.quoted) mask += start.padEnd(length - 1, "_").padEnd(length, start);
    else if (start === "*/") {
      mask += isVersioned ? MASKED_MARKER.repeat(length) : "*";
      isVersioned = false;
    } else if (VERSION_MARKER.test(sql.slice(index, index + 10))) {
      mask += MASKED_MARKER.repeat(length);
      isVersioned = true;
    } else mask += (start > "\x7f" ? "_" : " ").repeat(length);
  }
  return (mask + sql.slice(mask.length)).replace(/[\u0080-\uffff]/g, "_");
}

/** Removes the quotes around a name, if it has any. */
export function unquote(text: string): string {
  const quote = /^['"`]/.exec(text)?.[0];
  return quote === undefined ? text : text.slice(1, -1).replaceAll(quote + quote, quote);
}

export type Token = {
  /** The token in upper case, or "" if the token is quoted. */
  readonly word: string;
  readonly text: string;
};

/** Returns the first `limit` words, quoted texts and signs of a statement. */
export function tokenize(sql: string, limit: number = Infinity): Token[] {
  const tokens: Token[] = [];
  for (
    const { 0: { length }, 1: quote, index } of maskSql(sql).matchAll(/(['"`])_*\1|[\w$]+|\S/g)
  ) {
    const text = sql.slice(index, index + length);
    tokens.push(quote ? { word: "", text: unquote(text) } : { word: text.toUpperCase(), text });
    if (tokens.length === limit) break;
  }
  return tokens;
}
