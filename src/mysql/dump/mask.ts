// Pure: lets regular expressions search and edit a statement's keywords without ever matching its
// strings, quoted names or comments.

const TOKEN = new RegExp(
  [
    /'[^'\\]*(?:(?:\\[^]|'')[^'\\]*)*(?:'|\\?$)/,
    /"[^"\\]*(?:(?:\\[^]|"")[^"\\]*)*(?:"|\\?$)/,
    /`[^`]*(?:``[^`]*)*(?:`|$)/,
    /\/\*!(?!999999)\d*|\*\//,
    /\/\*[^]*?(?:\*\/|$)/,
    /(?:#|--(?=\s))[^\n]*/,
  ].map(({ source }) => source).join("|"),
  "g",
);

/**
 * Returns text of the same length, with underscores between quotes and spaces instead of comments.
 * The contents of a version comment remain, because MySQL runs them.
 */
export function maskSql(sql: string): string {
  return sql.replace(TOKEN, (token) => {
    const quote = token.charAt(0);
    if (!"'\"`".includes(quote)) return " ".repeat(token.length);
    return token.length < 2 ? token : quote + "_".repeat(token.length - 2) + quote;
  });
}

/** Replaces each part of `sql` whose mask matches the global `pattern`. */
export function replaceCode(
  sql: string,
  pattern: RegExp,
  replace: (original: string) => string,
): string {
  let result = "";
  let at = 0;
  for (const { 0: { length }, index } of maskSql(sql).matchAll(pattern)) {
    result += sql.slice(at, index) + replace(sql.slice(index, index + length));
    at = index + length;
  }
  return result + sql.slice(at);
}

/** The source of a pattern for one identifier in a mask. */
export const NAME = '(?:`_*`|"_*"|[\\w$\\x80-\\xff]+)';

/** The unquoted name that a group matched in the mask of `sql`. The pattern needs the flag `d`. */
export function nameOf(sql: string, match: RegExpExecArray, group: string): string | undefined {
  const range = match.indices?.groups?.[group];
  if (range === undefined) return undefined;
  const name = sql.slice(...range);
  const quote = name.charAt(0);
  return "'\"`".includes(quote) ? name.slice(1, -1).replaceAll(quote + quote, quote) : name;
}
