// Quotes SQL identifiers, for statements in which a `?` placeholder cannot be used.

/** Quotes each part with backticks and joins the parts with dots, as in `schema`.`name`. */
export const quoteIdentifier = (...parts: readonly unknown[]): string =>
  parts.map((part) => `\`${String(part).replaceAll("`", "``")}\``).join(".");
