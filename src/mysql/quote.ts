// Quotes identifiers for the places in a statement that take no placeholder.

/** `schema`.`name` */
export const quoteName = (...parts: readonly unknown[]): string =>
  parts.map((part) => `\`${String(part).replaceAll("`", "``")}\``).join(".");
