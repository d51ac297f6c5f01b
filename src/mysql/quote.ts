// Quotes identifiers for the places in a statement that take no placeholder.

/** Quotes each part with backticks and joins the parts with dots, as in `schema`.`name`. */
export const quoteName = (...parts: readonly unknown[]): string =>
  parts.map((part) => `\`${String(part).replaceAll("`", "``")}\``).join(".");
