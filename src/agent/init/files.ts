// Reads and replaces the files in a Pod's volumes.

import { chmod, readFile, rename, writeFile } from "node:fs/promises";
import { ignoreNotFound } from "../../base/errors.ts";

/**
 * Reads a file, or returns "" if it does not exist. Drops a byte order mark, and replaces bytes that
 * are not UTF-8. @throws on any other error
 */
export async function readOptionalFile(file: string): Promise<string> {
  return new TextDecoder().decode(await readFile(file).catch(ignoreNotFound));
}

/** Replaces a file atomically. With `flush`, the content reaches the disk before the rename. */
export async function replaceFile(
  file: string,
  text: string | Buffer,
  mode: number,
  { flush = false }: { readonly flush?: boolean } = {},
): Promise<void> {
  const temporary = `${file}.new`;
  await writeFile(temporary, text, { flush, mode });
  await chmod(temporary, mode); // writeFile does not change the mode of an existing file
  await rename(temporary, file);
}
